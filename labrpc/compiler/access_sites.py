"""Describes each variable access in the source for the race detector.

The description says where the access is, whether it sets a flag, and whether a comment marks its race as deliberate.
"""

from __future__ import annotations

import ast
import io
import re
import tokenize
from collections.abc import Iterator
from typing import NamedTuple

MARKED, SETS, CLEARS, CLAIMS, INITIALIZES, IN_PLACE, OF_THE_LAB = (1 << bit for bit in range(7))
CONSTRUCTORS = frozenset({"__init__", "__post_init__"})

_MARK = re.compile(r"#\s*race:\s*ok\b", re.IGNORECASE)
_FUNCTIONS = ast.FunctionDef, ast.AsyncFunctionDef


class Site(NamedTuple):
    """A place in the source that accesses a variable. Compiled code holds it as a plain tuple.

    Attributes:
        traits: a bit mask of these constants:
            `MARKED`: a `# race: ok` comment covers the access.
            `SETS`, `CLEARS`: it stores a true or a false constant in a flag.
            `CLAIMS`: it stores into a flag that the same function also tests in an `if`.
            `INITIALIZES`: a constructor stores into its own object.
            `IN_PLACE`: it is the target of an operator such as `+=`.
            `OF_THE_LAB`: see `Access.by_lab`.
        text: the source text of the accessed object, such as `self.log`.
    """

    traits: int
    file: str
    line: int
    function: str
    text: str


def marked_lines(source: bytes) -> set[int]:
    """Returns the numbers of the lines that `# race: ok` comments cover.

    A comment covers the statement that it is in. On a line of its own, it covers the next statement. On a `def` it
    covers the whole function, but on an `if`, a loop or the like it covers only the header.
    """
    if not _MARK.search(source.decode("latin-1")):
        return set()
    ends = {node.lineno: node.end_lineno or 0 for node in ast.walk(ast.parse(source)) if isinstance(node, _FUNCTIONS)}
    marked: set[int] = set()
    first, is_marked = 0, False
    for token in tokenize.tokenize(io.BytesIO(b"\n".join(source.splitlines())).readline):
        if token.type == tokenize.COMMENT:
            is_marked |= bool(_MARK.search(token.string))
        elif token.type == tokenize.NEWLINE:
            marked.update(range(first, ends.get(first, token.end[0]) + 1) if is_marked else ())
            first, is_marked = 0, False
        elif token.type not in (tokenize.NL, tokenize.INDENT, tokenize.DEDENT):
            first = first or token.start[0]
    return marked


def flag_stores(nodes: list[ast.AST]) -> dict[ast.AST, int]:
    """Finds the assignments to flags among `nodes`. Maps each assigned target to its `Site.traits`.

    A flag is a variable that is only ever set to True, False, 0 or 1. Assignments in constructors may have any value.
    """
    found: dict[ast.AST, int] = {}
    no_flags: set[str] = set()
    for function in (node for node in nodes if isinstance(node, _FUNCTIONS)):
        tested = set(_tested(function.body))
        for node in ast.walk(function):  # a statement comes before its targets
            if isinstance(node, ast.Assign | ast.AnnAssign):
                for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
                    for stored, value in _constants(target, node.value):
                        found[stored] = SETS if value else CLEARS
                        if _name(stored) in tested:
                            found[stored] |= CLAIMS
            elif isinstance(getattr(node, "ctx", None), ast.Store) and function.name not in CONSTRUCTORS:
                no_flags.update(() if node in found else [_name(node)])
    return {node: traits for node, traits in found.items() if _name(node) not in no_flags}


def _constants(target: ast.expr, value: ast.expr | None) -> Iterator[tuple[ast.expr, bool]]:
    value = value and _unwrapped(value)
    if isinstance(target, ast.Tuple) and isinstance(value, ast.Tuple):
        for pair in zip(target.elts, value.elts, strict=False):
            yield from _constants(*pair)
    elif isinstance(value, ast.Constant) and isinstance(value.value, int) and value.value in (0, 1):
        yield target, bool(value.value)


def _tested(statements: list[ast.stmt]) -> Iterator[str]:
    """Yields the names used in `if` conditions. Skips loops, where a condition only polls a flag."""
    for statement in statements:
        if isinstance(statement, ast.If):
            yield from map(_name, ast.walk(statement.test))
        if isinstance(statement, ast.If | ast.With | ast.Try):
            yield from _tested([*statement.body, *getattr(statement, "orelse", ())])


def _name(node: ast.AST) -> str:
    if isinstance(node, ast.Subscript):
        return f"{_name(_unwrapped(node.value))}[{node.slice.value if isinstance(node.slice, ast.Constant) else ''!r}]"
    return f".{node.attr}" if isinstance(node, ast.Attribute) else getattr(node, "id", "")


def text_of(node: ast.expr) -> str:
    """Returns short source text for an expression that names a variable, such as `self.log[…]`, and otherwise ""."""
    node = _unwrapped(node)
    if isinstance(node, ast.Attribute):
        return f"{text_of(node.value) or '…'}.{node.attr}"
    if isinstance(node, ast.Subscript):
        return f"{text_of(node.value)}[…]"
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and not node.args:
        return text_of(node.func.value)
    return node.id if isinstance(node, ast.Name) else ""


def _unwrapped(node: ast.expr) -> ast.expr:
    """Returns `node` without the calls that other AST passes have wrapped around it."""
    while isinstance(node, ast.Call) and getattr(node.func, "id", "").endswith("__") and node.args:
        node = node.args[-1 if isinstance(node.args[0], ast.Constant) else 0]
    return node
