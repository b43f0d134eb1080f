"""Runs the instructor's `tester update` in this process."""

from __future__ import annotations

from pathlib import Path

from rich.console import Console

from tester.course.update.update_tree import UpdateRequest
from tester.instructor.release import lab_commands


def update_lab(folder: Path, course: Path | None = None) -> None:
    quiet = Console(quiet=True)
    lab_commands.update(quiet, quiet, UpdateRequest(folder, course=course))
