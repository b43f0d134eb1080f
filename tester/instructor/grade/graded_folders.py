"""Makes the folders that a grading reads count as handed in, so that their code runs only in the sandbox."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from pathlib import Path

from rich.console import Console

from raftlab.handed_in import RESULTS, SAVED_RUNS, note_sources
from tester.base.material import HARNESS_ROOT
from tester.base.private_folder import hide_from_others
from tester.course.commands import on_os_error, warn
from tester.engine.nearest_code import own_code
from tester.instructor.grade.request import GradeRequest


def note_graded_folders(err: Console, request: GradeRequest) -> None:
    """Lists the graded folders in the results, and also in the course's folder unless these are its default results.

    Raises:
        UsageError: the results folder cannot be written.
    """
    home = Path() if request.course.path is None else request.course.path.parent
    lab = request.course.instructor.place("lab")
    own = [request.out, request.course.path, home / "tests", lab, own_code(), HARNESS_ROOT]
    own_paths = [path.resolve() for path in own if path is not None]
    names = (name for source in request.submissions for name in (source, source.rpartition("@")[0]))
    sources = [Path(name).resolve() for name in names if os.path.isdir(name)]
    with on_os_error(f"--out {request.out} cannot be written"):
        folders = [folder for source in sources for folder in _without(own_paths, source)]
        note_sources(request.out, folders)
    if folders and request.out.resolve() != (home / RESULTS).resolve():
        hide_from_others(home / SAVED_RUNS)
        try:
            note_sources(home / SAVED_RUNS, folders)
        except OSError as error:
            warn(err, f"cannot write {home / SAVED_RUNS} ({error.strerror}), so replay this work only with --student")


def _without(own_paths: Sequence[Path], folder: Path) -> Iterator[Path]:
    """Yields `folder`, or those of its subfolders that are not the instructor's if it has any of `own_paths`."""
    if not any(path.is_relative_to(folder) for path in own_paths):
        yield folder
    elif folder not in own_paths:
        for child in sorted(folder.iterdir()):
            if child.is_dir() and not child.name.startswith("."):
                yield from _without(own_paths, child)
