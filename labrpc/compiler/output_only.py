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

from labrpc.compiler.statement_effects import (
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
from labrpc.compiler.variable_names import LIBRARY, SELF, is_local, last_name

_Values = dict[str, set[tuple[str, ...]]]
"""Maps each variable to all values that it is ever assigned; see `FileEffects.values`."""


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
    # What the program needs if its output counts as an effect too. A statement that is not in this set is unused.
    used = _reachable(program.implies, [(ACTS, number) for number in program.output], matters)
    timed = _timed_statements(program, matters, used)
    silent = {name for file in files for name in file.context_managers if (ACTS, name) not in matters}
    context_managers = OutputOnly().context_managers | silent

    found = []
    first = 0
    for file in files:
        untimed = {number: each.place for number, each in enumerate(file.statements, first) if number not in timed}
        unused = frozenset(place for number, place in untimed.items() if number not in used)
        found.append(OutputOnly(frozenset(untimed.values()), context_managers, unused))
        first += len(file.statements)
    return found


def _timed_statements(program: _Program, matters: set[Hashable], used: set[Hashable]) -> set[Hashable]:
    """Returns the numbers of the statements that take time: all those that are not output-only."""
    mattering = [fact for fact in matters if type(fact) is int]
    meant = [
        number
        for number, statement in enumerate(program.statements)
        if _is_meant(statement, is_unused=number not in used, is_project=program.is_project)
    ]
    # A function may also be called from outside the program, so its result is always computed in timed statements.
    # When an output-only statement calls it, the clock stands still anyway.
    return _reachable(program.needs, [*mattering, *meant, *program.results])


def _is_meant(statement: Effects, *, is_unused: bool, is_project: bool) -> bool:
    """Whether a statement is no debugging code, even if nothing depends on it."""
    if statement.keeps_an_argument:
        return True
    if not is_unused:
        return False
    if statement.is_loop:  # an unused loop serves to take time
        return True
    return is_project and bool(statement.writes or statement.calls)  # see `output_only_in`


class _Program:
    """A graph of facts about a program. Each fact implies those that it has an edge to, and `ACTS` is always true.

    7               statement 7 matters            (ACTS, 7)           its effect is visible outside its function
    ".log"          the variable matters           (ACTS, "persist")   the function has such a statement
    (RETURNS, "f")  the function's result matters  (RAISES, "check")   the function may raise an exception
    """

    def __init__(self, files: Sequence[FileEffects], is_project: bool) -> None:
        self.is_project = is_project
        self.statements = [statement for file in files for statement in file.statements]
        """The statements of all files. A statement's number is its index in this list."""
        self._values = _values_by_variable(files)
        self._sinks = _sinks_among(self._values)
        self._functions = {statement.function for statement in self.statements} - {""}
        self._methods = set(map(_method_of, self.statements))
        self._stubs = {name for file in files for name in file.stubs}
        self.implies: dict[Hashable, list[Hashable]] = defaultdict(list)
        self.needs: dict[Hashable, list[Hashable]] = {}
        """The edges between the statements of one function."""
        self.results: list[int] = []
        """The statements that return or yield a value."""
        self.output: list[int] = []
        """The statements that make output, or call a helper that has been emptied."""
        for file in files:
            self._add_file(file)
        self._add_results(files)

    def _add_file(self, file: FileEffects) -> None:
        first = len(self.needs)  # `Effects.needs` counts from the file's first statement
        for number, effects in enumerate(file.statements, first):
            self.needs[number] = [first + index for index in effects.needs]
            self._add_statement(number, effects)

    def _add_results(self, files: Sequence[FileEffects]) -> None:
        """Makes a function's result matter if a statement that matters names the function, or if outside code calls it.

        A function that no statement names is taken to be called from outside the program.
        """
        unnamed = self._functions - _FOR_DISPLAY
        for variable in {variable for statement in self.statements for variable in statement.reads}:
            name = last_name(variable)
            if name not in self._functions:
                continue
            self.implies[variable].append((RETURNS, name))
            # A local variable may have the name of a function by chance.
            if not is_local(variable) or (CLASS,) in self._values.get(variable, ()):
                unnamed.discard(name)
        from_outside = unnamed.union(_ASKED_BY_TESTS, *(file.handlers for file in files))
        self.implies[ACTS] += ((RETURNS, name) for name in from_outside)

    def _add_statement(self, number: int, effects: Effects) -> None:
        implies = self.implies
        implies[number] = [*self.needs[number], *effects.reads]
        implies[ACTS, number] = [number, (ACTS, effects.function), (ACTS, _method_of(effects))]
        if effects.kind == ACTS:
            implies[ACTS].append((ACTS, number))
        elif effects.kind == RAISES:
            implies[ACTS] += [number, (RAISES, effects.function)]
        elif effects.kind == RETURNS:
            implies[RETURNS, effects.function].append(number)
            self.results.append(number)
        for variable in effects.writes:
            self._add_write(number, effects, variable)
        for call in self._calls_that_count(effects.calls):
            self._add_call(number, effects, call)

    def _calls_that_count(self, calls: list[Call]) -> list[Call]:
        """Returns a statement's `calls`, without those that only compute the arguments of a call that may print.

        The arguments of a call that prints are part of the output, whatever they call.
        """
        if not calls:
            return calls
        outermost = calls[0]
        is_assignment = outermost.name.startswith("=")
        if outermost.is_used or is_assignment or self._is_on_data(outermost):
            return calls
        return [call for call in calls if not call.is_used]

    def _add_write(self, number: int, effects: Effects, variable: str) -> None:
        """Makes statement `number`, which changes `variable`, matter if that variable does."""
        if variable in self._sinks and not is_local(variable):  # a logger may be passed around like any other value
            self.output.append(number)
            return
        if variable.startswith(effects.private):  # no caller can see the change
            self.implies[variable].append(number)
        elif self.is_project:  # its test may check any attribute
            self.implies[ACTS].append((ACTS, number))
        else:
            self.implies[variable].append((ACTS, number))
        if variable[0] == "." and variable[1:] in self._functions:  # it may be a property
            self.implies[ACTS, variable[1:]].append((ACTS, number))

    def _add_call(self, number: int, effects: Effects, call: Call) -> None:
        """Adds what follows from one call in statement `number`."""
        if self._goes_to_a_sink(call):
            self.output.append(number)
            return
        if call.path[-1] in self._stubs or self._is_output(call):
            self.output.append(number)  # only the name suggests output, so the call may have other effects too
        only_looks = call.is_used and call.name not in _ACTIONS
        if self._is_on_data(call):
            if not only_looks:
                self._add_write(number, effects, call.receiver)
        elif not (only_looks and self._may_be_on_data(call)):
            self._add_call_of_code(number, effects, call)

    def _add_call_of_code(self, number: int, effects: Effects, call: Call) -> None:
        """Adds a call that is not on plain data. It may run a function of the program, unknown code, or either."""
        is_own = self._is_on_own_object(call)
        if is_own and call.name.startswith("=."):  # an assignment such as `peer.term = 1`
            self._add_write(number, effects, call.receiver)
            self._add_write(number, effects, call.name.removeprefix("="))
            return
        if call.name in self._functions and call.receiver != LIBRARY:
            self._add_call_of_own_function(number, effects, call, is_own=is_own)
            has_a_namesake_elsewhere = call.name in _LIBRARY_METHODS or f".{call.name}" in self._stubs
            if is_own or not has_a_namesake_elsewhere:
                return
        if self._may_act(call) and not self._is_output(call):
            self.implies[ACTS].append((ACTS, number))

    def _add_call_of_own_function(self, number: int, effects: Effects, call: Call, *, is_own: bool) -> None:
        """Makes statement `number` act if the function that it calls does."""
        functions = {call.name}
        if is_own:
            methods = {f"{value[-1]}.{call.name}" for value in self._values.get(call.receiver, ())}
            if methods and methods <= self._methods:  # the object's class is known, so other classes do not count
                functions = methods
        for function in functions:
            self.implies[ACTS, function].append((ACTS, number))
        if not call.is_used:  # it is called in order to check something
            self.implies[RAISES, call.name] += [number, (RAISES, effects.function)]

    def _goes_to_a_sink(self, call: Call) -> bool:
        paths = [call.path]
        if call.name in _STREAM_METHODS:
            paths += self._values.get(call.receiver, ())
        return any(_leads_to_a_sink(path, self._sinks) for path in paths)

    def _is_output(self, call: Call) -> bool:
        """Whether a library call logs or writes files. In the lab, no other host or later start sees a host's files."""
        dumps = call.name == "dump" and not self._sinks.isdisjoint(call.arguments)
        is_on_files = dumps or call.name in _FILE_FUNCTIONS or (call.receiver, call.name) == (LIBRARY, "remove")
        return call.name in _LOGGING or (is_on_files and not self.is_project)

    def _may_act(self, call: Call) -> bool:
        """Whether a call of code outside the program may do more than return a value."""
        is_callback = call.receiver == SELF or (not call.receiver and is_local(call.path[-1]))
        takes_from_a_queue = call.name == "get" and not call.arguments
        is_abstract = f".{call.name}" in self._stubs and call.receiver != LIBRARY
        return not call.is_used or call.name in _ACTIONS or is_callback or takes_from_a_queue or is_abstract

    def _is_on_data(self, call: Call) -> bool:
        """Whether the call can change only the container in one variable. A function's result may be shared."""
        values = self._values.get(call.receiver)
        if values is None or call.receiver.endswith("()"):
            return False
        if call.is_deep:  # the items of other containers may be any objects
            return values <= {(NESTED_DATA,)}
        return values <= {(DATA,), (NESTED_DATA,)}

    def _may_be_on_data(self, call: Call) -> bool:
        """Whether the call is on a variable that some assignment gives a new string or container."""
        values = self._values.get(call.receiver, ())
        return not call.is_deep and ((DATA,) in values or (NESTED_DATA,) in values)

    def _is_on_own_object(self, call: Call) -> bool:
        """Whether the call has no object, or is on an object whose class the program defines."""
        if call.receiver in ("", SELF):
            return True
        values = self._values.get(call.receiver, ())
        if call.is_deep or not values:
            return False
        return all(value == (CLASS,) or self._values.get(value[-1]) == {(CLASS,)} for value in values)


def _method_of(statement: Effects) -> str:
    """Returns the name of the statement's function together with its class, such as `Log().append`."""
    return f"{statement.owner}().{statement.function}"


def _values_by_variable(files: Sequence[FileEffects]) -> _Values:
    values: _Values = {DATA: {(DATA,)}}  # a call on a literal has `DATA` as its receiver
    for file in files:
        for variable, value in file.values:
            values.setdefault(variable, set()).add(value)
    return values


def _sinks_among(values: _Values) -> set[str]:
    """Returns the variables that hold a sink, and nothing else but a function that stands in for it."""
    sinks = set(_SINKS)
    # Each new sink may make further variables into sinks, as `logger` does in `debug = logger.debug`.
    while found := {
        variable for variable in values if variable not in sinks and _holds_a_sink(variable, values, sinks)
    }:
        sinks |= found
    return sinks


def _holds_a_sink(variable: str, values: _Values, sinks: set[str]) -> bool:
    paths = values[variable]
    if not any(_leads_to_a_sink(path, sinks) for path in paths):
        return False
    return all(_leads_to_a_sink(path, sinks) or _is_a_function(path, values) for path in paths)


def _is_a_function(path: tuple[str, ...], values: _Values) -> bool:
    return path == (CLASS,) or (len(path) == 1 and values.get(path[0]) == {(CLASS,)})


def _leads_to_a_sink(path: tuple[str, ...], sinks: set[str]) -> bool:
    if sinks.isdisjoint(path):
        return False
    return not last_name(path[-1]).startswith("read")  # `open(name).read()` is input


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
