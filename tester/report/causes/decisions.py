"""Finds the steps in which a server decided what a verdict is about. A report always shows them; see `guards.py`.

The event that breaks a rule usually only announces an earlier decision, often one of another thread:

    a message as leader or candidate  <--  the write of the role, or of the term
    an applied entry                  <--  the write of the commit index, or of that entry
    an entry applied out of order     <--  the delivery that overtook it, or the start of the thread that delivers it
    a lost or changed entry           <--  the last write of the log
    an applied snapshot               <--  the writes that installed it, and that made it
    a wait that never ends            <--  the write that should have ended it, or the handling of its log entry

`tester.report.state` says which fields hold the role, the term, the log, the commit index and the snapshot. If it finds
none, the report begins with the call that handled or created the verdict's message.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Set
from itertools import islice, takewhile

from labrpc.analysis.recording.recording import Change, Recording, Variable
from labrpc.analysis.recording.trail import Handed, Queued
from tester.judge.applied_commands import IN_ORDER, SAME_COMMAND, SNAPSHOT_STATE
from tester.judge.election_timers import TIMER_RESET
from tester.report.case import Case
from tester.report.causes.chain import Finding
from tester.report.causes.comparisons.source_facts import attribute_of
from tester.report.causes.dependencies import NO_VALUE, Dependencies, Edge, Question
from tester.report.causes.guards import guards_of, last_whole_iteration
from tester.report.causes.service_reactions import handling_of_index
from tester.report.causes.steps import Step

_MOST_WRITES, _FARTHEST = 4, 200


class Decisions:
    def __init__(self, case: Case, recording: Recording, graph: Dependencies) -> None:
        self._run, self._verdict, self._origins, self._graph = case, case.verdict, recording.origins, graph
        self._names = {variable: set(recording.attributes.get(variable, ())) for variable in Variable}

    def of_raft(self, action: Step | None) -> list[Step]:
        """Returns the decisions behind a verdict on Raft. `action` is the step that made the blamed event."""
        if action is None:
            return []
        return list(filter(None, self._behind(action)))

    def _behind(self, action: Step) -> list[Step | None]:
        verdict = self._verdict
        if verdict.breaks(TIMER_RESET):  # the action is the handling of a heartbeat, and the election came later
            latest = action.of.before(len(action.of.trail))
            return [latest and _last_write(latest, self._names[Variable.TERM])]
        if verdict.breaks(SAME_COMMAND):
            return [self._write_of_the_entry(action), self._commit(action)]
        if verdict.breaks(IN_ORDER):
            return self._of_the_order(action)
        variable = self._run.topic.variable
        if variable is Variable.COMMIT:
            return [self._commit(action)]
        if variable is Variable.SNAPSHOT:
            return self._of_a_snapshot(action)
        return [_last_write(action, self._names[variable])] if variable else []

    def _of_the_order(self, action: Step) -> list[Step | None]:
        """Returns the steps that have put a server's deliveries out of order. `action` made the blamed message."""
        if (early := self._overtaking_delivery(action)) is not None:
            later_steps = early.frame.steps[early.number : early.number + _FARTHEST]
            hand_over = next(filter(_makes_a_thread, later_steps), None)
            return [early, action, hand_over or self._start_of_the_thread(early)]
        cause = _loose_hand_over(action) or self._start_of_the_thread(action) or self._commit(action)
        return [action, _delivery(action, self._verdict.index or 0), cause]

    def _overtaking_delivery(self, action: Step) -> Step | None:
        """If another thread's message has taken the service past the verdict's entry, returns the step that made it."""
        notes = self._run.notes(action.of.trail.host, "boot", "apply", "snapshot")
        earlier_notes = (note for note in notes if note.order < self._verdict.blamed_event)
        previous = max(earlier_notes, key=lambda note: note.order, default=None)
        if previous is None or previous.kind == "boot" or previous.value < (self._verdict.index or 0):
            return None
        origin = self._origins.get(previous.order)
        if origin is None:
            return None
        maker = self._graph.step_of(origin) or self._graph.starter_of(origin)
        return maker if maker is not None and maker.frame.thread != action.frame.thread else None

    def _start_of_the_thread(self, step: Step) -> Step | None:
        """Returns the step that started the thread of `step`, unless the server has had that thread from its start."""
        starters = self._graph.of(Question(step.callers()[-1], NO_VALUE)).get(Edge.CALLER, ())
        return next((starter.step for starter in starters if not starter.step.is_in_constructor), None)

    def _of_a_snapshot(self, action: Step) -> list[Step | None]:
        """Returns the writes with which the server installed the snapshot, and those with which its leader got it."""
        names = self._names[Variable.SNAPSHOT]
        installed = _last_write(action, names, _is_a_number)
        request = (installed or action).frame.received
        sent = self._graph.step_of(request.origin) if request else None
        # If the leader has sent a snapshot that it never had, what matters is why it did so.
        made = sent and (_last_write(sent, names, _is_no_flag) or self._start_of_the_thread(sent) or sent)
        # Wrong contents come from the leader, but a wrong moment does not.
        first, second = (made, installed) if self._verdict.breaks(SNAPSHOT_STATE) else (installed, made)
        beside = first.frame.steps if first else []
        return [first, second, *(step for step in beside if names & step.code.changes)]

    def of_wait(self, finding: Finding) -> list[Step]:
        """If `finding` names a thread that has missed its wake-up, returns what the other thread did, and the wait."""
        if not finding.origins:
            return []
        origin = finding.origins[-1]
        wait = self._graph.incarnations[origin.trail].waiting_at(origin.step, "".join(origin.stack[:1]))
        if wait is None:
            return []
        if finding.log_index:
            registration = islice(_registration(wait), _MOST_WRITES)
            return [*handling_of_index(wait.of, finding.log_index), *registration, *last_whole_iteration(wait)]
        return [*write, wait] if (write := _unnoticed_write(wait)) else []

    def _commit(self, action: Step) -> Step | None:
        """Returns the write with which the commit index first reached the verdict's entry."""
        index = self._verdict.index or 0
        commits = _changes_before(action, self._names[Variable.COMMIT], _is_a_number)
        reaching = list(takewhile(lambda change: int(change.value or 0) >= index, commits))
        return self._graph.step_of(reaching[-1 if index else 0].origin) if reaching else None

    def _write_of_the_entry(self, action: Step) -> Step | None:
        """Returns the step in which the server last stored the verdict's entry, or acknowledged it without that."""
        index = self._verdict.index or 0
        for append in reversed(self._run.appends_to(action.of.trail.host)):
            if append.accepted and append.first - 1 <= index <= append.last and append.entries:
                handling = self._graph.reaction_to(self._origins.get(append.message.order), append.message.target)
                writes = [step for step in handling if self._names[Variable.LOG] & step.code.changes]
                return next(iter(writes or handling[-1:]), None)
        # A leader has made the entry itself, and may have appended others since.
        return _last_write(
            action, self._names[Variable.LOG], lambda change: change.edit is None or change.edit.first <= index
        )


