"""The `kvraft` command."""

from __future__ import annotations

import contextlib
import io
import os
import resource
import sys
from typing import Annotated

import typer

from kvraft.grpc_environment import grpc_environment
from labrpc.lab_version import version_line

__all__ = ["main"]

app = typer.Typer(
    name="kvraft",
    help="The fault-tolerant key/value store of the lab, as a service.",
    add_completion=False,
    pretty_exceptions_enable=False,
    no_args_is_help=True,
)


def _show_version(is_asked: bool) -> None:
    if is_asked:
        typer.echo(version_line())
        raise typer.Exit


@app.callback()
def kvraft(
    version: Annotated[
        bool, typer.Option("--version", callback=_show_version, is_eager=True, help="Show the version and end.")
    ] = False,
) -> None:
    """The fault-tolerant key/value store of the lab, as a service."""


def _allow_many_connections() -> None:
    """Raises the limit of open files, which is often 1,024: less than a node's --max-connections."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    with contextlib.suppress(ValueError, OSError):
        resource.setrlimit(
            resource.RLIMIT_NOFILE, (max(soft, 10_240) if hard == resource.RLIM_INFINITY else hard, hard)
        )


def main() -> None:
    """The entry point. Exit codes: 0 done; 1 the service failed or refused; 2 misuse; 3 not done, see `put --help`."""
    if sys.argv[1:] == ["--version"]:  # works without the packages of the service
        app()
    os.environ.update(grpc_environment())
    _allow_many_connections()
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="replace")  # help and tables, on a terminal without UTF-8
    try:
        from kvraft.bench import command as bench
        from kvraft.scenarios import commands as scenarios
        from kvraft.service.process import admin_commands, commands
    except ImportError as error:
        typer.echo(f"kvraft: {error}", err=True)
        raise SystemExit(2) from None
    commands.register(app)
    admin_commands.register(app)
    bench.register(app)
    scenarios.register(app)
    app()
