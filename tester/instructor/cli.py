"""The commands of `tester` that students do not have. They need the reference."""

from __future__ import annotations

import typer

from tester.base.command_groups import add_group
from tester.instructor import demo_command, grade_command, plant_command
from tester.instructor.autograders import classroom_command, gradescope_command
from tester.instructor.gallery import gallery_command
from tester.instructor.matrix import false_alarms_command, mutants_command, tune_runs_command
from tester.instructor.release import release_command
from tester.instructor.results import gradebook_command
from tester.instructor.similar import command as similar_command

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    """Adds the commands to `app`."""
    add_group(
        app,
        "For instructors",
        demo_command,
        release_command,
        grade_command,
        gradebook_command,
        similar_command,
        gradescope_command,
        classroom_command,
        plant_command,
    )
    add_group(
        app, "For maintainers of the lab", mutants_command, false_alarms_command, tune_runs_command, gallery_command
    )
