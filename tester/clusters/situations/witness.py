"""Records what the servers do in one turn of a script, so that the script can tell how far it has got."""

from __future__ import annotations

from labrpc.virtual.held_threads import HELD_CALL_TAG
from labrpc.wire.journal import Annotated, Journal
from tester.trace.raft_exchanges import Append, Vote
from tester.trace.raft_trace import TraceListener
from tester.trace.run_elements import Message


class Witness(TraceListener):
    """The requests that have been answered in the current turn. A reply counts even if it is then lost or held."""

    def __init__(self, journal: Journal) -> None:
        self._votes: list[Vote] = []
        self._appends: list[Append] = []
        self.latest_append: Append | None = None
        """The latest append or snapshot that has been sent, in any turn. A screen can read its request here."""
        self.returned_calls = 0
        """How many held calls have returned a reply to the code under test, in all turns."""
        journal.subscribe(self._on_note, [Annotated])

    def begin_turn(self) -> None:
        self._votes.clear()
        self._appends.clear()

    def on_append(self, append: Append) -> None:
        self.latest_append = append

    def on_vote_reply(self, vote: Vote, reply: Message) -> None:
        self._votes.append(vote)

    def on_append_reply(self, append: Append, reply: Message) -> None:
        self._appends.append(append)

    def _on_note(self, note: Annotated) -> None:
        if note.tag == HELD_CALL_TAG:
            self.returned_calls += 1

    def has_considered_a_vote(self, voter: int) -> bool:
        """Whether `voter` has answered a vote request that it could not refuse for its term alone."""
        votes = (vote for vote in self._votes if vote.message.target == str(voter) and not vote.is_pre_vote)
        return any(vote.reply_term <= vote.term for vote in votes)

    def has_granted(self, message: int) -> bool:
        """Whether the message with this number, which has just been sent, is a reply that grants a vote."""
        return any(vote.granted and vote.reply is not None and vote.reply.number == message for vote in self._votes)

    def acknowledgements(self, server: int, index: int) -> int:
        """Counts the accepted requests after which the log of `server` matches the leader's up to `index`."""
        return sum(append.accepted and append.last >= index for append in self.answered_by(server))

    def has_acknowledged(self, message: int, index: int) -> bool:
        """Whether the message with this number, which has just been sent, is a reply that acknowledges `index`."""
        if not self._appends:
            return False
        append = self._appends[-1]
        is_its_reply = append.reply is not None and append.reply.number == message
        return is_its_reply and append.accepted and not append.is_snapshot and append.last >= index

    def has_refused(self, server: int) -> bool:
        return any(append.is_refused for append in self.answered_by(server))

    def has_answered_a_snapshot(self, server: int) -> bool:
        return any(append.is_snapshot for append in self.answered_by(server))

    def answered_by(self, server: int) -> list[Append]:
        """Returns the appends and snapshots that `server` has answered."""
        return [append for append in self._appends if append.message.target == str(server)]
