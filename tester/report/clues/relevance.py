"""Decides whether a fact of a failed run can bear on the verdict. Clues, breaches and data races all pass through here.

A fact is relevant if all of these hold. In doubt it is not, because a student believes a clue and follows it.

    rule    its kind can explain the broken rule; see `explains`
    who     it concerns a host or a key that the verdict concerns
    what    it concerns the verdict's own log entry, or an attempt of one of the verdict's own operations
    when    it happened before the failure
    open    if the verdict is about progress or the order of indices: the servers have made no progress since the fact
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable
from functools import cached_property
from itertools import accumulate

from labrpc.base.code_rules import THREADS_SURVIVE
from labrpc.base.host_names import group_of, is_clerk
from labrpc.wire.codec import Record
from tester.judge.applied_commands import IN_ORDER, SNAPSHOT_AHEAD
from tester.judge.graded_rules import STEADY_TERM
from tester.judge.recoverable import OF_SAVES
from tester.report.case import Case
from tester.report.clues.clue import Clue
from tester.report.topics import NO_LEADER, STALLED
from tester.trace.raft_exchanges import APPEND, INSTALL

_SHORTEST_WAIT_NS = 2_000_000_000
"""A verdict about progress is about at least this much time before the end of the run."""

_LONG_AGO_NS = 1_000_000_000
"""What a server has applied this long before it breaks the order of indices was still in order."""

_LOST_IN_A_ROW = 5
"""A server counts as cut off if this many of the last messages to it were lost."""


class Relevance:
    """The hosts, keys and time that the verdict of `run` is about."""

    def __init__(self, run: Case) -> None:
        self._run, self._trace, self._verdict = run, run.trace, run.verdict
        # What a server writes to its disk is its own doing, whatever its leader has sent.
        is_local = run.topic.is_local or run.verdict.breaks(*OF_SAVES)
        self._is_local = is_local and bool(run.host)

    def admits(self, clue: Clue, *, of_an_election: bool = False) -> bool:
        """Whether `clue` is relevant, given that its kind can explain the rule. See `explains` for the option."""
        if not self._is_before_the_failure(clue):
            return False
        if self._run.index > 0 and self._run.index not in clue.indices:
            return False
        if clue.key is not None and self._keys:
            is_concerned = clue.key in self._keys and self._is_during_a_named_call(clue)
        else:
            is_concerned = self._concerns_hosts_of(clue)
        return is_concerned and not self._is_made_good(clue, of_an_election)

    def _is_before_the_failure(self, clue: Clue) -> bool:
        if not clue.orders or max(clue.orders) > self._run.failed_at:
            return False
        # The events that were cut out may refute an earlier fact.
        return self._trace.gap is None or min(clue.orders) >= self._trace.gap.order

    # -------------------------------------------------------------- who

    def concerns(self, host: str) -> bool:
        """Whether the verdict is about `host`. A verdict that names nobody is about all hosts, or all of its group."""
        if self._hosts:
            return host in self._hosts
        group = self._verdict.facts.get("group")
        return not group or group_of(host) == str(group)

    def _concerns_hosts_of(self, clue: Clue) -> bool:
        """Whether the verdict is about the host that acted in `clue`, or about one that it acted on."""
        if any(map(self.concerns, clue.hosts[:1])):
            return True
        if self._is_local:
            return False
        # A leader deals with all its followers, so what another follower did to it says nothing about the named one.
        return any(self.concerns(host) and host not in self._mere_leaders for host in clue.hosts[1:])

    @cached_property
    def _subjects(self) -> set[str]:
        """The hosts whose behaviour the verdict describes."""
        follower = self._verdict.facts.get("follower")
        return {*self._verdict.hosts} if follower is None else {*self._verdict.hosts, str(follower)}

    @cached_property
    def _mere_leaders(self) -> set[str]:
        """The servers that matter only because they have led the verdict's servers."""
        if all(map(is_clerk, self._subjects)):
            return set()
        return self._hosts - self._subjects

    @cached_property
    def _hosts(self) -> set[str]:
        """The hosts that the verdict names, and those that it may be the victim of."""
        if self._is_local:
            return {self._run.host}
        leader = self._verdict.facts.get("leader")
        named = self._subjects if leader is None else {*self._subjects, str(leader)}
        if all(map(is_clerk, named)):
            return named | self._services_of(named)
        return named | self._leaders_of(named)

    def _leaders_of(self, servers: set[str]) -> set[str]:
        """Returns those who have last sent `servers` a message as their leader, before the failure."""
        leaders = {
            message.target: message.source
            for message in self._trace.messages.values()
            if message.target in servers and message.method in (APPEND, INSTALL) and not message.reply_to
            if message.arrival_orders and message.arrival_orders[0] <= self._run.failed_at
        }
        return set(leaders.values())

    def _services_of(self, clerks: set[str]) -> set[str]:
        """Returns all servers of the groups that `clerks` have called during their latest operations."""
        end = self._run.failed_at
        began = {call.host: call.order for call in self._trace.calls if call.order <= end}
        groups = {
            group_of(message.target)
            for message in self._trace.messages.values()
            if message.source in clerks and began.get(message.source, 0) < message.order <= end
        }
        return {server for server in self._trace.servers if group_of(server) in groups}

    def _is_during_a_named_call(self, clue: Clue) -> bool:
        """A lock can be broken by anybody's call, but the result of a get or put only by its own attempts."""
        calls, end = [call for call in self._run.named_calls if call.name in ("get", "put")], self._trace.events
        own = (call for call in calls if call.host in clue.hosts)
        return not calls or any(call.order <= clue.orders[0] <= (call.end_order or end) for call in own)

    @cached_property
    def _keys(self) -> set[str]:
        """The keys of the operations and requests that the verdict names."""
        events, messages = set(self._verdict.events), self._trace.messages
        keys = [call.args[0] for call in self._run.named_calls if call.name in ("get", "put") and call.args]
        for message in messages.values() if events else ():
            if message.order in events or not events.isdisjoint(message.arrival_orders):
                body = messages.get(message.reply_to, message).body
                keys.append(body.fields.get("key") if isinstance(body, Record) else None)
        return {key for key in keys if isinstance(key, str)}

    # -------------------------------------------------------------- open

    def _is_made_good(self, clue: Clue, of_an_election: bool) -> bool:
        """Whether the servers got over the fact before the time that the verdict is about.

        A breach of safety may show long after its cause, so nothing makes such a cause good. A wrong index is the
        exception, because it shows in the next messages to the service.
        """
        verdict, since = self._verdict, max(clue.orders)
        if verdict.breaks(STEADY_TERM):  # it is about the time since the last fault
            return any((band.end_order or 0) > since for band in self._trace.bands)
        if verdict.breaks(THREADS_SURVIVE):
            return self._has_applied_more(clue.hosts, since, self._trace.end)
        if verdict.breaks(IN_ORDER, SNAPSHOT_AHEAD):
            return self._has_applied_more(clue.hosts, since, self._trace.end - _LONG_AGO_NS)
        if not verdict.breaks(*NO_LEADER, *STALLED):
            return False
        until = self._trace.end - _SHORTEST_WAIT_NS
        if (of_an_election or verdict.breaks(*NO_LEADER)) and self._has_elected(since, until):
            return True
        return self._has_applied_more(clue.hosts, since, until)

    def _has_elected(self, since: int, until: int) -> bool:
        """Whether a server began to send as a leader after event `since`, and by `until` ns."""
        firsts = (appends[0].message for appends in self._run.appends_by_leader.values())
        return any(first.order > since and first.sent <= until for first in firsts)

    def _has_applied_more(self, hosts: Iterable[str], since: int, until: int) -> bool:
        """Whether `hosts` have applied, by `until` ns, an index that nobody had sent at event `since`.

        Hosts that are down or cut off in the end need not, since no verdict waits for them.
        """
        place = bisect_right(self._run.appends, since, key=lambda append: append.message.order)
        highest = self._highest_sent[place]
        ahead = set()
        for server, notes in self._run.applied.items():
            count = bisect_right(notes, until, key=lambda note: note.at)
            if count and self._run.highest_applied(server, notes[count - 1].order) > highest:
                ahead.add(server)
        return bool(ahead) and ahead >= self._reachable.intersection(hosts)

    @cached_property
    def _highest_sent(self) -> list[int]:
        """Item n is the highest index in the first n appends."""
        return list(accumulate((append.last for append in self._run.appends), max, initial=0))

    @cached_property
    def _reachable(self) -> set[str]:
        """The servers that run at the end, and that are not cut off."""
        lost: dict[str, int] = {}
        for message in self._trace.messages.values():
            if message.arrivals or message.dropped is not None:
                lost[message.target] = 0 if message.arrivals else lost.get(message.target, 0) + 1
        running = (life.server for life in self._run.incarnations if life.end_order > self._trace.events)
        return {server for server in running if lost.get(server, 0) < _LOST_IN_A_ROW}
