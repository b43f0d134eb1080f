"""Finds the looks in the code under test: statements that only show something. A look takes no virtual time.

    print(self.log.last_index())                     output, whatever its arguments call
    dprint(f"{self.me} votes")                       a call of a function that only makes output, from any module
    if self.debug: …     for entry in log: …         a block of looks
    last = self.log[-1]                              if only looks read `last`

So a line that is added to look at a failing run does not change that run. Functions are known by their names alone.
An error here cannot make a correct program fail: a look is only a stretch of code in which no thread is preempted.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from typing import NamedTuple, TypeGuard

__all__ = ["Function", "Looks", "Vocabulary", "functions_in", "is_annotating", "vocabulary_of"]

_OUTPUT = frozenset(
    """
    print annotate pprint pp print_exc print_exception print_stack debug info warning warn error critical exception
    setLevel addHandler setFormatter
    """.split()  # noqa: SIM905 - a table of words
)
_OUTLETS = frozenset({"annotate", "open", "logging"})
"""What these return serves only for output."""
_OF_OUTLETS = _OUTPUT | {"log", "write", "writelines", "flush", "close", "end"}
_ACTIONS = frozenset(
    """
    call wait wait_for acquire get_nowait pop popleft popitem setdefault submit result next heappop
    """.split()  # noqa: SIM905 - a table of words
)
"""Functions of the library that return a value and also change something."""

_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_BLOCKS = (ast.If, ast.For, ast.With, ast.Try)
_JUMPS = (ast.Return, ast.Break, ast.Continue)


class Function(NamedTuple):
    """What a function under test does, as far as its own text tells.

    Attributes:
        acts: whether it changes anything but its local variables.
        has_a_purpose: whether it returns a value, or stands for a method that is defined elsewhere.
        asks: the functions whose results it uses.
        tells: the functions that it calls as statements.
    """

    name: str
    acts: bool = False
    has_a_purpose: bool = False
    asks: tuple[str, ...] = ()
    tells: tuple[str, ...] = ()


class Vocabulary(NamedTuple):
    """The names of the functions that change something, and of those that only make output."""

    acting: frozenset[str]
    showing: frozenset[str]


def vocabulary_of(functions: Iterable[Function]) -> Vocabulary:
    """The vocabulary of a program with these functions. A name acts if any function of that name does."""
    rest = list(functions)
    showing = ({each.name for each in rest} - {each.name for each in rest if each.has_a_purpose}) | _OUTPUT
    showing -= {each.name for each in rest if each.name in each.tells} - _OUTPUT  # def put(self, x): self.queue.put(x)
    acting = set(_ACTIONS)
    while found := {
        each.name for each in rest if each.acts or not acting.isdisjoint(each.asks) or not showing >= {*each.tells}
    }:
        acting |= found
        showing -= found
        rest = [each for each in rest if each.name not in found]
    return Vocabulary(frozenset(acting), frozenset(showing))


def functions_in(tree: ast.Module) -> Iterator[Function]:
    """The functions of a module, and its other names for output, as in `dprint = print if DEBUG else nothing`."""
    reader = _Reader(tree)
    for node in ast.walk(tree):
        if isinstance(node, _FUNCTIONS):
            deeds = reader.deeds(*node.body)
            is_a_stub = not (deeds.shows or deeds.tells) and node not in tree.body  # as in a Protocol
            has_a_purpose = deeds.returns or is_a_stub
            yield Function(node.name, deeds.acts, has_a_purpose, tuple(sorted(deeds.asks)), tuple(sorted(deeds.tells)))
        elif isinstance(node, ast.Assign):
            options = [node.value.body, node.value.orelse] if isinstance(node.value, ast.IfExp) else [node.value]
            values = [_callee(each.body) if isinstance(each, ast.Lambda) else each for each in options]
            if any((isinstance(each, ast.Name) and each.id == "print") or reader.is_output(each) for each in values):
                yield from (Function(_name(target)) for target in node.targets)


class Looks:
    """The looks of a module. A look inside another one is not listed."""

    def __init__(self, tree: ast.Module, vocabulary: Vocabulary) -> None:
        self._reader, self._vocabulary = _Reader(tree), vocabulary
        self._found = set(self._among(tree.body, set()))
        for function in ast.walk(tree):
            if isinstance(function, _FUNCTIONS) and any(self._among(function.body, set())):
                self._found.update(self._of_function(function))

    def __contains__(self, statement: ast.stmt) -> bool:
        return statement in self._found

    def _of_function(self, function: ast.stmt) -> list[ast.stmt]:
        """Takes all its variables for those of looks, and then removes those that other statements use."""
        nodes = list(ast.walk(function))
        spare = {node.id for node in nodes if isinstance(node, ast.Name)}
        spare -= {name for node in nodes if isinstance(node, ast.Global | ast.Nonlocal) for name in node.names}
        while True:
            looks = list(self._among(_inner(function), spare))
            inside = {node for look in looks for node in ast.walk(look)}
            used = {node.id for node in nodes if _is_read(node) and node not in inside}
            if spare.isdisjoint(used):
                return looks
            spare -= used

    def _among(self, statements: Iterable[ast.stmt], spare: set[str]) -> Iterator[ast.stmt]:
        """The looks in these statements, if only looks read the variables `spare`."""
        acting, showing = self._vocabulary
        for statement in statements:
            deeds = self._reader.deeds(statement)
            is_harmless = not (deeds.acts or deeds.jumps) and acting.isdisjoint(deeds.asks) and showing >= deeds.tells
            if is_harmless and spare >= deeds.stores and (deeds.shows or deeds.tells or deeds.stores):
                yield statement
            elif not isinstance(statement, (*_FUNCTIONS, ast.ClassDef)):
                yield from self._among(_inner(statement), spare)


def is_annotating(statement: ast.AST) -> TypeGuard[ast.With]:
    """Whether `statement` is a `with annotate(...)`. Its block may still do more."""
    return isinstance(statement, ast.With) and all(
        _name(_callee(item.context_expr)) == "annotate" for item in statement.items
    )


class _Deeds:
    """What statements do; see `Function`. `shows`: they certainly make output. `stores`: local variables."""

    def __init__(self) -> None:
        self.acts = self.jumps = self.returns = self.shows = False
        self.asks: set[str] = set()
        self.tells: set[str] = set()
        self.stores: set[str] = set()


class _Reader:
    """Reads the statements of one module."""

    def __init__(self, tree: ast.Module) -> None:
        self._outlets = {"stdout", "stderr", "logging"}
        """The names of its loggers, files and annotations."""
        for node in ast.walk(tree):
            if isinstance(node, ast.withitem) and _makes_an_outlet(node.context_expr):
                self._outlets.add(_name(node.optional_vars))
            elif isinstance(node, ast.Assign | ast.AnnAssign) and _makes_an_outlet(node.value):
                self._outlets.update(map(_name, node.targets if isinstance(node, ast.Assign) else [node.target]))
        self._outlets.discard("")

    def is_output(self, function: ast.AST | None) -> bool:
        """Whether `function` is a method of an outlet. The name alone is not enough: `self.log` may be Raft's log."""
        if not isinstance(function, ast.Attribute):
            return False
        return _makes_an_outlet(function.value) or (
            function.attr in _OF_OUTLETS and _name(function.value) in self._outlets
        )

    def deeds(self, *statements: ast.stmt) -> _Deeds:
        deeds, waiting = _Deeds(), list(statements)
        while waiting and not deeds.acts:
            statement = waiting.pop()
            waiting += _inner(statement)
            self._read(statement, deeds)
        return deeds

    def _read(self, statement: ast.stmt, deeds: _Deeds) -> None:
        value = getattr(statement, "value", None)
        if isinstance(statement, ast.Expr):
            while isinstance(value, ast.BoolOp | ast.IfExp):  # DEBUG and print(…)
                value = value.body if isinstance(value, ast.IfExp) else value.values[-1]
            if _makes_an_outlet(value) or self.is_output(_callee(value)):
                deeds.shows = True
            elif not isinstance(value, ast.Constant):
                deeds.tells.add(_name(_callee(value)))
            deeds.acts = any(isinstance(node, ast.Yield | ast.YieldFrom | ast.Await) for node in ast.walk(statement))
        elif isinstance(statement, ast.Assign | ast.AnnAssign) and _makes_an_outlet(value):
            deeds.shows = True
        elif isinstance(statement, (ast.Assign, ast.AnnAssign, ast.AugAssign, ast.Pass, *_BLOCKS, *_JUMPS)):
            deeds.jumps |= isinstance(statement, _JUMPS)
            deeds.returns |= isinstance(statement, ast.Return) and value is not None
            headers = (each for each in ast.iter_child_nodes(statement) if isinstance(each, ast.expr | ast.withitem))
            for node in (node for header in headers for node in ast.walk(header)):
                _read_expression(node, deeds)
        else:
            deeds.acts = True


