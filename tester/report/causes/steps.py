"""Parses a trail into steps and function calls.

A trail is a flat list of everything that one incarnation of a host did: statements begun, calls entered and left, and
values read, written and received. A position is an index in that list. A step is one execution of a statement.

Each thread is parsed lazily, when one of its steps is first needed.
"""

from __future__ import annotations

import ast
import re
import sys
from bisect import bisect_left, bisect_right
from functools import cached_property
from itertools import takewhile
from operator import attrgetter
from typing import Any

from labrpc.analysis.recording.recording import Change, Origin
from labrpc.analysis.recording.trail import MADE, Received, Seen, Trail, Woke, Yielded
from labrpc.base.host_names import is_clerk
from labrpc.compiler.case_clauses import Case
from labrpc.compiler.recorded_lines import ENTER, LEAVE
from labrpc.compiler.recorded_values import DECISION
from tester.report.causes.code_facts import Code, CodeFacts

ANY_ITEM = "<any item>"
_LONGEST_REACTION = 200
_METHOD_OF_A_LOCK = re.compile(r"\w*(Lock|Mutex)\.\w+")

Value = float | str | None
Values = dict[str, Value]
"""Values that were recorded during a run, each under the label by which a report shows it, such as "voted_for"."""


class Frame:
    """One call of a function.

    Attributes:
        received: the request that is being handled, if the call runs in an RPC handler.
        arguments: the arguments' values, by name.
        turns: maps each loop in the function to the values of its variables in the current iteration.
        end: the trail position at which the call returned.
    """

    __slots__ = ("arguments", "caller", "end", "latest", "received", "steps", "thread", "turns")

    def __init__(self, caller: Step | None, thread: int, received: Received | None) -> None:
        self.caller, self.thread, self.received = caller, thread, received
        self.end = sys.maxsize
        self.steps: list[Step] = []
        self.arguments: Values = {}
        self.turns: dict[Code, Values] = {}
        self.latest: dict[Code, Step] = {}

    @property
    def has_returned(self) -> bool:
        return self.end != sys.maxsize

    @property
    def ending(self) -> Step:
        """The `return` that has ended the call, or else its last step. A `finally` clause runs after the `return`."""
        returns = (step for code, step in self.latest.items() if code.returns)
        return max(returns, key=attrgetter("number"), default=self.steps[-1])

    def note(self, code: Code, seen: Seen) -> None:
        """Stores the recorded value `seen` where it belongs: in the arguments, in a loop's iteration, or in a step."""
        if code.is_definition:
            self.arguments[seen.label] = seen.value
        elif code.is_loop and not code.tests_each_turn:
            if seen.label == DECISION:
                self.turns[code] = {}
            else:
                self.turns.setdefault(code, {})[seen.label] = seen.value
        elif code in self.latest:
            self.latest[code].values.setdefault(seen.label, seen.value)
            self.latest[code].readings.append(seen)


