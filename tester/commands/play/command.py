"""The command `tester play`."""

from __future__ import annotations

import shlex
import signal
import webbrowser
from pathlib import Path
from typing import Annotated

import typer

from labrpc.errors import UsageError
from raftlab.handed_in import is_handed_in
from tester.clusters.run import Options, Run, parse_seed
from tester.commands.options import AllowUnsandboxed, Solution
from tester.commands.play.server import PlayServer, open_scene
from tester.commands.play.session import Session, new_cluster
from tester.commands.saved_runs.failures import KeptSeed
from tester.engine.find_test import find_test
from tester.engine.nearest_code import nearest_code
from tester.engine.pytest_command import run_pytest
from tester.engine.sandboxed import confined, refusal
from tester.report.saved.find_run import find_run

_BEFORE_THE_VERDICT_S = 0.01


def register(app: typer.Typer) -> None:
    app.command(
        "play",
        epilog="Exit codes: 0 when you stop the command with Ctrl-C, 2 for a usage error, and 3 for an internal "
        "error of raftlab.",
    )(play)


def play(
    failure: Annotated[
        str | None,
        typer.Argument(
            help=(
                "A failing run to open instead of a new cluster. Give the name of a test to open its latest failing "
                "run. You can instead give the name or folder of a saved run that `tester failures` lists."
            ),
            show_default=False,
        ),
    ] = None,
    seed: KeptSeed = None,
    at: Annotated[
        float | None,
        typer.Option(
            min=0,
            help="Open the failing run at this time, in seconds since the run began.",
            metavar="T",
            show_default="just before it fails",
        ),
    ] = None,
    scene: Annotated[
        str | None,
        typer.Option(
            help="Start from a prepared situation: split-vote, figure-7, figure-8 or snapshot.", show_default=False
        ),
    ] = None,
    size: Annotated[int, typer.Option(min=1, max=9, help="The number of servers.", metavar="N")] = 3,
    store: Annotated[
        bool,
        typer.Option(
            "--store",
            help="Run your key/value servers from parts 4A and 4B on top of your Raft. By default, only Raft runs.",
        ),
    ] = False,
    snapshots: Annotated[
        int,
        typer.Option(
            min=0, help="Take a snapshot about every N log entries. With 0, no snapshots are taken.", metavar="N"
        ),
    ] = 0,
    solution: Solution = None,
    port: Annotated[
        int,
        typer.Option(
            min=0, max=65535, help="The port on which to serve the page. With 0, any free port is used.", metavar="N"
        ),
    ] = 0,
    browser: Annotated[bool, typer.Option(help="Open the page in your browser.")] = True,
    allow_unsandboxed: AllowUnsandboxed = False,
) -> None:
    """Control a simulated cluster by hand, in a browser.

    On the page, you can delay, drop or duplicate messages, crash servers,
    partition the network, make timers expire and submit commands. Meanwhile, the
    tester checks that your servers follow the rules of Raft. You can go back to
    any earlier moment. You can also save your steps as a test. The page can be
    opened only from this machine. By default, a new cluster uses the random seed
    1. To choose another seed, pass --seed.

    The first example below starts a new cluster. The second starts from the
    situation in Figure 8 of the Raft paper, and the third opens a saved failure:

      tester play --size 5
      tester play --scene figure-8
      tester play test_many_elections --seed 2 --at 0.85
    """
    if failure is not None:
        if scene or store or snapshots:
            raise UsageError(
                "a saved failing run already defines its cluster; leave out --scene, --store and --snapshots"
            )
        raise typer.Exit(_play_failure(failure, seed, at, solution, port, browser, allow_unsandboxed=allow_unsandboxed))
    if at is not None:
        raise UsageError(
            "--at works only with a saved failing run; name the test that failed, as in: tester play "
            "test_many_elections --at 0.85"
        )
    options = Options(solution=solution or nearest_code(Path(), ()))
    run = Run(parse_seed(seed or "1"), confined(options, allow_unsandboxed=allow_unsandboxed, unable="`tester play`"))
    title = f"{size} servers of {'the store' if store else 'Raft'}"
    session = Session(run, new_cluster(title, run.seed, size, store=store, snapshots=snapshots))
    if scene is not None:
        open_scene(session, scene)
    serve(session, port=port, browser=browser)


def serve(session: Session, *, port: int, browser: bool) -> None:
    """Serves the page of `session` until Ctrl-C, and then closes the session."""
    server = PlayServer(session, Path.cwd(), port)

    def stop(*_: object) -> None:
        signal.signal(signal.SIGINT, signal.SIG_DFL)  # a second Ctrl-C ends code that never returns
        server.stop()

    before = signal.signal(signal.SIGINT, stop)
    try:
        print(f"open {server.address}\npress Ctrl-C to stop", flush=True)
        if browser:
            webbrowser.open(server.address)
        server.serve()
    finally:
        signal.signal(signal.SIGINT, before)
        session.close()


def _play_failure(
    name: str,
    seed: str | None,
    at: float | None,
    solution: Path | None,
    port: int,
    browser: bool,
    *,
    allow_unsandboxed: bool,
) -> int:
    """Opens a kept failure in the player, and returns the exit code.

    The failed test may need fixtures, so it runs under pytest, with the plugin `tester.commands.play.plugin`.
    """
    found = find_run(name if seed is None else f"{name}-seed-{parse_seed(seed)}", Path())
    if is_handed_in(found.folder) and not allow_unsandboxed:  # it decides pytest's arguments
        raise refusal(found.folder, "`tester play` does not work in the sandbox")
    failure = found.failure
    if note := found.changes():
        print(f"note: {note}. The replay uses your current code, so it may differ from the saved run", flush=True)
    if failure is None or not failure.replay:
        raise UsageError(f"{name} does not record which test failed; name a saved run that `tester failures` lists")
    if at is not None and not at <= failure.virtual_seconds:
        raise UsageError(
            f"--at {at:g} is too late, because the run failed at {failure.virtual_seconds:.4f} s; give an earlier time"
        )
    program, *arguments = shlex.split(failure.replay)
    if program == "tester":
        arguments[:2] = [find_test(arguments[1])]
    if "--clock" in arguments:
        raise UsageError(
            "a run on the real clock cannot be repeated; run the test without `--clock real`, and open a run that "
            "fails there"
        )
    at = max(0, failure.virtual_seconds - _BEFORE_THE_VERDICT_S) if at is None else at
    arguments = [word for word in arguments if word not in ("--check-determinism", "--allow-unsandboxed")]
    if allow_unsandboxed:
        arguments.append("--allow-unsandboxed")
    arguments += ["--servers", "threads"]
    if solution is not None:
        arguments.append(f"--solution={solution}")
    arguments += ["-p", "raftlab.plain_imports", "-p", "tester.commands.play.plugin", "-p", "no:xdist"]
    arguments.append(f"--play={at},{failure.journal_hash.count('+')},{port},{int(browser)}")
    arguments += ["-qq", "--capture=no", "--no-header", "--no-summary"]
    code = run_pytest(arguments)
    if code:
        raise UsageError(
            "cannot open the saved run (see pytest's output above); run this command in the folder where the test "
            "failed"
        )
    return 0
