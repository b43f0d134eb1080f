"""The commands `kvraft bench` and `kvraft bench compare`."""

from __future__ import annotations

import contextlib
import sys
import threading
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any

import typer

from kvraft.load import Load, LoadFailed, Result, run
from kvraft.service.bench import report
from kvraft.service.bench.machine import cpu_seconds, fsync_times, load_average, machine_facts, memory_bytes
from kvraft.service.client import Client
from kvraft.service.node.settings import parse_peers
from kvraft.service.process.cluster import START_SECONDS, Cluster, node_ports, node_processes
from kvraft.service.process.exits import DONE, FAILED, INTERRUPTED, one_line_errors
from kvraft.service.process.new_store import found_own_store
from kvraft.service.process.options import Access, with_access, with_fields
from kvraft.service.process.signals import stopped_by_signals
from kvraft.service.process.survey import Survey
from kvraft.service.process.temporary_folder import data_folder
from labrpc.base.output_paths import DASH_HELP, STDOUT, check_writable, output_path, write_output
from labrpc.errors import UsageError

LOCAL_NODES = 5

Plain = Annotated[
    bool,
    typer.Option("--plain", help="Do not use colours or show a progress bar. Setting NO_COLOR has the same effect."),
]


def register(app: typer.Typer) -> None:
    bench = typer.Typer(
        name="bench",
        invoke_without_command=True,
    )
    bench.callback()(measure)
    bench.command()(compare)
    app.add_typer(bench)


@with_access
@with_fields(
    "load",
    Load,
    clients="The number of clients. Each client sends one operation at a time.",
    connections="The number of connections that the clients share. By default, each client has its own.",
    read_share="The fraction of operations that are get requests, from 0 to 1.",
    reads="How get requests are served: index, lease or log (see kvraft serve --help). By default, the nodes' "
    "own setting applies.",
    rate="Start this many operations per second, however fast the cluster answers. If all clients are busy, an "
    "operation has to wait. This waiting time counts as part of its latency. By default, each client sends its "
    "next operation as soon as it has a reply.",
    seconds="How many seconds to measure.",
    warm_up="How many seconds to run the load before the measurement starts.",
    value_bytes="The size of each value, in bytes.",
    keys="The number of keys. With 0, there is one key for each client.",
    contended=typer.Option("--contended", help="Let every client write to any key, instead of only to its own keys."),
    timeout="How many seconds an operation may take, including retries.",
    processes="The number of processes in which the clients run.",
    seed="The seed for the clients' random choices.",
)
def measure(
    access: Access,
    context: typer.Context,
    nodes: Annotated[
        int | None,
        typer.Option(
            min=1, max=15, help=f"Start a local cluster of N nodes. The default is {LOCAL_NODES}.", metavar="N"
        ),
    ] = None,
    nodes_at: Annotated[
        str | None,
        typer.Option(
            help="Measure a running cluster instead of starting a local one. Give its nodes' addresses, each as "
            "host:port, separated by commas.",
            metavar="ADDRESSES",
        ),
    ] = None,
    *,
    load: Load,
    data: Annotated[
        Path | None,
        typer.Option(
            help="The directory for the local cluster's data. By default, the command uses a temporary directory, "
            "which it deletes after the benchmark."
        ),
    ] = None,
    node_option: Annotated[
        list[str] | None,
        typer.Option(
            help="Pass an option of kvraft serve, such as --batches=2, to the nodes of the local cluster. You can "
            "repeat this option.",
            metavar="OPTION",
        ),
    ] = None,
    json_file: Annotated[
        Path | None,
        typer.Option("--json", parser=output_path, help=f"Also write the result to this file as JSON. {DASH_HELP}"),
    ] = None,
    plain: Plain = False,
) -> None:
    """Measure the throughput and latency of a cluster.

    By default, the command starts 5 nodes on this machine, and 50 clients write
    to them as fast as they can. It writes to a running cluster only if you name
    that cluster with --nodes-at. It does not read KVRAFT_NODES.

    The first example below measures a load that consists mostly of reads. The
    second example sends operations at a fixed rate:

      kvraft bench --read-share 0.9 --reads lease
      kvraft bench --rate 2000 --seconds 60

    The next example measures a cluster that is already running. The clients write
    keys with names such as load-1-0, where 1 is the value of --seed. These keys
    remain in the cluster afterwards:

      kvraft bench --nodes-at a:7000,b:7000,c:7000

    The exit code is 0 on success and 2 for a usage error. It is 1 if the cluster
    cannot be reached, rejects the token or answers no operation, or if a node of
    the local cluster exits. After Ctrl-C or SIGTERM, the command shows the result
    so far and exits with 130.
    """
    if context.invoked_subcommand is not None:
        return
    with one_line_errors():
        if nodes is not None and nodes_at is not None:
            raise UsageError("--nodes starts a cluster, --nodes-at names a running one; give one of them")
        if json_file is not None and json_file != STDOUT:
            _check_writable(json_file)
        options = access.for_client()
        stop = threading.Event()
        with stopped_by_signals(stop), _cluster(nodes, nodes_at, data, node_option or []) as found:
            result = _measure(load, found, options, stop, is_plain=plain)
        report.show(result, report.console(is_plain=plain, stderr=json_file == STDOUT))
        if json_file is not None:
            _save(result, json_file)
    if stop.is_set():
        raise typer.Exit(INTERRUPTED)
    has_lost_a_node = found.processes and "problem" in result.facts["cluster"]
    raise typer.Exit(DONE if result.answered and not has_lost_a_node else FAILED)