class Step:
    """One execution of a statement.

    Attributes:
        of: the steps of the whole incarnation.
        position: the step's index in the trail.
        number: the step's index in `frame.steps`.
        entries: the trail positions at which the step read, changed or received something.
        values: the values that the step read or computed, including the outcome of its condition.
        readings: the same values in their order. In `found = found or more`, one label has two of them.
        turns: maps each enclosing loop to the dict that `Frame.turns` held for it when the step ran. Two steps are in
            the same iteration if they have the same dict object.
    """

    __slots__ = ("callees", "code", "entries", "frame", "number", "of", "position", "readings", "turns", "values")

    def __init__(self, of: Steps, code: Code, frame: Frame, position: int) -> None:
        self.of, self.code, self.frame, self.position, self.number = of, code, frame, position, len(frame.steps)
        self.entries: list[int] = []
        self.callees: list[Frame] = []
        self.values: Values = {}
        self.readings: list[Seen] = []
        if code.tests_each_turn:
            frame.turns[code] = {}
        self.turns = {loop: frame.turns.setdefault(loop, {}) for loop in code.loops}
        frame.steps.append(self)
        frame.latest[code] = self

    @property
    def at(self) -> int:
        """The virtual time of the step in ns, taken as the time at which its thread was last scheduled."""
        return self.of.trail.turns[self.of.turn_at(self.position)].at

    @property
    def changes(self) -> list[Change]:
        return [entry for entry in map(self.of.trail.__getitem__, self.entries) if type(entry) is Change]

    @property
    def is_in_constructor(self) -> bool:
        """Whether the step ran while the server was being built, in `__init__` or in a function that it called."""
        return self.callers()[-1].code.function.endswith("__init__")

    @property
    def is_of_a_first_start(self) -> bool:
        """Whether the step built a server that had never run before. That gives every field the same first value."""
        return self.of.is_first and self.is_in_constructor

    @property
    def is_in_a_lock(self) -> bool:
        """Whether the step is in a server's own class of locks, such as an `RWLock`. Part 3A's `Lock` is a clerk's."""
        if is_clerk(self.of.trail.host) or not _METHOD_OF_A_LOCK.fullmatch(self.code.function):
            return False
        return not _METHOD_OF_A_LOCK.fullmatch(self.callers()[-1].code.function)  # or else the lock is the service

    @property
    def saves(self) -> bool:
        """Whether the step hands state to the persister, itself or through a helper."""
        return self.code.saves or any(step.saves for callee in self.callees for step in callee.steps)

    @property
    def following(self) -> Step | None:
        """The next step of the same call."""
        return self.frame.steps[self.number + 1] if self.number + 1 < len(self.frame.steps) else None

    @property
    def has_finished(self) -> bool:
        """Whether the recording has a result of the statement, such as a decision or an assigned value."""
        return any(not seen.operand for seen in self.readings) or bool(self.changes)

    @property
    def has_raised(self) -> bool:
        """Whether the statement raised an exception that its own function caught."""
        attempt = self.following.code.catches_for if self.following else None
        return attempt is not None and attempt.has_in_body(self.code)

    @property
    def has_woken(self) -> bool:
        """Whether the statement ended the wait of another thread."""
        return any(type(self.of.trail[position]) is Woke for position in self.entries)

    @property
    def decides(self) -> bool:
        """Whether the step chose what ran next, as a condition or by an exception."""
        return self.code.decides or self.has_raised

    @property
    def misses_its_pattern(self) -> bool:
        """Whether this is a `case` that has failed before its guard."""
        return isinstance(self.code.node, Case) and [seen.value for seen in self.readings] == [False]

    @property
    def only_tests_a_type(self) -> bool:
        """Whether the step has only asked which kind of object it has."""
        node, calls = self.code.node, self.code.calls
        if isinstance(node, Case):
            return not node.compares_values and (node.guard is None or self.misses_its_pattern)
        return bool(calls) and calls.keys() <= {"isinstance", "hasattr"} and not self.code.compares

    @property
    def header(self) -> Step | None:
        """If this is a `case`, the step of its `match`."""
        subject = getattr(self.code.node, "subject", None)
        earlier_steps = (self.frame.steps[number] for number in reversed(range(self.number if subject else 0)))
        return next((step for step in earlier_steps if step.code.node is subject), None)

    @property
    def is_a_jump(self) -> bool:
        return isinstance(self.code.node, ast.Break | ast.Continue | ast.Return)

    def callers(self) -> list[Step]:
        """Returns the call stack: this step, its caller, and so on outwards."""
        found = [self]
        while (caller := found[-1].frame.caller) is not None:
            found.append(caller)
        return found


