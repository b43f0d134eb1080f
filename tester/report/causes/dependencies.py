"""The dynamic dependence graph of a recorded run.

A step is one execution of a statement. Edges lead back from a step to the earlier steps that caused it to run, or that
supplied the values which it read.
"""

from __future__ import annotations

import ast
import enum
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from labrpc.analysis.recording.recording import Origin
from labrpc.analysis.recording.trail import MADE, Received, Trail
from tester.report.causes.code_facts import Code, CodeFacts, Uses, uses_of
from tester.report.causes.steps import ANY_ITEM, Frame, Step, Steps

__all__ = ["NO_VALUE", "Dependencies", "Edge", "Question"]

_FARTHEST = 60
"""How many earlier steps of the same function call are searched for conditions that a step depends on."""
NO_VALUE = ast.Constant(None)
"""Used as `Question.expression` to ask only why a step ran, and not where any value came from."""


class Edge(enum.Enum):
    """How a step depends on an earlier one. Each value says what the earlier step did; "it" is the later step."""

    LOCAL = "assigned a variable, or passed an argument, that it reads"
    CLOSURE = "assigned a variable of an enclosing function, or passed an argument to its thread, that it reads"
    RESULT = "returned a value that it uses"
    FIELD = "assigned a field or an item that it reads"
    MESSAGE = "made a message, a record or a saved state that it reads"
    CONSTANT = "defines a constant that it reads"
    CONDITION = "is the condition of its block"
    PASSED = "is a condition that could have skipped it"
    CALLER = "called its function, or started its thread"
    SENDER = "sent the request that it handles"
    UNCHANGED = "is a condition that has left a field unchanged which it reads"
    WAKER = "woke its thread, which waited in it or before it"
    EFFECT = "changed the state in the same call"


class Question(NamedTuple):
    """A node of the graph. It asks why `step` ran, and where the value of `expression` came from.

    Attributes:
        expression: an expression in the step's statement. None stands for every value that the step read.
        field: if set, only this attribute of the value is traced, such as `term` of a reply.
    """

    step: Step
    expression: ast.expr | None = None
    field: str = ""


Edges = Iterator[tuple[Edge, Question]]


