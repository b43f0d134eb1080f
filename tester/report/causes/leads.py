"""Lists the steps that a report must show, the likeliest cause first. shown_calls.py makes calls of them.

1. the decisions behind the verdict (decisions.py), and the lines that lost a field in a restart or a snapshot
2. the step that made the blamed event or raised the exception, and the one that the first clue names
3. the likeliest of the steps that wrote what those steps read, or that woke them (writers.py)
4. the places where work stopped: a wait, a reply or a message of `apply_ch` that led to nothing

In parts 1, 5 and 6, a verdict with a subject has other leads (subject_code.py):

1. the last request that changed the subject, at its sender and at its receiver
2. the verdict's own request, even if it changed nothing, and the client that got its answer
3. related requests, such as the freeze before an install, if they show other statements
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Sequence

from labrpc.base.verdict import Verdict
from tester.report.causes.chain import Finding
from tester.report.causes.code_facts import Code
from tester.report.causes.dependencies import Dependencies
from tester.report.causes.excerpts import Excerpt
from tester.report.causes.guards import guards_of, with_guards
from tester.report.causes.named_events import answerers
from tester.report.causes.service_reactions import handling_of_index
from tester.report.causes.shown_calls import ALWAYS, FEW_CALLS, USUAL_CALLS, Lead
from tester.report.causes.starting_points import StartingPoints
from tester.report.causes.steps import Step
from tester.report.causes.subject_code import SubjectCode
from tester.report.causes.writers import writers_for
from tester.report.clues.clue import Clue
from tester.trace.run_elements import RunTrace

_MOST_WRITERS, _MOST_SERVERS = 4, 2
_MOST_CALLS_OF_A_SUBJECT = 6


class Leads:
    """The leads of one failure."""

    def __init__(self, trace: RunTrace, verdict: Verdict, graph: Dependencies, points: StartingPoints) -> None:
        self._trace, self._verdict, self._graph, self._points = trace, verdict, graph, points

    def of_steps(self, steps: Iterable[Step], most_calls: int = ALWAYS) -> list[Lead]:
        """Returns a lead for each suspect one of `steps`, with the steps that explain why it ran."""
        return [Lead(self._explained(step), most_calls) for step in steps if self._points.is_suspect(step)]

    def of_exception(self, failing: Step) -> list[Lead]:
        """Returns the writes of the fields from which `failing` got its values, and then `failing` itself."""
        raising = [Lead(self._explained(failing))]
        # A `raise` has no values of its own, so those of its condition count. Other conditions only led here.
        conditions = guards_of(failing)[-1:] if failing.code.raises else []
        own_writes, other_writes = self._writers([failing, *conditions], raising)
        return [*self.of_steps(other_writes[:2]), *raising, *self.of_steps([*own_writes, *other_writes[2:]], FEW_CALLS)]

    def of_verdict(
        self, decisions: Sequence[Lead], findings: Sequence[Finding], clues: Sequence[Clue], most_calls: int
    ) -> list[Lead]:
        """Returns the leads of a verdict. The likeliest writer is shown only within `most_calls` calls."""
        points = self._points
        reactions = [step for finding in findings for step in points.fruitless_reaction(finding)]
        direct_leads = [*decisions, *self.of_steps([*points.first_steps(clues), *reactions])]
        own_writes, other_writes = self._writers([step for lead in direct_leads for step in lead.steps], direct_leads)
        service_leads = self._of_the_service(has_a_lead=bool(direct_leads))
        # The reader of `apply_ch` may have looked in vain for a waiter that another thread had removed.
        _, service_writes = self._writers([step for lead in service_leads for step in lead.steps], service_leads)
        # If a server's state is known to be wrong, the clerk has only passed a wrong answer on.
        blamed_steps = [] if any(finding.is_cause for finding in findings) else points.blamed_steps()
        disk_steps = points.of_the_disk() if points.is_above_raft and not clues else ()
        return [
            *direct_leads,
            *self._saves_before(direct_leads),
            *self.of_steps(other_writes[:1], most_calls),
            *self.of_steps(blamed_steps),
            *self.of_steps(points.named_by(findings), USUAL_CALLS),
            *service_leads,
            *self.of_steps(service_writes[:1], most_calls),
            *self.of_steps(disk_steps, USUAL_CALLS),
            *self.of_steps(own_writes, FEW_CALLS),
        ]

    def of_subject(self, code: SubjectCode, findings: Sequence[Finding], failing: Step | None = None) -> list[Lead]:
        """Returns the leads of a concise report. `failing` is the step that has raised the verdict's exception."""
        points, case = self._points, code.subject.case
        answer = code.at_receiver(code.witness)
        # If a server's state is known to be wrong, the other requests have only passed that on.
        if wrong_state := self.of_steps(points.named_by([finding for finding in findings if finding.is_cause])):
            return [*wrong_state, *answer]
        change = [*code.at_sender(code.last_change), *code.at_receiver(code.last_change)]
        is_blamed = code.witness is not None and code.witness.order == case.verdict.blamed_event and not case.is_waiting
        leads = [*(answer or code.at_sender(code.witness)), *change] if is_blamed else [*change, *answer]
        leads += self._of_the_client(code, failing)
        # The storage of part 1A is the lab's own, so what matters of a write there is the worker's task.
        related = [lead for each in code.related for lead in code.at_receiver(each) or code.at_sender(each)]
        leads += (lead._replace(most_calls=_MOST_CALLS_OF_A_SUBJECT) for lead in related)
        return [own for lead in leads for own in code.without_trusted(lead)]

    def _of_the_client(self, code: SubjectCode, failing: Step | None) -> list[Lead]:
        """Returns where the verdict's client has raised or waits, or how it has reached a result of its own making."""
        case = code.subject.case
        if failing is not None:
            return [Lead(self._explained(failing), is_whole=True)]
        if case.is_waiting:
            return code.at_wait() or code.at_sender(code.witness)
        for call in (call for call in case.calls if call.name not in ("get", "current", "run")):
            is_shown = code.last_change is not None and code.last_change.call is call
            return code.at_result(call) if call is case.calls[0] or not is_shown else []
        return []

    def _saves_before(self, leads: Sequence[Lead]) -> list[Lead]:
        """If one of `leads` is the restart of a Raft, returns the calls that saved what the restart has read."""
        steps = (lead.steps[0] for lead in leads)
        if self._points.is_above_raft or not any(step.is_in_constructor and not step.of.is_first for step in steps):
            return []
        return self.of_steps(self._points.of_the_disk(), USUAL_CALLS + 1)

    def _explained(self, step: Step) -> list[Step]:
        steps = with_guards(self._graph, step)
        if self._points.is_above_raft:  # a service's loop is short, and chooses how each message is handled
            steps += (other for caller in step.callers()[1:] for other in (caller, *guards_of(caller)))
        return steps

    def _writers(self, users: Sequence[Step], known: Sequence[Lead]) -> tuple[list[Step], list[Step]]:
        """Returns the writes that `users` read: those of the `known` calls themselves, and those of other calls.

        One of the latter is left out if a known call has run the same statement, which a reader thus sees already.
        """
        writes = writers_for(self._graph, users, self._points.is_suspect)
        excerpts = [Excerpt(lead.steps[0]) for lead in known]
        own_writes = [write for write in writes if any(excerpt.admits(write) for excerpt in excerpts)]
        known_codes = _statements_of(known)
        other_writes = [write for write in writes if write not in own_writes and write.code not in known_codes]
        # Among the call's own writes, those of tools such as a `Future` say nothing.
        own_writes = [write for write in own_writes if write.changes or write.code.function.endswith("__init__")]
        return own_writes, other_writes[:_MOST_WRITERS]

    def _of_the_service(self, *, has_a_lead: bool) -> list[Lead]:
        """Returns the calls of a service that may have left something undone. No dependence leads to such a call."""
        if not self._points.is_above_raft:
            return []
        reactions = list(self._reactions_to("snapshot"))
        if not has_a_lead:
            reactions += self._reactions_to("apply")
        return [Lead(steps, USUAL_CALLS) for steps in reactions if any(map(self._points.is_suspect, steps))]

    def _reactions_to(self, kind: str) -> Iterator[list[Step]]:
        """Yields what the accused servers did with their last message of `apply_ch` that has a note of `kind`."""
        latest = {steps.trail.host: steps for steps in self._graph.incarnations}
        for host in sorted(answerers(self._trace, self._verdict)) or self._verdict.hosts[:_MOST_SERVERS]:
            notes = [note for note in self._trace.notes if note.host == host and note.kind in (kind, "boot")]
            if notes and notes[-1].kind == kind and host in latest:
                yield handling_of_index(latest[host], notes[-1].value)


def _statements_of(leads: Sequence[Lead]) -> set[Code]:
    """Returns the statements that the calls of `leads` ran. Of a thread's loop, only the leads' own steps count."""
    steps = [step for lead in leads for step in lead.steps]
    for frame in {step.frame for step in steps}:
        if frame.has_returned or not any(isinstance(loop.node, ast.While) for loop in frame.turns):
            steps += frame.steps
    return {step.code for step in steps}
