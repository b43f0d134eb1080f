"""The `kvraft` command."""

from __future__ import annotations

import contextlib
import io
import os
import resource
import sys
from typing import Annotated

import typer

from kvraft.service.grpc_environment import grpc_environment
from labrpc.base.command_help import PlainFlagsGroup
from labrpc.base.lab_version import version_line

_NODE_COMMANDS = ("serve", "cluster", "get", "put", "watch", "status", "transfer")
_ADMIN_COMMANDS = ("init", "member", "backup", "restore")


def _show_version(is_asked: bool) -> None:
    if is_asked:
        typer.echo(version_line())
        raise typer.Exit


def kvraft(
    version: Annotated[
        bool, typer.Option("--version", callback=_show_version, is_eager=True, help="Show the version and exit.")
    ] = False,
) -> None:
    """Run and use a fault-tolerant key/value store that is replicated with Raft.

    To try the store on this machine, start with kvraft cluster. To learn more
    about one of the commands below, run kvraft COMMAND --help.
    """


def make_app(first_argument: str = "") -> typer.Typer:
    """Builds the Typer app. To start faster, it imports only one command's module if `first_argument` names one.

    Raises:
        ImportError: the packages of the service are not installed.
    """
    app = typer.Typer(
        name="kvraft", cls=PlainFlagsGroup, add_completion=False, pretty_exceptions_enable=False, no_args_is_help=True
    )
    app.callback()(kvraft)
    wants_all = first_argument not in (*_NODE_COMMANDS, *_ADMIN_COMMANDS, "bench", "scenario")
    if wants_all or first_argument in _NODE_COMMANDS:
        from kvraft.service.process import commands

        commands.register(app)
    if wants_all or first_argument in _ADMIN_COMMANDS:
        from kvraft.service.process import admin_commands

        admin_commands.register(app)
    if wants_all or first_argument == "bench":
        from kvraft.service.bench import command as bench

        bench.register(app)
    if wants_all or first_argument == "scenario":
        from kvraft.service.scenarios import commands as scenarios

        scenarios.register(app)
    return app


def _allow_many_connections() -> None:
    """Raises the limit on open files, because the usual 1,024 is less than a node's --max-connections."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    with contextlib.suppress(ValueError, OSError):
        resource.setrlimit(
            resource.RLIMIT_NOFILE, (max(soft, 10_240) if hard == resource.RLIM_INFINITY else hard, hard)
        )


def _open_closed_streams() -> None:
    """Opens /dev/null in place of each closed standard stream.

    Otherwise the next file or socket would get that stream's descriptor. gRPC's messages would be written into it, and
    uvloop aborts the process when it closes such a descriptor.
    """
    while (descriptor := os.open(os.devnull, os.O_RDWR)) <= 2:
        os.set_inheritable(descriptor, True)
    os.close(descriptor)


def prepare() -> typer.Typer:
    """Sets up this process for the command that its arguments name, and returns the app that runs it.

    Raises:
        ImportError: the packages of the service are not installed.
    """
    _open_closed_streams()
    os.environ.update(grpc_environment())
    _allow_many_connections()
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="replace")  # help and tables, on a terminal without UTF-8
    return make_app(*sys.argv[1:2])
