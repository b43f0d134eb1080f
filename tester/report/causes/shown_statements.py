"""Cuts a slice down to one screen: its nearest functions, and their statements that decide or change something."""

from __future__ import annotations

import ast
import math
from collections.abc import Collection, Iterator, Mapping
from typing import NamedTuple

from tester.parts import PACKAGES
from tester.report.causes.backward_slice import Reached
from tester.report.causes.code_facts import Code, CodeFacts, uses_of

__all__ = ["shown_statements"]

_USUAL_PLACES, _MOST_LINES, _MOST_CONSTANTS = 4, 21, 2
_FURTHER_LINE = 0.6
"""A function weighs as much as its nearest statement, plus this share of the next, and so on."""
_SAYS_LITTLE, _ACCESSOR = 0.2, 0.5
"""How much of its nearness a statement keeps for each reason that `_weight` lists, and in an accessor."""
_NAMED, _FAR = 0.8, 0.12
"""Shares of the greatest weight: the least that a named function has, and the least that is shown."""
_TIE = 0.93
_CONTEXT, _NAMED_CONTEXT = 0.05, 0.5
"""The share of its function's weight that any statement has, even one that did not run."""

Weights = Mapping[Code, float]


class _Function(NamedTuple):
    """`statements` are those of the slice, the nearest first."""

    weight: float
    is_named: bool
    statements: list[Code]


def shown_statements(reached: Mapping[Code, Reached], source: CodeFacts, named: Collection[Code]) -> list[list[Code]]:
    """The statements of at most five functions, each list with the nearest first. They include constants.

    Args:
        named: the statements that the verdict or a comparison blames.
    """
    top_layer = max(map(_layer, reached), default=0)
    weights = {code: each.nearness * _weight(code, top_layer, source) for code, each in reached.items()}
    weights = dict(sorted(weights.items(), key=lambda each: -each[1]))
    chosen = _chosen(_functions(weights, named), source)
    places = {each.statements[0].definition: each.statements[:1] for each in chosen}
    further = sorted((pair for each in chosen for pair in _further(each, weights, source)), key=lambda it: -it[0])
    for _, code in further[: _MOST_LINES - len(places)]:
        places[code.definition].append(code)
    constants = (each for each in weights if not each.definition)
    read = [(it, own) for it in constants for own in [own for own in places.values() if _reads(own, it)][:1]]
    for constant, place in read[:_MOST_CONSTANTS]:
        place.append(constant)
    return list(places.values())


def _layer(code: Code) -> int:
    package = code.file.partition("/")[0]
    return PACKAGES.index(package) if package in PACKAGES else 0


def _weight(code: Code, top_layer: int, source: CodeFacts) -> float:
    passes_on = code.is_in_property or not (code.decides or code.computes or code.changes)
    is_of_an_earlier_service = 0 < _layer(code) < top_layer
    reasons = passes_on, code.dispatches, code.only_checks, code.function.endswith("__init__"), is_of_an_earlier_service
    return _SAYS_LITTLE ** sum(reasons) * (_ACCESSOR if not _layer(code) and source.is_accessor(code) else 1)


def _functions(weights: Weights, named: Collection[Code]) -> list[_Function]:
    """The functions of the slice, the nearest first."""
    own: dict[object, list[Code]] = {}
    for code in (each for each in weights if each.definition):
        own.setdefault(code.definition, []).append(code)
    totals = {key: sum(weights[it] * _FURTHER_LINE**n for n, it in enumerate(each)) for key, each in own.items()}
    least = {code.definition: _NAMED * max(totals.values(), default=0) for code in named}
    found = (
        _Function(max(totals[key], least.get(each[0].definition, 0)), key in least, each) for key, each in own.items()
    )
    return sorted(found, key=lambda each: -each.weight)


def _chosen(ranked: list[_Function], source: CodeFacts) -> list[_Function]:
    """One more place is for a function that is about as near as the last, or that works out a value which is shown."""
    chosen = [each for each in ranked[:_USUAL_PLACES] if each.weight >= _FAR * ranked[0].weight]
    called = {name for each in chosen[:2] for code in each.statements[:2] for name in code.calls}
    for each in ranked[len(chosen) : 3 * _USUAL_PLACES]:
        if each.weight >= _TIE * chosen[-1].weight or _is_formula_in(each.statements[0], called, source):
            return [*chosen, each]
    return chosen


def _further(function: _Function, weights: Weights, source: CodeFacts) -> Iterator[tuple[float, Code]]:
    """The statements of `function` after its nearest, each with its claim to a line."""
    context = function.weight * (_NAMED_CONTEXT if function.is_named else _CONTEXT)
    for code in source.body_around(function.statements[0]):
        is_empty = isinstance(code.node, ast.With) or not (
            code.calls if isinstance(code.node, ast.Expr) else code.nodes
        )
        if code is not function.statements[0] and not is_empty:
            share = 1 if code.changes or code.decides or code.computes else 0.5 if code.calls else 0.1
            yield max(weights.get(code, 0), share * context) / math.sqrt(function.weight), code


def _is_formula_in(code: Code, called: set[str], source: CodeFacts) -> bool:
    """Whether `code` is in one of the `called` functions, which only returns the value of an expression."""
    body = [each for each in source.body_around(code) if not isinstance(getattr(each.node, "value", 0), ast.Constant)]
    return code.function.rpartition(".")[2] in called and isinstance(code.node, ast.Return) and len(body) <= 1


def _reads(statements: list[Code], constant: Code) -> bool:
    return any(constant.assigns & uses_of(*code.inputs).names for code in statements)
