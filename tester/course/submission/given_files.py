"""Completes a submission with the given files that it imports but lacks. They come from the skeleton.

    kvraft/server.py  -->  kvraft/server.py, .given/kvraft/__init__.py, …, .given/raft/raft.py

Added files are stored below `GIVEN`, which distinguishes them from the files that were handed in.
"""

from __future__ import annotations

from collections.abc import Mapping

from tester.course.submission.imported_modules import imported_modules, module_of
from tester.parts import LAB_PACKAGES, PACKAGES

__all__ = ["GIVEN", "as_run", "completed", "given_paths", "own_files"]

GIVEN = ".given/"


def completed(files: Mapping[str, bytes], given: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns `files` plus the files of the skeleton `given` that they import but lack.

    A file that nothing imports is not added: a solution may define the same messages in another module.
    """
    own = {*map(module_of, files)}
    lacking = {path: source for path, source in given.items() if module_of(path) not in own}
    packages = {path.partition("/")[0] for path in files} & {*PACKAGES}
    # The tests of a course's own part may name any module of its package.
    named = [module_of(path) for path in lacking if path.partition("/")[0] in packages - {*LAB_PACKAGES}]
    used = imported_modules([*packages, *named], {**lacking, **files})
    return {**files, **{GIVEN + path: source for path, source in lacking.items() if module_of(path) in used}}


def own_files(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns the files that the student has handed in."""
    return {path: source for path, source in files.items() if not path.startswith(GIVEN)}


def given_paths(files: Mapping[str, bytes]) -> list[str]:
    """Returns the paths of the files that were added from the skeleton."""
    return sorted(path.removeprefix(GIVEN) for path in files if path.startswith(GIVEN))


def as_run(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns all files under the paths at which the tests import them."""
    return {path.removeprefix(GIVEN): source for path, source in files.items()}
