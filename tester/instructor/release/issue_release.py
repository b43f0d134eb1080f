"""Gives a release its place among the releases of one lab, by which students' updates tell newer from older."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from tester.course.commands import on_os_error
from tester.course.update.changes import WORKFLOW, Release
from tester.course.update.marker import Marker


def issued(release: Release, lab: Path, earlier: Marker | None) -> Release:
    """Returns `release` as it is written into `lab`, whose present marker is `earlier`.

    The result includes the workflow that `tester github` has put into the lab. Pass the release without that file to
    `check_hand_out`, so that an edited workflow is searched.
    """
    if (lab / WORKFLOW).is_file():
        with on_os_error(f"{lab / WORKFLOW} cannot be read"):
            release = replace(release, files={**release.files, WORKFLOW: (lab / WORKFLOW).read_bytes()})
    marker = release.marker.following(earlier)
    return replace(release, issued=marker.issued, first_issued=marker.first_issued)
