"""The command `tester mutants`."""

from __future__ import annotations

import typer
from rich.console import Console

from tester.course.commands import as_command
from tester.instructor.matrix.mutants_request import MutantsRequest

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command(
        "mutants",
        epilog="Exit codes: 0 every mutant is caught, 1 some survive, 2 a usage error, 3 a harness error, "
        "130 stopped by Ctrl-C.",
    )(as_command(MutantsRequest, _run))


def _run(out: Console, err: Console, request: MutantsRequest) -> int:
    from tester.instructor.matrix.kill_matrix import kill_matrix

    return kill_matrix(out, err, request)
