"""Finds the assignments whose values a statement may read from its function's local variables (reaching definitions).

msg = f"term {self.term}"
print(msg)                      reads the first assignment
msg = self.next_message()
self.apply_ch.put(msg)          reads only the second
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator

DEFINITIONS = ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef
_JUMPS = ast.Return, ast.Raise, ast.Break, ast.Continue

_Latest = dict[str, frozenset[ast.stmt]]
"""For each variable, the statements that may have assigned it last."""


def reaching_assignments(body: list[ast.stmt]) -> dict[ast.stmt, _Latest]:
    """Returns the assignments that reach each statement of a function's `body`."""
    found: dict[ast.stmt, _Latest] = {}

    def follow(block: list[ast.stmt], latest: _Latest) -> _Latest:
        for statement in block:
            found[statement], own = latest, _assignments([statement])
            if isinstance(statement, ast.If | ast.With | ast.AsyncWith):
                latest = _merged([follow(inner, latest | own) for inner in blocks_of(statement)])
            elif blocks := blocks_of(statement):  # a loop or a `try` can be left, or begun again, anywhere
                found[statement] = latest = _merged([latest, _assignments(statements_in([statement]))])
                for inner in blocks:
                    follow(inner, latest | own if isinstance(statement, ast.For) else latest)
            else:
                latest = {} if isinstance(statement, _JUMPS) else latest | own
        return latest

    follow(body, {})
    return found


def _assignments(statements: Iterable[ast.stmt]) -> _Latest:
    return _merged({name: frozenset([node]) for name in assigned_by(node)} for node in statements)


def _merged(paths: Iterable[_Latest]) -> _Latest:
    merged: _Latest = {}
    for path in paths:
        for name, statements in path.items():
            merged[name] = merged[name] | statements if name in merged else statements
    return merged


def blocks_of(statement: ast.stmt) -> list[list[ast.stmt]]:
    """Returns the blocks of `statement`, including an empty `else`. The body of a definition is another scope."""
    if isinstance(statement, DEFINITIONS):
        return []
    parts = *getattr(statement, "handlers", ()), *getattr(statement, "cases", ())
    own = (getattr(statement, name) for name in ("body", "orelse", "finalbody") if hasattr(statement, name))
    return [*own, *(part.body for part in parts)]


def statements_in(block: list[ast.stmt]) -> Iterator[ast.stmt]:
    """Yields the statements of `block` and of all blocks inside it that belong to the same scope."""
    for statement in block:
        yield statement
        for inner in blocks_of(statement):
            yield from statements_in(inner)


def header_of(node: ast.AST) -> list[ast.AST]:
    """Returns the children of `node` that are not statements."""
    return [child for child in ast.iter_child_nodes(node) if not isinstance(child, ast.stmt)]


def assigned_by(node: ast.AST) -> Iterator[str]:
    """Yields the variables that a statement itself assigns, without those of its blocks and comprehensions."""
    if isinstance(node, ast.Name):
        if not isinstance(node.ctx, ast.Load):
            yield node.id
    elif isinstance(node, ast.alias):
        yield node.asname or node.name.partition(".")[0]
    elif not isinstance(node, ast.comprehension | ast.Lambda):
        if isinstance(name := getattr(node, "name", None), str):  # def, class, except, case
            yield name
        for child in header_of(node):
            yield from assigned_by(child)
