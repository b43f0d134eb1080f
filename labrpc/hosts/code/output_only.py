"""Finds the output-only statements of a program: those on which nothing but output depends. They take no virtual time.

The method is that of a compiler which removes dead code, except that output does not count as an effect:

    it sends, saves, waits, raises or calls unknown code ---> a statement matters
    a statement matters ---> so do those that assign what it reads, decide whether it runs, or call its function

All other statements are output-only: a `print`, the loop around it, the helper that it is in, a counter that it shows.
Adding such statements does not change which of the others matter, and so it does not change the run. For the same
reason, an assignment to a variable that nobody reads is output-only too, since the next edit may print that variable.

Attributes and functions are identified by their names alone. A mistake in this analysis cannot make a correct program
fail: it only removes preemption points, and the scheduler restarts the clock for a statement that does not end.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import NamedTuple

from labrpc.hosts.code.statement_effects import (
    ACTS,
    CLASS,
    DATA,
    NESTED_DATA,
    RAISES,
    RETURNS,
    Call,
    Effects,
    FileEffects,
)
from labrpc.hosts.code.variable_names import LIBRARY, SELF, is_local, last_name

__all__ = ["OutputOnly", "output_only_in"]


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


_SINKS = _words(
    "annotate logging open print stdout stderr __stdout__ __stderr__ pprint traceback warnings faulthandler"
)
"""A sink is a module, a function or an object that serves only for output. So is whatever is reached through it."""
_LOGGING = _words(
    "print debug info warning warn error critical exception setLevel addHandler removeHandler setFormatter"
)
"""These methods make output even if the origin of their object is unknown."""
_STREAM_METHODS = _words("log write writelines flush close end")
"""These methods make output if their variable ever holds a sink."""
_FILE_FUNCTIONS = _words("makedirs mkdir touch unlink rmtree fsync write_text writerow writerows writeheader")
_ACTIONS = _words(
    """
    call wait wait_for acquire get_nowait pop popleft popitem setdefault submit result next heappop write send recv
    create_task ensure_future call_later call_at run_coroutine_threadsafe run_in_executor run run_until_complete
    """
)
"""Functions of the standard library and the lab that return a value and also have a side effect."""
_LIBRARY_METHODS = _ACTIONS | _words(
    """
    add append appendleft cancel clear close discard extend flush get insert join notify notify_all put put_nowait
    release remove save set set_result shutdown sort start stop update
    """
)
"""A call of such a method may go to a library, even if the program has a method of the same name."""
_FOR_DISPLAY = _words("__repr__ __str__ __format__")
_ASKED_BY_TESTS = _words("get_state persist_bytes done")
"""The results of these methods matter even if the program itself only prints them."""


class OutputOnly(NamedTuple):
    """The output-only parts of a file.

    Attributes:
        places: the line and column of each output-only statement.
        context_managers: the functions for which `with function(…):` is output-only, whatever its body does.
        unused: those `places` on which not even output depends. Reports show them, because such a statement may be a
            slip, such as `role = LEADER` without `self.`.
        shares_variables: whether these statements count when `shared_variables.py` decides what threads share.
    """

    places: frozenset[tuple[int, int]] = frozenset()
    context_managers: frozenset[str] = frozenset({"annotate"})
    unused: frozenset[tuple[int, int]] = frozenset()
    shares_variables: bool = False


def output_only_in(files: Sequence[FileEffects], *, is_project: bool = False) -> list[OutputOnly]:
    """Returns the output-only parts of each file of a program.

    Args:
        is_project: whether this is a user's own program. Its test may check any attribute, file or printed result.
            Changes of its state then always matter, except in constructors. Unused statements take time, so that
            a program without debugging code keeps its runs from one release to the next.
    """
    program = _Program(files, is_project)
    matters = _reachable(program.implies, [ACTS])
    # A function may also be called from outside the program, so its result is always computed in timed statements.
    # When an output-only statement calls it, the clock stands still anyway.
    timed = _reachable(program.needs, [*program.results, *(node for node in matters if type(node) is int)])
    shown = _reachable(program.implies, [(ACTS, number) for number in program.output], matters)
    numbered = enumerate(each for file in files for each in file.statements)
    kept = (
        number for number, each in numbered if _is_meant(each, is_unused=number not in shown, is_project=is_project)
    )
    timed = _reachable(program.needs, kept, timed)
    silent = {name for file in files for name in file.context_managers if (ACTS, name) not in matters}
    found, first = [], 0
    for file in files:
        numbered = enumerate(file.statements, first)
        places = {number: each.place for number, each in numbered if number not in timed}
        unused = frozenset(place for number, place in places.items() if number not in shown)
        found.append(OutputOnly(frozenset(places.values()), OutputOnly().context_managers | silent, unused))
        first += len(file.statements)
    return found


def _is_meant(statement: Effects, *, is_unused: bool, is_project: bool) -> bool:
    """Whether a statement is no debugging code, even if nothing depends on it. An unused loop serves to take time."""
    does_something = bool(statement.writes or statement.calls)
    return statement.keeps_an_argument or (is_unused and (statement.is_loop or (is_project and does_something)))


class _Program:
    """A graph of facts about a program. Each fact implies those that it has an edge to, and `ACTS` is always true.

    7               statement 7 matters            (ACTS, 7)           its effect is visible outside its function
    ".log"          the variable matters           (ACTS, "persist")   the function has such a statement
    (RETURNS, "f")  the function's result matters  (RAISES, "check")   the function may raise an exception
    """

    def __init__(self, files: Sequence[FileEffects], is_project: bool) -> None:
        self._is_project = is_project
        self._values: dict[str, set[tuple[str, ...]]] = defaultdict(set, {DATA: {(DATA,)}})
        for variable, value in (pair for file in files for pair in file.values):
            self._values[variable].add(value)
        self._sinks = _sinks_among(self._values)
        self._functions = {each.function for file in files for each in file.statements} - {""}
        self._methods = {f"{each.owner}().{each.function}" for file in files for each in file.statements}
        self._stubs = {name for file in files for name in file.stubs}
        self.implies: dict[Hashable, list[Hashable]] = defaultdict(list)
        self.needs: dict[Hashable, list[Hashable]] = {}
        """The edges between the statements of one function."""
        self.results: list[int] = []
        self.output: list[int] = []
        """The statements that make output, or call a helper that has been emptied."""
        for file in files:
            first = len(self.needs)
            for number, effects in enumerate(file.statements, first):
                self.needs[number] = [first + index for index in effects.needs]
                self._add(number, effects)
        self._add_results(files)

    def _add_results(self, files: Sequence[FileEffects]) -> None:
        """A result matters if a statement that matters names the function, or if it is called from outside."""
        unnamed = self._functions - _FOR_DISPLAY
        for variable in {variable for file in files for each in file.statements for variable in each.reads}:
            if (name := last_name(variable)) in self._functions:
                self.implies[variable].append((RETURNS, name))
                if not is_local(variable) or (CLASS,) in self._values.get(variable, ()):  # else only the name is equal
                    unnamed.discard(name)
        from_outside = unnamed.union(_ASKED_BY_TESTS, *(file.handlers for file in files))
        self.implies[ACTS] += ((RETURNS, name) for name in from_outside)

    def _add(self, number: int, effects: Effects) -> None:
        implies = self.implies
        implies[number] = [*self.needs[number], *effects.reads]
        implies[ACTS, number] = [number, (ACTS, effects.function), (ACTS, f"{effects.owner}().{effects.function}")]
        if effects.kind == ACTS:
            implies[ACTS].append((ACTS, number))
        elif effects.kind == RAISES:
            implies[ACTS] += number, (RAISES, effects.function)
        elif effects.kind == RETURNS:
            implies[RETURNS, effects.function].append(number)
            self.results.append(number)
        for variable in effects.writes:
            self._add_write(number, effects, variable)
        calls = effects.calls
        # The arguments of a call that prints are part of the output, whatever they call.
        if calls and not calls[0].is_used and not calls[0].name.startswith("=") and not self._is_on_data(calls[0]):
            calls = [call for call in calls if not call.is_used]
        for call in calls:
            self._add_call(number, effects, call)

    def _add_write(self, number: int, effects: Effects, variable: str) -> None:
        if variable in self._sinks and not is_local(variable):  # a logger may be passed around like any other value
            self.output.append(number)
            return
        is_private = variable.startswith(effects.private)
        reason = ACTS if self._is_project and not is_private else variable
        self.implies[reason].append(number if is_private else (ACTS, number))
        if variable[0] == "." and variable[1:] in self._functions:  # it may be a property
            self.implies[ACTS, variable[1:]].append((ACTS, number))

    def _add_call(self, number: int, effects: Effects, call: Call) -> None:
        values = self._values.get(call.receiver, ())
        paths = (call.path, *values) if call.name in _STREAM_METHODS else (call.path,)
        if any(_leads_to_a_sink(path, self._sinks) for path in paths):
            self.output.append(number)
            return
        if call.path[-1] in self._stubs or self._is_output(call):
            self.output.append(number)
        only_looks = call.is_used and call.name not in _ACTIONS
        if only_looks and not call.is_deep and ((DATA,) in values or (NESTED_DATA,) in values):
            return
        is_own = call.receiver in ("", SELF) or (not call.is_deep and self._is_own_object(call.receiver))
        if self._is_on_data(call):
            if not only_looks:
                self._add_write(number, effects, call.receiver)
            return
        if is_own and call.name.startswith("=."):
            self._add_write(number, effects, call.receiver)
            self._add_write(number, effects, call.name[1:])
            return
        if call.name in self._functions and call.receiver != LIBRARY:
            methods = {f"{value[-1]}.{call.name}" for value in values if is_own}  # if the object's class is known
            for function in methods if methods and methods <= self._methods else [call.name]:
                self.implies[ACTS, function].append((ACTS, number))
            if not call.is_used:  # it is called in order to check something
                self.implies[RAISES, call.name] += number, (RAISES, effects.function)
            if is_own or not (call.name in _LIBRARY_METHODS or f".{call.name}" in self._stubs):
                return
        if self._may_act(call) and not self._is_output(call):
            self.implies[ACTS].append((ACTS, number))

    def _is_output(self, call: Call) -> bool:
        """Whether a library call logs or writes files. In the lab, no other host or later start sees a host's files."""
        dumps = call.name == "dump" and not self._sinks.isdisjoint(call.arguments)
        is_on_files = dumps or call.name in _FILE_FUNCTIONS or (call.receiver, call.name) == (LIBRARY, "remove")
        return call.name in _LOGGING or (is_on_files and not self._is_project)

    def _may_act(self, call: Call) -> bool:
        """Whether a call of code outside the program may do more than return a value."""
        is_callback = call.receiver == SELF or (not call.receiver and is_local(call.path[-1]))
        takes_from_a_queue = call.name == "get" and not call.arguments
        is_abstract = f".{call.name}" in self._stubs and call.receiver != LIBRARY
        return not call.is_used or call.name in _ACTIONS or is_callback or takes_from_a_queue or is_abstract

    def _is_on_data(self, call: Call) -> bool:
        """Whether the call can change only the container in one variable. A function's result may be shared."""
        values = None if call.receiver.endswith("()") else self._values.get(call.receiver)
        return values is not None and values <= ({(NESTED_DATA,)} if call.is_deep else {(DATA,), (NESTED_DATA,)})

    def _is_own_object(self, variable: str) -> bool:
        values = self._values.get(variable, ())
        return bool(values) and all(each == (CLASS,) or self._values.get(each[-1]) == {(CLASS,)} for each in values)


