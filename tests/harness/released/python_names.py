"""Looks up Python names such as `labrpc:Persister.save`, and writes them as lines of public.txt."""

from __future__ import annotations

import dis
import enum
import functools
import importlib
import inspect

from tests.harness.released.signatures import parameters_of, text_of

__all__ = ["is_current", "line_of_name", "look_up"]

_PACKAGES = ("kvraft", "labrpc", "mapreduce", "raft", "raftlab", "shardkv", "tester", "txnkv")


def look_up(name: str) -> object:
    """Returns what `name` stands for, or None for an attribute that only instances have.

    Raises:
        ImportError, AttributeError: there is no such name.
    """
    module, _, path = name.partition(":")
    found: object = importlib.import_module(module)
    for word in path.split("."):
        if inspect.isclass(found) and not hasattr(found, word) and word in _instance_attributes(found):
            return None
        found = getattr(found, word)
    return found


def line_of_name(name: str) -> str:
    """Returns the line of public.txt. It has no signature if Python provides that, since versions of Python differ."""
    found = look_up(name)
    is_generated = isinstance(found, enum.EnumType) or getattr(found, "_is_protocol", False)
    if _is_ours(found) and (inspect.isclass(found) or inspect.isroutine(found)) and not is_generated:
        try:
            return f"name {name}{text_of(parameters_of(found))}"
        except ValueError:  # an exception that inherits its constructor
            pass
    return f"name {name}"


def is_current(name: str) -> bool:
    """Whether `name` exists, and its module is not the old path of a module that has moved."""
    try:
        look_up(name)
    except (ImportError, AttributeError):
        return False
    module = name.partition(":")[0]
    return importlib.import_module(module).__name__ == module


@functools.cache
def _instance_attributes(kind: type) -> set[str]:
    """Returns the names that `kind` and its bases annotate, or assign to in `__init__`."""
    names = set()
    for base in filter(_is_ours, kind.__mro__):
        names.update(inspect.get_annotations(base))
        if inspect.isfunction(constructor := vars(base).get("__init__")):
            steps = dis.get_instructions(inspect.unwrap(constructor))
            names.update(step.argval for step in steps if step.opname == "STORE_ATTR")
    return names


def _is_ours(value: object) -> bool:
    return str(getattr(value, "__module__", "")).partition(".")[0] in _PACKAGES
