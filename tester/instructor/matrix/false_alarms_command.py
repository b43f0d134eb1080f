"""The command `tester false-alarms`."""

from __future__ import annotations

import typer
from rich.console import Console

from tester.course.commands import as_command
from tester.instructor.matrix.false_alarms_request import FalseAlarmsRequest

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command(
        "false-alarms",
        epilog="Exit codes: 0 no false positive, 1 a test fails a correct solution, 2 a usage error, "
        "3 a harness error, 130 stopped by Ctrl-C.",
    )(as_command(FalseAlarmsRequest, _run))


def _run(out: Console, err: Console, request: FalseAlarmsRequest) -> int:
    from tester.instructor.matrix.false_alarms import false_alarms

    return false_alarms(out, err, request)
