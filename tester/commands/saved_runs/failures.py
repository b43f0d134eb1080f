"""The command `tester failures`, and the options that other commands use to select a kept run."""

from __future__ import annotations

import math
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console
from rich.text import Text

from labrpc.errors import UsageError
from tester.clusters.run import parse_seed
from tester.report.compose import failure_kinds
from tester.report.saved import folder as failures
from tester.report.saved.find_run import KeptRun, find_run


def register(app: typer.Typer) -> None:
    app.command("failures")(failures_command)


def _with_failures(folder: Path) -> Path:
    """Returns the nearest folder, from `folder` upwards, that holds kept failures, or else `folder` itself."""
    above = [folder, *folder.absolute().parents]
    return next((path for path in above if (path / failures.FOLDER).is_dir()), folder)


def _finite(seconds: float | None) -> float | None:
    if seconds is not None and not math.isfinite(seconds):
        raise UsageError(f"{seconds} is not a time; give a number of seconds, such as 0.45")
    return seconds


RunName = Annotated[
    str | None,
    typer.Argument(
        help=(
            "The saved run to read. Give the name of a test to read its latest failing run. You can instead give the "
            "name or folder of a run that `tester failures` lists, or a file that pytest --journal wrote."
        ),
        show_default="the latest failure",
    ),
]
KeptSeed = Annotated[
    str | None,
    typer.Option(
        "--seed",
        help="If you name a test, choose the test's saved failing run that has this seed.",
        show_default="the latest failure",
    ),
]
Root = Annotated[
    Path, typer.Option(help="The folder in which you ran pytest, or any folder inside it.", callback=_with_failures)
]
Start = Annotated[
    float | None,
    typer.Option(
        "--from", help="Start at this time, in seconds since the run began.", show_default=False, callback=_finite
    ),
]
End = Annotated[
    float | None,
    typer.Option(
        "--to", help="Stop at this time, in seconds since the run began.", show_default=False, callback=_finite
    ),
]


def open_run(run: str | None, seed: str | None, root: Path) -> tuple[Console, Console, KeptRun]:
    """Returns consoles for stdout and stderr, and the run with that name. Warns if the run's code has changed."""
    if seed is not None and run is None:
        raise UsageError("--seed needs a test; add the test's name, as in: test_many_elections --seed 2")
    found = find_run(run if seed is None else f"{run}-seed-{parse_seed(seed)}", root)
    err = Console(stderr=True, highlight=False)
    found.warn_of_changes(err)
    return Console(highlight=False), err, found


def failures_command(root: Root = Path()) -> None:
    """List the saved failing runs, grouped by kind of failure.

    When a test fails, pytest saves the run in .raftlab/failures. This command
    shows the latest run of each kind of failure. It prints the path of the run's
    timeline page, and a command that replays the run.

    The exit code is 1 if there are any saved failures, and 0 if there are none.
    """
    console = Console(highlight=False)
    found = failures.kept(root)
    if not found:
        console.print(f"no failing run is saved in {root / failures.FOLDER}")
        return
    runs = [
        failure_kinds.FailedRun(failure.test, failure.seed_text, failure.verdict, kept, failure.events, failure.replay)
        for kept in found
        for failure in [kept.failure]
    ]
    for test, kinds in failure_kinds.group_by_kind(runs).items():
        count = sum(len(kind.runs) for kind in kinds)
        console.print(
            Text(test, style="bold"),
            f": {count} run{'s' if count > 1 else ''}{failure_kinds.kinds_text(kinds)}",
            sep="",
        )
        for kind in kinds:
            verdict, seeds = kind.lines()
            latest = kind.runs[0].source
            console.print(Text(verdict, style="red"), soft_wrap=True)
            console.print(seeds, soft_wrap=True)
            if note := KeptRun(latest.folder / failures.JOURNAL, latest.failure).changes():
                console.print(Text(f"      note   {note}", style="yellow"), soft_wrap=True)
            console.print(Text(f"      look   {latest.folder / 'timeline.html'}"), soft_wrap=True)
            console.print(Text(f"      replay {latest.failure.replay}"), soft_wrap=True)
    for line in failure_kinds.rule_summary(runs):
        console.print(Text(line), soft_wrap=True)
    if len(found) > 1:
        console.print(Text(f"all runs: {root / failures.FOLDER / 'index.html'}"), soft_wrap=True)
    raise typer.Exit(1)
