"""Compares Python code without its docstrings and comments: rewording them changes nothing for a student."""

from __future__ import annotations

import ast

from tester.engine.canonical_code import canonical


def same_code(one: bytes, other: bytes) -> bool:
    """Whether two modules have the same code, ignoring comments and docstrings. False if either cannot be parsed."""
    try:
        return canonical(ast.parse(one)) == canonical(ast.parse(other))
    except (SyntaxError, ValueError, RecursionError):
        return False
