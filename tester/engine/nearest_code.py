"""Finds the code that is tested if `--solution` names none."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from labrpc.errors import UsageError
from tester.clusters.run import reference_root
from tester.parts import PACKAGES

__all__ = ["nearest_code", "own_code"]


def own_code() -> Path | None:
    """The folder with the raft/ and kvraft/ that belong to this lab, if they are there."""
    try:
        return reference_root().resolve()
    except UsageError:
        return None


def nearest_code(here: Path, tests: Iterable[Path]) -> Path | None:
    """The nearest folder with a package of a part, from `here` or from the tests upwards; None if there is none.

    Args:
        here: the folder that one stands in.
        tests: the files and folders of tests that the command names.

    Raises:
        UsageError: more than one folder could be meant.
    """
    found = list(dict.fromkeys(code for path in (here, *tests) if (code := _code_above(path.resolve())) is not None))
    if len(found) > 1:
        raise UsageError(
            f"there is code to test in {found[0]} and in {found[1]}: "
            f"name one with --solution={found[0]} or --solution={found[1]}"
        )
    return found[0] if found else None


def _code_above(path: Path) -> Path | None:
    return next((each for each in (path, *path.parents) if _has_code(each)), None)


def _has_code(folder: Path) -> bool:
    return any((folder / name / "__init__.py").is_file() for name in PACKAGES)
