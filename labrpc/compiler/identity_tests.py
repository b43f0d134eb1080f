"""Makes each test of identity show its operand to the host, which notices if that operand is a number.

    args.term is self.current_term      -->   args.term is __identity_of__(self.current_term)
    id(old) == id(new)                  -->   id(old) == id(__identity_of__(new))

Up to 1024, equal integers are one object, so `is` can stand in for `==` until a term or an index has grown beyond that.
Both operands are then numbers, so it is enough to look at one. The hook returns its argument, and takes no time.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from typing import NamedTuple

from labrpc.compiler.instrument import call_node


class Operand(NamedTuple):
    """The place of an operand: item `number` of the list that `field` of `node` holds.

    Other passes replace the operand, and sometimes the list, but they keep `node`.
    """

    node: ast.Compare | ast.Call
    field: str
    number: int


def identity_operands_in(tree: ast.Module) -> list[Operand]:
    """Returns one operand of each test of identity. `tree` must not have been instrumented yet."""
    return [operand for node in ast.walk(tree) for operand in _operands_of(node)]


def show_operands(operands: list[Operand]) -> None:
    """Wraps each operand in the hook, in place. This must run after the passes that examine expressions."""
    for node, field, number in operands:
        items = getattr(node, field)
        items[number] = ast.fix_missing_locations(call_node("__identity_of__", items[number], items[number]))


def _operands_of(node: ast.AST) -> Iterator[Operand]:
    match node:
        case ast.Compare(_, [ast.Eq() | ast.NotEq()], [ast.Call(ast.Name("id"), [value]) as call]):
            if not isinstance(value, ast.Starred):
                yield Operand(call, "args", 0)
        case ast.Compare(_, signs, values):
            for number, (sign, value) in enumerate(zip(signs, values, strict=True)):
                if isinstance(sign, ast.Is | ast.IsNot) and not isinstance(value, ast.Constant):
                    yield Operand(node, "comparators", number)
        case ast.Call(ast.Name(name) | ast.Attribute(_, name), [_, value]) if name in ("is_", "is_not"):
            if not isinstance(value, ast.Starred):
                yield Operand(node, "args", 1)
