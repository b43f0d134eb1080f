"""The commands of `tester` that students do not have. They need the reference."""

from __future__ import annotations

import typer

from tester.course.update import new_command
from tester.instructor import demo_command, plant_command
from tester.instructor.gallery import gallery_command
from tester.instructor.grading import (
    classroom_command,
    grade_command,
    gradebook_command,
    gradescope_command,
    similar_command,
)
from tester.instructor.matrix import false_alarms_command, mutants_command, tune_runs_command
from tester.instructor.release import release_command

__all__ = ["register"]

_FOR_ALL = (new_command, demo_command)
_IN_ORDER = (
    plant_command,
    gallery_command,
    mutants_command,
    false_alarms_command,
    tune_runs_command,
    release_command,
    grade_command,
    gradebook_command,
    similar_command,
    gradescope_command,
    classroom_command,
)
"""As `tester --help` lists them."""


def register(app: typer.Typer) -> None:
    """Adds the commands to `app`, those for instructors in a panel of their own."""
    for module in _FOR_ALL:
        module.register(app)
    commands = typer.Typer()
    for module in _IN_ORDER:
        module.register(commands)
    for command in commands.registered_commands:
        command.rich_help_panel = "The instructor's commands"
    app.registered_commands += commands.registered_commands
