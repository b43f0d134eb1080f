"""The command `tester grade`."""

from __future__ import annotations

import typer
from rich.console import Console

from labrpc.base.systems import demand_fork
from tester.course.commands import as_command
from tester.instructor.course_defaults import with_course_defaults
from tester.instructor.grade_request import GradeRequest

__all__ = ["register"]

_FROM_COURSE = (
    "submissions", "hidden_seed_file", "seeds", "submitted", "late_by_commit", "at_deadline", "class_list", "teams",
    "workers", "scheduler", "wall_limit", "all_runs",
)  # fmt: skip


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command(
        "grade",
        epilog="Exit codes: 0 graded; 1 some submissions were refused, or some runs are unresolved; 2 a usage error, "
        "or it is unclear who a student is; 3 a harness error; 130 stopped by Ctrl-C.",
    )(with_course_defaults(as_command(GradeRequest, _run), *_FROM_COURSE, out="results", names_file="names"))


def _run(out: Console, err: Console, request: GradeRequest) -> int:
    demand_fork("a grading", "use tester check on your own work")
    from tester.instructor.grade import grade

    return grade(out, err, request)
