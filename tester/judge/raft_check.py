"""The base class of Raft's checks, and the state that they share: the group's trace and its durability probe."""

from __future__ import annotations

from typing import Any

from labrpc.base.verdict import Rule
from labrpc.simulation.coordinator import Coordinator
from labrpc.virtual.command_watch import checksum_of
from labrpc.wire.journal import Journal
from tester.base.text import seconds
from tester.judge.durability import DurabilityProbe
from tester.trace.raft_exchanges import Vote
from tester.trace.raft_trace import RaftTrace, TraceListener


class RaftGroup:
    """One Raft group of `size` servers: either a whole cluster, or the cluster's group `name`."""

    has_service = False
    """Whether the service that receives the commands is code under test, too."""

    def __init__(self, coordinator: Coordinator, probe: DurabilityProbe, size: int, name: str = "") -> None:
        self.coordinator, self.probe, self.size, self.name = coordinator, probe, size, name
        self.prefix = name and f"{name}."
        self.trace = RaftTrace(size, self.prefix, coordinator.warnings.append)
        self.trace.follow(coordinator.journal)
        self.reason_by_skipped_rule: dict[str, str] = {}


class Check(TraceListener):
    """Checks a property on the trace of a Raft. No correct Raft can fail it."""

    def __init__(self, group: RaftGroup) -> None:
        self._group = group
        self.trace, self.servers, self.logs = group.trace, group.trace.servers, group.trace.logs
        self.probe, self.size = group.probe, group.size
        self._has_warned = False

    @property
    def now(self) -> int:
        """The current time of the run, in ns."""
        return self._group.coordinator.now

    @property
    def journal(self) -> Journal:
        return self._group.coordinator.journal

    @property
    def event(self) -> int:
        """The number of the latest event."""
        return len(self.journal)

    def fail(
        self,
        rule: Rule,
        text: str,
        *servers: str | int,
        earlier: int | tuple[int, ...] = 0,
        happens_now: bool = False,
        remark: str = "",
        **fields: Any,
    ) -> None:
        """Reports `rule` as broken at the latest event. The other arguments are those of `Rule.broken`.

        If the durability probe has evidence from this event, its request and the reply are added as the fact `probe`.

        Args:
            earlier: the number of an earlier event that the verdict also refers to, or the numbers of several.
            happens_now: whether `text` describes the latest event itself. Otherwise, the time is that of the detection.
            remark: an explanation that follows the time.
        """
        group = self._group
        if group.name:
            text, fields["group"] = f"in group {group.name}, {text}", group.name
        if evidence := self.probe.evidence():
            fields["probe"] = evidence
        hosts = dict.fromkeys(f"{group.prefix}{server}" for server in servers)
        earlier_events = (earlier,) if isinstance(earlier, int) else earlier
        events = dict.fromkeys(filter(None, (*earlier_events, self.event)))
        text += f" at {seconds(self.now)}" if happens_now else f"; detected at {seconds(self.now)}"
        if remark:
            text += f"; {remark}"
        verdict = rule.broken(text, *hosts, events=events, **fields)
        group.coordinator.rule_broken(verdict)

    def facts_of_disputed(self, command: Any) -> dict[str, Any]:
        """Returns the facts with which `tester.engine.changed_commands` checks whether a service made `command`."""
        return {"checksum": checksum_of(command)} if self._group.has_service else {}

    def warn(self, text: str) -> None:
        """Warns of behaviour that departs from the paper but cannot break safety. Each check warns once per run."""
        if not self._has_warned:
            self._has_warned, group = True, self._group
            group.coordinator.warnings.append(f"{group.name and f'in group {group.name}, '}{text}")

    def skip(self, reason: str, *rules: Rule) -> None:
        """Records that the solution's design has kept the check from applying `rules`, for `pytest -v`."""
        for rule in rules:
            self._group.reason_by_skipped_rule.setdefault(rule.name, reason)

    def rival_of(self, vote: Vote, voter: str) -> int | None:
        """Returns a rival candidate that would get a second vote from `voter` if `voter` crashed now, or None.

        The second vote is for the same term as `vote`.
        """
        leader = self.trace.leader_of(vote.term)
        return self.probe.rival_that_wins(
            int(voter), vote.candidate, vote.message.body, int(leader) if leader else None
        )

    def holds(self, server: str, index: int, term: int) -> bool:
        """Whether the disk of `server` has the entry of `term` at `index`. True if the disk cannot be probed."""
        latest = self.logs.latest
        if self.logs.compacted[server] >= index or latest is None or not self.probe.are_disks_asked():
            return True
        return not self.probe.lacks_entry(int(server), index, term, latest.message.body, self.trace.newest_term)
