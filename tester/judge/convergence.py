"""Checks that a Raft converges: each server applies all that the leader has committed, even if no new command comes."""

from __future__ import annotations

from labrpc.base.verdict import Rule, Verdict
from tester.judge.applied_commands import AppliedLogs
from tester.judge.progress import LEADER_IN_TIME
from tester.judge.raft_check import Check, RaftGroup
from tester.trace.raft_exchanges import Append
from tester.trace.run_elements import Message

CONVERGES = Rule(
    "converges",
    "After the faults have stopped, every server applies all the entries that the leader has committed.",
    "§5.3",
    kind="progress",
    part="2A",
)


class Convergence(Check):
    """Finds out why a Raft has not converged. It never ends the run.

    A new leader need not know what earlier leaders have committed (§5.4.2). So the other servers must apply only the
    entries that the leader has applied itself, or has announced as committed.
    """

    def __init__(self, group: RaftGroup, applied: AppliedLogs) -> None:
        super().__init__(group)
        self._applied = applied
        self._answered: dict[str, Append] = {}
        """server -> the latest append that it has answered with the append's own term."""

    def on_append_reply(self, append: Append, reply: Message) -> None:
        if append.reply_term == append.term:
            self._answered[reply.source] = append

    def lack(self, since: int, waited: float = 0.0) -> Verdict | None:
        """Returns a verdict that explains why the Raft has not converged. None if it has, or if the judge cannot tell.

        Args:
            since: only appends sent at this time (in ns) or later count.
            waited: the seconds that have passed since then, for the verdict's text.
        """
        is_running = all(self._group.coordinator.is_up(self._group.prefix + name) for name in self._names)
        if self.size == 1 or not is_running:
            return None
        # The term of a pre-vote does not count, nor does one that was lost in a crash.
        term = max(self.servers[name].sent_term for name in self._names)
        appends = [append for append in self._answered.values() if append.term == term and append.message.sent >= since]
        if len(appends) < self.size - 1 and (method := self.trace.own_messages.sent_since(since)):
            self.skip(f"{method} may serve as the leader's heartbeat", CONVERGES)
            return None
        if not appends:
            return self._no_leader(term, waited)
        return self._lagging_server(term, appends, waited)

    @property
    def _names(self) -> list[str]:
        return [str(number) for number in range(self.size)]

    def _no_leader(self, term: int, waited: float) -> Verdict:
        group = self._group.name or None
        who = f"group {group}" if group else "the cluster"
        when = f" in its newest term, {term}," if term > 0 else ""  # the leader of an older term may still act
        text = f"{who} has no leader that gets replies{when} after {waited:g} s without any fault"
        hosts = [self._group.prefix + name for name in self._names]
        return LEADER_IN_TIME.broken(text, *hosts, group=group)

    def _lagging_server(self, term: int, appends: list[Append], waited: float) -> Verdict | None:
        """Returns a verdict on the first server that is behind the leader, whose answered `appends` are given."""
        prefix = self._group.prefix
        leader = appends[0].message.source
        index = max(self._applied.last_command(leader), *(append.commit for append in appends))
        for name in self._names:
            heard = [append.message.order for append in appends if append.message.target == name]
            if name != leader and not heard:
                why = f"has sent no reply of term {term} to leader {prefix}{leader} in that time"
            else:
                why = self._why_behind(name, leader, index)
            if not why:
                continue
            return CONVERGES.broken(
                f"after {waited:g} s without a fault or a new command, server {prefix}{name} {why}",
                prefix + name,
                prefix + leader,
                events=heard or [_latest(appends)],
                term=term,
                index=index or None,
                group=self._group.name or None,
            )
        return None

    def _why_behind(self, server: str, leader: str, index: int) -> str:
        """Says that `server` has not applied the committed `index`. Returns "" if it has."""
        if not self._applied.lacks(server, index):
            return ""
        if server == leader:
            return f"has not applied index {index}, though it has announced that index as committed"
        return f"has not applied index {index}, which leader {self._group.prefix}{leader} has applied or announced"


def _latest(appends: list[Append]) -> int:
    """Returns the number of the event that sent the latest of `appends`."""
    return max(append.message.order for append in appends)
