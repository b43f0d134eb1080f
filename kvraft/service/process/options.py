"""The options that the commands of clients share."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any, get_type_hints

import typer

from kvraft.service.client import Client
from kvraft.service.node.settings import parse_peers, read_token
from labrpc.errors import UsageError

__all__ = ["NODES_VARIABLE", "Access", "AsJson", "Nodes", "Timeout", "with_access"]

NODES_VARIABLE = "KVRAFT_NODES"

Nodes = Annotated[
    str,
    typer.Option(
        "--nodes",
        "-n",
        envvar=NODES_VARIABLE,
        help="Addresses of the nodes: host:port,host:port,…",
        metavar="ADDRESSES",
    ),
]
Timeout = Annotated[float, typer.Option(help="Seconds that the operation may take, retries included.")]
AsJson = Annotated[bool, typer.Option("--json", help="Print one JSON object a line, for programs.")]


@dataclass(frozen=True)
class Access:
    """The options by which nodes and clients trust each other. See `with_access`."""

    token_file: Annotated[
        Path | None, typer.Option(envvar="KVRAFT_TOKEN_FILE", help="A file with the token that clients must show.")
    ]
    tls_ca: Annotated[
        Path | None,
        typer.Option(envvar="KVRAFT_TLS_CA", help="PEM file of the authority that signed the certificates."),
    ]
    tls_cert: Annotated[
        Path | None, typer.Option(envvar="KVRAFT_TLS_CERT", help="PEM file of this program's own certificate.")
    ]
    tls_key: Annotated[Path | None, typer.Option(envvar="KVRAFT_TLS_KEY", help="PEM file of the key of --tls-cert.")]

    def for_client(self) -> dict[str, Any]:
        """The same as arguments of `Client`. Raises: UsageError: the token cannot be read."""
        token = read_token(self.token_file)
        return {"token": token, "authority": self.tls_ca, "certificate": self.tls_cert, "key": self.tls_key}

    def connect(self, nodes: str, timeout: float) -> Client:
        """A client with these options. Raises: UsageError: one of them is bad."""
        if not timeout >= 0:  # nan, too
            raise UsageError(f"--timeout must be a number of seconds, 0 or more, not {timeout}")
        return Client(parse_peers(nodes), timeout=timeout, **self.for_client())


_ACCESS = [
    inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=None, annotation=option)
    for name, option in get_type_hints(Access, include_extras=True).items()
]


def with_access(command: Callable[..., None]) -> Callable[..., None]:
    """Gives a command an option for each field of `Access`. Its first parameter gets their values."""
    _, *own = inspect.signature(command, eval_str=True).parameters.values()

    @functools.wraps(command)
    def run(**options: Any) -> None:
        access = Access(*(options.pop(each.name) for each in _ACCESS))
        command(access, **options)

    run.__signature__ = inspect.Signature([*own, *_ACCESS])  # type: ignore[attr-defined]  # typer reads it
    return run
