"""Writes a signature as text, and decides whether every call that fitted an earlier signature still fits.

The text is Python's, without annotations, and with `...` for each default: `(key, /, value=..., *, timeout=...)`.
"""

from __future__ import annotations

import inspect
from collections.abc import Iterable
from typing import NamedTuple

__all__ = ["Parameter", "incompatibility", "parameters_of", "parse", "text_of"]

POSITIONAL_ONLY = inspect.Parameter.POSITIONAL_ONLY
POSITIONAL_OR_KEYWORD = inspect.Parameter.POSITIONAL_OR_KEYWORD
VAR_POSITIONAL = inspect.Parameter.VAR_POSITIONAL
KEYWORD_ONLY = inspect.Parameter.KEYWORD_ONLY
VAR_KEYWORD = inspect.Parameter.VAR_KEYWORD

_STARS = {VAR_POSITIONAL: "*", VAR_KEYWORD: "**"}
_BY_KEYWORD = (POSITIONAL_OR_KEYWORD, KEYWORD_ONLY)


class Parameter(NamedTuple):
    """Unlike in `inspect.Parameter`, the name may be that of a command's option, such as `--id`."""

    name: str
    kind: int
    has_default: bool = False


def parameters_of(function: object) -> list[Parameter]:
    """Raises: TypeError, ValueError: `function` is not callable, or Python does not know its signature."""
    parameters = inspect.signature(function).parameters.values()
    return [Parameter(found.name, found.kind, found.default is not found.empty) for found in parameters]


def text_of(parameters: Iterable[Parameter]) -> str:
    parameters = list(parameters)
    kinds = [parameter.kind for parameter in parameters]
    words = [_STARS.get(kind, "") + name + ("=..." if has_default else "") for name, kind, has_default in parameters]
    if KEYWORD_ONLY in kinds and VAR_POSITIONAL not in kinds:
        words.insert(kinds.index(KEYWORD_ONLY), "*")
    if POSITIONAL_ONLY in kinds:
        words.insert(kinds.count(POSITIONAL_ONLY), "/")
    return f"({', '.join(words)})"


def parse(text: str) -> list[Parameter]:
    """Reads what `text_of` has written."""
    words = [word for word in text[1:-1].split(", ") if word]
    kind = POSITIONAL_ONLY if "/" in words else POSITIONAL_OR_KEYWORD
    parameters = []
    for word in words:
        if word == "/":
            kind = POSITIONAL_OR_KEYWORD
        elif word.startswith("**"):
            parameters.append(Parameter(word[2:], VAR_KEYWORD))
        elif word.startswith("*"):
            parameters += [Parameter(word[1:], VAR_POSITIONAL)] if word[1:] else []
            kind = KEYWORD_ONLY
        else:
            parameters.append(Parameter(word.removesuffix("=..."), kind, word.endswith("=...")))
    return parameters


def incompatibility(old: list[Parameter], new: list[Parameter]) -> str | None:
    """Describes why a call that fitted `old` may fail with `new`, or mean something else. Returns None if none can.

    A parameter that callers could name must keep its name even if `new` has `**options`. Otherwise a renamed parameter
    would pass, and its argument would end up among the options.
    """
    successors: set[Parameter] = set()
    for place, parameter in enumerate(old):
        name, kind, has_default = parameter
        if kind in _STARS:
            if reason := _incompatibility_of_star(parameter, old, new):
                return reason
            continue
        in_place = _at_place(new, place)
        if kind == POSITIONAL_ONLY and in_place is None and _has_kind(new, VAR_POSITIONAL):
            continue  # `*args` takes the argument
        successor = in_place if kind == POSITIONAL_ONLY else _by_keyword(new).get(name)
        if successor is None or successor in successors:
            return f"{name} is gone"
        if kind == POSITIONAL_OR_KEYWORD and successor != in_place:
            return f"{name} is no longer argument {place + 1}"
        if has_default and not successor.has_default:
            return f"{name} has lost its default"
        successors.add(successor)
    return _incompatibility_of_additions(new, successors)


def _incompatibility_of_star(star: Parameter, old: list[Parameter], new: list[Parameter]) -> str | None:
    """Describes why the arguments that went to `*args` or `**options` of `old` no longer do."""
    if not _has_kind(new, star.kind):
        return f"{_STARS[star.kind]}{star.name} is gone"
    added = _at_place(new, len(_positional(old)))
    if star.kind == VAR_POSITIONAL and added is not None:
        return f"{added.name} takes the first of *{star.name}"
    return None


def _incompatibility_of_additions(new: list[Parameter], successors: set[Parameter]) -> str | None:
    for parameter in new:
        if not (parameter.has_default or parameter.kind in _STARS or parameter in successors):
            return f"{parameter.name} is new and has no default"
    return None


def _has_kind(parameters: list[Parameter], kind: int) -> bool:
    return any(parameter.kind == kind for parameter in parameters)


def _positional(parameters: list[Parameter]) -> list[Parameter]:
    return [parameter for parameter in parameters if parameter.kind <= POSITIONAL_OR_KEYWORD]


def _at_place(parameters: list[Parameter], place: int) -> Parameter | None:
    positional = _positional(parameters)
    return positional[place] if place < len(positional) else None


def _by_keyword(parameters: list[Parameter]) -> dict[str, Parameter]:
    return {parameter.name: parameter for parameter in parameters if parameter.kind in _BY_KEYWORD}
