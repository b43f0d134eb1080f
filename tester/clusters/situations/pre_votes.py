"""Recognizes the messages of a pre-vote (thesis §9.6), whatever the solution calls them."""

from __future__ import annotations

from labrpc.simulation.held_messages import Flight
from tester.trace.payload_decoding import message_body
from tester.trace.raft_exchanges import METHODS, VOTE, pre_vote_flag


class PreVotes:
    """A pre-vote is a vote request with a flag, or an RPC that the first candidate calls before it asks for votes.

    A wrong guess cannot cause a verdict, because it only changes which messages a script lets through.
    """

    def __init__(self) -> None:
        self.are_used = False
        self._early_methods: set[str] = set()
        self._has_seen_a_vote_request = False

    def watch(self, request: Flight) -> None:
        """Learns from a request of the server that acts."""
        method = request.rpc.method
        if self._has_seen_a_vote_request:
            return
        if method not in METHODS or _has_flag(request):
            self._early_methods.add(method)
        elif method == VOTE:
            self._has_seen_a_vote_request = True
            self.are_used = bool(self._early_methods)

    def includes(self, flight: Flight) -> bool:
        """Whether `flight` is the request or the reply of a pre-vote."""
        if flight.rpc.method not in self._early_methods:
            return False
        return _has_flag(flight) if flight.rpc.method == VOTE else self.are_used


def _has_flag(flight: Flight) -> bool:
    request = message_body(flight.rpc.payload) if flight.rpc.method == VOTE else None
    return request is not None and bool(pre_vote_flag(request.fields))