class Steps:
    """The steps of one incarnation. `is_first` says whether it is the first incarnation of its host."""

    def __init__(self, trail: Trail, source: CodeFacts, *, is_first: bool = True) -> None:
        self.trail, self.source, self.is_first = trail, source, is_first
        self._starts = [turn.step for turn in trail.turns]
        self._threads: dict[int, list[Step]] = {}
        self._owners: dict[int, Step] = {}
        """The step that each trail position belongs to."""

    def turn_at(self, position: int) -> int:
        return max(bisect_right(self._starts, position) - 1, 0)

    def before(self, position: int, site: str = "") -> Step | None:
        """Returns the last step that ran before trail position `position`.

        If a statement on that step's call stack is at `site`, a `file:line`, returns that statement's step instead.
        """
        if not self._starts:
            return None
        steps = self.of_thread(self.trail.turns[self.turn_at(position - 1)].thread)
        number = bisect_left(steps, position, key=attrgetter("position"))
        if not number:
            return None
        last = self._owners.get(position - 1, steps[number - 1])
        return next((step for step in steps[number - 1].callers() if site in step.code.sites), last)

    def waiting_at(self, position: int, site: str) -> Step | None:
        """Is like `before`, for a thread that waits at `site`. If it polls, it has run again after the trail's end."""
        step = self.before(position, site)
        if step is None or site in step.code.sites or position < len(self.trail):
            return step
        threads = dict.fromkeys(turn.thread for turn in reversed(self.trail.turns))
        ends = (step for thread in threads for last in self.of_thread(thread)[-1:] for step in last.callers())
        return next((step for step in ends if site in step.code.sites), None)

    def last_write(self, owner: int, key: object, position: int) -> int:
        """Returns the trail position of the last write to a field before `position`, or -1 if there is none.

        `owner` is the `id` of the object, and `key` identifies the attribute or item.
        """
        return _last(self._index[0].get((owner, key), []), position)

    def waker_of(self, step: Step) -> Step | None:
        """If `step` waited until another thread woke it, as with `Event.set` or `Queue.put`, returns that step."""
        end = step.following.position if step.following else step.frame.end
        position = self.last_write(step.frame.thread, Woke, end)
        return self.before(position + 1) if position > step.position else None

    def reaction_to(self, origin: Origin) -> list[Step]:
        """Returns the steps with which this incarnation handled the message that was made at `origin`.

        If the message was received in a loop, the steps end where the thread returns to the top of that loop.
        """
        position = self.last_write(origin.trail, origin.step, len(self.trail))
        if position < 0:
            return []
        steps = self.of_thread(self.trail.turns[self.turn_at(position)].thread)
        first = bisect_left(steps, position, key=attrgetter("position"))
        return _until_a_jump_back(steps[first : first + _LONGEST_REACTION], self._owners.get(position))

    def rest_of_the_iteration(self, step: Step, most: int) -> list[Step]:
        """Returns at most `most` steps that follow `step` in its thread, until a loop around it begins again."""
        steps = self.of_thread(step.frame.thread)
        first = bisect_right(steps, step.position, key=attrgetter("position"))
        return _until_a_jump_back(steps[first : first + most], step)

    def received_before(self, step: Step) -> Received | None:
        """Returns the message from the network that the thread of `step` is handling.

        That is the last one that it received, unless its outermost loop has begun another iteration since. If there is
        none and the step is in a handler, returns the handler's request.
        """
        callers = step.callers()
        begin = callers[-1].frame.steps[0].position
        for caller in (caller for caller in callers if caller.turns):
            loop, turn = next(iter(caller.turns.items()))
            if isinstance(loop.node, ast.For) and not self._has_received(caller.frame.latest.get(loop, caller), step):
                continue  # the whole loop is a part of handling one message
            begin = next(other.position for other in caller.frame.steps if other.turns.get(loop) is turn)
        for span in reversed(self.turns[step.frame.thread]):
            for entry in reversed(self.trail[max(span.start, begin) : min(span.stop, step.position)]):
                if type(entry) is Received and not entry.is_applied:
                    return entry
        return step.frame.received

    def _has_received(self, first: Step, last: Step) -> bool:
        spans = self.turns[last.frame.thread]
        parts = (self.trail[max(span.start, first.position) : min(span.stop, last.position)] for span in spans)
        return first.position > last.position or any(type(entry) is Received for part in parts for entry in part)

    def last_run(self, code: Code, position: int) -> int:
        """Returns the position of the last execution of `code` before `position`, or -1 if there is none."""
        return _last(self._index[1].get(code.key, []), position)

    @cached_property
    def statements(self) -> list[Code]:
        return [self.source.by_key[key] for key in self._index[1] if key in self.source.by_key]

    @cached_property
    def _index(self) -> tuple[dict[Any, list[int]], dict[str, list[int]]]:
        """The trail positions of the writes to each slot, and those of the executions of each statement."""
        writes: dict[Any, list[int]] = {}
        runs: dict[str, list[int]] = {}
        for position, entry in enumerate(self.trail):
            kind = type(entry)
            if kind is str:
                runs.setdefault(entry, []).append(position)
            elif (kind is tuple and entry[2]) or kind is Received or kind is Woke:
                for slot in _slots_written_by(entry):
                    writes.setdefault(slot, []).append(position)
        return writes, runs

    @cached_property
    def turns(self) -> dict[int, list[range]]:
        """For each thread, the ranges of trail positions in which it ran."""
        found: dict[int, list[range]] = {}
        for turn, end in zip(self.trail.turns, [*self._starts[1:], len(self.trail)], strict=False):
            found.setdefault(turn.thread, []).append(range(turn.step, end))
        return found

    def of_thread(self, thread: int) -> list[Step]:
        if thread not in self._threads:
            self._threads[thread] = self._read(thread)
        return self._threads[thread]

    def _read(self, thread: int) -> list[Step]:
        reader = _ThreadReader(self, self.source.by_key, thread)
        for position in (position for turn in self.turns[thread] for position in turn):
            entry = self.trail[position]
            if type(entry) is Yielded:
                reader.read_yield(entry, position)
            elif type(entry) is str:
                reader.read_mark(entry, position)
            else:
                reader.read_value(entry, position)
                if reader.step is not None:
                    self._owners[position] = reader.step
        return reader.steps


