"""Looks up Python names such as `labrpc:Persister.save`, and lists those that are public today."""

from __future__ import annotations

import dis
import enum
import functools
import importlib
import inspect
import re
from collections.abc import Iterable, Iterator
from types import ModuleType

from tests.harness.conftest import ROOT
from tests.harness.released.signatures import parameters_of, text_of

__all__ = ["line_of_name", "look_up", "public_names"]

_PACKAGES = ("kvraft", "labrpc", "mapreduce", "raft", "raftlab", "shardkv", "tester", "txnkv")

_INTERNAL = re.compile(
    r".*:Run\.(streams|machines|disturbance|coordinator)|.*:Node\.(send|send_snapshot|reset|is_connected|on_\w+)"
)
"""Members that are public only by their spelling. Other modules of the project call them, and no user does."""

_DIRECTIVE = re.compile(r"^\.\. auto(\w+):: (\S+)\n((?: +:.*\n)*)", re.MULTILINE)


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


def public_names(listed_modules: Iterable[str]) -> set[str]:
    """Returns what the reference pages document, and what `listed_modules` export, with the documented members."""
    directives = [
        directive
        for page in sorted((ROOT / "docs" / "reference").glob("*.md"))
        for directive in _DIRECTIVE.findall(page.read_text(encoding="utf-8"))
    ]
    modules = {*listed_modules, *(target for kind, target, _ in directives if kind == "module")}
    names = {":".join(target.rsplit(".", 1)) for kind, target, _ in directives if kind != "module"}
    for path in modules:
        module = importlib.import_module(path)
        if module.__name__ == path:  # the old path of a moved module gains no names
            names.update(f"{path}:{name}" for name in _exports(module))
    options = {target: text for _, target, text in directives}
    for name in sorted(names):
        text = options.get(name.replace(":", ".")) or options.get(name.partition(":")[0], "")
        if inspect.isclass(found := look_up(name)) and ":no-members:" not in text:
            excluded = re.findall(r"\w+", "".join(re.findall(r":exclude-members:(.*)", text)))
            names.update(f"{name}.{member}" for member in _documented_members(found) if member not in excluded)
    return {name for name in names if not _INTERNAL.fullmatch(name) and not re.search(r"[:.]_", name)}


def _exports(module: ModuleType) -> list[str]:
    own = (name for name, value in vars(module).items() if getattr(value, "__module__", "") == module.__name__)
    return getattr(module, "__all__", None) or [name for name in own if getattr(module, name).__doc__]


def _documented_members(kind: type) -> Iterator[str]:
    """Yields the members that have a docstring, or an entry under `Attributes:`, in `kind` or one of our bases."""
    from sphinx.pycode import ModuleAnalyzer  # takes long to import, and only adding to the list needs it

    yield from getattr(kind, "__members__", ())
    for base in filter(_is_ours, kind.__mro__):
        for name, value in vars(base).items():
            is_code = inspect.isroutine(value) or isinstance(value, property)
            if is_code and inspect.getdoc(getattr(kind, name, None)):
                yield name
        docstrings = ModuleAnalyzer.for_module(base.__module__).find_attr_docs()
        yield from (name for owner, name in docstrings if owner == base.__qualname__ and _has(kind, name))
        section = inspect.cleandoc(base.__doc__ or "").partition("Attributes:\n")[2].partition("\n\n")[0]
        for entry in re.findall(r"^ {4}([\w, ]+):", section, re.MULTILINE):
            yield from (name for name in entry.split(", ") if _has(kind, name))


def _has(kind: type, name: str) -> bool:
    return hasattr(kind, name) or name in _instance_attributes(kind)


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
