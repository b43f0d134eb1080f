"""The command `tester tune-runs`."""

from __future__ import annotations

import typer
from rich.console import Console

from tester.course.commands import as_command
from tester.instructor.matrix.tune_runs_request import TuneRunsRequest

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command(
        "tune-runs",
        epilog="Exit codes: 0 done, 2 a usage error, 3 a harness error, 130 stopped by Ctrl-C.",
    )(as_command(TuneRunsRequest, _run))


def _run(out: Console, err: Console, request: TuneRunsRequest) -> int:
    from tester.instructor.matrix.tune_runs import tune_runs

    return tune_runs(out, err, request)