class Dependencies:
    """The dependence graph of one recorded run. Edges are computed on demand."""

    def __init__(self, trails: Sequence[Trail], source: CodeFacts) -> None:
        self.source = source
        firsts = {trail.host: trail for trail in reversed(trails)}
        self.incarnations = [Steps(trail, source, is_first=firsts[trail.host] is trail) for trail in trails]
        self._constants: dict[str, Step] = {}
        self._deciding: dict[tuple[Steps, str], list[Code]] = {}
        self._edges: dict[Question, dict[Edge, list[Question]]] = {}

    def step_of(self, origin: Origin) -> Step | None:
        return self.incarnations[origin.trail].before(origin.step, "".join(origin.stack[:1]))

    def reaction_to(self, origin: Origin, host: str) -> list[Step]:
        """Returns the steps with which `host` handled the message that was made at `origin`."""
        return [step for steps in self.incarnations if steps.trail.host == host for step in steps.reaction_to(origin)]

    def of(self, question: Question) -> dict[Edge, list[Question]]:
        if question not in self._edges:
            found: dict[Edge, list[Question]] = {}
            for edge, answer in dict.fromkeys((*self._of_value(question), *self._of_control(question.step))):
                found.setdefault(edge, []).append(answer)
            self._edges[question] = found
        return self._edges[question]

    # -------------------------------------------------------------- values

    def _of_value(self, question: Question) -> Edges:
        step, expression, field = question
        if expression is NO_VALUE:
            return
        if field and (given := self.source.field_value(step.code, field)) is not None:
            expression, field = given, ""
        uses = uses_of(*step.code.inputs if expression is None else [expression])
        explained: set[str] = set()
        yield from self._of_accesses(step, uses, field, explained)
        for variable, attribute in uses.variables:
            if attribute not in explained and variable not in explained:
                yield from self._of_variable(
                    step, variable, field if attribute in step.code.calls else attribute or field
                )
        for frame in {callee.steps[0].code: callee for callee in step.callees if callee.steps}.values():
            last = frame.steps[-1]
            if expression is None or _called_name(frame) in uses.names:
                if isinstance(last.code.node, ast.Return) or last.code.decides:
                    yield Edge.RESULT, Question(last, None, field)
                else:
                    yield Edge.EFFECT, Question(last)

    def _of_accesses(self, step: Step, uses: Uses, field: str, explained: set[str]) -> Edges:
        """For each attribute or shared variable that `step` reads, yields an edge to the step that last wrote it.

        The names whose writer was found are added to `explained`, so that the caller does not trace them again.
        """
        steps, name = step.of, ""
        for position in step.entries[-_FARTHEST:]:
            entry = steps.trail[position]
            if type(entry) is Received:
                yield from self._made_at(entry.origin, field)
            if type(entry) is not tuple or entry[1] == MADE:
                continue
            owner, key, writes = entry
            name = key if type(key) is str else name
            if (name and name not in uses.names) or (writes and key and not isinstance(step.code.node, ast.AugAssign)):
                continue
            keys = (key, MADE) if type(key) is str else (None, key or ANY_ITEM)
            own, other = (steps.last_write(owner, slot, position) for slot in keys)
            written = max(own, other)
            if type(key) is str and other > own:
                made = steps.trail[other]
                maker = self.step_of(made.origin) if type(made) is Received else steps.before(other + 1)
                is_grpc = type(made) is Received and made.is_grpc
                if maker is not None and (is_grpc or self.source.field_value(maker.code, key) is not None):
                    explained.add(key)
                    yield Edge.MESSAGE, Question(maker, None, key)
                    continue
                written = own
            if written >= 0 and (writer := steps.before(written + 1)) is not None and writer is not step:
                explained.add(name)
                yield Edge.FIELD, Question(writer, writer.code.value_of(name), field)
            yield from self._unchanged(steps, name, range(written, step.position))

    def _unchanged(self, steps: Steps, attribute: str, since: range) -> Edges:
        """Yields edges to the conditions that prevented a change of `attribute`, such as a false `if` around an update.

        Only the last execution of each condition counts, and only if it lies in `since`, a range of trail positions.
        """
        if (steps, attribute) not in self._deciding:
            decisions = (code for code in steps.statements if code.decides)
            self._deciding[steps, attribute] = [code for code in decisions if attribute in self.source.governs(code)]
        for code in self._deciding[steps, attribute]:
            position = steps.last_run(code, since.stop)
            if position > since.start and (step := steps.before(position + 1)) is not None:
                following = step.frame.steps[step.number + 1 : step.number + 2]
                if any(code.contains(later.code) for later in following) == code.may_leave:
                    yield Edge.UNCHANGED, Question(step)

    def _of_variable(self, step: Step, variable: str, field: str) -> Edges:
        frame, code = step.frame, step.code
        if any(variable in other.assigns for other in self.source.body_around(code)):
            for earlier in reversed(frame.steps[: step.number]):
                if variable in earlier.code.assigns:
                    yield Edge.LOCAL, Question(earlier, earlier.code.value_of(variable), field)
                    return
        if variable not in code.parameters and (outer := self._enclosing(step, variable)) is not None:
            yield from ((Edge.CLOSURE, answer) for _, answer in self._of_variable(outer, variable, field))
        elif variable not in code.parameters:
            known = self.source.constants.get(variable, [])
            for constant in [other for other in known if other.file == code.file] or known[:1]:
                defining = Step(step.of, constant, Frame(None, 0, None), step.position)
                yield Edge.CONSTANT, Question(self._constants.setdefault(constant.site, defining))
        elif frame.caller is not None:
            given = frame.caller.code.argument(_called_name(frame), code.parameters, variable)
            yield Edge.LOCAL, Question(frame.caller, given, field)
        elif frame.received is not None:
            yield from self._made_at(frame.received.origin, field)
        elif (starter := _starter(step)) is not None:
            passed = _thread_argument(starter, code.parameters.index(variable))
            yield (Edge.CLOSURE, Question(*passed, field)) if passed else (Edge.LOCAL, Question(starter, None, field))

    def _enclosing(self, step: Step, variable: str) -> Step | None:
        """If `step` reads `variable` through a closure, returns a step of the call that the variable belongs to.

        That is the step through which the inner function was called, or its thread was started. If the function was
        stored and called from elsewhere, it is the outer function's last step before `step`.
        """
        if not (body := self.source.body_that_binds(step.code, variable)):
            return None
        outer: Step | None = step
        for _ in range(_FARTHEST):
            if outer is None or (outer := outer.frame.caller or _starter(outer)) is None:
                break
            if outer.code.definition is body[0].definition:
                return outer
        position = max(step.of.last_run(code, step.position) for code in body)
        outer = step.of.before(position + 1) if position >= 0 else None
        return outer if outer is not None and outer.code.definition is body[0].definition else None

    def _made_at(self, origin: Origin, field: str) -> Edges:
        if (step := self.step_of(origin)) is not None:
            yield Edge.MESSAGE, Question(step, None, field)

    # -------------------------------------------------------------- control

    def _of_control(self, step: Step) -> Edges:
        yield from _of_a_wait(step)
        yield from _of_the_same_call(step)
        frame = step.frame
        if (caller := frame.caller or _starter(step)) is not None:
            yield Edge.CALLER, Question(caller, NO_VALUE)
        elif frame.received is not None and (sender := self.step_of(frame.received.origin)) is not None:
            # Data from a socket reaches a handler by paths that are not recorded, such as Flask's `request`.
            yield Edge.SENDER, Question(sender, NO_VALUE if frame.received.value else None)


