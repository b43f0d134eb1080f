"""Finds statements that have no effect, and makes them report to `labrpc.analysis.recording` when they run.

    self.persist               -->   __discards__(self.persist, "raft/raft.py:88", "UNCALLED", "")
    self.role == FOLLOWER      -->   __discards__(self.role == FOLLOWER, "raft/raft.py:89", "COMPARISON", "")

Go refuses to compile such statements. In Python, the source alone cannot tell: an attribute may be a property, an
operator may be overloaded, and `table[key]` may be there for its exception. So this module only finds candidates, and
the value that a candidate discards decides. `__discards__` returns that value, and is not a preemption point.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from enum import StrEnum
from typing import NamedTuple

from labrpc.compiler.instrument import call_node
from labrpc.compiler.local_flow import blocks_of

_Function = ast.FunctionDef | ast.AsyncFunctionDef

_PURE_BUILTINS = frozenset({"abs", "len", "max", "min", "sorted"})
_HOLD_LATER_TOO = (
    ast.While | ast.For | ast.AsyncFor | _Function | ast.Lambda | ast.GeneratorExp | ast.Global | ast.Nonlocal
)
"""Code that may run after a statement below it, or that applies to that statement."""


class Slip(StrEnum):
    """What a statement does instead of having an effect, as a phrase whose subject is the statement."""

    UNCALLED = "only names the function; to call it, add parentheses"
    COMPARISON = "compares two values and discards the result; to assign, write `=`"
    VALUE = "has no effect, because its value is neither assigned nor returned"
    OBJECT = "creates an object and discards it"
    LOCAL = "assigns a local variable that is not read afterwards; to assign the attribute, begin with `self.`"
    CAPTURE = "assigns any value to the name in capitals; to compare, use a guard or a name with a dot"


class Candidate(NamedTuple):
    """A statement that may have no effect. If it is a call, `called_name` is the name of what it calls."""

    statement: ast.Expr | ast.Assign | ast.match_case
    slip: Slip
    called_name: str = ""


def candidates_in(tree: ast.Module) -> list[Candidate]:
    """Returns the statements that may have no effect. `tree` must not have been instrumented yet."""
    names = _Names(tree)
    functions = (node for node in ast.walk(tree) if isinstance(node, _Function) and node.name != "__del__")
    found = []
    for function in functions:
        for statement in _unguarded(function.body):
            if isinstance(statement, ast.Expr) and (slip := _slip_of(statement.value, names)):
                found.append(Candidate(statement, slip, _called_name(statement.value)))
            elif isinstance(statement, ast.Assign) and _lacks_self(statement, function, names):
                found.append(Candidate(statement, Slip.LOCAL))
            elif isinstance(statement, ast.Match):
                found += (Candidate(clause, Slip.CAPTURE) for clause in statement.cases if _captures_a_constant(clause))
    return found


def report_discards(candidates: list[Candidate], file: str) -> None:
    """Makes each candidate call the hook, in place. This must run after the passes that examine expressions."""
    for statement, slip, called_name in candidates:
        at = statement.pattern if isinstance(statement, ast.match_case) else statement
        facts = [ast.Constant(fact) for fact in (f"{file}:{at.lineno}", slip.name, called_name)]
        if isinstance(statement, ast.match_case):
            hook = ast.Expr(call_node("__discards__", at, ast.Constant(None), *facts))
            statement.body.insert(0, ast.fix_missing_locations(ast.copy_location(hook, at)))
        else:
            statement.value = ast.fix_missing_locations(call_node("__discards__", at, statement.value, *facts))


class _Names:
    """The names that a file gives to things.

    Attributes:
        defined: those of its functions, methods and properties.
        fields: the attributes of `self` that it assigns, without properties.
    """

    def __init__(self, tree: ast.Module) -> None:
        nodes = list(ast.walk(tree))
        self.defined = {node.name for node in nodes if isinstance(node, _Function)}
        stored = (node for node in nodes if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store))
        self.fields = {node.attr for node in stored if _is_of_self(node)} - self.defined


def _unguarded(block: list[ast.stmt]) -> Iterator[ast.stmt]:
    """Yields the statements of `block`, except those whose purpose may be to raise an exception that is expected."""
    for statement in block:
        yield statement
        for inner in blocks_of(statement):
            if not _expects_an_exception(statement, inner):
                yield from _unguarded(inner)


def _expects_an_exception(statement: ast.stmt, block: list[ast.stmt]) -> bool:
    """Whether `block` only tries one thing. A `try` around a thread's whole loop is about any exception."""
    if len(block) > 1 or blocks_of(block[0] if block else statement):
        return False
    if isinstance(statement, ast.With):  # such as `with suppress(KeyError):`, but not `with self.mu:`
        return any(isinstance(item.context_expr, ast.Call) for item in statement.items)
    return isinstance(statement, ast.Try | ast.TryStar) and block is statement.body and bool(statement.handlers)


