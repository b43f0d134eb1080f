"""Cuts a slice down to one screen: its nearest functions, and their statements that decide or change something."""

from __future__ import annotations

import ast
from collections.abc import Mapping

from tester.parts import PACKAGES
from tester.report.causes.backward_slice import Reached
from tester.report.causes.code_facts import Code, CodeFacts, uses_of

__all__ = ["shown_statements"]

_USUAL_PLACES, _MOST_LINES = 4, 20
_MOST_CONSTANTS = 2
_FURTHER_LINE = 0.6
"""A function is as near as its nearest statement, plus this share of the next, and so on."""
_PASSES_ON = 0.2
"""How much of its nearness a statement keeps if it only passes values on, initializes, or is of an earlier part."""
_TIE, _FAR = 0.9, 0.15


def shown_statements(reached: Mapping[Code, Reached], source: CodeFacts) -> list[list[Code]]:
    """The statements of at most five functions, each list with the nearest first. They include constants."""
    top_layer = max(map(_layer, reached), default=0)
    weights = {code: each.nearness * _PASSES_ON ** _plainness(code, top_layer) for code, each in reached.items()}
    functions: dict[object, list[Code]] = {}
    for code in sorted((each for each in weights if each.definition), key=lambda each: -weights[each]):
        functions.setdefault(code.definition, []).append(code)
    total = {key: sum(weights[it] * _FURTHER_LINE**n for n, it in enumerate(own)) for key, own in functions.items()}
    ranked = sorted(functions, key=lambda key: -total[key])
    chosen = [key for key in ranked[:_USUAL_PLACES] if total[key] >= _FAR * total[ranked[0]]]
    # A fifth place is for a function that is as near as the fourth, or that works out a condition which is shown.
    called = {name for key in chosen for code in functions[key][:2] for name in code.calls}
    fifth = (
        key
        for key in ranked[len(chosen) : 3 * _USUAL_PLACES]
        if total[key] >= _TIE * total[chosen[-1]] or _is_formula_in(functions[key][0], called, source)
    )
    chosen += [*fifth][:1]
    lines = [functions[key][0] for key in chosen]
    further = (code for key in chosen for code in functions[key][1:] if not isinstance(code.node, ast.With))
    lines += sorted(further, key=lambda code: -weights[code] / total[code.definition] ** 0.5)
    rest = (it for key in chosen for it in source.body_around(functions[key][0]) if it not in reached)
    lines = [*lines, *(it for it in rest if it.changes or it.decides or it.calls)][:_MOST_LINES]
    places = [[code for code in lines if code.definition is key] for key in chosen]
    constants = sorted((each for each in weights if not each.definition), key=lambda each: -weights[each])
    read = [(it, own) for it in constants for own in [own for own in places if _reads(own, it)][:1]]
    for constant, place in read[:_MOST_CONSTANTS]:
        place.append(constant)
    return places


def _layer(code: Code) -> int:
    package = code.file.partition("/")[0]
    return list(PACKAGES).index(package) if package in PACKAGES else 0


def _plainness(code: Code, top_layer: int) -> int:
    """The number of reasons for which `code` says little about the failure."""
    is_idle = code.is_in_property or not (code.decides or code.computes or code.changes)
    return sum(
        (is_idle, code.dispatches, code.only_checks, code.function.endswith("__init__"), _layer(code) < top_layer)
    )


def _is_formula_in(code: Code, called: set[str], source: CodeFacts) -> bool:
    """Whether `code` is in one of the `called` functions, which only returns the value of an expression."""
    body = [each for each in source.body_around(code) if not isinstance(getattr(each.node, "value", 0), ast.Constant)]
    return code.function.rpartition(".")[2] in called and isinstance(code.node, ast.Return) and len(body) <= 1


def _reads(statements: list[Code], constant: Code) -> bool:
    return any(constant.assigns & uses_of(*code.inputs).names for code in statements)
