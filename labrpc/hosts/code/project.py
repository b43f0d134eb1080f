"""Describes a user's own project as code under test, in place of a solution of the lab."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

__all__ = ["Project", "import_name", "is_installed", "is_within", "modules_in"]


class Project(NamedTuple):
    """The modules of a project that hosts load.

    Attributes:
        sources: (name, file or folder) of the modules and packages under test. Each host has its own copy of them.
        imports: further modules that the code under test may import. Hosts get the real, unsimulated ones.
        search_path: where installed modules are found.
        folders: the project's root, and then the folders of its scripts.
        views: a host whose script is in `folders[i]` sees only the `sources` that `views[i]` names.
            If several files have the same module name, the later ones are called `name@1`, `name@2` and so on.
    """

    sources: tuple[tuple[str, str], ...]
    imports: tuple[str, ...] = ()
    search_path: tuple[str, ...] = ()
    folders: tuple[str, ...] = ()
    views: tuple[tuple[str, ...], ...] = ()

    def modules(self) -> Iterator[tuple[str, Path]]:
        """Yields the full name and the file of each module under test."""
        for name, place in self.sources:
            yield from (module for module in modules_in(name, Path(place)) if not is_within(module[0], self.imports))


def modules_in(name: str, place: Path) -> Iterator[tuple[str, Path]]:
    """Yields the full name and the file of each module in `place`, which is the file or package folder of `name`."""
    if place.suffix == ".py" and place.is_file():
        yield name, place
    for path in sorted(place.rglob("*.py")) if place.is_dir() else ():
        parts = path.relative_to(place).with_suffix("").parts
        if "__pycache__" not in parts:
            yield ".".join((name, *(parts[:-1] if parts[-1] == "__init__" else parts))), path


def import_name(name: str) -> str:
    """Returns the name by which hosts import a module, such as `store.log` for `store@1.log`."""
    return re.sub(r"@\d+", "", name)


def is_installed(place: Path) -> bool:
    """Whether `place` is among installed packages. A virtual environment may be inside the project's folder."""
    return not {"site-packages", "dist-packages"}.isdisjoint(place.parts)


def is_within(module: str, packages: Iterable[str]) -> bool:
    return any(module == package or module.startswith(f"{package}.") for package in packages)
