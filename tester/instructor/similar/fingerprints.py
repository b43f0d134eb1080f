"""Reduces Python code to fingerprints that stay the same if a copy is renamed, reformatted or padded with statements.

The shape of a statement is the list of the node types in its syntax tree, so `a = b + 1` and `x = y + 2` have the same
shape. A fingerprint is the shapes of a few consecutive statements in one function. Other code contains the fingerprint
if one of its functions has the same shapes in the same order, even with other statements between them.

Names, constants, annotations, docstrings, imports, log lines and the order of functions have no effect. No code is run.
"""

from __future__ import annotations

import ast
import functools
import warnings
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

Function = tuple[tuple[int, int], ...]
"""A function as the shapes of its statements. A shape is the pair (hash of the node types, number of nodes)."""

type _Statement = ast.stmt | ast.ExceptHandler | ast.match_case

_NODES = 16
"""A fingerprint takes in statements until it has this many syntax nodes. That is usually two or three statements."""
_IGNORED = (ast.Import, ast.ImportFrom, ast.Pass, ast.expr_context)


class Place(NamedTuple):
    """Where a function is in its file: the numbers of its `lines`, and those of each statement that has a shape."""

    name: str
    lines: range
    statements: tuple[range, ...]


class Span(NamedTuple):
    """The statements of a function, from `start` up to but without `stop`, that make one `fingerprint`."""

    fingerprint: int
    start: int
    stop: int


class Index:
    """A trie that gives each added fingerprint an id, and finds the fingerprints in other code."""

    def __init__(self) -> None:
        self._trie: dict[tuple[int, int], int] = {}
        """Maps (id of a statement sequence, next shape) to the id of the longer sequence. The empty sequence is 0."""

    def add(self, functions: Iterable[Function]) -> set[int]:
        """Adds the fingerprints of `functions` to the index, and returns their ids."""
        return {span.fingerprint for function in functions for span in self.spans_in(function)}

    def spans_in(self, function: Function) -> Iterator[Span]:
        """Adds the fingerprints of `function` to the index, and yields where they are."""
        for start in range(len(function)):
            run = nodes = 0
            for stop, (shape, size) in enumerate(function[start : start + _NODES], start + 1):
                run = self._trie.setdefault((run, shape), len(self._trie) + 1)
                nodes += size
                if nodes >= _NODES:
                    yield Span(run, start, stop)
                    break

    def contained_in(self, functions: Iterable[Function]) -> set[int]:
        """Returns the ids of the indexed fingerprints that occur in `functions`.

        The result also has ids that stand for mere prefixes of fingerprints. Intersect it with a result of `add`.
        """
        found: set[int] = set()
        for function in functions:
            runs = {0}
            for shape, _ in function:
                runs |= {self._trie.get((run, shape), 0) for run in runs}
            found |= runs
        return found


def functions_in(source: bytes) -> tuple[Function, ...] | None:
    """Returns the functions in `source`, or None if it is not Python.

    The shapes use `hash`, so they cannot be compared with those from another process.
    """
    functions = placed_functions_in(source)
    return None if functions is None else tuple(function for function, _ in functions)


@functools.lru_cache(maxsize=256)
def placed_functions_in(source: bytes) -> tuple[tuple[Function, Place], ...] | None:
    """Like `functions_in`, but each function comes with its place."""
    try:
        with warnings.catch_warnings(action="ignore"):
            tree = ast.parse(source)
    except SyntaxError, ValueError, RecursionError, MemoryError:  # the last two: it is nested too deeply
        return None
    return tuple(_placed(node) for node in _definitions(tree))


def _definitions(tree: ast.AST) -> Iterator[ast.FunctionDef | ast.AsyncFunctionDef]:
    """Yields all functions, the outer ones first. Faster than `ast.walk`, since it skips expressions."""
    nodes = [tree]
    for node in nodes:  # the loop appends the statements in each block
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            yield node
        for block in ("body", "handlers", "orelse", "finalbody", "cases"):
            nodes += getattr(node, block, ())


def _placed(definition: ast.FunctionDef | ast.AsyncFunctionDef) -> tuple[Function, Place]:
    statements = _statements(definition.body)
    function = tuple((hash(tuple(kinds)), len(kinds)) for _, kinds in statements)
    lines = range(definition.lineno, (definition.end_lineno or definition.lineno) + 1)
    return function, Place(definition.name, lines, tuple(_own_lines(node) for node, _ in statements))


def _own_lines(statement: _Statement) -> range:
    """Returns the numbers of a statement's lines, without those of the statements in its body."""
    match statement:
        case ast.match_case(pattern=head) | ast.Match(subject=head) | ast.If(test=head) | ast.While(test=head):
            return range(getattr(statement, "lineno", head.lineno), (head.end_lineno or head.lineno) + 1)
        case _ if hasattr(statement, "body"):
            return range(statement.lineno, statement.lineno + 1)
        case _:
            return range(statement.lineno, (statement.end_lineno or statement.lineno) + 1)


def _statements(body: Sequence[ast.AST]) -> list[tuple[_Statement, list[str]]]:
    """Returns each statement with its node types, in source order. Those of a statement such as `if` exclude its body.

    Uses an explicit stack, since the syntax tree of a long sum is too deep for recursion.
    """
    statements: list[tuple[_Statement, list[str]]] = []
    waiting = [(node, list[str]()) for node in reversed(body)]
    while waiting:
        node, kinds = waiting.pop()
        if isinstance(node, _IGNORED) or (isinstance(node, ast.Expr) and _is_doc_or_log(node.value)):
            continue
        if isinstance(node, ast.AnnAssign):
            if node.value:
                waiting.append((ast.copy_location(ast.Assign([node.target], node.value), node), kinds))
            continue
        if isinstance(node, ast.stmt | ast.ExceptHandler | ast.match_case):
            kinds = []
            statements.append((node, kinds))
        kinds.append(type(node).__name__)
        annotations = getattr(node, "annotation", None), getattr(node, "returns", None)
        waiting += reversed([(child, kinds) for child in ast.iter_child_nodes(node) if child not in annotations])
    return statements


def _is_doc_or_log(node: ast.expr) -> bool:
    """Whether this is a docstring, or looks like a log line: a call whose first argument is a string."""
    if isinstance(node, ast.Call) and node.args:
        return isinstance(node.args[0], ast.JoinedStr) or isinstance(getattr(node.args[0], "value", None), str)
    return isinstance(node, ast.Constant)
