"""Keeps pytest from rewriting the assertions in the lab's own modules.

pytest rewrites every module of a plugin's distribution, and ignores the bytecode that pip has compiled. That takes
seconds in each new tree or environment, and the lab's reports do not use the added detail. Tests are still rewritten.

When loading a plugin of the lab with `-p`, load this module first, also with `-p`.

PYTEST_DONT_REWRITE: without this word, pytest 8.4 warns if `-p` finds this module already imported.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType

_PREFIXES = ("labrpc.", "tester.")
"""Only submodules bypass pytest's import hook.

If the packages themselves bypassed it, a second pytest session in the same process would print a warning.
"""


class _PlainFinder:
    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path, target) if name.startswith(_PREFIXES) else None
        return spec if spec and spec.loader else None  # a folder without `__init__.py` may be a moved package's old one


_FINDER = _PlainFinder()


def import_lab_plainly() -> None:
    """Makes later imports of the lab's modules bypass pytest's import hook."""
    sys.meta_path[:] = [_FINDER, *(finder for finder in sys.meta_path if finder is not _FINDER)]


def pytest_addhooks() -> None:
    """Called by pytest as soon as `-p` has loaded this module."""
    import_lab_plainly()
