"""Finds the code to test when `--solution` is not given."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from labrpc.errors import UsageError
from raftlab.labs import is_lab
from tester.base.material import IS_SIMULATOR
from tester.clusters.run import reference_root
from tester.parts import PACKAGES


def own_code() -> Path | None:
    """Returns the folder with this lab's own raft/ and kvraft/, or None if they are not installed."""
    try:
        return reference_root().resolve()
    except UsageError:
        return None


def nearest_code(here: Path, tests: Iterable[Path]) -> Path | None:
    """Searches upwards from `here` and from `tests` for a folder that holds a solution package, such as raft/.

    Returns the nearest such folder, or None if there is none.

    Args:
        here: the current folder.
        tests: the test files and folders that the command names.

    Raises:
        UsageError: these paths lead to different folders.
    """
    found = list(dict.fromkeys(code for path in (here, *tests) if (code := _code_above(path.resolve())) is not None))
    if len(found) > 1:
        raise UsageError(
            f"there is code to test in {found[0]} and in {found[1]}: "
            f"name one with --solution={found[0]} or --solution={found[1]}"
        )
    return found[0] if found else None


def _code_above(path: Path) -> Path | None:
    return next((folder for folder in (path, *path.parents) if _has_code(folder)), None)


def _has_code(folder: Path) -> bool:
    if IS_SIMULATOR and not is_lab(folder):
        return False
    return any((folder / name / "__init__.py").is_file() for name in PACKAGES)
