"""Finds this lab's skeleton files. A release has a stored copy; the full package derives them from the reference."""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from pathlib import Path

from tester.base.material import HARNESS_ROOT, SKELETON
from tester.base.stored_files import load
from tester.parts import PACKAGES, course_folder

_derive: Callable[[], Mapping[str, bytes]] | None = None


def derive_with(function: Callable[[], Mapping[str, bytes]]) -> None:
    """Names the function that returns the skeleton in the instructor's package. Students do not have one."""
    global _derive
    _derive = function


def skeleton() -> Mapping[str, bytes]:
    """Returns the skeleton: the source files that students start from, by path, for all parts."""
    return _skeleton(course_folder(), tuple(PACKAGES))


@functools.cache
def _skeleton(course: Path | None, packages: tuple[str, ...]) -> Mapping[str, bytes]:
    """Loads or generates the skeleton. The arguments are only the cache key, since a course may add its own parts."""
    stored = HARNESS_ROOT / SKELETON
    if stored.is_file() or _derive is None:
        return {path: source.encode() for path, source in load(stored, dict[str, str]).items()}
    return _derive()
