"""Checks the timing of elections, and finds the servers that should have started one.

    hears its leader, or gives its vote --> its election timer is reset --> it starts an election in a newer term

Each Raft chooses its own timeouts. So a server breaks a rule only if it starts an election right after its timer must
have been reset. If a test finds no leader, the verdict names the servers that never started an election.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from msgspec import Struct

from labrpc.base.verdict import Rule
from labrpc.wire.journal import Booted, Saved, Saving, Stopped
from tester.base.text import listed
from tester.judge.raft_check import Check, RaftGroup
from tester.judge.send_delays import SendDelays
from tester.trace.raft_exchanges import Append, Exchange, Vote
from tester.trace.run_elements import Message

NEW_TIMEOUT = Rule(
    "new-timeout",
    "A candidate waits for a new election timeout before it starts its next election.",
    "§5.2",
    kind="advice",
    part="2A",
    is_local=True,
)
STARTS_AS_FOLLOWER = Rule(
    "starts-as-follower",
    "A server that has restarted is a follower, and waits for an election timeout before it starts an election.",
    "§5.2",
    kind="advice",
    part="2C",
    is_local=True,
)
TIMER_RESET = Rule(
    "timer-reset",
    "A server resets its election timer when it receives a request from its leader and when it grants a vote.",
    "§5.2",
    kind="advice",
    part="2A",
    is_local=True,
)
"""Facts: `leader` is the leader whose message should have reset the timer, or None if a vote should have reset it.

A verdict's events are the request that should have reset the timer, and the election's first request.
"""

AT_ONCE_NS = 50_000_000
"""A time shorter than any election timeout. A timeout must exceed the heartbeat interval, which is at least 1/30 s."""

_RACE_NS = 150_000_000
"""The paper's shortest election timeout, used as a bound on how long a thread may be delayed.

A timer may expire just before a message from the leader arrives, and its delayed thread may still start an election.
That election is needless but safe, and only gets a warning.
"""

_TWICE_NS = 20_000_000
"""A candidacy that starts this soon after the previous one is too early, even allowing for a stalled thread."""

_OVERDUE_NS = 2_500_000_000
"""Longer than any election timeout: the tests wait 5 s for a leader, and several elections may be needed."""


class _Candidacy(Struct, gc=False):
    """An election for `term` that started between `earliest` and `seen`, the time of its first vote request."""

    term: int
    earliest: int
    seen: int
    asked: set[str]
    """The servers that were asked for a vote. Only the first request to each of them dates the election's start."""
    event: int = 0
    """The number of the event in which the first request was sent."""


class _Reset(Struct):
    """The latest reset of a server's election timer.

    Attributes:
        at: the earliest time at which the reset can have happened. A handler resets the timer at some time between the
            request's arrival and its reply.
        request: the request that caused the reset.
        steady: since this time, resets have been so frequent that the timer cannot have expired, even if they lay as
            far apart as possible.
    """

    incarnation: int
    at: int
    request: Exchange
    steady: int


