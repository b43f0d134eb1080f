"""The command `tester scenario`. It checks its options, and then has pytest run tests/scenario.py."""

from __future__ import annotations

import os
import socket
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from labrpc.base.output_paths import DASH_HELP, STDOUT, check_writable, output_path
from labrpc.errors import UsageError
from tester.base.material import material_root
from tester.clusters.run import Options, parse_seed
from tester.commands.options import AllowUnsandboxed, Solution
from tester.commands.scenario.settings import OFFERED, Settings
from tester.commands.scenario.written_part import check_written, latest_written
from tester.engine.nearest_code import nearest_code, own_code
from tester.engine.pytest_command import run_pytest
from tester.engine.run_spec import RunSpec
from tester.engine.sandboxed import confined
from tester.load.plans import SCENARIOS

_TEST_FILE = "tests/scenario.py"


def register(app: typer.Typer) -> None:
    app.command(
        "scenario",
        epilog="Exit codes: 0 if the run passed, 1 if it failed, 2 for a usage error or if the load overloaded the "
        "servers, 3 for an internal error of raftlab, and 130 after Ctrl-C.",
    )(scenario)


def scenario(
    name: Annotated[str, typer.Argument(help="The scenario to run.", show_default=False)] = "",
    list_them: Annotated[bool, typer.Option("--list", help="List the scenarios.")] = False,
    part: Annotated[
        str | None,
        typer.Option(
            help="Run your Raft as in part 2B, 2C (with crashes) or 2D (with snapshots), or your store as in part 4A "
            "or 4B (with snapshots).",
            show_default="the latest of 2B, 2D, 4A and 4B that you have written",
        ),
    ] = None,
    seconds: Annotated[
        int, typer.Option(help="The length of the run: at most 600, or 60 in 2C and 4A.")
    ] = Settings.seconds,
    rate: Annotated[
        float, typer.Option(help="Operations per second. With 0, each client goes as fast as it can.")
    ] = Settings.rate,
    clients: Annotated[
        int, typer.Option(help="The number of clients. Each does one operation at a time.")
    ] = Settings.clients,
    nodes: Annotated[int, typer.Option(help="The number of servers, from 3 to 9.")] = Settings.nodes,
    network_ms: Annotated[float, typer.Option(help="The mean delay of a message, at most 20.")] = Settings.network_ms,
    disk_ms: Annotated[
        float, typer.Option(help="The duration of a save in virtual time, at most 20.")
    ] = Settings.disk_ms,
    seed: Annotated[str, typer.Option(help="The seed for the faults and the operations.")] = "1",
    fast: Annotated[bool, typer.Option("--fast", help="Do not wait for the wall clock. The run is the same.")] = False,
    metrics_port: Annotated[
        int, typer.Option(help="Serve Prometheus metrics on this port of 127.0.0.1. deploy/monitoring expects 9100.")
    ] = 0,
    report: Annotated[
        Path | None,
        typer.Option(
            parser=output_path,
            help=f"Write the page to this file. {DASH_HELP}",
            show_default="a new file in .raftlab/scenarios",
        ),
    ] = None,
    solution: Solution = None,
    clock: Annotated[str, typer.Option(help="Use the virtual or the real clock.")] = Options.clock,
    servers: Annotated[str, typer.Option(help="Run the servers as threads or as processes.")] = Options.servers,
    allow_unsandboxed: AllowUnsandboxed = False,
) -> None:
    """Watch your store or your Raft under load and faults.

    The command runs your code in the simulator while clients use it, and shows
    the servers' roles, the throughput and the latency. It checks the same rules
    as the graded tests, but it never affects your points. For example:

      tester scenario leader-churn
    """
    if list_them:
        for offered, description in OFFERED.items():
            print(f"{offered:19}{description}")
        return
    Settings(scenario=name)  # a misspelt name is refused before the code is compiled
    nearest = solution or nearest_code(Path.cwd(), [])
    options = Options(clock=clock, servers=servers, solution=None if nearest == own_code() else nearest)
    options = confined(options, allow_unsandboxed=allow_unsandboxed)
    bundle = options.bundle(instrumented=False)
    text_by_file = {bundle.files[path]: text for path, text in bundle.sources.items()}
    if part is None:
        part = latest_written(text_by_file, needs_snapshots=SCENARIOS[name].must_install)
    check_written(part.upper(), text_by_file)
    settings = Settings(
        scenario=name,
        part=part.upper(),
        seconds=seconds,
        rate=rate,
        clients=clients,
        nodes=nodes,
        network_ms=network_ms,
        disk_ms=disk_ms,
    )
    settings.plan(parse_seed(seed))
    if options.is_real and (fast or name == "slow-disk" or disk_ms != Settings.disk_ms):
        raise UsageError("--fast, --disk-ms and the scenario slow-disk need virtual time; leave out --clock real")
    if metrics_port:
        _check_port(metrics_port, fast=fast)
    if report not in (None, STDOUT):
        check_writable(report)
    test_file = material_root() / _TEST_FILE
    if not test_file.is_file():
        raise UsageError(f"{test_file} is missing; copy it from a fresh copy of the lab")

    console = Console(highlight=False, stderr=report == STDOUT)
    console.print(f"Running {settings.subject}; --part chooses another part.", soft_wrap=True)
    arguments = RunSpec(f"{test_file}::test_scenario[{settings}]", parse_seed(seed), options).arguments()
    arguments += ["-p", "raftlab.plain_imports", "-p", "tester.commands.scenario.plugin", "-p", "no:xdist"]
    arguments += ["-qq", "--capture=no", "--no-header", "--no-summary", f"--scenario-port={metrics_port}"]
    arguments.append(f"--color={'yes' if console.is_terminal and not console.no_color else 'no'}")
    if report:
        arguments.append(f"--scenario-page={report}")
    if fast:
        arguments.append("--scenario-fast")
    code = run_pytest(arguments)
    raise typer.Exit(2 if code in (4, 5) else code)  # pytest's codes for a usage error


def _check_port(port: int, *, fast: bool) -> None:
    if fast:
        raise UsageError("Prometheus measures rates by the wall clock; leave out --fast or --metrics-port")
    try:
        socket.create_server(("127.0.0.1", port)).close()
    except (OSError, OverflowError) as error:
        reason = os.strerror(error.errno) if isinstance(error, OSError) and error.errno else "it is not in 1..65535"
        raise UsageError(f"cannot serve metrics on port {port}: {reason}; choose another --metrics-port") from None
