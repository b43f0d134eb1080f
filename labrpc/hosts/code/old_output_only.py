"""Finds the statements that took no virtual time up to version 0.6.0, in order to replay what those versions stored.

    print(self.log.last_index())                     a call that prints, even if its arguments call other functions
    dprint(f"{self.me} votes")                       a call of a function, in any module, that only makes output
    if self.debug: …     for entry in log: …         a block that holds only output-only statements
    last = self.log[-1]                              an assignment, if only output-only statements read `last`

Shrunk runs and inboxes count the steps of each thread, so the results of this module must never change.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from typing import NamedTuple, TypeGuard

from labrpc.hosts.code.outline import syntax_tree
from labrpc.hosts.code.output_only import OutputOnly

__all__ = ["old_output_only_in"]

_OUTPUT = frozenset(
    """
    print annotate pprint pp print_exc print_exception print_stack debug info warning warn error critical exception
    setLevel addHandler setFormatter
    """.split()  # noqa: SIM905 - a table of words
)
_SINKS = frozenset({"annotate", "open", "logging"})
"""Calls of these names return sinks: objects that are used only for output, such as loggers and files."""
_SINK_METHODS = _OUTPUT | {"log", "write", "writelines", "flush", "close", "end"}
_ACTIONS = frozenset(
    """
    call wait wait_for acquire get_nowait pop popleft popitem setdefault submit result next heappop
    """.split()  # noqa: SIM905 - a table of words
)
"""Functions of the standard library and the lab that return a value and also have a side effect."""

_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_BLOCKS = (ast.If, ast.For, ast.With, ast.Try)
_JUMPS = (ast.Return, ast.Break, ast.Continue)


def old_output_only_in(sources: Iterable[bytes]) -> list[OutputOnly]:
    """Returns the output-only parts of each file of a program."""
    trees = [syntax_tree(source) for source in sources]
    vocabulary = vocabulary_of(function for tree in trees for function in functions_in(tree))
    return [OutputOnly(_Statements(tree, vocabulary).places(), shares_variables=True) for tree in trees]


class Function(NamedTuple):
    """What a function under test does, as far as its own source shows.

    Attributes:
        acts: whether it changes anything but its local variables.
        has_a_purpose: whether it returns a value, or is a stub for a method that is defined elsewhere.
        uses: the functions whose results it uses.
        calls: the functions that it calls as statements.
    """

    name: str
    acts: bool = False
    has_a_purpose: bool = False
    uses: tuple[str, ...] = ()
    calls: tuple[str, ...] = ()


class Vocabulary(NamedTuple):
    """A program's function names, by effect: `acting` ones have side effects, `showing` ones only make output."""

    acting: frozenset[str]
    showing: frozenset[str]


def vocabulary_of(functions: Iterable[Function]) -> Vocabulary:
    """Classifies a program's function names. A name is `acting` if any function of that name has side effects."""
    rest = list(functions)
    showing = ({func.name for func in rest} - {func.name for func in rest if func.has_a_purpose}) | _OUTPUT
    showing -= {func.name for func in rest if func.name in func.calls} - _OUTPUT  # def put(self, x): self.queue.put(x)
    acting = set(_ACTIONS)
    while found := {
        func.name for func in rest if func.acts or not acting.isdisjoint(func.uses) or not showing >= {*func.calls}
    }:
        acting |= found
        showing -= found
        rest = [func for func in rest if func.name not in found]
    return Vocabulary(frozenset(acting), frozenset(showing))


def functions_in(tree: ast.Module) -> Iterator[Function]:
    """Yields each function of a module, and each alias for output, such as `dprint = print if DEBUG else nothing`."""
    reader = _Reader(tree)
    for node in ast.walk(tree):
        if isinstance(node, _FUNCTIONS):
            effects = reader.effects(*node.body)
            is_a_stub = not (effects.shows or effects.calls) and node not in tree.body  # as in a Protocol
            has_a_purpose = effects.returns or is_a_stub
            yield Function(
                node.name, effects.acts, has_a_purpose, tuple(sorted(effects.uses)), tuple(sorted(effects.calls))
            )
        elif isinstance(node, ast.Assign):
            options = [node.value.body, node.value.orelse] if isinstance(node.value, ast.IfExp) else [node.value]
            values = [_callee(option.body) if isinstance(option, ast.Lambda) else option for option in options]
            if any((isinstance(expr, ast.Name) and expr.id == "print") or reader.is_output(expr) for expr in values):
                yield from (Function(_name(target)) for target in node.targets)


class _Statements:
    """The set of output-only statements in a module. If such statements are nested, only the outermost is included."""

    def __init__(self, tree: ast.Module, vocabulary: Vocabulary) -> None:
        self._reader, self._vocabulary = _Reader(tree), vocabulary
        self._found = set(self._among(tree.body, set()))
        for function in ast.walk(tree):
            if isinstance(function, _FUNCTIONS) and any(self._among(function.body, set())):
                self._found.update(self._of_function(function))

    def places(self) -> frozenset[tuple[int, int]]:
        return frozenset((statement.lineno, statement.col_offset) for statement in self._found)

    def _of_function(self, function: ast.stmt) -> list[ast.stmt]:
        """Returns the output-only statements of `function`.

        It starts by assuming that every variable serves only for output. Then it repeatedly drops the variables that an
        ordinary statement reads.
        """
        nodes = list(ast.walk(function))
        spare = {node.id for node in nodes if isinstance(node, ast.Name)}
        spare -= {name for node in nodes if isinstance(node, ast.Global | ast.Nonlocal) for name in node.names}
        while True:
            found = list(self._among(_inner(function), spare))
            inside = {node for statement in found for node in ast.walk(statement)}
            used = {node.id for node in nodes if _is_read(node) and node not in inside}
            if spare.isdisjoint(used):
                return found
            spare -= used

    def _among(self, statements: Iterable[ast.stmt], spare: set[str]) -> Iterator[ast.stmt]:
        """Yields the output-only statements, assuming that the variables in `spare` serve only for output."""
        acting, showing = self._vocabulary
        for statement in statements:
            effects = self._reader.effects(statement)
            is_harmless = (
                not (effects.acts or effects.jumps) and acting.isdisjoint(effects.uses) and showing >= effects.calls
            )
            if is_harmless and spare >= effects.stores and (effects.shows or effects.calls or effects.stores):
                yield statement
            elif not isinstance(statement, (*_FUNCTIONS, ast.ClassDef)):
                yield from self._among(_inner(statement), spare)


