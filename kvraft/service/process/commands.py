"""The commands `kvraft serve`, `cluster`, `get`, `put`, `watch`, `status` and `transfer`."""

from __future__ import annotations

import contextlib
import itertools
import json
import logging
import re
import sys
import time
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any

import typer
import typer.core

from kvraft.rpc import Err
from kvraft.service.client import Client, Refused, Unavailable
from kvraft.service.consensus.timing import Timing
from kvraft.service.node.settings import MOST_OPERATION_BYTES, Limits, Settings, Tls, parse_peers, read_token
from kvraft.service.process.display import console, status_table
from kvraft.service.process.event_loop import run
from kvraft.service.process.exits import DONE, NOT_DONE
from kvraft.service.process.exits import one_line_errors as _errors
from kvraft.service.process.joining import join as ask_to_join
from kvraft.service.process.options import Access, AsJson, Nodes, Timeout, parse_election, with_access
from kvraft.service.process.serve import log_to_stderr, serve_as_process
from kvraft.service.process.signals import end_with_stdin
from kvraft.service.process.survey import Survey
from labrpc.errors import UsageError

__all__ = ["register"]

STATUS_SECONDS = 2.0
"""The timeout of a status request."""

TRANSFER_SECONDS = 2.0
"""How often `kvraft transfer` repeats its request.

A request stays in force for longer than this, so the successor has time to catch up.
"""


class _TakesText(typer.core.TyperCommand):
    """A command whose arguments are arbitrary text.

    It accepts a negative number such as -5 as an argument. For an unknown option such as -x, it suggests `--`.
    """

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        options = {name: param for param in self.get_params(ctx) for name in (*param.opts, *param.secondary_opts)}
        words = itertools.takewhile(lambda word: word != "--", args)
        for word in words:
            if not re.match(r"-(?![\d.]*$)", word):
                continue
            name = word.partition("=")[0] if word.startswith("--") else word[:2]
            if name not in options:
                ctx.fail(
                    f"No such option: {word[:40]}. If it is a key or a value, put options first, and -- before the key"
                )
            if name == word and not getattr(options[name], "is_flag", False):
                next(words, None)  # its value
        ctx.ignore_unknown_options = True
        return super().parse_args(ctx, args)


def register(app: typer.Typer) -> None:
    for command in (serve, cluster, get, put, watch, status, transfer):
        app.command(cls=_TakesText if command in (get, put, watch) else None)(command)