def _of_the_same_call(step: Step) -> Edges:
    """Yields edges to the last execution of each condition, effect and wait that came before `step` in its call."""
    seen = {step.code}
    for earlier in reversed(step.frame.steps[max(step.number - _FARTHEST, 0) : step.number]):
        if (code := earlier.code) in seen:
            continue
        seen.add(code)
        yield from _of_a_wait(earlier)
        if earlier.decides:
            yield Edge.CONDITION if code.contains(step.code) else Edge.PASSED, Question(earlier)
        elif code.function.endswith("__init__"):
            continue  # a constructor's assignments are unrelated to each other
        elif code.changes or (isinstance(code.node, ast.Expr) and earlier.callees):
            yield Edge.EFFECT, Question(earlier)


def _of_a_wait(step: Step) -> Edges:
    # A thread that takes an item from a full queue only makes room for the `put`.
    if step.code.calls and "put" not in step.code.calls and (waker := step.of.waker_of(step)) is not None:
        yield Edge.WAKER, Question(waker)


def _starter(step: Step) -> Step | None:
    position = step.of.trail.parents.get(step.frame.thread)
    return step.of.before(position) if position else None


def _thread_argument(starter: Step, number: int) -> tuple[Step, ast.expr] | None:
    """Returns the step and the expression that gave argument `number` to the thread which `starter` has started."""
    for step in reversed(starter.frame.steps[max(starter.number - _FARTHEST, 0) : starter.number + 1]):
        for given in (node.value for node in step.code.nodes if isinstance(node, ast.keyword) and node.arg == "args"):
            caller, parameters = step.frame.caller, step.code.parameters
            if isinstance(given, ast.Name) and given.id in parameters and caller:  # def spawn(self, target, *args)
                calls = caller.code.calls.get(_called_name(step.frame), ())
                step, arguments = caller, [each for call in calls for each in call.args[parameters.index(given.id) :]]
            else:
                arguments = getattr(given, "elts", [])
            return (step, arguments[number]) if number < len(arguments) else None
    return None


def _called_name(frame: Frame) -> str:
    return frame.steps[0].code.function.removesuffix(".__init__").rpartition(".")[2]
