"""Tracks the RPCs that a solution has added to the paper's, and says what they may have told a server.

The judge cannot read these messages. A check therefore asks here before it concludes anything from a message that it
has not seen. A pre-vote is the exception: it carries no vote and no entry, and only decides when an election starts.
"""

from __future__ import annotations

from tester.trace.raft_exchanges import is_pre_vote
from tester.trace.run_elements import Message


class OwnMessages:
    """The methods that find an RPC return its name, or "" if there is none."""

    def __init__(self) -> None:
        self._method_by_server: dict[str, str] = {}
        """The latest own RPC, other than a pre-vote, that the server has called or was called with."""
        self._method_by_receiver_and_term: dict[tuple[str, int], str] = {}
        self._latest: Message | None = None
        self._pre_vote_by_sender: dict[str, str] = {}
        self._pre_vote_time_by_server: dict[str, int] = {}

    def record(self, message: Message, term: int) -> None:
        """Records a request or a reply that belongs to `term`, and is not one of the paper's."""
        if is_pre_vote(message):
            self._pre_vote_time_by_server[message.source] = self._pre_vote_time_by_server[message.target] = message.sent
            if not message.reply_to:
                self._pre_vote_by_sender[message.source] = message.method
            return
        self._latest = message
        self._method_by_server[message.source] = self._method_by_server[message.target] = message.method
        self._method_by_receiver_and_term[message.target, term] = message.method

    def involving(self, server: str) -> str:
        """Finds an RPC that may have brought `server` entries, or told it when to start an election."""
        return self._method_by_server.get(server, "")

    def deciding_elections_of(self, server: str) -> str:
        """Finds an RPC, or "a pre-vote", that may start an election on `server` although its timer has not expired."""
        return "a pre-vote" if self.pre_vote_of(server) else self.involving(server)

    def sent_to(self, server: str, term: int) -> str:
        """Finds an RPC that may have brought `server` votes, since a vote is given in the term of its election."""
        return self._method_by_receiver_and_term.get((server, term), "")

    def sent_since(self, since: int) -> str:
        """Finds an RPC, other than a pre-vote, that any server has used since the time `since`, in ns."""
        return self._latest.method if self._latest is not None and self._latest.sent >= since else ""

    def pre_vote_of(self, server: str) -> str:
        """Finds the RPC with which `server` has asked for pre-votes."""
        return self._pre_vote_by_sender.get(server, "")

    def pre_voted_at(self, server: str) -> int:
        """Returns when `server` last took part in a pre-vote, which may have reset its timer, or 0 if it never has."""
        return self._pre_vote_time_by_server.get(server, 0)
