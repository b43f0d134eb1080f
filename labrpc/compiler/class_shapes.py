"""Precompiles the methods that `dataclass` and the codec generate for classes, so that child processes start faster.

    a file's syntax tree --shapes_in--> each class's field names and options --code_for--> compiled methods

`code_for` defines a stand-in class of the same shape, and collects the code that is generated for it. No code under
test runs: a shape holds only identifiers and flags. A shape may be wrong, as for a class that inherits fields. Then the
child compiles what it needs.
"""

from __future__ import annotations

import ast
import contextlib
import functools
import keyword
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Any, NamedTuple

from labrpc.base import generated_code
from labrpc.machine.dataclasses import shared_module
from labrpc.wire.codec import reader_code

_MOST_CLASSES, _MOST_FIELDS, _LONGEST_NAME = 256, 32, 64
"""Limits on the work that a submission can cause in the supervisor."""


class Shape(NamedTuple):
    """The properties of a class that determine its generated methods.

    Attributes:
        fields: each field's name and its kind of default: "default", "default_factory", or "" for none.
        options: the flags that are passed to `dataclass`.
    """

    fields: tuple[tuple[str, str], ...]
    options: tuple[tuple[str, bool], ...]


def shapes_in(tree: ast.Module) -> Iterator[Shape]:
    """Yields the shape of each decorated class at the top level of a module."""
    for node in tree.body:
        if isinstance(node, ast.ClassDef) and node.decorator_list:
            fields = tuple(
                (statement.target.id, _kind_of_default(statement.value))
                for statement in node.body
                if isinstance(statement, ast.AnnAssign) and isinstance(statement.target, ast.Name)
            )
            options = tuple(
                (name, bool(value.value))
                for decorator in node.decorator_list
                for name, value in _keywords(decorator).items()
                if isinstance(value, ast.Constant)
            )
            if len(fields) <= _MOST_FIELDS and all(_is_ordinary(name) for name, _ in fields):
                yield Shape(fields, options)


def code_for(shapes: Iterable[Shape]) -> dict[generated_code.Source, bytes]:
    """Compiles the generated methods of classes with these shapes. Pass the result to `generated_code.provide`."""
    return {source: code for shape in islice(shapes, _MOST_CLASSES) for source, code in _code_of(shape).items()}


@functools.lru_cache(maxsize=_MOST_CLASSES)
def _code_of(shape: Shape) -> dict[generated_code.Source, bytes]:
    dataclasses = shared_module()
    body: dict[str, Any] = {name: dataclasses.field(**{kind: list}) for name, kind in shape.fields if kind}
    annotations = {name: object for name, _ in shape.fields}
    with generated_code.collected() as found, contextlib.suppress(Exception):  # the host reports an invalid class
        reader_code(tuple(annotations))
        dataclasses.dataclass(type("Sample", (), {**body, "__annotations__": annotations}), **dict(shape.options))
    return found


def _keywords(node: ast.expr) -> dict[str, ast.expr]:
    return {option.arg: option.value for option in node.keywords if option.arg} if isinstance(node, ast.Call) else {}


def _kind_of_default(value: ast.expr | None) -> str:
    if value is None:
        return ""
    return "default_factory" if "default_factory" in _keywords(value) else "default"


def _is_ordinary(name: str) -> bool:
    """Whether `name` is safe as a field name in generated code. Python may normalize a non-ASCII name to a keyword."""
    return len(name) <= _LONGEST_NAME and name.isascii() and not name.startswith("__") and not keyword.iskeyword(name)
