"""Finds the steps in which a server decided what a verdict is about. A report always shows them; see `guards.py`.

The event that breaks a rule usually only announces an earlier decision, often one of another thread:

    a message as leader or candidate  <--  the write of the role, or of the term
    an applied entry                  <--  the write of the commit index, or of that entry
    a lost or changed entry           <--  the last write of the log
    an applied snapshot               <--  the writes that installed it, and that made it
    an exception                      <--  the writes of the fields that the failing line computed with
    a wait that never ends            <--  what the thread that should have ended it did instead

The role, term, log, commit index and snapshot are recognised by their usual names. With other names, the report begins
with the call that handled or created the verdict's message.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Callable, Iterator
from itertools import islice, takewhile

from labrpc.analysis.recording.recording import Change, Recording
from labrpc.analysis.recording.trail import Handed
from labrpc.base.verdict import Verdict
from tester.judge.applied_commands import IN_ORDER, SAME_COMMAND, SNAPSHOT_AHEAD, SNAPSHOT_STATE
from tester.judge.commitment import COMMIT_AFTER_CHECK, ON_A_MAJORITY, OWN_TERM
from tester.judge.election_timers import NEW_TIMEOUT, TIMER_RESET
from tester.judge.elections import NEW_INDEX
from tester.judge.following import KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tester.judge.graded_rules import STEADY_TERM
from tester.judge.log_matching import ONE_ENTRY, SAME_PREFIX, TERMS_RISE
from tester.judge.progress import LEADER_IN_TIME
from tester.judge.saved_first import OWN_VOTE_SAVED, TERM_SAVED
from tester.judge.trace.raft_run import RaftRun
from tester.judge.trace.run_elements import Message, RunTrace
from tester.report.causes.chain import Finding
from tester.report.causes.comparisons.source_facts import attribute_of
from tester.report.causes.dependencies import Dependencies, Edge, Question
from tester.report.causes.guards import guards_of
from tester.report.causes.steps import Step
from tester.report.clues.rule_groups import FALSE_LEADER

__all__ = ["Decisions"]

_ROLE = re.compile(r"(role|state|status|is_?leader)$", re.IGNORECASE)
_TERM = re.compile(r"^_*((current|curr?|my)_?)?term$", re.IGNORECASE)
_COMMIT = re.compile("commit", re.IGNORECASE)
_LOG = re.compile(r"(logs?|entries)$", re.IGNORECASE)
_SNAPSHOT = re.compile("snap|base|included", re.IGNORECASE)
"""The usual names of these fields."""

_OF_VALUES = Edge.LOCAL, Edge.CLOSURE, Edge.RESULT, Edge.MESSAGE
_MOST_QUESTIONS, _MOST_WRITES, _LONGEST_REACTION = 40, 4, 400


class Decisions:
    def __init__(self, trace: RunTrace, verdict: Verdict, recording: Recording, graph: Dependencies) -> None:
        self._run, self._verdict, self._origins, self._graph = RaftRun(trace), verdict, recording.origins, graph

    def of_raft(self, action: Step | None) -> list[Step]:
        """Returns the decisions behind a verdict on Raft. `action` is the step that made the blamed event."""
        verdict, found = self._verdict, list[Step | None]()
        if verdict.breaks(LEADER_IN_TIME) and not verdict.facts.get("overdue"):  # else a server does not even try
            found = [self._count_of_the_last_vote()]
        elif action is None:
            pass
        elif verdict.breaks(*FALSE_LEADER) and not verdict.breaks(NEW_INDEX):
            found = [_last_write(action, _ROLE)]
        elif verdict.breaks(OWN_VOTE_SAVED, TERM_SAVED, STEADY_TERM, NEW_TIMEOUT):
            found = [_last_write(action, _TERM)]
        elif verdict.breaks(TIMER_RESET):  # the action is the handling of a heartbeat, and the election came later
            latest = action.of.before(len(action.of.trail))
            found = [latest and _last_write(latest, _TERM)]
        elif verdict.breaks(KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG, NEW_INDEX, ONE_ENTRY, SAME_PREFIX, TERMS_RISE):
            found = [_last_write(action, _LOG)]
        elif verdict.breaks(ON_A_MAJORITY, OWN_TERM, COMMIT_AFTER_CHECK):
            found = [self._commit(action)]
        elif verdict.breaks(SAME_COMMAND):
            found = [self._write_of_the_entry(action), self._commit(action)]
        elif verdict.breaks(IN_ORDER):  # the applying thread decides the order itself
            found = [action, self._commit(action)]
        elif verdict.breaks(SNAPSHOT_STATE, SNAPSHOT_AHEAD):
            installed = _last_write(action, _SNAPSHOT, _is_a_number)
            request = installed and installed.frame.received
            sent = self._graph.step_of(request.origin) if request else None
            found = [installed, sent and _last_write(sent, _SNAPSHOT, _is_a_number)]
            if verdict.breaks(SNAPSHOT_STATE):  # wrong contents come from the leader, but a wrong moment does not
                found.reverse()
            calls = [step.frame.steps for step in found[:1] if step]
            found += (step for steps in calls for step in steps if any(map(_SNAPSHOT.search, step.code.changes)))
        return list(filter(None, found))

    def of_exception(self, failing: Step) -> list[Step]:
        """Returns the writes of the fields from which `failing`, or the condition of a `raise`, got its values."""
        conditions = guards_of(failing)[-1:] if isinstance(failing.code.node, ast.Raise) else []
        waiting, writes = [Question(step) for step in (*conditions, failing)], dict[Step, None]()
        for question in islice(waiting, _MOST_QUESTIONS):  # the list grows while it is read
            for edge, answers in self._graph.of(question).items():
                if edge is Edge.FIELD:  # a first start sets every field, and always in the same way
                    steps = (answer.step for answer in answers)
                    writes |= {step: None for step in steps if not (step.of.is_first and step.is_in_constructor)}
                elif edge in _OF_VALUES:
                    waiting += (answer for answer in answers if answer not in waiting)
        return list(writes)[:_MOST_WRITES]

    def of_wait(self, finding: Finding) -> list[Step]:
        """If `finding` names a thread that has missed its wake-up, returns what the other thread did, and the wait."""
        if not finding.origins:
            return []
        origin = finding.origins[-1]
        wait = self._graph.incarnations[origin.trail].waiting_at(origin.step, "".join(origin.stack[:1]))
        if wait is None:
            return []
        if not finding.log_index:
            return [*write, wait] if (write := _unnoticed_write(wait)) else []
        return [*_handling_of(wait, finding.log_index), *islice(_registration(wait), _MOST_WRITES), wait]

    def _commit(self, action: Step) -> Step | None:
        """Returns the write with which the commit index first reached the verdict's entry."""
        index = self._verdict.index or 0
        commits = _changes_before(action, _COMMIT, _is_a_number)
        reaching = list(takewhile(lambda change: int(change.value or 0) >= index, commits))
        return self._graph.step_of(reaching[-1 if index else 0].origin) if reaching else None

    def _write_of_the_entry(self, action: Step) -> Step | None:
        """Returns the step in which the server last stored the verdict's entry, or acknowledged it without that."""
        index = self._verdict.index or 0
        for append in reversed(self._run.appends_to(action.of.trail.host)):
            if append.accepted and append.first - 1 <= index <= append.last and append.entries:
                steps = self._reaction_to(append.message)
                writes = [step for step in steps if any(map(_LOG.search, step.code.changes))]
                skips = [step for step in steps if _guards_a_log_write(step)]
                return next(iter(writes or skips[-1:] or steps[-1:]), None)
        return _last_write(action, _LOG)

    def _count_of_the_last_vote(self) -> Step | None:
        """Returns the end of a candidate's handling of the last vote that was granted to it."""
        replies = [vote.reply for vote in self._run.votes if vote.granted and vote.reply and vote.reply.arrivals]
        latest = (reply for reply in replies[-1:] if reply.sender_term >= self._run.votes[-1].term - 1)
        steps = [step for reply in latest for step in self._reaction_to(reply)]
        deciding = [step for step in steps if any(map(_ROLE.search, step.code.changes | step.code.assigns))]
        return next(reversed(deciding or steps), None)

    def _reaction_to(self, message: Message) -> list[Step]:
        origin = self._origins.get(message.order)
        return [] if origin is None else self._graph.reaction_to(origin, message.target)