class ElectionTimers(Check):
    """Checks the first vote request of each election, and the role of a restarted server."""

    def __init__(self, group: RaftGroup) -> None:
        super().__init__(group)
        self._resets: dict[str, _Reset] = {}
        self._candidacies: dict[str, _Candidacy] = {}
        """server -> its latest candidacy."""
        self._delays = SendDelays(shortest_break_ns=AT_ONCE_NS)
        self._voted: dict[str, int] = {}
        """server -> the last term in which it gave its vote.

        A server repeats a vote if the candidate asks again after a lost reply. That need not reset the timer.
        """
        self._last_term_sent: dict[tuple[str, str], int] = {}
        """(leader, server) -> the last term in which the leader has sent something to the server."""
        self._outdated: dict[str, tuple[str, int, int]] = {}
        """server -> (leader, time, event) of the last message that the server refused because its term was old."""
        self._refused_votes: dict[str, Message] = {}
        """server -> the latest vote request that it has refused."""
        self._boots: dict[str, int] = {}
        """server -> the event of its latest start."""
        self.judges = True
        """False once a storm has disturbed the timers. An election may then seem to start at any time."""

    def on_host(self, server: str, event: Booted | Stopped | Saving | Saved) -> None:
        self._delays.on_host(server, event)
        if type(event) is Booted:
            self._boots[server] = self.event

    def on_append(self, append: Append) -> None:
        self._delays.on_request(append)
        self._last_term_sent[append.message.source, append.message.target] = append.term
        self._check_restarted_leader(append)

    def _check_restarted_leader(self, append: Append) -> None:
        """Checks that a leader does not go on with its term after a restart.

        That is safe as long as it has saved every entry before sending it, and other rules notice if it has not.
        """
        request, first_request = append.message, self.trace.leaders[append.term]
        boot = self._boots.get(request.source, 0)
        if first_request.source == request.source and first_request.order < boot:
            text = (
                f"server {request.source} still acts as the leader of term {append.term} after its restart (§5.2: "
                "servers start as followers)"
            )
            self.fail(STARTS_AS_FOLLOWER, text, request.source, term=append.term, earlier=boot)

    def on_vote(self, vote: Vote) -> None:
        self._delays.on_request(vote)
        if vote.is_pre_vote:
            return
        request, since = vote.message, self._delays.waiting_since(vote.message)
        last = self._candidacies.get(request.source) or _Candidacy(0, 0, 0, set())
        if vote.term > last.term:
            self._candidacies[request.source] = _Candidacy(
                vote.term, since, request.sent, {request.target}, request.order
            )
            if self.trace.has_begun_its_term(vote):
                self._check_candidacy(vote, last)
        elif vote.term == last.term and request.target not in last.asked:
            last.asked.add(request.target)
            last.earliest = min(max(last.earliest, since), last.seen)

    def _check_candidacy(self, vote: Vote, before: _Candidacy) -> None:
        """Checks that the election of `vote` did not start too soon.

        The wait is measured from the server's previous election, from its restart, and from its last timer reset.

        A delayed vote request causes no false positive: the server then only seems to have waited longer.
        """
        name, now = vote.message.source, vote.message.sent
        server = self.servers[name]
        if cause := self.trace.own_messages.deciding_elections_of(name):
            self.skip(f"{cause} can start an election at any time", TIMER_RESET, NEW_TIMEOUT, STARTS_AS_FOLLOWER)
            return

        def check(rule: Rule, since: int, least: int, why: str, **facts: Any) -> None:
            if now - since < least and self.judges:
                text = f"server {name} asked for votes in term {vote.term} only {(now - since) / 1e6:.1f} ms after"
                self.fail(rule, f"{text} {why} (§5.2)", name, term=vote.term, **facts)

        has_caught_up = before.earliest > server.resumed_at + AT_ONCE_NS
        if before.seen > server.booted_at and has_caught_up and now - before.earliest < AT_ONCE_NS:
            why = f"it had asked in term {before.term}; a candidate waits for a new, random timeout"
            check(NEW_TIMEOUT, before.seen, _TWICE_NS, why, earlier=before.event)
        if server.incarnation > 1:
            why = "it restarted; servers start as followers"
            check(STARTS_AS_FOLLOWER, server.booted_at, _TWICE_NS, why, earlier=self._boots.get(name, 0))
        reset = self._resets.get(name)
        if reset is not None and reset.incarnation == server.incarnation and vote.term > reset.request.term:
            other, term = reset.request.message.source, reset.request.term
            leader = other if isinstance(reset.request, Append) else None
            why = f"heard server {other}, the leader of" if leader else f"voted for server {other} in"
            # If threads stall at every lock, a delay can be of any length. So warn first: a missing reset will recur.
            may_have_stalled = self._group.coordinator.disturbance.locks_between_stalls and not self._has_warned
            if now - reset.steady >= _RACE_NS and not may_have_stalled:
                heard = reset.request.message.order
                check(
                    TIMER_RESET,
                    reset.at,
                    AT_ONCE_NS,
                    f"it {why} term {term}",
                    earlier=heard,
                    event=heard,
                    leader=leader,
                )
            elif now - reset.at < AT_ONCE_NS and self.judges:
                self.warn(
                    f"server {name} needlessly asked for votes at {now / 1e9:.3f} s, right after it {why} term "
                    f"{term} (§5.2: that resets the election timer, even if the timer's thread is already waiting for "
                    "the lock)"
                )

    def on_append_reply(self, append: Append, reply: Message) -> None:
        # A server may refuse an old leader with that leader's own term.
        may_be_stale = not append.accepted and self.servers[reply.source].highest_term > append.term
        if append.reply_term == append.term and not may_be_stale:
            self._reset(reply.source, append)
        elif append.reply_term > append.term:
            self._outdated[reply.source] = reply.target, reply.sent, append.message.order

    def on_vote_reply(self, vote: Vote, reply: Message) -> None:
        if vote.granted and vote.reply_term == vote.term > self._voted.get(reply.source, 0):
            self._voted[reply.source] = vote.term
            self._reset(reply.source, vote)
        elif not vote.granted:
            self._refused_votes[reply.source] = vote.message

    def _reset(self, server: str, request: Exchange) -> None:
        last, incarnation = self._resets.get(server), self.servers[server].incarnation
        for at in request.message.arrivals[:1]:
            if last is None or last.incarnation != incarnation or at > last.at:
                is_steady = last is not None and last.incarnation == incarnation and self.now - last.at < _RACE_NS
                self._resets[server] = _Reset(incarnation, at, request, last.steady if last and is_steady else self.now)

    def who_is_overdue(self, servers: Iterable[int], best: int | None = None) -> tuple[list[int], str]:
        """Finds the `servers` that should have started an election long ago.

        Returns them with a sentence for a verdict, or ([], "") if there are none.

        Args:
            servers: servers that do not lead.
            best: the server whose log is known to be the most up to date, if one is.
        """
        now = self.now
        found = {server: since for server in servers if now - (since := self._idle_since(str(server))) > _OVERDUE_NS}
        if not found or self.trace.own_messages.sent_since(0):  # such messages may decide who becomes a candidate
            return [], ""
        if best in found:
            found = {best: found[best]}
        first, is_one, since = str(next(iter(found))), len(found) == 1, max(found.values())
        who = f"server {first} has" if is_one else f"servers {listed(found)} have"
        text = f"{who} not asked for votes in a new term for {(now - since) / 1e9:.1f} s"
        term, led = self.servers[first].led
        if is_one and led == since and term:
            text += f", ever since it last acted as the leader of term {term}"
        if best in found:
            text += ", though its messages have shown the most up-to-date log"
        old = self._outdated.get(first)
        if old is not None and now - old[1] < _OVERDUE_NS:
            text += (
                f"; meanwhile server {first} has rejected messages from server {old[0]}, the leader of an older term"
            )
        elif self._has_refused_a_vote_since(first, since):
            text += f"; meanwhile server {first} has rejected vote requests, which must not reset its timer"
        return list(found), f"{text}; a server that hears from no leader must start an election (§5.2)"

    def _has_refused_a_vote_since(self, server: str, since: int) -> bool:
        request = self._refused_votes.get(server)
        return request is not None and max(request.arrivals, default=0) > since

    def events_behind(self, overdue: Sequence[int]) -> list[int]:
        """Returns the message that a time-out is about, if there is one. `overdue` is a result of `who_is_overdue`.

        That is the old leader's message which the first of them keeps refusing, or else the latest one that has
        or may have reset its timer. If no server is overdue, it is the first request of the latest election.
        """
        if not overdue:
            return sorted(candidacy.event for candidacy in self._candidacies.values())[-1:]
        name = str(overdue[0])
        old, reset, candidacy = self._outdated.get(name), self._resets.get(name), self._candidacies.get(name)
        if old is not None and self.now - old[1] < _OVERDUE_NS:
            return [old[2]]
        latest = max(reset.request.message.order if reset else 0, candidacy.event if candidacy else 0)
        if name in self._refused_votes:
            latest = max(latest, self._refused_votes[name].order)
        return [latest] if latest else []

    def describe_missing_heartbeats(self, servers: Iterable[int]) -> str:
        """Returns a sentence that names one of `servers` if the newest leader has sent it no append. Otherwise ""."""
        (term, _), leader = max(((server.led, name) for name, server in self.servers.items()), default=((0, 0), ""))
        for server in map(str, servers):
            if server != leader and term and self._last_term_sent.get((leader, server), 0) < term:
                return (
                    f"server {leader} has sent AppendEntries as the leader of term {term}, but none to server {server}"
                )
        return ""

    def _idle_since(self, name: str) -> int:
        """Returns the last time at which the server asked for votes, led, booted, resumed or reset its timer."""
        server, reset, candidacy = self.servers[name], self._resets.get(name), self._candidacies.get(name)
        since = reset.at if reset else 0, candidacy.seen if candidacy else 0, self.trace.own_messages.pre_voted_at(name)
        return max(server.led.last_sent_at, server.booted_at, server.resumed_at, *since)
