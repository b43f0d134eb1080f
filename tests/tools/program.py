"""Makes a tool's command a program of its own, with the same exit codes as `tester`."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any

import typer
from rich.console import Console
from typer.core import TyperCommand

from labrpc.base.command_help import hide_values_of_flags
from labrpc.errors import HarnessError, UsageError
from tester.base.terminal_encoding import replace_what_cannot_be_shown
from tester.course.commands import say


class _PlainFlagsCommand(TyperCommand):
    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        hide_values_of_flags(self, ctx)
        return super().parse_args(ctx, args)


def app_of(command: Callable[..., None], *, epilog: str) -> typer.Typer:
    app = typer.Typer(add_completion=False, pretty_exceptions_enable=False)
    app.command(cls=_PlainFlagsCommand, epilog=epilog)(command)
    return app


def run(app: typer.Typer) -> None:
    """Runs `app` on the command line. Exits with 2 after a usage error, and with 3 after an error of the harness."""
    replace_what_cannot_be_shown()
    err = Console(stderr=True, highlight=False)
    try:
        app()
    except UsageError as error:
        say(err, str(error))
        sys.exit(2)
    except HarnessError as error:
        say(err, f"harness error: {error}")
        sys.exit(3)
