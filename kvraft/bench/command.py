"""The commands `kvraft bench` and `kvraft bench compare`."""

from __future__ import annotations

import contextlib
import os
import subprocess
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Annotated, Any

import typer

from kvraft.bench import report
from kvraft.bench.machine import cpu_seconds, fsync_times, load_average, machine_facts, memory_bytes
from kvraft.load import Load, LoadFailed, Result, run
from kvraft.service.client import Client, Unavailable
from kvraft.service.node.settings import parse_peers, read_token
from kvraft.service.process.cluster import node_ports, node_processes
from kvraft.service.process.exits import DONE, FAILED, INTERRUPTED, one_line_errors
from kvraft.service.process.options import NODES_VARIABLE, Authority, Certificate, Key, TokenFile
from kvraft.service.process.signals import stopped_by_signals
from kvraft.service.process.temporary_folder import temporary_folder
from labrpc.errors import UsageError

__all__ = ["register"]

LOCAL_NODES = 5
START_SECONDS = 60.0
"""A cluster that is started here must answer within this time."""

Plain = Annotated[bool, typer.Option("--plain", help="No colours and no progress bar; NO_COLOR does the same.")]


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    bench = typer.Typer(
        name="bench",
        invoke_without_command=True,
        help="Measures how many operations a second a cluster does, and how long they take.",
    )
    bench.callback()(measure)
    bench.command()(compare)
    app.add_typer(bench)


def measure(
    context: typer.Context,
    nodes: Annotated[
        int | None,
        typer.Option(min=1, max=15, help=f"Start a cluster of so many nodes; default: {LOCAL_NODES}."),
    ] = None,
    nodes_at: Annotated[
        str | None,
        typer.Option(envvar=NODES_VARIABLE, help="Use a running cluster: host:port,host:port,…", metavar="ADDRESSES"),
    ] = None,
    clients: Annotated[
        int, typer.Option(help="Number of clients. Each has one operation under way at a time.")
    ] = Load.clients,
    connections: Annotated[
        int | None,
        typer.Option(help="Number of connections that the clients share; default: one each.", show_default=False),
    ] = None,
    read_share: Annotated[float, typer.Option(help="Share of gets, 0 to 1.")] = Load.read_share,
    reads: Annotated[
        str | None, typer.Option(help="How gets are answered: index, lease or log; default: as the nodes were started.")
    ] = None,
    rate: Annotated[
        float | None,
        typer.Option(help="Open loop: begin so many operations a second, whether answers come or not."),
    ] = None,
    seconds: Annotated[float, typer.Option(help="Seconds to measure.")] = Load.seconds,
    warm_up: Annotated[float, typer.Option(help="Seconds before that, which are not counted.")] = Load.warm_up,
    value_bytes: Annotated[int, typer.Option(help="Length of each value.")] = Load.value_bytes,
    keys: Annotated[int, typer.Option(help="Number of keys; 0: one for each client.")] = Load.keys,
    contended: Annotated[bool, typer.Option("--contended", help="Clients write each other's keys.")] = False,
    timeout: Annotated[
        float, typer.Option(help="Seconds that an operation may take, retries included.")
    ] = Load.timeout,
    processes: Annotated[int, typer.Option(help="Number of processes for the clients.")] = Load.processes,
    seed: Annotated[int, typer.Option(help="Seed of the clients' choices.")] = Load.seed,
    data: Annotated[
        Path | None,
        typer.Option(help="Directory for the data of the cluster that it starts; default: one that is removed."),
    ] = None,
    node_option: Annotated[
        list[str] | None, typer.Option(help="Option for the nodes of the cluster that it starts, such as --batches=2.")
    ] = None,
    json_file: Annotated[Path | None, typer.Option("--json", help="Also write the result to this file.")] = None,
    plain: Plain = False,
    token_file: TokenFile = None,
    tls_ca: Authority = None,
    tls_cert: Certificate = None,
    tls_key: Key = None,
) -> None:
    """Measures how many operations a second a cluster does, and how long they take.

        kvraft bench                                     50 clients write to 5 nodes that it starts here
        kvraft bench --read-share 0.9 --reads lease
        kvraft bench --rate 2000 --seconds 60            operations are due at fixed instants
        kvraft bench --nodes-at a:7000,b:7000,c:7000     a running cluster, which keeps the keys load-SEED-N
        kvraft bench --json old.json; kvraft bench compare old.json new.json

    Exit codes: 0 done; 1 failed: no cluster, a bad token, no answer at all; 2 misuse; 130 Ctrl-C or SIGTERM, with the
    result until then.
    """
    if context.invoked_subcommand is not None:
        return
    with one_line_errors():
        if nodes is not None and _is_given(context, "nodes_at"):
            raise UsageError("--nodes starts a cluster, --nodes-at names a running one; give one of them")
        load = Load(
            clients=clients,
            connections=connections,
            read_share=read_share,
            value_bytes=value_bytes,
            keys=keys,
            contended=contended,
            reads=reads,
            seconds=seconds,
            warm_up=warm_up,
            rate=rate,
            timeout=timeout,
            processes=processes,
            seed=seed,
        )
        if json_file is not None:
            _check_writable(json_file)
        options = {"token": read_token(token_file), "authority": tls_ca, "certificate": tls_cert, "key": tls_key}
        stop = threading.Event()
        with stopped_by_signals(stop), _cluster(nodes, nodes_at, data, node_option or []) as found:
            result = _measure(load, found, options, stop, is_plain=plain)
        report.show(result, report.console(is_plain=plain))
        if json_file is not None:
            report.write_result(result, json_file)
    if stop.is_set():
        raise typer.Exit(INTERRUPTED)
    raise typer.Exit(DONE if result.answered else FAILED)