def _slip_of(value: ast.expr, names: _Names) -> Slip | None:
    match value:
        case ast.Attribute(_, name) if _is_of_self(value) and name in names.fields:
            return Slip.VALUE
        case ast.Attribute() | ast.Name():
            return Slip.UNCALLED
        case ast.Call() if _called_name(value)[:1].isupper():
            return Slip.OBJECT
        case ast.Compare(ast.Name() | ast.Attribute() | ast.Subscript(), [ast.Eq() | ast.Is()]):
            return Slip.COMPARISON
        case ast.Compare() | ast.BinOp() | ast.UnaryOp() | ast.Subscript(_, ast.Slice()):
            return None if _may_act(value, names) else Slip.VALUE
        case ast.Call(ast.Name(name)) if name in _PURE_BUILTINS:
            return None if _may_act(value, names) else Slip.VALUE
    return None


def _called_name(value: ast.expr) -> str:
    match value:
        case ast.Call(ast.Name(name) | ast.Attribute(_, name)):
            return name
    return ""


def _may_act(value: ast.expr, names: _Names) -> bool:
    """Whether `value` may be evaluated for the sake of a call, an assignment or a wait inside it."""
    for node in ast.walk(value):
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") not in _PURE_BUILTINS - names.defined:
            return True
        if isinstance(node, ast.NamedExpr | ast.Await | ast.Yield | ast.YieldFrom):
            return True
    return False


def _lacks_self(statement: ast.Assign, function: _Function, names: _Names) -> bool:
    """Whether a method assigns a variable that is named like an attribute, and does not read it afterwards."""
    match statement.targets, function.args.args:
        case [ast.Name(name)], [ast.arg("self"), *_] if name in names.fields:
            # `term = self.term` is only a copy that is no longer needed.
            is_a_copy = getattr(statement.value, "attr", "") == name
            return not is_a_copy and not _may_be_read(name, statement, function)
    return False


def _may_be_read(variable: str, assignment: ast.Assign, function: _Function) -> bool:
    """Whether `function` may read `variable` after `assignment`, or shares it with another scope."""
    nodes = [node for statement in function.body for node in ast.walk(statement)]
    own_nodes = set(ast.walk(assignment))
    later_nodes = [node for node in nodes if getattr(node, "lineno", 0) >= assignment.lineno and node not in own_nodes]
    later_nodes += [*ast.walk(node) for node in nodes if isinstance(node, _HOLD_LATER_TOO)]
    for node in later_nodes:
        match node:
            case ast.Name(name, ast.Load()) | ast.AugAssign(ast.Name(name)) if name in (variable, "locals", "vars"):
                return True
            case ast.Global(names) | ast.Nonlocal(names) if variable in names:
                return True
    return False


def _captures_a_constant(clause: ast.match_case) -> bool:
    """Whether the pattern has a bare name in capitals, as in `case Reply(err=OK):`. Python assigns such a name."""
    names = (node.name or "" for node in ast.walk(clause.pattern) if isinstance(node, ast.MatchAs) and not node.pattern)
    return any(name.isupper() and len(name) > 1 for name in names)


def _is_of_self(attribute: ast.Attribute) -> bool:
    return isinstance(attribute.value, ast.Name) and attribute.value.id == "self"