def _changes_before(step: Step, names: Set[str], fits: Callable[[Change], bool]) -> Iterator[Change]:
    """Yields the changes that Raft made to fields with one of `names` before `step`, the latest first."""
    for entry in reversed(step.of.trail[: step.position]):
        is_of_raft = type(entry) is Change and "".join(entry.origin.stack[:1]).startswith("raft/")
        if is_of_raft and attribute_of(entry.field) in names and fits(entry):
            yield entry


def _is_a_number(change: Change) -> bool:
    return (change.value or "").isdecimal()


def _is_no_flag(change: Change) -> bool:
    return change.value not in (None, "None", "True", "False")


def _last_write(step: Step, names: Set[str], fits: Callable[[Change], bool] = bool) -> Step | None:
    """Returns None for the value of a first start, which has decided nothing."""
    change = next(_changes_before(step, names, fits), None)
    write = step.of.before(change.origin.step, change.origin.stack[0]) if change else None
    return None if write is None or write.is_of_a_first_start else write


def _delivery(action: Step, index: int) -> Step | None:
    """Returns the step that put the message of `action` into `apply_ch`. It may come much later, as in a batch."""
    end_by_message: dict[int, int] = {}
    for end, entry in enumerate(action.of.trail[action.position :], action.position + 1):
        if type(entry) is Queued:
            end_by_message[entry.value] = end
        elif type(entry) is Handed and entry.log_index == index and entry.value in end_by_message:
            return action.of.before(end_by_message[entry.value])
    return None


def _loose_hand_over(action: Step) -> Step | None:
    """Returns the last step in which the applying thread caught an exception, or passed work to a new thread.

    Either can lose a message or let it be overtaken, and neither writes a field that would lead to it.
    """
    loop = action.callers()[-1]
    earlier = reversed(loop.frame.steps[max(loop.number - _FARTHEST, 0) : loop.number])
    return next((step for step in earlier if step.has_raised or _makes_a_thread(step)), None)


def _makes_a_thread(step: Step) -> bool:
    """Whether `step` makes a thread, itself or through a helper such as `spawn`."""
    return "Thread" in step.code.calls or any(_makes_a_thread(inner) for call in step.callees for inner in call.steps)


def _registration(wait: Step) -> Iterator[Step]:
    """Yields the call of `Raft.start` that preceded `wait` in its thread, and the service's writes since that call."""
    steps = wait.of.of_thread(wait.frame.thread)
    own = [step for step in steps if step.code.file == wait.code.file and step.position < wait.position]
    for first in [number for number, step in enumerate(own) if "start" in step.code.calls][-1:]:
        yield own[first]
        yield from (step for step in own[first:] if step.code.changes and not step.code.function.endswith("__init__"))


def _unnoticed_write(wait: Step) -> list[Step]:
    """If `wait` waits without a timeout, returns the last write since then to a field that its loop had tested."""
    calls = wait.code.calls.get("wait", ())
    if not calls or any(call.args or call.keywords for call in calls):
        return []
    steps = wait.of
    reads = (steps.trail[position] for guard in guards_of(wait)[-1:] for position in guard.entries)
    writes = (steps.last_write(read[0], read[1], len(steps.trail)) for read in reads if type(read) is tuple)
    latest = max(writes, default=-1)
    return list(filter(None, [steps.before(latest + 1)])) if latest > wait.position else []
