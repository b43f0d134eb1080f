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

Function = tuple[tuple[int, int], ...]
"""A function as the shapes of its statements. A shape is the pair (hash of the node types, number of nodes)."""

_NODES = 16
"""A fingerprint takes in statements until it has this many syntax nodes. That is usually two or three statements."""
_IGNORED = (ast.Import, ast.ImportFrom, ast.Pass, ast.expr_context)


class Index:
    """A trie that gives each added fingerprint an id, and finds the fingerprints in other code."""

    def __init__(self) -> None:
        self._trie: dict[tuple[int, int], int] = {}
        """Maps (id of a statement sequence, next shape) to the id of the longer sequence. The empty sequence is 0."""

    def add(self, functions: Iterable[Function]) -> set[int]:
        """Adds the fingerprints of `functions` to the index, and returns their ids."""
        found = set()
        for function in functions:
            for start in range(len(function)):
                run = nodes = 0
                for shape, size in function[start : start + _NODES]:
                    run, nodes = self._trie.setdefault((run, shape), len(self._trie) + 1), nodes + size
                    if nodes >= _NODES:
                        found.add(run)
                        break
        return found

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


@functools.lru_cache(maxsize=256)
def functions_in(source: bytes) -> tuple[Function, ...] | None:
    """Returns the functions in `source`, or None if it is not Python.

    The shapes use `hash`, so they cannot be compared with those from another process.
    """
    try:
        with warnings.catch_warnings(action="ignore"):
            tree = ast.parse(source)
    except SyntaxError, ValueError, RecursionError, MemoryError:  # the last two: it is nested too deeply
        return None
    bodies = (node.body for node in ast.walk(tree) if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef))
    return tuple(tuple(_shapes(body)) for body in bodies)


def _shapes(body: Sequence[ast.AST]) -> Iterator[tuple[int, int]]:
    """Returns the shape of each statement in source order. The shape of a statement such as `if` excludes its body.

    Uses an explicit stack, since the syntax tree of a long sum is too deep for recursion.
    """
    statements: list[list[str]] = []
    waiting = [(node, list[str]()) for node in reversed(body)]
    while waiting:
        node, kinds = waiting.pop()
        if isinstance(node, _IGNORED) or (isinstance(node, ast.Expr) and _is_doc_or_log(node.value)):
            continue
        if isinstance(node, ast.AnnAssign):
            waiting += [(ast.Assign([node.target], node.value), kinds)] if node.value else []
            continue
        if isinstance(node, ast.stmt | ast.ExceptHandler | ast.match_case):
            statements.append(kinds := [])
        kinds.append(type(node).__name__)
        annotations = getattr(node, "annotation", None), getattr(node, "returns", None)
        waiting += reversed([(child, kinds) for child in ast.iter_child_nodes(node) if child not in annotations])
    return ((hash(tuple(kinds)), len(kinds)) for kinds in statements)


def _is_doc_or_log(node: ast.expr) -> bool:
    """Whether this is a docstring, or looks like a log line: a call whose first argument is a string."""
    if isinstance(node, ast.Call) and node.args:
        return isinstance(node.args[0], ast.JoinedStr) or isinstance(getattr(node.args[0], "value", None), str)
    return isinstance(node, ast.Constant)