class _Effects:
    """The effects of some statements. `acts`, `uses` and `calls` are as in `Function`.

    `shows` is whether the statements certainly produce output. `stores` holds the local variables that they assign.
    """

    def __init__(self) -> None:
        self.acts = self.jumps = self.returns = self.shows = False
        self.uses: set[str] = set()
        self.calls: set[str] = set()
        self.stores: set[str] = set()


class _Reader:
    def __init__(self, tree: ast.Module) -> None:
        self._sinks = {"stdout", "stderr", "logging"}
        """The names of the module's loggers, files and annotations."""
        for node in ast.walk(tree):
            if isinstance(node, ast.withitem) and _makes_a_sink(node.context_expr):
                self._sinks.add(_name(node.optional_vars))
            elif isinstance(node, ast.Assign | ast.AnnAssign) and _makes_a_sink(node.value):
                self._sinks.update(map(_name, node.targets if isinstance(node, ast.Assign) else [node.target]))
        self._sinks.discard("")

    def is_output(self, function: ast.AST | None) -> bool:
        """Whether `function` is a method of a sink. The name alone is not enough: `self.log` may be Raft's log."""
        if not isinstance(function, ast.Attribute):
            return False
        return _makes_a_sink(function.value) or (
            function.attr in _SINK_METHODS and _name(function.value) in self._sinks
        )

    def effects(self, *statements: ast.stmt) -> _Effects:
        effects, waiting = _Effects(), list(statements)
        while waiting and not effects.acts:
            statement = waiting.pop()
            waiting += _inner(statement)
            self._read(statement, effects)
        return effects

    def _read(self, statement: ast.stmt, effects: _Effects) -> None:
        value = getattr(statement, "value", None)
        if isinstance(statement, ast.Expr):
            while isinstance(value, ast.BoolOp | ast.IfExp):  # DEBUG and print(…)
                value = value.body if isinstance(value, ast.IfExp) else value.values[-1]
            if _makes_a_sink(value) or self.is_output(_callee(value)):
                effects.shows = True
            elif not isinstance(value, ast.Constant):
                effects.calls.add(_name(_callee(value)))
            effects.acts = any(isinstance(node, ast.Yield | ast.YieldFrom | ast.Await) for node in ast.walk(statement))
        elif isinstance(statement, ast.Assign | ast.AnnAssign) and _makes_a_sink(value):
            effects.shows = True
        elif isinstance(statement, (ast.Assign, ast.AnnAssign, ast.AugAssign, ast.Pass, *_BLOCKS, *_JUMPS)):
            effects.jumps |= isinstance(statement, _JUMPS)
            effects.returns |= isinstance(statement, ast.Return) and value is not None
            headers = (child for child in ast.iter_child_nodes(statement) if isinstance(child, ast.expr | ast.withitem))
            for node in (node for header in headers for node in ast.walk(header)):
                _read_expression(node, effects)
        else:
            effects.acts = True


def _read_expression(node: ast.AST, effects: _Effects) -> None:
    if isinstance(node, ast.Call):
        effects.uses.add(_name(node.func))
        effects.acts |= _name(node.func) == "get" and not node.args  # of a queue
    elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
        effects.stores.add(node.id)
    elif isinstance(getattr(node, "ctx", None), ast.Store):
        effects.acts |= not isinstance(node, ast.Tuple | ast.List | ast.Starred)
    else:
        effects.acts |= isinstance(node, ast.Yield | ast.YieldFrom | ast.Await)


def _inner(statement: ast.AST) -> Iterator[ast.stmt]:
    """Yields the statements directly inside the blocks of `statement`."""
    for child in ast.iter_child_nodes(statement):
        if isinstance(child, ast.stmt):
            yield child
        elif isinstance(child, ast.ExceptHandler | ast.match_case):
            yield from child.body


def _is_read(node: ast.AST) -> TypeGuard[ast.Name]:
    return isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Store)


def _makes_a_sink(node: ast.AST | None) -> bool:
    """Whether `node` is a call such as `annotate(...)`, `open(...)` or `logging.getLogger(...).getChild(...)`."""
    root = _callee(node)
    while isinstance(root, ast.Attribute | ast.Call):
        root = root.value if isinstance(root, ast.Attribute) else root.func
    return isinstance(root, ast.Name) and root.id in _SINKS and _name(_callee(node)) not in ("read", "readlines")


def _callee(node: ast.AST | None) -> ast.expr | None:
    return node.func if isinstance(node, ast.Call) else None


def _name(node: ast.AST | None) -> str:
    """Returns the last name in a variable or attribute, such as `log` for `self.log`, or "" for other nodes."""
    if isinstance(node, ast.Attribute):
        return node.attr
    return node.id if isinstance(node, ast.Name) else ""
