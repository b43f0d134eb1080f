"""The command `tester replay`: repeats the run of one test under one seed, to look into it.

    tester replay TEST --seed 7                           runs the test, and keeps the run even if it passes
    tester replay TEST --seed 7 --until 3.2               shows the state of every server at that instant
    tester replay TEST --seed 7 --break server=2,time=3.2 opens pdb in that server at that instant
    tester replay TEST --seed 7 --server 2                runs only that server, with the messages recorded for it

The last form is for debugging with print statements, which do not change a run. A student adds some, and replays this
one server in a fraction of a second. The command also says whether the server still behaves as it did when recorded.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Annotated, NamedTuple

import typer
from rich.console import Console

from labrpc.base.host_names import host_named
from labrpc.errors import UsageError
from labrpc.simulation.disturbance import SCHEDULES
from tester.clusters.run import Options, parse_seed
from tester.commands.options import AllowUnsandboxed, IgnoreRisks, Solution, Test
from tester.commands.replay.breakpoints import parse_break, parse_end
from tester.commands.replay.replay_server import replay_server
from tester.commands.replay.request import ReplayRequest
from tester.engine.debugged_run import check_lines
from tester.engine.find_test import file_name_of, find_test, has_own_servers
from tester.engine.sandboxed import confined
from tester.engine.shrinking.shrunk_run_file import ShrunkRun

FOLDER = Path(".raftlab") / "replays"


def register(app: typer.Typer, command: Callable[..., None] | None = None) -> None:
    """Adds the command. The instructor's version passes a `command` that has more options than `replay`."""
    app.command(
        "replay",
        epilog="Exit codes: 0 if the run passed or was stopped by --until, 1 if it failed, 2 for a usage error or if "
        "the test was skipped, and 3 for an internal error of raftlab. With --server, 0 means that the server behaved "
        "as it did in the recording, and 1 means that it behaved differently.",
    )(command or replay)