def _read_expression(node: ast.AST, deeds: _Deeds) -> None:
    if isinstance(node, ast.Call):
        deeds.asks.add(_name(node.func))
        deeds.acts |= _name(node.func) == "get" and not node.args  # of a queue
    elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
        deeds.stores.add(node.id)
    elif isinstance(getattr(node, "ctx", None), ast.Store):
        deeds.acts |= not isinstance(node, ast.Tuple | ast.List | ast.Starred)
    else:
        deeds.acts |= isinstance(node, ast.Yield | ast.YieldFrom | ast.Await)


def _inner(statement: ast.AST) -> Iterator[ast.stmt]:
    """The statements in the blocks of `statement`."""
    for child in ast.iter_child_nodes(statement):
        if isinstance(child, ast.stmt):
            yield child
        elif isinstance(child, ast.ExceptHandler | ast.match_case):
            yield from child.body


def _is_read(node: ast.AST) -> TypeGuard[ast.Name]:
    return isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Store)


def _makes_an_outlet(node: ast.AST | None) -> bool:
    """Whether `node` is a call such as `annotate(...)`, `open(...)` or `logging.getLogger(...).getChild(...)`."""
    root = _callee(node)
    while isinstance(root, ast.Attribute | ast.Call):
        root = root.value if isinstance(root, ast.Attribute) else root.func
    return isinstance(root, ast.Name) and root.id in _OUTLETS and _name(_callee(node)) not in ("read", "readlines")


def _callee(node: ast.AST | None) -> ast.expr | None:
    return node.func if isinstance(node, ast.Call) else None


def _name(node: ast.AST | None) -> str:
    """`waiting` for both `waiting` and `self.waiting`; "" for anything else."""
    if isinstance(node, ast.Attribute):
        return node.attr
    return node.id if isinstance(node, ast.Name) else ""