def _changes_before(step: Step, name: re.Pattern[str], fits: Callable[[Change], bool]) -> Iterator[Change]:
    """Yields the changes that Raft made to fields with such a name before `step`, the latest first."""
    for entry in reversed(step.of.trail[: step.position]):
        is_of_raft = type(entry) is Change and "".join(entry.origin.stack[:1]).startswith("raft/")
        if is_of_raft and name.search(attribute_of(entry.field)) and fits(entry):
            yield entry


def _guards_a_log_write(step: Step) -> bool:
    """Whether `step` is an `if` around a write to the log, or one that can skip such a write in its loop."""
    code = step.code
    if not isinstance(code.node, ast.If):
        return False
    blocks = [code, *code.loops] if code.may_leave else [code]
    return any(_LOG.search(_written_by(node)) for block in blocks for node in ast.walk(block.node))


def _written_by(node: ast.AST) -> str:
    match node:
        case ast.Attribute(ctx=ast.Store()):
            return node.attr
        case ast.Subscript(ctx=ast.Store() | ast.Del()) | ast.Attribute(attr="append" | "extend"):
            return ast.unparse(node.value)
    return ""


def _is_a_number(change: Change) -> bool:
    return (change.value or "").isdecimal()


def _last_write(step: Step, name: re.Pattern[str], fits: Callable[[Change], bool] = bool) -> Step | None:
    change = next(_changes_before(step, name, fits), None)
    return None if change is None else step.of.before(change.origin.step, change.origin.stack[0])


def _handling_of(wait: Step, index: int) -> list[Step]:
    """Returns the conditions that the service evaluated when it took log entry `index` out of `apply_ch`."""
    steps, message = wait.of, 0
    for position, entry in enumerate(steps.trail):
        if type(entry) is Handed and not message and entry.log_index >= index:
            message = entry.value
        elif message and type(entry) is tuple and entry[0] == message:
            reader = steps.before(position + 1)
            if reader is not None and not reader.code.file.startswith("raft/"):
                handling = [reader, *steps.rest_of_the_iteration(reader, _LONGEST_REACTION)]
                conditions = [step for step in handling if step.code.decides and step.code.file == reader.code.file]
                return [step for step in conditions if step is not reader] or conditions  # it tests the message's kind
    return []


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
