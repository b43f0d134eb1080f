"""The options that the commands share, and a decorator that makes options from the fields of a dataclass."""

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
from kvraft.service.process.exits import one_line_errors
from labrpc.errors import UsageError

Nodes = Annotated[
    str,
    typer.Option(
        "--nodes",
        "-n",
        envvar="KVRAFT_NODES",
        help="The nodes' addresses, each as host:port, separated by commas.",
        metavar="ADDRESSES",
    ),
]
Timeout = Annotated[float, typer.Option(help="How many seconds the operation may take, including retries.")]
AsJson = Annotated[
    bool,
    typer.Option("--json", help="Print the result as JSON instead of text. Each JSON object is on a separate line."),
]


@dataclass(frozen=True)
class Access:
    """The token and TLS options with which nodes and clients authenticate. See `with_access`."""

    token_file: Path | None = None
    tls_ca: Path | None = None
    tls_cert: Path | None = None
    tls_key: Path | None = None

    def for_client(self) -> dict[str, Any]:
        """Returns these options as keyword arguments of `Client`. Raises UsageError if the token cannot be read."""
        token = read_token(self.token_file)
        return {"token": token, "authority": self.tls_ca, "certificate": self.tls_cert, "key": self.tls_key}

    def for_node(self) -> list[str]:
        """Returns these options as arguments of `kvraft serve`."""
        return [f"--{name.replace('_', '-')}={path}" for name, path in vars(self).items() if path is not None]

    def connect(self, nodes: str, timeout: float) -> Client:
        """Returns a client with these options. Raises UsageError if an option is invalid."""
        if not timeout >= 0:  # nan, too
            raise UsageError(f"--timeout must be a number of seconds, 0 or more, not {timeout}")
        return Client(parse_peers(nodes), timeout=timeout, **self.for_client())


def with_fields(
    parameter: str, kind: type, /, *, listed_last: bool = False, **fields: Any
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Returns a decorator that gives a command one option for each of the named `fields` of the dataclass `kind`.

    The command receives the options as one instance of `kind`, in its argument `parameter`. Each option has the type
    and default of its field. If `kind` rejects the values, the command exits with a usage error.

    Args:
        listed_last: whether the help lists these options at its end, and not in the place of `parameter`.
        fields: the help of each option, or a `typer.Option`.
    """
    types = get_type_hints(kind)
    added = [
        inspect.Parameter(
            name,
            inspect.Parameter.KEYWORD_ONLY,
            default=getattr(kind, name),
            annotation=Annotated[types[name], typer.Option(help=option) if isinstance(option, str) else option],
        )
        for name, option in fields.items()
    ]

    def decorate(command: Callable[..., None]) -> Callable[..., None]:
        @functools.wraps(command)
        def run(**options: Any) -> None:
            with one_line_errors():
                options[parameter] = kind(**{name: options.pop(name) for name in fields})
            command(**options)

        own = inspect.signature(command, eval_str=True).parameters
        listed = [param.replace(kind=param.KEYWORD_ONLY) for param in own.values() if param.name != parameter]
        place = len(listed) if listed_last else list(own).index(parameter)
        listed[place:place] = added
        run.__signature__ = inspect.Signature(listed)  # type: ignore[attr-defined]  # typer reads it
        return run

    return decorate


with_access = with_fields(
    "access",
    Access,
    listed_last=True,
    token_file=typer.Option(
        envvar="KVRAFT_TOKEN_FILE",
        help="The file that contains the cluster's secret token, which clients and nodes must present.",
    ),
    tls_ca=typer.Option(
        envvar="KVRAFT_TLS_CA",
        help="The certificate of the authority (CA) that signed the cluster's TLS certificates, as a PEM file.",
    ),
    tls_cert=typer.Option(
        envvar="KVRAFT_TLS_CERT",
        help="The TLS certificate with which this node or client proves its identity, as a PEM file.",
    ),
    tls_key=typer.Option(
        envvar="KVRAFT_TLS_KEY", help="The private key of the certificate in --tls-cert, as a PEM file."
    ),
)


def parse_election(text: str) -> tuple[float, float]:
    """Parses the value of --election into (shortest, longest) timeout. Raises UsageError if it is malformed."""
    low, _, high = text.partition("-")
    try:
        return float(low), float(high)
    except ValueError:
        raise UsageError(f"--election {text!r}: write SHORTEST-LONGEST, in seconds") from None