@with_access
def serve(
    access: Access,
    id: Annotated[
        int,
        typer.Option(
            "--id",
            help="This node's number: its place in --peers, from 0, or what kvraft member add has said.",
            show_default=False,
        ),
    ],
    data: Annotated[
        Path,
        typer.Option(
            help="This node's own directory, on a disk that does not lose what was synced.", show_default=False
        ),
    ],
    peers: Annotated[
        str | None,
        typer.Option(help="Addresses of the nodes that the cluster begins with, in the same order on each of them."),
    ] = None,
    join: Annotated[
        str | None, typer.Option(help="Instead of --peers, for a node that was added: addresses of some members.")
    ] = None,
    cluster_name: Annotated[
        str, typer.Option("--cluster", help="The cluster's name. Nodes of other clusters are refused.")
    ] = "kvraft",
    listen: Annotated[str | None, typer.Option(help="Address to listen on, if not the one in --peers.")] = None,
    client_listen: Annotated[
        str | None,
        typer.Option(help="Second address, for clients, with a limit of its own. They need no certificate there."),
    ] = None,
    dial: Annotated[
        list[str] | None,
        typer.Option(help="PEER=host:port: connect there instead of to the peer with this number or address."),
    ] = None,
    reads: Annotated[
        str,
        typer.Option(
            help="How gets are answered: index asks a majority, lease relies on the clocks' speed, log adds an entry."
        ),
    ] = "index",
    max_key: Annotated[int, typer.Option(help="Most bytes of a key.")] = Limits.key_bytes,
    max_value: Annotated[int, typer.Option(help="Most bytes of a value.")] = Limits.value_bytes,
    max_message: Annotated[int, typer.Option(help="Most bytes of a client's message.")] = Limits.message_bytes,
    max_operations: Annotated[int, typer.Option(help="Most operations under way at once.")] = Limits.operations,
    max_waiting: Annotated[
        int, typer.Option(help="Most bytes that wait: requests, replies, watches, backups, messages to peers.")
    ] = Limits.waiting_bytes,
    max_clients: Annotated[
        int, typer.Option(help="Most clients' streams open at once, and most watches.")
    ] = Limits.streams,
    max_connections: Annotated[
        int, typer.Option(help="Most connections open at once, on each address.")
    ] = Limits.connections,
    max_idle: Annotated[
        float, typer.Option(help="Seconds after which an idle connection is closed.")
    ] = Limits.idle_seconds,
    heartbeat: Annotated[float, typer.Option(help="Seconds between heartbeats.")] = Timing.heartbeat,
    election: Annotated[
        str, typer.Option(help="Shortest and longest election timeout in seconds, the same on all nodes.")
    ] = "0.15-0.3",
    disk_timeout: Annotated[
        float, typer.Option(help="Seconds that a call of the disk, or a commit, may take before the node is sick.")
    ] = Timing.disk_timeout,
    snapshot_bytes: Annotated[
        int, typer.Option(help="Size of the log at which a snapshot replaces it.")
    ] = Settings.snapshot_bytes,
    batches: Annotated[int, typer.Option(help="Most batches of writes under way at once.")] = Settings.batches,
    metrics_port: Annotated[
        int, typer.Option(help="Port for Prometheus: metrics at http://HOST:PORT/metrics. 0: no metrics.")
    ] = Settings.metrics_port,
    metrics_host: Annotated[str, typer.Option(help="HOST for --metrics-port.")] = Settings.metrics_host,
    attached: Annotated[
        bool, typer.Option("--attached", help="End when the standard input ends.", hidden=True)
    ] = False,
    verbose: Annotated[bool, typer.Option("--verbose", "-v", help="Log more.")] = False,
) -> None:
    """Runs one node of a cluster, in the foreground.

    On SIGTERM or Ctrl-C it finishes its operations, transfers leadership if it leads, and exits.

        kvraft serve --id 0 --peers a:7000,b:7000,c:7000 --data /var/lib/kvraft

    Exit codes: 0 stopped by a signal, or removed from the cluster; 1 failed,
    or cannot start yet (a full disk, a name that does not resolve); 2 a wrong
    setting, which a restart will not fix (a port in use, another node's data).
    """
    log_to_stderr(verbose=verbose)
    if attached:
        end_with_stdin()
    with _errors():
        if (peers is None) == (join is None):
            raise UsageError("give either --peers, for an initial node of the cluster, or --join, for an added node")
        token, tls = read_token(access.token_file), _tls(access.tls_cert, access.tls_key, access.tls_ca)
        addresses, founders = parse_peers(peers or join or ""), 0
        if join is not None:
            addresses, founders = run(ask_to_join(id, addresses, data, cluster_name, token, tls))
        settings = Settings(
            id=id,
            peers=addresses,
            founders=founders,
            data=data,
            cluster=cluster_name,
            listen=listen,
            client_listen=client_listen,
            dial=_dial(dial or []),
            reads=reads,
            token=token,
            tls=tls,
            timing=replace(_timing(heartbeat, election), disk_timeout=disk_timeout),
            limits=Limits(
                max_key,
                max_value,
                max_message,
                max_operations,
                max_clients,
                max_connections,
                max_idle,
                waiting_bytes=max_waiting,
            ),
            snapshot_bytes=snapshot_bytes,
            batches=batches,
            metrics_port=metrics_port,
            metrics_host=metrics_host,
        )
        code = serve_as_process(settings)
    raise typer.Exit(code)


def cluster(
    nodes: Annotated[int, typer.Option(help="Number of nodes.", min=1, max=15)] = 3,
    data: Annotated[
        Path | None, typer.Option(help="Directory for their data; default: one that is removed at the end.")
    ] = None,
    reads: Annotated[str, typer.Option(help="How gets are answered: index, lease or log.")] = "index",
    seconds: Annotated[float | None, typer.Option(help="End after so many seconds, but not before it serves.")] = None,
    metrics_port: Annotated[
        int, typer.Option(help="Port of node 0 for Prometheus; node i has this + i. 0: no metrics.")
    ] = 0,
) -> None:
    """Runs a whole cluster on this machine, and shows the state of its nodes. Ctrl-C ends it.

        kvraft cluster --nodes 5

    In another terminal, run the export KVRAFT_NODES=… that it prints, then kvraft put, get, watch, status.

    Exit code 1: a node has failed, or all have ended.
    """
    from kvraft.service.process.cluster import run_cluster  # imports rich, which nodes do not need

    with _errors():
        code = run_cluster(nodes, data, reads=reads, seconds=seconds, metrics_port=metrics_port)
    raise typer.Exit(code)


