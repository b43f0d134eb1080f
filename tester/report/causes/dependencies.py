"""The dynamic dependence graph of a recorded run.

A step is one execution of a statement. Edges lead back from a step to the earlier steps that caused it to run, or that
supplied the values which it read.

The graph follows data through messages, gRPC, TCP and saved state, but not through files, datagrams, or sockets that an
event loop reads. It leads from an `except` clause to the line that raised, and from a thread that waited to the thread
that woke it. There is no edge to a waker if the thread did not have to wait, or if it is an `asyncio` task.
"""

from __future__ import annotations

import ast
import enum
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import NamedTuple

from labrpc.analysis.recording.recording import Origin
from labrpc.analysis.recording.trail import MADE, Received, Trail
from tester.report.causes.code_facts import Code, CodeFacts, Uses, uses_of
from tester.report.causes.serving_loops import end_of_the_handler, serves
from tester.report.causes.steps import ANY_ITEM, Frame, Step, Steps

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


class _Read(NamedTuple):
    """A step's read of an attribute, a shared variable or an item, at trail position `position`.

    Attributes:
        owner, key: what was read; see `Observer.list_accesses`.
        name: the attribute or variable. For an item, it is the name by which the step reached the container.
    """

    position: int
    owner: int
    key: object
    name: str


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
        step = self.incarnations[origin.trail].before(origin.step, "".join(origin.stack[:1]))
        if step is None:
            return None
        if serves(step):
            return end_of_the_handler(step, origin.step) or step
        return _before_the_clean_up(step, origin.step)

    def starter_of(self, origin: Origin) -> Step | None:
        """Returns the step that started the thread of `origin`. That thread may have no steps, if it runs a lambda."""
        steps = self.incarnations[origin.trail]
        thread = steps.trail.turns[steps.turn_at(origin.step - 1)].thread
        position = steps.trail.parents.get(thread)
        return steps.before(position) if position else None

    def reaction_to(self, origin: Origin | None, host: str) -> list[Step]:
        """Returns the steps with which `host` handled the message that was made at `origin`, if that is recorded."""
        return [*steps.reaction_to(origin) for steps in self.incarnations if origin and steps.trail.host == host]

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
            # The step constructs the object, so the field's value comes from one argument alone.
            expression, field = given, ""
        uses = uses_of(*step.code.inputs) if expression is None else uses_of(expression)
        explained: set[str] = set()
        yield from self._of_accesses(step, uses, field, explained)
        yield from self._of_variables(step, uses, field, explained)
        for frame in _last_calls(step):
            if expression is None or _called_name(frame) in uses.names:
                yield _of_result(frame, field)

    def _of_variables(self, step: Step, uses: Uses, field: str, explained: set[str]) -> Edges:
        """Traces the variables that `step` uses, except for those that `_of_accesses` has `explained`."""
        # In `term == self.term`, the writer of the attribute does not explain the variable of the same name.
        explained_variables = explained - {node.attr for node in step.code.nodes if isinstance(node, ast.Attribute)}
        for variable, attribute in uses.variables:
            if attribute in explained or variable in explained_variables:
                continue
            is_field = bool(attribute) and attribute not in step.code.calls  # `reply.term`, but not `reply.copy()`
            yield from self._of_variable(step, variable, attribute if is_field else field)

    def _of_accesses(self, step: Step, uses: Uses, field: str, explained: set[str]) -> Edges:
        """For each attribute or shared variable that `step` reads, yields an edge to the step that last wrote it.

        The names whose writer was found are added to `explained`, so that the caller does not trace them again.
        """
        name = ""
        for position in step.entries[-_FARTHEST:]:
            entry = step.of.trail[position]
            if type(entry) is Received:
                yield from self._made_at(entry.origin, field)
            if type(entry) is not tuple or entry[1] == MADE:
                continue
            owner, key, writes = entry
            if type(key) is str:  # an item has no name, and keeps that of the access before it, as in `self.log[3]`
                name = key
            is_used = not name or name in uses.names
            if is_used and not _overwrites(step, key, writes):
                yield from self._of_read(step, _Read(position, owner, key, name), field, explained)

    def _of_read(self, step: Step, read: _Read, field: str, explained: set[str]) -> Edges:
        """Yields edges to the step that gave `read` its value, and to the conditions that have kept that value."""
        steps = step.of
        if type(read.key) is str:
            written = steps.last_write(read.owner, read.key, read.position)
            made = steps.last_write(read.owner, MADE, read.position)
            if made > written and (maker := self._maker(steps, made, read.key)) is not None:
                explained.add(read.key)
                yield Edge.MESSAGE, Question(maker, None, read.key)
                return
        else:
            # A change of the container as a whole, whose key is None, may have written any of its items.
            written = max(steps.last_write(read.owner, key, read.position) for key in (None, read.key or ANY_ITEM))
        writer = steps.before(written + 1) if written >= 0 else None
        if writer is not None and writer is not step:
            explained.add(read.name)
            yield Edge.FIELD, Question(writer, writer.code.value_of(read.name), field)
        yield from self._unchanged(steps, read.name, range(written, step.position))

    def _maker(self, steps: Steps, position: int, attribute: str) -> Step | None:
        """Returns the step that constructed the object which was made or received at trail position `position`.

        Returns None unless the object is a gRPC message, or that step's code passes a value for `attribute`.
        """
        made = steps.trail[position]
        if type(made) is Received:
            maker = self.step_of(made.origin)
            if made.is_grpc:
                return maker
        else:
            maker = steps.before(position + 1)
        if maker is None or self.source.field_value(maker.code, attribute) is None:
            return None
        return maker

    def _unchanged(self, steps: Steps, attribute: str, since: range) -> Edges:
        """Yields edges to the conditions that prevented a change of `attribute`, such as a false `if` around an update.

        Only the last execution of each condition counts, and only if it lies in `since`, a range of trail positions.
        """
        for code in self._conditions_on(steps, attribute):
            position = steps.last_run(code, since.stop)
            if position > since.start and (step := steps.before(position + 1)) is not None:
                following = step.frame.steps[step.number + 1 : step.number + 2]
                has_entered = any(code.contains(later.code) for later in following)
                # A block that jumps away prevents the change by running, and any other block by not running.
                if has_entered == code.may_leave:
                    yield Edge.UNCHANGED, Question(step)

    def _conditions_on(self, steps: Steps, attribute: str) -> list[Code]:
        """Returns the conditions that an incarnation has evaluated, and on which a change of `attribute` depends."""
        if (steps, attribute) not in self._deciding:
            decisions = (code for code in steps.statements if code.decides)
            self._deciding[steps, attribute] = [code for code in decisions if attribute in self.source.governs(code)]
        return self._deciding[steps, attribute]

    def _of_variable(self, step: Step, variable: str, field: str) -> Edges:
        """Traces `variable` to an assignment in the same call, a parameter, an enclosing function, or a constant."""
        if (assignment := self._last_assignment(step, variable)) is not None:
            yield Edge.LOCAL, Question(assignment, assignment.code.value_of(variable), field)
        elif variable in step.code.parameters:
            yield from self._of_parameter(step, variable, field)
        elif (outer := self._enclosing(step, variable)) is not None:
            for _, answer in self._of_variable(outer, variable, field):
                yield Edge.CLOSURE, answer
        else:
            yield from self._of_constant(step, variable)

    def _last_assignment(self, step: Step, variable: str) -> Step | None:
        # A call can have many more steps than its function has statements, so the statements are checked first.
        if not any(variable in code.assigns for code in self.source.body_around(step.code)):
            return None
        earlier = reversed(step.frame.steps[: step.number])
        return next((other for other in earlier if variable in other.code.assigns), None)

    def _of_parameter(self, step: Step, parameter: str, field: str) -> Edges:
        """Traces `parameter` to the caller, to the sender of the request, or to the step that started the thread."""
        frame = step.frame
        if frame.caller is not None:
            given = frame.caller.code.argument(_called_name(frame), step.code.parameters, parameter)
            yield Edge.LOCAL, Question(frame.caller, given, field)
        elif frame.received is not None:
            yield from self._made_at(frame.received.origin, field)
        elif (starter := _starter(step)) is not None:
            if passed := _thread_argument(starter, step.code.parameters.index(parameter)):
                yield Edge.CLOSURE, Question(*passed, field)
            else:
                yield Edge.LOCAL, Question(starter, None, field)

    def _of_constant(self, step: Step, name: str) -> Edges:
        """Yields edges to the definitions of `name` in the file of `step`, or else to its first one elsewhere."""
        known = self.source.constants.get(name, [])
        in_same_file = [constant for constant in known if constant.file == step.code.file]
        for constant in in_same_file or known[:1]:
            # The trail has no step for a definition. One is made up, and all readers of the constant share it.
            defining = Step(step.of, constant, Frame(None, 0, None), step.position)
            yield Edge.CONSTANT, Question(self._constants.setdefault(constant.site, defining))

    def _enclosing(self, step: Step, variable: str) -> Step | None:
        """If `step` reads `variable` through a closure, returns a step of the call that the variable belongs to.

        That is the step through which the inner function was called, or its thread was started. If the function was
        stored and called from elsewhere, it is the outer function's last step before `step`.
        """
        if not (body := self.source.body_that_binds(step.code, variable)):
            return None
        definition = body[0].definition
        for ancestor in islice(_ancestors(step), _FARTHEST):
            if ancestor.code.definition is definition:
                return ancestor
        position = max(step.of.last_run(code, step.position) for code in body)
        outer = step.of.before(position + 1) if position >= 0 else None
        return outer if outer is not None and outer.code.definition is definition else None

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


