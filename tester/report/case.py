"""The failed run that a report explains. A report builds one `Case`, and hands it to all of its parts."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cached_property

from labrpc.base.verdict import Rule, Verdict
from tester.report.state.server_states import ServerStates
from tester.report.topics import topic_of
from tester.trace.clerk_run import ClerkRun
from tester.trace.raft_run import RaftRun
from tester.trace.run_elements import RAFT, Call, Message, RunTrace


class Case(RaftRun):
    """A run and its verdict. `host`, `term`, `index` and `facts` are copied from the verdict ("" or 0 if missing)."""

    def __init__(self, trace: RunTrace, verdict: Verdict) -> None:
        super().__init__(trace)
        self.verdict = verdict
        self.topic = topic_of(verdict)
        self.facts = verdict.facts
        self.host = next(iter(verdict.hosts), "")
        self.term = verdict.term or 0
        self.index = verdict.index or 0

    @cached_property
    def clerks(self) -> ClerkRun:
        return ClerkRun(self.trace)

    @cached_property
    def states(self) -> ServerStates:
        return ServerStates(self.trace)

    @cached_property
    def is_above_raft(self) -> bool:
        """Whether the failure lies in a service, and not in a Raft that the service may run on."""
        if self.topic.is_rafts_safety:
            return False
        return bool(self.trace.services - {RAFT}) or any(call.name == "submit" for call in self.trace.calls)

    @cached_property
    def failed_at(self) -> int:
        """The number of the event by which the rule was broken.

        A breach of safety may be noticed long after its events, as in a history. Other failures are complete only
        when the run ends; their events merely show what was waited for, or what a thread had handled.
        """
        is_dated = self.topic.is_safety and self.topic.failure != "raised"
        return max(self.verdict.events) if is_dated and self.verdict.events else self.trace.events

    def breaks(self, rules: Iterable[Rule | str]) -> bool:
        """Whether the verdict is about one of `rules`, which may be given by name."""
        return any(self.verdict.rule == (rule if isinstance(rule, str) else rule.name) for rule in rules)

    @cached_property
    def named_calls(self) -> list[Call]:
        """The calls of the test, such as a clerk's operations, whose start or end is an event of the verdict."""
        events = set(self.verdict.events)
        return [call for call in self.trace.calls if call.order in events or call.end_order in events]

    def own(self, calls: list[Call]) -> list[Call]:
        """Returns those of `calls` that the verdict names, or all of them if it names none."""
        return [call for call in self.named_calls if call in calls] or calls

    def last_term_led_by(self, server: str) -> int:
        """Returns the newest term in which `server` sent a message as the leader, or 0 if it never did."""
        return max((term for leader, term in self.appends_by_leader if leader == server), default=0)

    def carrier_of(self, index: int) -> Message:
        """Returns the first message that carried the command `commands[index]`."""
        carriers = (append for append in self.appends if append.first <= index <= append.last and append.entries)
        return max(carriers, key=lambda append: append.term).message
