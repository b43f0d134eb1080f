"""Checks the election restriction: candidates report their last entry, and voters with a better log refuse them."""

from __future__ import annotations

from labrpc.base.verdict import Rule
from tester.judge.log_matching import TERMS_RISE
from tester.judge.raft_check import Check
from tester.trace.known_logs import LogEnd
from tester.trace.raft_exchanges import Vote
from tester.trace.run_elements import Message

UP_TO_DATE = Rule(
    "up-to-date",
    "A server votes only for a candidate whose log is at least as up to date as its own.",
    "§5.4.1",
    kind="safety",
    part="2B",
    shows="risk",
    is_local=True,
    observes="A granted vote.",
    infers="What the voter's log contains, based on the entries that the voter has sent or acknowledged since it "
    "last started. The judge skips this check if a newer leader has contacted the voter in the meantime, "
    "because that leader may have changed the log.",
)
OFFERS_ITS_LOG = Rule(
    "offers-its-log",
    "A candidate's vote request contains the index and the term of the last entry in its log.",
    "§5.4.1",
    kind="advice",
    part="2B",
    is_local=True,
)


class UpToDate(Check):
    """Compares the last entry in each vote request with the known logs of the candidate and the voter."""

    reads_logs = True

    def on_vote(self, vote: Vote) -> None:
        server = vote.message.source
        end = self._better_log(server, vote)
        if end is None:
            return
        if vote.last_index > end.last_index and self._is_on_disk(server, vote.last_index, vote.last_term):
            text = (
                f"{self._had_shown(server, end)} (term {end.last_term}), but has saved an entry of term "
                f"{vote.last_term} at index {vote.last_index} (§5.3: terms never decrease along a log)"
            )
            self.fail(TERMS_RISE, text, server, term=vote.last_term, index=vote.last_index)
        text = (
            f"{self._had_shown(server, end)} (term {end.last_term}), but asked for votes in term {vote.term} with a "
            f"log that ends at index {vote.last_index} (term {vote.last_term}); either it has lost entries, or it "
            "misreports the end of its log (§5.4.1; Fig. 2, RequestVote arguments)"
        )
        self.fail(OFFERS_ITS_LOG, text, server, term=vote.term, index=end.last_index)

    def on_vote_reply(self, vote: Vote, reply: Message) -> None:
        end = self._better_log(reply.source, vote) if vote.granted else None
        if end is None:
            return
        own, offered = self._had_shown(reply.source, end), f"index {vote.last_index}"
        if end.last_term != vote.last_term:  # then the terms decide, whatever the indices are
            own += f" (term {end.last_term})"
            offered += f" (term {vote.last_term})"
        text = (
            f"{own}, but voted for server {reply.target}, which reported a log that ends at {offered}; either server "
            f"{reply.source} has lost entries, or it compares logs wrongly (§5.4.1)"
        )
        self.fail(UP_TO_DATE, text, reply.source, term=vote.term, index=end.last_index)

    def _had_shown(self, server: str, end: LogEnd) -> str:
        """Says how `server` had shown the entry `end`. Whether the server still has that entry cannot be seen."""
        verb = "sent" if self.trace.leader_of(end.leaders_term) == server else "acknowledged"
        return f"server {server} had {verb} index {end.last_index}"

    def _is_on_disk(self, server: str, index: int, term: int) -> bool:
        """Whether the entry of `term` at `index` is surely on the disk of `server`.

        The messages are not enough: a vote request may name an entry that the log lacks, and a candidate may safely
        understate its log.
        """
        latest, newest = self.logs.latest, self.trace.newest_term
        if latest is None or not self.probe.are_disks_asked():
            return False
        return self.probe.has_entry(int(server), index, term, latest.message.body, newest)

    def _better_log(self, name: str, vote: Vote) -> LogEnd | None:
        """Returns the last entry of server `name` if its log is surely more up to date than `vote` offers, or None."""
        server, end = self.servers[name], self.logs.ends[name]
        # A newer leader's appends may have cut the log since, and a crash may have lost entries that were not saved.
        is_known = end.incarnation == server.incarnation and server.leaders_term <= end.leaders_term < vote.term
        is_better = (vote.last_term, vote.last_index) < (end.last_term, end.last_index)
        return end if is_known and is_better and vote.offers_log and not vote.is_pre_vote else None