def _before_the_clean_up(last: Step, position: int) -> Step:
    """If `last` only cleaned up after a `return`, as a `finally` clause does, returns that `return`.

    Only the calls that have returned by trail position `position` count, because the others have no result yet.
    """
    for step in reversed(last.callers()):
        if step.frame.end > position or not (ending := step.frame.ending).code.returns:
            continue
        leaves_a_with = bool(step.callees) and _called_name(step.callees[-1]) == "__exit__"
        if step is not ending or leaves_a_with:
            return ending
    return last


def _overwrites(step: Step, key: object, writes: bool) -> bool:
    """Whether an access replaces a value without using it. `+=` uses it, and so does a change of a whole container."""
    return writes and bool(key) and not isinstance(step.code.node, ast.AugAssign)


def _last_calls(step: Step) -> list[Frame]:
    """Returns the last call of each function that `step` has called."""
    return list({callee.steps[0].code: callee for callee in step.callees if callee.steps}.values())


def _of_result(call: Frame, field: str) -> tuple[Edge, Question]:
    """Returns the edge to the step that ended `call`. If that step is a condition, it has decided the result."""
    last = call.ending
    if isinstance(last.code.node, ast.Return) or last.code.decides:
        return Edge.RESULT, Question(last, None, field)
    return Edge.EFFECT, Question(last)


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


