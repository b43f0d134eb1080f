"""Finds the literal arguments of a helper function in a course's tests, so that a file name can be read from them.

    def load(name):
        return (HERE / f"{name}.json").read_text()      -->  [{"name": "small"}, {"name": "large"}]

    load("small"), load(name="large")

A secret test's data depends on the answer, so a parameter gets a value only if that value is certain.
"""

from __future__ import annotations

import ast


def literal_arguments(statement: ast.stmt, code: ast.Module) -> list[dict[str, str]]:
    """Returns {parameter: literal argument} for each call in `code` of the function that `statement` defines.

    Returns `[{}]` if the statement defines no function, or if the function may also be called in other ways.
    """
    if not isinstance(statement, ast.FunctionDef) or statement.decorator_list:  # a decorator may change the arguments
        return [{}]
    uses = {node for node in ast.walk(code) if isinstance(node, ast.Name) and node.id == statement.name}
    calls = [node for node in ast.walk(code) if isinstance(node, ast.Call) and node.func in uses]
    is_passed_on = len(calls) < len(uses)  # as in `map(load, names)`
    if not calls or is_passed_on:
        return [{}]
    return [_literals(statement, call) for call in calls]


def _literals(function: ast.FunctionDef, call: ast.Call) -> dict[str, str]:
    if any(isinstance(argument, ast.Starred) for argument in call.args):  # the positions are unknown
        return {}
    positional = [parameter.arg for parameter in (*function.args.posonlyargs, *function.args.args)]
    by_keyword = {parameter.arg for parameter in (*function.args.args, *function.args.kwonlyargs)}
    given = dict(zip(positional, call.args, strict=False))
    given |= {keyword.arg: keyword.value for keyword in call.keywords if keyword.arg and keyword.arg in by_keyword}
    rebound = _names_bound_in(function)
    return {
        name: str(value.value)
        for name, value in given.items()
        if isinstance(value, ast.Constant) and name not in rebound
    }


def _names_bound_in(function: ast.FunctionDef) -> set[str]:
    """Returns the names that the body assigns to, or uses for the parameters of an inner function."""
    names = set()
    for node in ast.walk(ast.Module(function.body, [])):
        match node:
            case ast.Name(id=name, ctx=ast.Store()) | ast.arg(arg=name) | ast.MatchAs(name=str(name)):
                names.add(name)
    return names