def _sinks_among(values: Mapping[str, set[tuple[str, ...]]]) -> set[str]:
    """Returns the variables that hold a sink, and nothing else but a function that stands in for it."""
    sinks = set(_SINKS)
    while found := {
        variable
        for variable, options in values.items()
        if variable not in sinks and any(_leads_to_a_sink(path, sinks) for path in options)
        if all(_leads_to_a_sink(path, sinks) or _is_a_function(path, values) for path in options)
    }:
        sinks |= found
    return sinks


def _is_a_function(path: tuple[str, ...], values: Mapping[str, set[tuple[str, ...]]]) -> bool:
    return path == (CLASS,) or (len(path) == 1 and values.get(path[0]) == {(CLASS,)})


def _leads_to_a_sink(path: tuple[str, ...], sinks: set[str]) -> bool:
    return not sinks.isdisjoint(path) and not last_name(path[-1]).startswith("read")


def _reachable(
    edges: Mapping[Hashable, list[Hashable]], starts: Iterable[Hashable], known: Iterable[Hashable] = ()
) -> set[Hashable]:
    """Returns `starts` and all that follows from them, together with the result of an earlier search, `known`."""
    waiting = list(starts)
    reached = {*known, *waiting}
    while waiting:
        for node in edges.get(waiting.pop(), ()):
            if node not in reached:
                reached.add(node)
                waiting.append(node)
    return reached