def _ancestors(step: Step) -> Iterator[Step]:
    """Yields the callers of `step`, then the step that started their thread, then that step's callers, and so on."""
    while (parent := step.frame.caller or _starter(step)) is not None:
        yield parent
        step = parent


def _thread_argument(starter: Step, number: int) -> tuple[Step, ast.expr] | None:
    """Returns the step and the expression that gave argument `number` to the thread which `starter` has started."""
    # The `Thread(args=…)` may be made some statements before its `start()`.
    for step in reversed(starter.frame.steps[max(starter.number - _FARTHEST, 0) : starter.number + 1]):
        for node in step.code.nodes:
            if isinstance(node, ast.keyword) and node.arg == "args":
                giver, arguments = _spelled_out(step, node.value)
                return (giver, arguments[number]) if number < len(arguments) else None
    return None


def _spelled_out(step: Step, args: ast.expr) -> tuple[Step, list[ast.expr]]:
    """Returns the items of the tuple `args` that `step` passes to a thread, and the step whose code lists them."""
    caller = step.frame.caller
    parameters = step.code.parameters
    if isinstance(args, ast.Name) and args.id in parameters and caller:  # def spawn(self, target, *args)
        calls = caller.code.calls.get(_called_name(step.frame), ())
        return caller, [argument for call in calls for argument in call.args[parameters.index(args.id) :]]
    return step, getattr(args, "elts", [])


def _called_name(frame: Frame) -> str:
    return frame.steps[0].code.function.removesuffix(".__init__").rpartition(".")[2]
