"""Keeps pytest from rewriting the assertions in the lab's own modules.

pytest rewrites every module of a plugin's distribution, and ignores the bytecode that pip has compiled. That takes
seconds in each new tree or environment, and the lab's reports leave out what it adds. Tests are still rewritten.

Load this module with `-p` before a plugin of the lab that is itself loaded with `-p`.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType

__all__ = ["import_lab_plainly", "pytest_addhooks"]

_PREFIXES = ("labrpc.", "tester.")
"""The two packages themselves are left to pytest: a second run in one process would warn if it had not loaded them."""


class _PlainFinder:
    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path, target) if name.startswith(_PREFIXES) else None
        return spec if spec and spec.loader else None  # a folder without `__init__.py` may be a moved package's old one


_FINDER = _PlainFinder()


def import_lab_plainly() -> None:
    """From now on, the lab's modules are imported without pytest's import hook."""
    sys.meta_path[:] = [_FINDER, *(finder for finder in sys.meta_path if finder is not _FINDER)]


def pytest_addhooks() -> None:
    """Called by pytest as soon as `-p` has loaded this module."""
    import_lab_plainly()