@with_access
def get(
    access: Access,
    key: Annotated[str, typer.Argument(help="The key.", show_default=False)],
    nodes: Nodes,
    reads: Annotated[str | None, typer.Option(help="index, lease or log; default: as the nodes were started.")] = None,
    raw: Annotated[bool, typer.Option("--raw", help="Print no line end after the value.")] = False,
    timeout: Timeout = 10.0,
    as_json: AsJson = False,
) -> None:
    """Prints the value of a key, and on stderr its version. Exit code 3: there is no such key."""
    with _errors(), access.connect(nodes, timeout) as client:
        value, version, err = client.get(key, reads=reads)
        if as_json:
            _write(json.dumps({"key": key, "value": value, "version": version, "err": err.value}) + "\n")
        elif err is Err.OK:
            _write(value if raw else f"{value}\n")
            print(f"version {version}", file=sys.stderr)
        else:
            print(f"kvraft: no key {key!r}", file=sys.stderr)
    raise typer.Exit(DONE if err is Err.OK else NOT_DONE)


@with_access
def put(
    access: Access,
    key: Annotated[str, typer.Argument(help="The key.", show_default=False)],
    nodes: Nodes,
    value: Annotated[
        str | None, typer.Argument(help="Its new value, unless --file has it.", show_default=False)
    ] = None,
    file: Annotated[Path | None, typer.Option(help="A file with the value, in UTF-8; -: the standard input.")] = None,
    version: Annotated[
        int | None,
        typer.Option(min=0, help="Version that the key must have, 0: it must not exist; default: any."),
    ] = None,
    timeout: Timeout = 10.0,
    as_json: AsJson = False,
) -> None:
    """Sets a key, if it has the expected version.

    Exit code 3: the key has another version (VERSION), there is no such key
    (NO_KEY), or an answer was lost, so the put may or may not have taken effect
    (MAYBE).
    """
    with _errors(), access.connect(nodes, timeout) as client:
        err, new_version = _put(client, key, _value(value, file), version)
    if as_json:
        print(json.dumps({"key": key, "version": new_version if err is Err.OK else None, "err": err.value}))
    else:
        print(f"OK, version {new_version}" if err is Err.OK else err.value)
    raise typer.Exit(DONE if err is Err.OK else NOT_DONE)


def _put(client: Client, key: str, value: str, version: int | None) -> tuple[Err, int]:
    """Puts `value`, and returns (result, the key's new version). The version is valid only if the result is OK.

    If `version` is None, overwrites whatever version the key has. If an answer was lost, reads the key to find out
    whether the put took effect.
    """
    while True:
        expected = client.get(key)[1] if version is None else version
        try:
            err = client.put(key, value, expected)
        except Unavailable as error:
            if isinstance(error, Refused):
                raise
            raise Unavailable(f"{error}; the put may have taken effect, or may still do so: read the key") from None
        if err is Err.MAYBE:
            with contextlib.suppress(Unavailable):
                found, found_version, _ = client.get(key)
                # With --version, a matching value proves nothing: two clients that increment a counter write the same.
                if found == value and version is None:
                    return Err.OK, found_version
                if found != value and found_version == expected + 1:
                    err = Err.VERSION
        if version is not None or err is not Err.VERSION:
            return err, expected + 1
        # Another client was quicker: read the new version.