def compare(
    old: Annotated[
        Path, typer.Argument(help="The earlier result, which kvraft bench --json wrote.", show_default=False)
    ],
    new: Annotated[Path, typer.Argument(help="The later result.", show_default=False)],
    plain: Plain = False,
) -> None:
    """Compare the results of two benchmarks.

    The command shows the results side by side, with the ratio of each new figure
    to the old one. It also lists the differences in the settings and the
    machines.

    For example:

      kvraft bench --json old.json
      kvraft bench --json new.json --node-option=--batches=2
      kvraft bench compare old.json new.json
    """
    with one_line_errors():
        first, second = report.read_result(old), report.read_result(new)
        report.compare(first, second, (old.name, new.name), report.console(is_plain=plain))


# -------------------------------------------------------------- the cluster


def _cpu_seconds(cluster: Cluster) -> list[float] | None:
    found = [cpu_seconds(process.pid) for process in cluster.processes]
    return None if not found or None in found else [seconds for seconds in found if seconds is not None]


@contextlib.contextmanager
def _cluster(nodes: int | None, nodes_at: str | None, data: Path | None, options: list[str]) -> Iterator[Cluster]:
    """Yields the running cluster at `nodes_at`, or else starts a local cluster and stops it on exit."""
    if nodes_at is not None:
        if data is not None or options:
            raise UsageError("--data and --node-option are for a cluster that is started here, not for a running one")
        yield Cluster(parse_peers(nodes_at))
        return
    if data is not None:
        data.mkdir(parents=True, exist_ok=True)
        if any(data.iterdir()):
            raise UsageError(f"{data} is not empty: the data in it would change the figures")
    with data_folder(data, "kvraft-bench-") as (folder, holds), node_ports(nodes or LOCAL_NODES) as ports:
        addresses = [f"127.0.0.1:{port}" for port in ports]
        with node_processes(folder, addresses, options, holds=holds) as processes:
            yield Cluster(addresses, processes, folder)


def _measure(load: Load, cluster: Cluster, options: dict[str, Any], stop: threading.Event, *, is_plain: bool) -> Result:
    """Runs the load, and adds facts about the machine and the cluster to its result."""
    nodes, absent = _wait_for_nodes(cluster, options, stop)
    facts: dict[str, Any] = {"machine": machine_facts()}
    if cluster.folder is not None:
        facts["fsync"] = fsync_times(cluster.folder)
    counted: list[list[float] | None] = []
    with report.progress(load, report.console(is_plain=is_plain, stderr=True)) as show_progress:

        def on_second(second: Any) -> None:
            if second.second == -1:  # the end of the warm-up; without one, the nodes' CPU time is not measured
                counted.append(_cpu_seconds(cluster))
            show_progress(second)

        try:
            result = run(load, cluster.addresses, on_second=on_second, stop=stop, options=options)
        except LoadFailed as error:
            raise LoadFailed(cluster.problem() or str(error)) from None
    facts["load_average_after"] = load_average()
    facts["cluster"] = {"nodes": nodes, "is_started_here": bool(cluster.processes)}
    if problem := cluster.problem() or absent:
        facts["cluster"]["problem"] = problem
    if cluster.processes:
        facts["cluster"]["memory_bytes"] = max(memory_bytes(process.pid) or 0 for process in cluster.processes)
    after = _cpu_seconds(cluster)
    if after is not None and counted and counted[0] is not None and result.answered:
        spent = [late - early for late, early in zip(after, counted[0], strict=True)]
        facts["cluster"]["cpu_seconds"] = spent
        facts["cluster"]["cpu_an_operation"] = (sum(spent) + result.client_cpu) / result.answered
    return replace(result, facts=facts)


def _wait_for_nodes(cluster: Cluster, options: dict[str, Any], stop: threading.Event) -> tuple[int, str]:
    """Waits until every node of a local cluster answers. If it has only one, founds its store.

    A remote cluster is asked only once, and an answer from one node is enough.

    Returns:
        The number of members, and a message that names a member that is down ("" if all are up).

    Raises:
        LoadFailed: the nodes do not answer.
        Refused: the cluster does not accept this client.
    """
    deadline = time.monotonic() + (START_SECONDS if cluster.processes else 0.0)
    with Client(cluster.addresses, **options) as client:
        while not stop.is_set():
            survey = Survey(client, cluster.addresses, 2.0)
            if cluster.processes and any(status.new_store for status in survey.answers.values()):
                found_own_store(client, survey.answers)
            elif survey.answers and not (cluster.processes and survey.errors):
                down = [row.id for row in survey.rows if row.status is None and row.id not in survey.with_leader]
                return len(survey.members.members), f"node {down[0]} did not answer" if down else ""
            if (problem := cluster.problem()) or time.monotonic() >= deadline:
                raise LoadFailed(problem or f"no cluster there: {next(iter(survey.errors.values()))}")
            stop.wait(0.05)
    return len(cluster.addresses), ""


def _save(result: Result, file: Path) -> None:
    """Writes `result` to `file`.

    If `result` is incomplete and `file` holds a complete result, writes to FILE.partial instead.
    """
    if file == STDOUT:
        write_output(file, report.result_text(result))
        return
    if report.shortcomings(result) and _has_content(file) and not report.shortcomings(report.read_result(file)):
        kept, file = file, file.with_name(f"{file.name}.partial")
        print(f"kvraft: {kept} holds a complete result and is kept; this one is in {file}", file=sys.stderr)
    report.write_result(result, file)


def _has_content(file: Path) -> bool:
    return file.is_file() and file.stat().st_size > 0


def _check_writable(file: Path) -> None:
    """Raises `UsageError` if `file` cannot be written, or holds something other than a benchmark result."""
    check_writable(file)
    if _has_content(file):
        try:
            report.read_result(file)
        except UsageError as error:
            raise UsageError(f"{error}; --json replaces only a result, so remove it or name another file") from None