def compare(
    old: Annotated[Path, typer.Argument(help="A file that kvraft bench --json has written.", show_default=False)],
    new: Annotated[Path, typer.Argument(help="A later one.", show_default=False)],
    plain: Plain = False,
) -> None:
    """Shows two results side by side, with ratios (new over old) and the differences in settings and machine."""
    with one_line_errors():
        first, second = report.read_result(old), report.read_result(new)
        report.compare(first, second, (old.name, new.name), report.console(is_plain=plain))


def _is_given(context: typer.Context, name: str) -> bool:
    """Whether an option was given on the command line, and not in the environment."""
    source = context.get_parameter_source(name)
    return source is not None and source.name == "COMMANDLINE"


# -------------------------------------------------------------- the cluster


@dataclass
class _Cluster:
    """The addresses of the nodes; if they were started here, also their processes and the folder of their data."""

    addresses: list[str]
    processes: list[subprocess.Popen[bytes]]
    folder: Path | None

    def problem(self) -> str:
        """The last line in the log of a node that has ended; "" if none has."""
        for number, process in enumerate(self.processes):
            if process.poll() is not None:
                assert self.folder is not None
                words = (self.folder / f"node-{number}.log").read_text(errors="replace").strip().splitlines()
                return f"node {number} has ended: {words[-1] if words else 'its log is empty'}"
        return ""

    def cpu_seconds(self) -> list[float] | None:
        found = [cpu_seconds(process.pid) for process in self.processes]
        return None if not found or None in found else [each for each in found if each is not None]


@contextlib.contextmanager
def _cluster(nodes: int | None, nodes_at: str | None, data: Path | None, options: list[str]) -> Iterator[_Cluster]:
    """The running cluster at `nodes_at`, or one that is started here, and ended afterwards."""
    if nodes_at and nodes is None:
        if data is not None or options:
            raise UsageError("--data and --node-option are for a cluster that is started here, not for a running one")
        yield _Cluster(parse_peers(nodes_at), [], None)
        return
    with contextlib.ExitStack() as stack:
        if data is None:
            folder, holds = stack.enter_context(temporary_folder("kvraft-bench-"))
        else:
            folder, holds = data, []
            folder.mkdir(parents=True, exist_ok=True)
            if any(folder.iterdir()):
                raise UsageError(f"{folder} is not empty: the data in it would change the figures")
        addresses = [f"127.0.0.1:{port}" for port in stack.enter_context(node_ports(nodes or LOCAL_NODES))]
        processes = stack.enter_context(node_processes(folder, addresses, options, holds=holds))
        yield _Cluster(addresses, processes, folder)


def _measure(
    load: Load, cluster: _Cluster, options: dict[str, Any], stop: threading.Event, *, is_plain: bool
) -> Result:
    """Runs the load. The result includes facts about the machine and the cluster."""
    _look(cluster, options, stop)
    facts: dict[str, Any] = {"machine": machine_facts()}
    if cluster.folder is not None:
        facts["fsync"] = fsync_times(cluster.folder)
    counted: list[list[float] | None] = []
    with report.progress(load, report.console(is_plain=is_plain, stderr=True)) as tell:

        def on_second(second: Any) -> None:
            if second.second == -1:  # the end of the warm-up; without one, the nodes' CPU time is not measured
                counted.append(cluster.cpu_seconds())
            tell(second)

        try:
            result = run(load, cluster.addresses, on_second=on_second, stop=stop, options=options)
        except LoadFailed as error:
            raise LoadFailed(cluster.problem() or str(error)) from None
    facts["load_average_after"] = load_average()
    facts["cluster"] = {"nodes": len(cluster.addresses), "is_started_here": bool(cluster.processes)}
    if problem := cluster.problem():
        facts["cluster"]["problem"] = problem
    if cluster.processes:
        facts["cluster"]["memory_bytes"] = max(memory_bytes(each.pid) or 0 for each in cluster.processes)
    after = cluster.cpu_seconds()
    if after is not None and counted and counted[0] is not None and result.answered:
        spent = [late - early for late, early in zip(after, counted[0], strict=True)]
        facts["cluster"]["cpu_seconds"] = spent
        facts["cluster"]["cpu_an_operation"] = (sum(spent) + result.client_cpu) / result.answered
    return replace(result, facts=facts)


def _look(cluster: _Cluster, options: dict[str, Any], stop: threading.Event) -> None:
    """Waits until a node answers. A running cluster must answer at once, one that was started here has some time.

    Raises:
        LoadFailed: no node answers.
        Refused: the cluster does not accept this client.
    """
    deadline = time.monotonic() + (START_SECONDS if cluster.processes else 0.0)
    problems: list[str] = []
    with Client(cluster.addresses, **options) as client:
        while not stop.is_set():
            for address in cluster.addresses:
                try:
                    client.status(address)
                    return
                except Unavailable as error:
                    problems.append(str(error))
            if (problem := cluster.problem()) or time.monotonic() >= deadline:
                raise LoadFailed(problem or f"no cluster there: {problems[0]}")
            stop.wait(0.05)


def _check_writable(file: Path) -> None:
    """Raises: UsageError: `file` cannot be written. That is checked before measuring, not after."""
    if not file.parent.is_dir():
        raise UsageError(f"{file.parent}, the folder for {file.name}, is not a directory")
    if file.is_dir() or not os.access(file if file.exists() else file.parent, os.W_OK):
        raise UsageError(f"cannot write {file}")
