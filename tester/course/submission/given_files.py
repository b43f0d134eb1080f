"""Adds the skeleton's files to a submission that imports them but does not include them.

    kvraft/server.py  -->  kvraft/server.py, .given/kvraft/__init__.py, …, .given/raft/raft.py

Added files are stored below `GIVEN`, which distinguishes them from the files that were handed in.
"""

from __future__ import annotations

from collections.abc import Mapping

from tester.course.submission.imported_modules import imported_modules, module_of
from tester.parts import LAB_PACKAGES, PACKAGES

GIVEN = ".given/"


def completed(files: Mapping[str, bytes], given: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns `files`, plus each skeleton file in `given` that they import and that is not among them.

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
    return {path: source for path, source in files.items() if not path.startswith(GIVEN)}


def given_paths(files: Mapping[str, bytes]) -> list[str]:
    return sorted(path.removeprefix(GIVEN) for path in files if path.startswith(GIVEN))


def as_run(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns all files under the paths at which the tests import them."""
    return {path.removeprefix(GIVEN): source for path, source in files.items()}
