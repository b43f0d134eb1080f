"""Finds the code under test in another project: the servers' packages, and the project's modules that they import."""

from __future__ import annotations

import functools
import importlib.util
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from importlib.machinery import PathFinder
from pathlib import Path

from labrpc.base.project import Project, is_installed, is_within, modules_in
from labrpc.compiler.outline import outline_of
from labrpc.errors import UsageError
from labrpc.machine.allowed_modules import SIMULATED

_TEST_IMPORTS = ("pytest", "tester")
"""The packages that test files import. Hosts need them if a server's class is defined in a test file."""


@dataclass(frozen=True)
class ProjectSettings:
    """The settings that determine which code of a project is under test.

    Attributes:
        root: the project's folder. Modules in it are under test if a server imports them.
        packages: the setting `raftlab_packages`: further packages to put under test.
        imports: the setting `raftlab_imports`: modules that servers may import without simulation.
        test_module: the module of the running test.
    """

    root: Path
    packages: tuple[str, ...] = ()
    imports: tuple[str, ...] = ()
    test_module: str = ""


def name_of(cls: type | str) -> str:
    """Returns the name `module:Class`, by which a host finds its own copy of `cls`.

    Raises:
        UsageError: `cls` is not a class, or cannot be imported.
    """
    if isinstance(cls, str) and ":" in cls:
        return cls
    if not isinstance(cls, type):
        raise UsageError(f"{cls!r} is not a class; pass the class itself, since each host builds its own object")
    if "<locals>" in cls.__qualname__ or cls.__module__ == "__main__":
        raise UsageError(f"hosts cannot import class {cls.__qualname__}; define it at the top level of a module")
    return f"{cls.__module__}:{cls.__qualname__}"


@functools.cache
def find_project(
    modules: tuple[str, ...], settings: ProjectSettings, scripts: tuple[tuple[str, Path], ...] = ()
) -> Project:
    """Finds the code that hosts must load to run `modules` and `scripts`. Each script is a result of `Script.place`.

    Raises:
        UsageError: a module does not exist or has no Python source, or a setting names one that the lab simulates.
    """
    _check_imports(settings.imports)
    imports = (*settings.imports, *(_TEST_IMPORTS if settings.test_module in modules else ()))
    if taken := [name for name in (*modules, *dict(scripts)) if is_within(name, imports)]:
        raise UsageError(
            f"{taken[0]} has a class under test; take that module out of raftlab_imports in your pytest settings"
        )
    root, folders = settings.root.resolve(), tuple(dict.fromkeys(folder for _, folder in scripts))
    sources: dict[str, Path] = {}
    views = []
    for number, first in enumerate((None, *folders)):
        wanted = [module for module, folder in scripts if folder == first] if first else modules
        tops = [name if name == settings.test_module else name.partition(".")[0] for name in wanted]
        found = _reached((*tops, *settings.packages), (first,) if first else (), (root, *folders), imports)
        view = []
        for name, place in found.items():
            keys = (name, *(f"{name}@{count + 1}" for count in range(number)))
            view.append(next(key for key in keys if sources.setdefault(key, place) == place))
        views.append(tuple(view))
    places = tuple(sorted((name, str(place)) for name, place in sources.items()))
    return Project(places, imports, tuple(sys.path), tuple(map(str, (root, *folders))), tuple(views))


def _reached(
    names: tuple[str, ...], first: tuple[Path, ...], roots: tuple[Path, ...], imports: tuple[str, ...]
) -> dict[str, Path]:
    """Returns the path of each module in `names`, and of each module that these import, even indirectly.

    Imported modules count only if they lie under `roots`.
    """
    sources: dict[str, Path] = {}
    for name in names:
        place = _place_of(name, first) or _place_of(name, roots[1:])
        if place is None:
            raise UsageError(
                f"there is no Python source of {name}; install it, or correct raftlab_packages in your pytest settings"
            )
        sources[name] = place
    # A script may add a folder above its own to `sys.path`, often by way of the working directory.
    last = tuple(parent for parent in first[0].parents if parent.is_relative_to(roots[0])) if first else roots[1:]
    unread = list(sources)
    while unread:
        name = unread.pop()
        for top in sorted({top for _, file in modules_in(name, sources[name]) for top in _imported(file)}):
            is_known = top in sources or top in sys.stdlib_module_names or top in ("labrpc", *_TEST_IMPORTS, *imports)
            place = None if is_known else _place_of(top, first) or _place_of(top, last)
            if place is not None and any(map(place.is_relative_to, roots)) and not is_installed(place):
                sources[top] = place
                unread.append(top)
    return sources


def _check_imports(names: tuple[str, ...]) -> None:
    for name in names:
        top = name.partition(".")[0]
        if name in SIMULATED or top in ("labrpc", "concurrent"):
            raise UsageError(
                f"servers always get a simulated {name}; take it out of raftlab_imports in your pytest settings"
            )
        if top not in sys.modules and not (top and importlib.util.find_spec(top)):
            raise UsageError(f"raftlab_imports names {name!r}, which is not installed; give its import name")


def _place_of(name: str, folders: tuple[Path, ...]) -> Path | None:
    """Returns the file of module `name`, or the folder if it is a package. Returns None if it has no Python source."""
    try:
        spec = ("." not in name and PathFinder.find_spec(name, list(map(str, folders)))) or importlib.util.find_spec(
            name
        )
    except ImportError, ValueError:
        return None
    if spec is not None and spec.submodule_search_locations:
        return Path(next(iter(spec.submodule_search_locations))).resolve()
    return Path(spec.origin).resolve() if spec is not None and spec.origin and spec.origin.endswith(".py") else None


def _imported(file: Path) -> Iterator[str]:
    """Yields the top-level packages that are imported anywhere in `file`."""
    return (entry.module.partition(".")[0] for entry in outline_of(file.read_bytes()).imports if not entry.level)