def replay(
    test: Test,
    seed: Annotated[
        str | None, typer.Option(help="The seed of the run to repeat.", show_default="the seed in the --shrunk file")
    ] = None,
    until: Annotated[
        str | None,
        typer.Option(
            help="Stop after this many seconds of virtual time, and show the state of every server and thread.",
            show_default=False,
        ),
    ] = None,
    breaks: Annotated[
        list[str] | None,
        typer.Option(
            "--break",
            metavar="server=I,time=T",
            help=(
                "Open the debugger in one server at a given virtual time. For example, server=2,time=3.2 stops server "
                "2 after 3.2 seconds. To stop at a line of code instead, write server=I,line=FILE:LINE. You can "
                "repeat this option."
            ),
            show_default=False,
        ),
    ] = None,
    server: Annotated[
        str | None,
        typer.Option(
            help="Replay only this server (such as 2) or client (such as c0), from a recording of the messages that "
            "it received.",
            show_default=False,
        ),
    ] = None,
    record: Annotated[
        bool, typer.Option("--record", help="With --server, first repeat the whole run to make a new recording.")
    ] = False,
    solution: Solution = None,
    servers: Annotated[
        str, typer.Option(help="Run the servers as threads or as processes. The events are the same either way.")
    ] = "threads",
    schedule: Annotated[
        str | None,
        typer.Option(
            help="If you passed --schedule to pytest for the original run, pass the same value here. "
            f"pytest --help explains the values ({', '.join(SCHEDULES)}).",
            show_default="mix, or the value in the --shrunk file",
        ),
    ] = None,
    shrunk: Annotated[
        Path | None,
        typer.Option(help="Replay the reduced run that `tester shrink` saved in this file.", show_default=False),
    ] = None,
    race: Annotated[bool, typer.Option("--race", help="Detect data races, and fail the run if there is one.")] = False,
    verbose: Annotated[
        bool, typer.Option("--verbose", "-v", help="Print the full report of a failure, instead of a short version.")
    ] = False,
    ignore_risks: IgnoreRisks = False,
    allow_unsandboxed: AllowUnsandboxed = False,
    graded_hash: Annotated[str, typer.Option(hidden=True)] = "",
) -> None:
    """Repeat a run, and stop it or debug it at any moment.

    A seed is the number that decides all random events of a run. As long as your
    code is unchanged, the same test with the same seed always produces the same
    run. This command repeats that run. If the run fails, the command prints a
    report. Whether the run passes or fails, the command saves a timeline of its
    events in .raftlab/replays.

    Use --until to see the timeline up to a given time. The command also shows
    each server's role and threads at that time. For each thread, it shows what
    the thread is waiting for and which locks it holds:

      tester replay test_re_election --seed 7 --until 3.2

    Use --break to open the Python debugger (pdb) in one server while everything
    else is paused. Debugging does not change the run. In pdb, type n or s to
    step, c to continue, or q to end the run:

      tester replay test_re_election --seed 7 --break server=2,time=3.2

    Use --server to replay a single server, using a recording of the messages that
    it received. This takes only a fraction of a second, so you can add print
    statements to your code and replay again and again. You can combine --server
    with --break and --until:

      tester replay test_re_election --seed 7 --server 2
    """
    console = Console(highlight=False)
    _check_combination(seed=seed, shrunk=shrunk, breaks=breaks, servers=servers, record=record, server=server)
    host = "" if server is None else host_named(server)
    run = _chosen_run(seed, schedule, shrunk)
    test = find_test(test)
    races = "fail" if race else "off"
    options = Options(servers=servers, solution=solution, schedule=run.schedule, races=races, keeps_last_output=True)
    not_in_the_sandbox = {"--break": breaks, "--server": server, "--shrunk": shrunk}
    unable = next((option for option, value in not_in_the_sandbox.items() if value), "")
    request = ReplayRequest(
        test=test,
        name=test.rpartition("::")[2],
        seed=run.seed,
        folder=FOLDER / f"{file_name_of(test)}-seed-{run.seed}",
        until_ns=None if until is None else parse_end("--until", until),
        breaks=[parse_break(text, server=host) for text in breaks or ()],
        options=confined(options, allow_unsandboxed=allow_unsandboxed, unable=unable),
        shrunk=shrunk,
        ignores_risks=ignore_risks,
    )
    if not has_own_servers(Path(test.partition("::")[0])):  # otherwise the code under test is known only in the run
        check_lines(request.options.bundle(), request.breaks)
    if host:
        raise typer.Exit(replay_server(console, request, host, anew=record))
    arguments = _pytest_arguments(breaks or [], request.until_ns, verbose=verbose)
    raise typer.Exit(request.run(console, [*arguments, f"--replay-graded-hash={graded_hash}"]))


def _check_combination(
    *, seed: str | None, shrunk: Path | None, breaks: list[str] | None, servers: str, record: bool, server: str | None
) -> None:
    """Raises `UsageError` if the options of `tester replay` do not fit together."""
    if seed is None and shrunk is None:
        raise UsageError(
            "no run was chosen to replay; pass --seed N, or --shrunk FILE for a run that `tester shrink` saved"
        )
    if breaks and servers != "threads":
        raise UsageError(
            "--break works only when the servers run as threads; leave out --servers (the run stays the same)"
        )
    if record and server is None:
        raise UsageError("--record needs a server; name it with --server")


class _ChosenRun(NamedTuple):
    seed: int
    schedule: str


def _chosen_run(seed: str | None, schedule: str | None, shrunk: Path | None) -> _ChosenRun:
    """Returns the seed and the schedule to replay. The options --seed and --schedule overrule the --shrunk file."""
    if shrunk is None:
        assert seed is not None  # see `_check_combination`
        return _ChosenRun(parse_seed(seed), Options.schedule if schedule is None else schedule)
    saved = ShrunkRun.load(shrunk)
    return _ChosenRun(
        seed=saved.seed if seed is None else parse_seed(seed),
        schedule=saved.schedule if schedule is None else schedule,
    )


def _pytest_arguments(breaks: list[str], until_ns: int | None, *, verbose: bool) -> list[str]:
    """Translates --break, --until and --verbose into options for the pytest process that repeats the whole run."""
    arguments = [f"--replay-break={text}" for text in breaks]
    if verbose:
        arguments += ["-o", "verbosity_assertions=1"]
    if until_ns is not None:
        arguments += ["--replay-until", str(until_ns)]
    return arguments