class _ThreadReader:
    """Builds the steps and calls of one thread from its entries in the trail."""

    def __init__(self, of: Steps, codes: dict[str, Code], thread: int) -> None:
        self._of, self._codes, self._thread = of, codes, thread
        self.steps: list[Step] = []
        self.stack: list[Frame] = []
        self.step: Step | None = None
        """The step that is running."""
        self._received: Received | None = None
        self._paused: dict[int, Frame] = {}

    def read_value(self, entry: object, position: int) -> None:
        if type(entry) is Seen:
            if self.stack and entry.key in self._codes:
                self.stack[-1].note(self._codes[entry.key], entry)
        elif self.step is not None:
            self.step.entries.append(position)
        elif type(entry) is Received:
            self._received = entry
            for frame in self.stack[-1:] if entry.is_grpc else ():  # a handler has just been given its request
                frame.received = entry

    def read_mark(self, entry: str, position: int) -> None:
        if entry == LEAVE:
            self._leave(position)
            return
        if entry == ENTER or not self.stack:
            self.stack.append(Frame(self.step, self._thread, self._received))
        if entry in self._codes:
            frame = self.stack[-1]
            if not frame.steps and frame.caller is not None:  # a call that only prints is nobody's callee
                frame.caller.callees.append(frame)
            self.step = Step(self._of, self._codes[entry], frame, position)
            self.steps.append(self.step)

    def read_yield(self, entry: Yielded, position: int) -> None:
        """A generator counts as one call for as long as the same caller resumes it, as a `for` or a `with` does."""
        if not entry.resumes:
            self._paused.update((entry.number, frame) for frame in self.stack[-1:])
            self._leave(position)
        elif (frame := self._paused.pop(entry.number, None)) and frame.caller and frame.caller.frame in self.stack:
            self.stack.append(frame)
            self.step = frame.steps[-1] if frame.steps else self.step
        else:
            self.read_mark(ENTER, position)

    def _leave(self, position: int) -> None:
        if self.stack:
            self.stack.pop().end = position
        self.step = next((frame.steps[-1] for frame in reversed(self.stack) if frame.steps), None)


def _slots_written_by(entry: Any) -> list[tuple[int, object]]:
    """Returns the (owner, key) pairs under which `Steps.last_write` finds a write, an arrival or a wake-up."""
    if type(entry) is Woke:
        return [(entry.thread, Woke)]
    if type(entry) is Received:
        made = entry.value, MADE
        return [made] if entry.is_applied else [made, (entry.origin.trail, entry.origin.step)]
    owner, key, _ = entry
    return [(owner, key), (owner, ANY_ITEM)] if type(key) is tuple else [(owner, key)]


def _until_a_jump_back(steps: list[Step], start: Step | None) -> list[Step]:
    places = {caller.frame: caller.code.start for caller in start.callers()} if start else {}
    return list(takewhile(lambda step: step.code.start > places.get(step.frame, (0, 0)), steps))


def _last(positions: list[int], before: int) -> int:
    number = bisect_left(positions, before)
    return positions[number - 1] if number else -1
