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
from kvraft.service.process.serve import connections_that_fit, log_to_stderr, serve_as_process
from kvraft.service.process.signals import end_with_stdin
from kvraft.service.process.survey import Survey, named
from labrpc.errors import UsageError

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
            help="This node's ID. For one of the cluster's initial nodes, the ID is its position in --peers, "
            "counting from 0. For a node that is added later, use the ID that kvraft member add printed.",
            show_default=False,
        ),
    ],
    data: Annotated[
        Path,
        typer.Option(
            help="The directory for this node's data. The disk must not lose data after it has confirmed a write "
            "(fsync).",
            show_default=False,
        ),
    ],
    peers: Annotated[
        str | None,
        typer.Option(
            help="The addresses of the cluster's initial nodes, separated by commas. Use the same order on every node."
        ),
    ] = None,
    join: Annotated[
        str | None,
        typer.Option(
            help="The addresses of some current members. Use this instead of --peers for a node that was added with "
            "kvraft member add."
        ),
    ] = None,
    cluster_name: Annotated[
        str,
        typer.Option(
            "--cluster", help="The name of the cluster. The node refuses peers whose cluster has a different name."
        ),
    ] = "kvraft",
    listen: Annotated[
        str | None, typer.Option(help="The address to listen on, if it differs from this node's address in --peers.")
    ] = None,
    client_listen: Annotated[
        str | None,
        typer.Option(
            help="A second address to listen on, for clients. --max-connections applies to each address separately, so "
            "clients cannot use up the connections that other nodes need. Clients that use this address do not "
            "need a TLS certificate, so protect it with --token-file."
        ),
    ] = None,
    allow_unauthenticated: Annotated[
        bool,
        typer.Option(
            "--allow-unauthenticated",
            help="Let anybody who can reach the node read and write all keys. Without this option, an address "
            "other than loopback needs --token-file or --tls-ca, and --client-listen needs --token-file if it is such "
            "an address or if --tls-ca is given.",
        ),
    ] = False,
    dial: Annotated[
        list[str] | None,
        typer.Option(
            help="Reach a peer through a different address, such as that of a proxy. The format is PEER=host:port, "
            "where PEER is the ID or the usual address of the peer. You can repeat this option.",
            metavar="ROUTE",
        ),
    ] = None,
    reads: Annotated[
        str,
        typer.Option(
            help="How the leader serves get requests. With index, the leader first asks a majority whether it is still "
            "the leader. With lease, the leader uses its clock to decide that no other leader can exist yet. This "
            "is safe only if the nodes' clocks run at similar speeds. With log, the leader adds each request to "
            "the Raft log."
        ),
    ] = "index",
    max_key: Annotated[int, typer.Option(help="The maximum size of a key in the store, in bytes.")] = Limits.key_bytes,
    max_value: Annotated[
        int, typer.Option(help="The maximum size of a value that this node accepts while it is the leader, in bytes.")
    ] = Limits.value_bytes,
    max_message: Annotated[
        int, typer.Option(help="The maximum size of a message from a client, in bytes.")
    ] = Limits.message_bytes,
    max_operations: Annotated[
        int, typer.Option(help="The maximum number of operations in progress, for all clients together.")
    ] = Limits.operations,
    max_waiting: Annotated[
        int,
        typer.Option(
            help="The maximum memory, in bytes, for queued requests, replies, watch events, backups and messages to "
            "peers."
        ),
    ] = Limits.waiting_bytes,
    max_clients: Annotated[
        int,
        typer.Option(
            help="The maximum number of gRPC streams (long-running calls) over which clients send their requests. "
            "Streams that watch keys are counted separately, and have a limit of the same size."
        ),
    ] = Limits.streams,
    max_connections: Annotated[
        int, typer.Option(help="The maximum number of open connections on each address that the node listens on.")
    ] = Limits.connections,
    max_idle: Annotated[
        float, typer.Option(help="Close a connection after it has been idle for this many seconds.")
    ] = Limits.idle_seconds,
    heartbeat: Annotated[float, typer.Option(help="The time between heartbeats, in seconds.")] = Timing.heartbeat,
    election: Annotated[
        str,
        typer.Option(
            help="The shortest and the longest election timeout, in seconds. Use the same values on every node."
        ),
    ] = "0.15-0.3",
    disk_timeout: Annotated[
        float,
        typer.Option(
            help="If a disk operation or a commit takes longer than this many seconds, the node reports that it is "
            "sick (unhealthy)."
        ),
    ] = Timing.disk_timeout,
    snapshot_bytes: Annotated[
        int, typer.Option(help="Replace the log with a snapshot when the log reaches this size, in bytes.")
    ] = Settings.snapshot_bytes,
    batches: Annotated[
        int,
        typer.Option(
            help="The leader combines writes into batches. This is the maximum number of batches that it "
            "replicates at the same time."
        ),
    ] = Settings.batches,
    metrics_port: Annotated[
        int,
        typer.Option(
            help="Serve metrics for Prometheus on this port, at the path /metrics. With 0, no metrics are served."
        ),
    ] = Settings.metrics_port,
    metrics_host: Annotated[
        str, typer.Option(help="The address on which to serve the metrics.")
    ] = Settings.metrics_host,
    attached: Annotated[
        bool, typer.Option("--attached", help="Exit when standard input is closed.", hidden=True)
    ] = False,
    verbose: Annotated[bool, typer.Option("--verbose", "-v", help="Log more details.")] = False,
) -> None:
    """Run one node of a cluster, in the foreground.

    When the node receives SIGTERM or you press Ctrl-C, the node finishes the
    operations in progress. If it is the leader, it then transfers leadership to
    another node. Finally, it exits.

    For example:

      kvraft serve --id 0 --peers a:7000,b:7000,c:7000 --data /var/lib/kvraft \\
        --token-file token

    A new cluster serves clients once all of its nodes have started. A new cluster
    of only one node also needs kvraft init.

    The exit code is 0 if the node was stopped by a signal or was removed from the
    cluster. It is 1 if the node failed or cannot start yet, for example because
    the disk is full or a host name does not resolve. The exit code is 2 for a
    wrong setting that a restart will not fix. Examples are a port that is already
    in use, and a directory that holds another node's data.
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
                connections_that_fit(max_connections, ports=2 if client_listen else 1, has_metrics=bool(metrics_port)),
                max_idle,
                waiting_bytes=max_waiting,
            ),
            snapshot_bytes=snapshot_bytes,
            batches=batches,
            metrics_port=metrics_port,
            metrics_host=metrics_host,
            allow_unauthenticated=allow_unauthenticated,
        )
        code = serve_as_process(settings)
    raise typer.Exit(code)


@with_access
def cluster(
    access: Access,
    nodes: Annotated[int, typer.Option(help="The number of nodes.", metavar="N", min=1, max=15)] = 3,
    data: Annotated[
        Path | None,
        typer.Option(
            help="The directory for the nodes' data. By default, the command uses a temporary directory, which it "
            "deletes when the cluster stops."
        ),
    ] = None,
    reads: Annotated[
        str, typer.Option(help="How get requests are served: index, lease or log (see kvraft serve --help).")
    ] = "index",
    seconds: Annotated[
        float | None,
        typer.Option(
            help="Stop after this many seconds. If the cluster is not yet ready to serve clients by then, stop as "
            "soon as it is ready."
        ),
    ] = None,
    metrics_port: Annotated[
        int,
        typer.Option(
            help="Serve metrics for Prometheus. Node 0 uses this port, node 1 the next port, and so on. With 0, no "
            "metrics are served."
        ),
    ] = 0,
) -> None:
    """Run a whole cluster on this machine.

    The command shows the state of the nodes until you press Ctrl-C.

    For example:

      kvraft cluster --nodes 5

    To use the cluster, copy the line "export KVRAFT_NODES=…" from the output into
    another terminal. There you can then run kvraft put, get, watch and status.

    The exit code is 1 if a node fails or if all nodes have exited.
    """
    from kvraft.service.process.cluster import run_cluster  # imports rich, which nodes do not need

    with _errors():
        code = run_cluster(nodes, data, access, reads=reads, seconds=seconds, metrics_port=metrics_port)
    raise typer.Exit(code)


@with_access
def get(
    access: Access,
    key: Annotated[str, typer.Argument(help="The key.", show_default=False)],
    nodes: Nodes,
    reads: Annotated[
        str | None,
        typer.Option(
            help="How get requests are served: index, lease or log (see kvraft serve --help). By default, the nodes' "
            "own setting applies."
        ),
    ] = None,
    raw: Annotated[bool, typer.Option("--raw", help="Do not print a newline after the value.")] = False,
    timeout: Timeout = 10.0,
    as_json: AsJson = False,
) -> None:
    """Print the value of a key.

    The value goes to standard output, and the key's version goes to standard
    error. The exit code is 3 if the key does not exist.
    """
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
        str | None, typer.Argument(help="The new value. Leave it out if you use --file.", show_default=False)
    ] = None,
    file: Annotated[
        Path | None, typer.Option(help="Read the value from this UTF-8 file. Use - to read standard input.")
    ] = None,
    version: Annotated[
        int | None,
        typer.Option(
            min=0,
            help="Write the value only if the key has this version. Use 0 to require that the key does not exist "
            "yet. By default, any version is overwritten.",
            metavar="N",
        ),
    ] = None,
    timeout: Timeout = 10.0,
    as_json: AsJson = False,
) -> None:
    """Set the value of a key.

    On success, the command prints OK and the key's new version. In the following
    cases, it prints one of these words instead and exits with code 3:

      VERSION  The key's version differs from --version, so nothing was written.
      NO_KEY   You gave a --version above 0, but the key does not exist.
      MAYBE    A reply was lost, so the value may or may not have been written.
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
        str,
        typer.Argument(help="The key to watch. With --prefix, the text that the keys begin with.", show_default=False),
    ],
    nodes: Nodes,
    prefix: Annotated[bool, typer.Option(help="Watch all keys that begin with the given text.")] = False,
    count: Annotated[int | None, typer.Option(min=1, help="Exit after printing this many lines.", metavar="N")] = None,
    timeout: Annotated[
        float | None,
        typer.Option(
            min=0,
            help="Exit with an error if no node has been able to serve the watch for this many seconds.",
            metavar="SECONDS",
        ),
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Print the value of a key whenever it changes.

    The command prints the current value first, and then continues until you press
    Ctrl-C. The command is connected to one node at a time. If that node becomes
    unreachable or falls behind, the command switches to another node. If no node
    is available, the command prints a warning to standard error and keeps trying.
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
    """Show the role, term, log and counters of every node.

    The command also reports each node that cannot connect to another running node.

    The exit code is 1 if clients on this machine cannot use the cluster. This
    happens if no leader answers, if the leader cannot reach a majority, or if a
    backup has been only partly restored. It also happens if the leader is sick,
    which means that its writes do not reach the disk or are not committed, or
    if the nodes belong to different stores.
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
            for number, peers in survey.broken_links.items():
                advice = f"the log of node {number} gives the reason"
                print(f"kvraft: node {number} cannot connect to {named(peers)}; {advice}", file=sys.stderr)
        if survey.problem:
            raise Unavailable(survey.problem)


@with_access
def transfer(
    access: Access,
    to: Annotated[
        int, typer.Argument(min=0, help="The ID of the node that should become the leader.", show_default=False)
    ],
    nodes: Nodes,
    timeout: Timeout = 10.0,
) -> None:
    """Transfer leadership to another node.

    The command waits until that node is the leader. The exit code is 1 if this
    does not happen within --timeout.
    """
    with _errors(), access.connect(nodes, timeout) as client:
        deadline, ask_at, done = time.monotonic() + timeout, 0.0, f"node {to} is already the leader"
        while not (survey := _survey_of_one_store(client, nodes)).leads(to):
            leader, now = survey.leader, time.monotonic()
            obstacle = survey.obstacle_to_leading(to)
            if now > deadline or not survey.answers:
                why = obstacle or "it did not catch up, or was not elected in time; see kvraft status"
                raise Unavailable(f"node {to} is not the leader: {survey.problem or why}")
            if leader is not None and not obstacle and now >= ask_at:
                ask_at, done = now + TRANSFER_SECONDS, f"{leader.address} hands over to node {to}"
                with contextlib.suppress(Unavailable):  # the next survey shows what has happened
                    client.transfer_leadership(leader.address, to, timeout=STATUS_SECONDS)
            time.sleep(0.1)
    print(done)


def _survey_of_one_store(client: Client, nodes: str) -> Survey:
    survey = Survey(client, parse_peers(nodes), STATUS_SECONDS)
    if survey.mixture:
        raise Refused(survey.mixture)
    return survey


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
