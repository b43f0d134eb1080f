"""Lists the steps that a report must show, the likeliest cause first. shown_calls.py makes calls of them.

1. the decisions behind the verdict (decisions.py), and the lines that lost a field in a restart or a snapshot
2. the step that made the blamed event or raised the exception, and the one that the first clue names
3. the steps that wrote what those steps read, or that woke them (writers.py)
4. the places where work stopped: a wait, a reply or a message of `apply_ch` that led to nothing

In parts 1, 5 and 6, a verdict with a subject has other leads (subject_code.py):

1. the last request that changed the subject, at its sender and at its receiver
2. the verdict's own request, even if it changed nothing, and the client that got its answer
3. related requests, such as the freeze before an install, if they show other statements
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Sequence
from itertools import filterfalse

from labrpc.base.host_names import is_clerk
from labrpc.base.verdict import Verdict
from tester.judge.trace.run_elements import RunTrace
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
from tester.report.causes.writers import Writer, writers_for
from tester.report.clues.clue import Clue

__all__ = ["Leads"]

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
        own, others = self._writers([failing, *conditions], raising)
        steps = [writer.step for writer in others]
        return [*self.of_steps(steps[:2]), *raising, *self.of_steps([*own, *steps[2:]], FEW_CALLS)]

    def of_verdict(self, decisions: Sequence[Lead], findings: Sequence[Finding], clues: Sequence[Clue]) -> list[Lead]:
        points = self._points
        reactions = [step for finding in findings for step in points.fruitless_reaction(finding)]
        named_steps = [*points.of_a_named_field(), *points.of_a_wrong_snapshot()]
        first = [*decisions, *self.of_steps([*named_steps, *points.first_steps(clues), *reactions])]
        own, writers = self._writers([step for lead in first for step in _causing(lead)], first)
        _, of_guards = self._writers([step for lead in first for step in lead.steps], first)
        named = self.of_steps(points.named_by(findings), USUAL_CALLS)
        undone = list(self._of_the_service(has_a_lead=bool(first), has_a_clue=bool(clues)))
        if points.is_about_progress:  # no value is wrong, so the place where the work stopped says more
            found = [*first, *named, *undone, *self._likeliest(writers or of_guards, USUAL_CALLS)]
        else:
            likeliest = self._likeliest(writers, USUAL_CALLS + 1) or self._likeliest(of_guards, USUAL_CALLS)
            found = [*first, *self._saves_before(first), *likeliest, *self._blamed(findings), *named, *undone]
        others = [*own, *points.hanging_rpcs(), *points.earliest_steps(), *(writer.step for writer in of_guards)]
        return [*found, *self.of_steps(others, FEW_CALLS)]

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
        leads += [*self._of_the_client(code, failing), *self.of_steps(points.of_a_wrong_snapshot())]
        # The storage of part 1A is the lab's own, so what matters of a write there is the worker's task.
        related = [lead for each in code.related for lead in code.at_receiver(each) or code.at_sender(each)]
        other_write = self._other_write([*answer, *related], [*leads, *related])
        leads += (lead._replace(most_calls=_MOST_CALLS_OF_A_SUBJECT) for lead in related)
        leads += (lead._replace(most_calls=USUAL_CALLS + 1) for lead in other_write)
        return [own for lead in leads for own in code.without_trusted(lead)]

    def _other_write(self, readers: Sequence[Lead], known: Sequence[Lead]) -> list[Lead]:
        """Returns the last write on a server that `readers` depend on. It may come from a timer or a snapshot."""
        _, writers = self._writers([step for lead in readers for step in lead.steps], known)
        writes = [writer.step for writer in writers if not (writer.hops or is_clerk(writer.step.of.trail.host))]
        return [Lead(with_guards(self._graph, write), is_whole=True) for write in writes[:1]]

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

    def with_last_change(self, code: SubjectCode, leads: Sequence[Lead]) -> list[Lead]:
        """Adds the last change of a key or a lock. It comes first if it is what a clerk waits for."""
        change = [*code.at_receiver(code.last_change), *code.at_sender(code.last_change)]
        if code.subject.case.is_waiting:
            return [*change, *leads]
        return [*leads, *(lead._replace(most_calls=USUAL_CALLS) for lead in change)]

    def _likeliest(self, writers: Sequence[Writer], most_calls: int) -> list[Lead]:
        return self.of_steps((writer.step for writer in writers[:1] if self._is_near(writer)), most_calls)

    def _is_near(self, writer: Writer) -> bool:
        """Whether the write is on the failing host, or on the server that has answered a failing clerk."""
        is_answer = writer.hops == 1 and is_clerk(next(iter(self._verdict.hosts), ""))
        return writer.hops == 0 or (is_answer and not is_clerk(writer.step.of.trail.host))

    def _blamed(self, findings: Sequence[Finding]) -> list[Lead]:
        # If a server's state is known to be wrong, the clerk has only passed a wrong answer on.
        is_innocent = any(finding.is_cause for finding in findings)
        return [] if is_innocent else self.of_steps(self._points.blamed_steps())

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

    def _writers(self, users: Sequence[Step], known: Sequence[Lead]) -> tuple[list[Step], list[Writer]]:
        """Returns the writes that `users` read: those of the `known` calls themselves, and those of other calls.

        Of the latter, a write that a warning is about comes first. One is left out if a known call has run the same
        statement, which a reader thus sees already.
        """
        writers = writers_for(self._graph, users, self._points.is_suspect)
        writers = list(filterfalse(_builds_another_server, writers))
        writers = [writer for writer in writers if not self._points.is_of_an_unrelated_election(writer.step)]
        excerpts = [Excerpt(lead.steps[0]) for lead in known]
        own = [writer.step for writer in writers if any(excerpt.admits(writer.step) for excerpt in excerpts)]
        ran = _statements_of(known)
        others = [writer for writer in writers if writer.step not in own and writer.step.code not in ran]
        warned = {step.code for step in self._points.of_warnings()}
        others.sort(key=lambda writer: writer.step.code not in warned)
        # Among the call's own writes, those of tools such as a `Future` say nothing.
        own = [step for step in own if step.changes or step.code.function.endswith("__init__")]
        return own, others[:_MOST_WRITERS]

    def _of_the_service(self, *, has_a_lead: bool, has_a_clue: bool) -> Iterator[Lead]:
        """Yields the calls of a service that may have left something undone. No dependence leads to such a call."""
        if not self._points.is_above_raft:
            return
        conditions = [self._points.last_handler(), *self._reactions_to("snapshot")]
        if not has_a_lead:
            conditions += self._reactions_to("apply")
        yield from (Lead(steps, USUAL_CALLS) for steps in conditions if any(map(self._points.is_suspect, steps)))
        if not has_a_clue:
            yield from self.of_steps(self._points.of_the_disk(), USUAL_CALLS)

    def _reactions_to(self, kind: str) -> Iterator[list[Step]]:
        """Yields what the accused servers did with their last message of `apply_ch` that has a note of `kind`."""
        latest = {steps.trail.host: steps for steps in self._graph.incarnations}
        for host in sorted(answerers(self._trace, self._verdict)) or self._verdict.hosts[:_MOST_SERVERS]:
            notes = [note for note in self._trace.notes if note.host == host and note.kind in (kind, "boot")]
            if notes and notes[-1].kind == kind and host in latest:
                yield handling_of_index(latest[host], notes[-1].value)


def _builds_another_server(writer: Writer) -> bool:
    """Whether the write is such as `self.rsm = RSM(…)` on a server that has answered. Every answer depends on that."""
    step = writer.step
    builds_a_part = any(callee.steps[0].code.function.endswith("__init__") for callee in step.callees)
    return writer.hops > 0 and step.is_in_constructor and builds_a_part


def _causing(lead: Lead) -> list[Step]:
    """Returns the steps of `lead` without the guards that only let it pass, such as the check of a request's term."""
    path = lead.steps[0].callers()
    return [step for step in lead.steps if step in path or any(step.code.contains(inner.code) for inner in path)]


def _statements_of(leads: Sequence[Lead]) -> set[Code]:
    """Returns the statements that the calls of `leads` ran. Of a thread's loop, only the leads' own steps count."""
    steps = [step for lead in leads for step in lead.steps]
    for frame in {step.frame for step in steps}:
        if frame.has_returned or not any(isinstance(loop.node, ast.While) for loop in frame.turns):
            steps += frame.steps
    return {step.code for step in steps}
