"""The command `tester check`."""

from __future__ import annotations

import typer
from rich.console import Console

from tester.course.check.check_request import CheckRequest
from tester.course.commands import as_command

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command("check", epilog="Exit codes: 0 all points, 1 some points lost, 2 a usage error, "
                "3 a harness error, 130 stopped by Ctrl-C.")(as_command(CheckRequest, _run))  # fmt: skip


def _run(out: Console, err: Console, request: CheckRequest) -> int:
    from tester.course.check.command import check

    return check(out, err, request)
