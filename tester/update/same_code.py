"""Compares Python code without its docstrings and comments: rewording them changes nothing for a student."""

from __future__ import annotations

import ast

__all__ = ["code_of", "is_text", "same_code"]


def same_code(one: bytes, other: bytes) -> bool:
    """Whether two modules do the same, text for text. False if one of them cannot be parsed."""
    try:
        return code_of(ast.parse(one)) == code_of(ast.parse(other))
    except (SyntaxError, ValueError):
        return False


def code_of(tree: ast.AST) -> str:
    """The code of a syntax tree, from which this removes the docstrings."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef):
            node.body = [each for each in node.body if not is_text(each)]
    return ast.dump(tree)


def is_text(statement: ast.stmt) -> bool:
    """Whether this is a docstring, also one of an attribute."""
    match statement:
        case ast.Expr(value=ast.Constant(value=str())):
            return True
    return False