@with_access
def watch(
    access: Access,
    key: Annotated[
        str, typer.Argument(help="The key, or with --prefix the beginning of the keys.", show_default=False)
    ],
    nodes: Nodes,
    prefix: Annotated[bool, typer.Option(help="Watch all keys that begin with KEY.")] = False,
    count: Annotated[int | None, typer.Option(min=1, help="End after so many lines.")] = None,
    timeout: Annotated[
        float | None, typer.Option(min=0, help="Fail once no node has served the watch for so many seconds.")
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Prints the value of a key, and each new one, until Ctrl-C.

    If its node is cut off or lags behind, it moves to another. If it finds none, it warns on stderr and keeps trying.
    """
    logging.basicConfig(format="kvraft: %(message)s")
    with _errors(), access.connect(nodes, 10.0) as client:
        for batch in client.watch_batches(key, prefix=prefix, timeout=timeout):
            lines = [
                json.dumps(event._asdict()) if as_json else f"{event.key} = {event.value} (version {event.version})"
                for event in batch[:count]
            ]
            _write("\n".join(lines) + "\n")
            if count is not None and not (count := count - len(lines)):
                break


@with_access
def status(access: Access, nodes: Nodes, as_json: AsJson = False) -> None:
    """Shows the role, term, log and counts of every member.

    Exit code 1: clients are not served, because no node leads, the leader has
    no majority or is sick, or a restore has not ended.
    """
    from google.protobuf.json_format import MessageToDict

    with _errors(), access.connect(nodes, STATUS_SECONDS) as client:
        survey = Survey(client, parse_peers(nodes), STATUS_SECONDS)
        if as_json:
            numbers = {row.address: row.id for row in survey.rows}
            for node, error in survey.errors.items():
                print(json.dumps({"address": node, "id": numbers.get(node), "error": str(error)}))
            for node, answer in survey.answers.items():
                print(json.dumps({"address": node, **MessageToDict(answer, always_print_fields_with_no_presence=True)}))
        else:
            console().print(status_table(survey))
            for node, error in survey.errors.items():
                print(f"kvraft: {f'{node}: ' if isinstance(error, Refused) else ''}{error}", file=sys.stderr)
            for row in survey.rows:
                if row.status is not None and row.status.problem and row != survey.leader:
                    print(f"kvraft: node {row.id} does not serve: {row.status.problem}", file=sys.stderr)
        if survey.problem:
            raise Unavailable(survey.problem)


@with_access
def transfer(
    access: Access,
    to: Annotated[int, typer.Argument(min=0, help="Number of the node that is to lead.", show_default=False)],
    nodes: Nodes,
    timeout: Timeout = 10.0,
) -> None:
    """Has the leader hand over to another node, and waits until that node leads. Exit code 1: it does not."""
    with _errors(), access.connect(nodes, timeout) as client:
        deadline, ask_at, done = time.monotonic() + timeout, 0.0, f"node {to} leads already"
        while not (survey := Survey(client, parse_peers(nodes), STATUS_SECONDS)).leads(to):
            leader, now = survey.leader, time.monotonic()
            obstacle = survey.obstacle_to_leading(to)
            if now > deadline or not survey.answers:
                why = obstacle or "it did not catch up, or was not elected in time; see kvraft status"
                raise Unavailable(f"node {to} does not lead: {survey.problem or why}")
            if leader is not None and not obstacle and now >= ask_at:
                ask_at, done = now + TRANSFER_SECONDS, f"{leader.address} hands over to node {to}"
                with contextlib.suppress(Unavailable):  # the next survey shows what has happened
                    client.transfer_leadership(leader.address, to, timeout=STATUS_SECONDS)
            time.sleep(0.1)
    print(done)


# -------------------------------------------------------------- reading options


def _value(given: str | None, file: Path | None) -> str:
    """Returns the value for a put: `given`, or the exact contents of `file`."""
    if (given is None) == (file is None):
        raise UsageError("give either a value or --file FILE; --file - reads the standard input")
    if given == "-":
        print("kvraft: the value is a dash; --file - would read the standard input", file=sys.stderr)
    if file is None:
        return given or ""
    try:
        with open(0 if str(file) == "-" else file, "rb") as source:
            data = source.read(MOST_OPERATION_BYTES + 1)
        if len(data) > MOST_OPERATION_BYTES:
            raise UsageError(f"--file {file} has more than {MOST_OPERATION_BYTES} bytes, which no cluster takes")
        return data.decode()
    except OSError as error:
        raise UsageError(f"cannot read --file {file}: {error.strerror}") from None
    except UnicodeDecodeError as error:
        raise UsageError(f"--file {file} is not UTF-8 at byte {error.start}; convert it, or store its base64") from None


def _write(text: str) -> None:
    """Writes `text` to stdout.

    If stdout's encoding cannot represent the text, writes escape sequences to a terminal, and UTF-8 to a pipe.
    """
    try:
        data = text.encode(sys.stdout.encoding, "backslashreplace" if sys.stdout.isatty() else "strict")
    except UnicodeEncodeError:
        data = text.encode()
    sys.stdout.buffer.write(data)
    sys.stdout.buffer.flush()


def _tls(certificate: Path | None, key: Path | None, authority: Path | None) -> Tls | None:
    if certificate is None and key is None and authority is None:
        return None
    if certificate is None or key is None:
        raise UsageError("TLS needs both --tls-cert and --tls-key")
    return Tls(certificate, key, authority)


def _timing(heartbeat: float, election: str) -> Timing:
    bounds = parse_election(election)
    try:
        return Timing(heartbeat=heartbeat, election=bounds)
    except ValueError as error:
        raise UsageError(f"--election {election!r}: {error}") from None


def _dial(options: list[str]) -> dict[int | str, str]:
    dial: dict[int | str, str] = {}
    for option in options:
        peer, equals, address = option.partition("=")
        if not equals or not (peer.isdigit() or ":" in peer):
            raise UsageError(f"--dial {option!r}: write ID=host:port")
        dial[int(peer) if peer.isdigit() else peer] = parse_peers(address)[0]
    return dial
