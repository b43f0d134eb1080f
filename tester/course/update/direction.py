"""Decides which of two copies of a lab updates the other, and with which files.

The copies' own records decide, and not the folder in which the command runs:

    one has a later release       it updates the other, unless that is a zip file, or only the later one has work in it
    both have the same release    the one without work restores what the other has lost
    their order is unknown        nothing happens
"""

from __future__ import annotations

import datetime
from pathlib import Path
from typing import NamedTuple

from packaging.version import Version

from labrpc.errors import UsageError
from raftlab.handed_in import is_handed_in
from raftlab.labs import MARKER, WHEELS
from tester.base.course_parts import FILE as COURSE
from tester.base.text import some
from tester.course.update.changes import Release
from tester.course.update.content_hash import decides_points
from tester.course.update.lab_copy import LabCopy
from tester.course.update.marker import version_of

_BEFORE_ALL = datetime.datetime.min.replace(tzinfo=datetime.UTC)
_FRESH_COPY = "download your course's newest lab, and name that zip file or folder"


class Direction(NamedTuple):
    source: LabCopy
    target: LabCopy


class _Rank(NamedTuple):
    """Orders releases. A lab may join a course, but never leaves it, so the course counts before the time."""

    version: Version
    has_course: bool
    issued: datetime.datetime
    part_count: int  # a lab only gains parts, which orders those that record no time


def direction_between(here: LabCopy, named: LabCopy) -> Direction:
    """Returns the direction of an update that is run in the lab `here`, and names another lab.

    Raises:
        UsageError: neither lab may update the other.
    """
    if _rank(here) == _rank(named) and here.marker.issued is None and here.marker.digest != named.marker.digest:
        raise UsageError(
            f"nothing was changed, because neither {here} nor {named} records when it was released; {_FRESH_COPY}"
        )
    if _rank(named) > _rank(here):
        source, target = named, here
    elif _rank(named) < _rank(here):
        source, target = here, named
    elif named.place.is_file() or (here.changed and not named.work):
        source, target = named, here
    else:
        source, target = here, named

    if not source.marker.files:
        raise UsageError(f"nothing was changed, because {source} has lost its {MARKER}; {_FRESH_COPY}")
    if target.place.is_file():
        raise UsageError(f"nothing was changed, because {target} has an older release than {source}; {_FRESH_COPY}")
    if source.work and not target.work:
        # Either a student has named an old download, or an instructor has tried a solution in the source.
        raise UsageError(
            f"nothing was changed, because {target} has no newer release than {source}, and somebody has worked in "
            f"{source} ({some(source.work)}); to update either of the two, {_FRESH_COPY} in the lab to be updated"
        )
    if source.place.is_dir() and is_handed_in(source.place):
        raise UsageError(f"nothing was changed, because {source} is a submission; update your lab with --course")
    return Direction(source, target)


def _rank(copy: LabCopy) -> _Rank:
    marker = copy.marker
    if marker.issued is None:
        return _Rank(version_of(marker, copy.intact), COURSE in marker.files, _BEFORE_ALL, len(marker.parts))
    return _Rank(version_of(marker, copy.intact), COURSE in marker.files, marker.issued, 0)


def release_for(source: LabCopy, target: LabCopy) -> Release:
    """Returns the release that `source` vouches for. It lacks the files that were changed there.

    Raises:
        UsageError: `target` cannot do without one of these files.
    """
    if needed := [path for path in missed_files(source, target) if not _may_stay_old(path, target)]:
        raise UsageError(
            f"nothing was changed, because {source} no longer has the released version of {some(needed)}; {_FRESH_COPY}"
        )
    marker = source.marker
    return Release(
        marker.student,
        source.intact,
        marker.course_pages,
        marker.parts,
        marker.python,
        issued=marker.issued,
        first_issued=marker.first_issued,
    )


def missed_files(source: LabCopy, target: LabCopy) -> list[str]:
    """Returns the files that were changed in `source`, and whose released version `target` has never had."""
    return [path for path in source.changed if target.marker.files.get(path) != source.marker.files[path]]


def _may_stay_old(path: str, target: LabCopy) -> bool:
    """Whether `target` still works and grades as its course does, if it keeps its own version of a file."""
    installs_harness = path == "pyproject.toml" or Path(path).is_relative_to(WHEELS)
    return path in target.marker.files and not (installs_harness or decides_points(path))
