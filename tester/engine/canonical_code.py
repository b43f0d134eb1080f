"""Serializes a syntax tree to a canonical text that is the same on every version of Python.

Two trees have the same text if they differ only in layout, comments and docstrings. `ast.dump` is not stable enough:
Python versions add fields, print or omit empty ones, and split f-strings into different pieces.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from itertools import groupby


def canonical(node: object) -> str:
    """Returns the canonical ASCII text of a syntax node, or of the value of one of its fields."""
    match node:
        case ast.Constant() | ast.MatchSingleton():
            return ascii(node.value)  # what `repr` escapes depends on the version of Unicode
        case ast.JoinedStr():
            return f"f{canonical(list(_merged(node)))}"
        case ast.FormattedValue():
            spec = list(_merged(node.format_spec)) if node.format_spec else []
            return f"{{{canonical([node.value, node.conversion, spec])}}}"
        case ast.AST():
            # A field that a later version adds is None, 0 or empty in code that does not use the new syntax.
            fields = (f"{name}={canonical(value)}" for name in sorted(node._fields) if (value := _field(node, name)))
            return f"{type(node).__name__}({','.join(fields)})"
        case list():
            return f"[{','.join(map(canonical, node))}]"
    return "-" if node is None else ascii(node)


def is_docstring(node: object) -> bool:
    """Whether `node` is a statement that is only a string. This includes the docstrings of attributes."""
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant) and isinstance(node.value.value, str)


def _field(node: ast.AST, name: str) -> object:
    value = None if name == "ctx" else getattr(node, name, None)  # the context follows from the node's place
    return [child for child in value if not is_docstring(child)] if isinstance(value, list) else value


def _merged(string: ast.expr) -> Iterator[str | ast.expr]:
    """Yields the pieces of an f-string, with adjacent text joined and empty text dropped."""
    for is_text, pieces in groupby(_pieces(string), key=lambda piece: isinstance(piece, str)):
        if not is_text:
            yield from pieces
        elif text := "".join(map(str, pieces)):
            yield text


def _pieces(string: ast.expr) -> Iterator[str | ast.expr]:
    match string:
        case ast.JoinedStr():
            for value in string.values:
                yield from _pieces(value)
        case ast.Constant(value=str(text)):
            yield text
        case _:
            yield string
