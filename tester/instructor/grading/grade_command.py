"""The command `tester grade`."""

from __future__ import annotations

import typer
from rich.console import Console

from labrpc.base.systems import demand_fork
from tester.course.grade.commands import as_command
from tester.instructor.grading.grade_request import GradeRequest

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command(
        "grade",
        epilog="Exit codes: 0 graded; 1 some submissions were refused, some runs are unresolved, or a submission may "
        "be another student's; 2 a usage error; 3 a harness error; 130 stopped by Ctrl-C.",
    )(as_command(GradeRequest, _run))


def _run(out: Console, err: Console, request: GradeRequest) -> int:
    demand_fork("a grading", "use tester check on your own work")
    from tester.instructor.grading.grade import grade

    return grade(out, err, request)
