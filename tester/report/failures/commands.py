"""The command lines for runs that are kept: `tester failures`, `timeline`, `export` and `logs`."""

from __future__ import annotations

import math
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console
from rich.text import Text

from labrpc.errors import UsageError
from tester.clusters.run import parse_seed
from tester.report.failures import failure_kinds
from tester.report.failures import folder as failures
from tester.report.failures.export import export
from tester.report.failures.find_run import KeptRun, find_run
from tester.report.failures.logs import show_logs
from tester.report.failures.timeline_command import show_timeline

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    app.command("failures")(failures_command)
    for name, verb, function in (
        ("timeline", "shown", timeline_command),
        ("export", "written", export_command),
        ("logs", "shown", logs_command),
    ):
        app.command(name, epilog=f"Exit codes: 0 {verb}, 2 a usage error, 3 a harness error.")(function)


def _with_failures(folder: Path) -> Path:
    """Returns the nearest folder, from `folder` upwards, that holds kept failures, or else `folder` itself."""
    above = [folder, *folder.absolute().parents]
    return next((path for path in above if (path / failures.FOLDER).is_dir()), folder)


def _finite(seconds: float | None) -> float | None:
    if seconds is not None and not math.isfinite(seconds):
        raise UsageError(f"{seconds} is not a time; write seconds, such as 0.45")
    return seconds


RunName = Annotated[
    str | None,
    typer.Argument(
        help="A kept failure's name or folder, a test (its latest failure), or a journal (pytest --journal).",
        show_default="the latest failure",
    ),
]
KeptSeed = Annotated[
    str | None, typer.Option("--seed", help="The seed of the test's failure.", show_default="the latest")
]
Root = Annotated[Path, typer.Option(help="The folder that pytest ran in, or one below it.", callback=_with_failures)]
Start = Annotated[
    float | None,
    typer.Option("--from", help="Begin at this time, in seconds of the run.", show_default=False, callback=_finite),
]
End = Annotated[
    float | None,
    typer.Option("--to", help="End at this time, in seconds of the run.", show_default=False, callback=_finite),
]


def _opened(run: str | None, seed: str | None, root: Path) -> tuple[Console, Console, KeptRun]:
    """Returns consoles for stdout and stderr, and the run with that name. Warns if the run's code has changed."""
    if seed is not None and run is None:
        raise UsageError("--seed needs a test; name it first, as in: test_many_elections --seed 2")
    found = find_run(run if seed is None else f"{run}-seed-{parse_seed(seed)}", root)
    err = Console(stderr=True, highlight=False)
    found.warn_of_changes(err)
    return Console(highlight=False), err, found


def failures_command(root: Root = Path()) -> None:
    """List the kept failures, grouped by kind.

    Names the timeline and the replay command of the latest run of each kind.
    """
    console = Console(highlight=False)
    found = failures.kept(root)
    if not found:
        console.print(f"no failing run is kept in {root / failures.FOLDER}")
        return
    runs = [
        failure_kinds.FailedRun(kept.failure.test, kept.failure.seed_text, kept.failure.verdict, kept) for kept in found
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
    if len(found) > 1:
        console.print(Text(f"all runs: {root / failures.FOLDER / 'index.html'}"), soft_wrap=True)
    raise typer.Exit(1)


def timeline_command(
    run: RunName = None,
    seed: KeptSeed = None,
    full: Annotated[
        bool, typer.Option("--full", help="Show everything: also heartbeats, replies, saves and lost messages.")
    ] = False,
    start: Start = None,
    end: End = None,
    server: Annotated[
        list[str] | None,
        typer.Option(
            help="Show only what this server (or clerk: c0) did or received. May be repeated.", show_default=False
        ),
    ] = None,
    html: Annotated[
        Path | None,
        typer.Option(help="Write the whole run as an HTML page into this file instead.", show_default=False),
    ] = None,
    watch: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME",
            help="List the changes of this field of your code instead, with their lines. May be repeated.",
            show_default=False,
        ),
    ] = None,
    root: Root = Path(),
) -> None:
    """Show the events of a run, with a column for each server.

    By default, shows the events that matter near the failure, in at most 60
    lines; rows marked * concern what the verdict names. With --from, --to or
    --full, shows every event in that time.

    For example: tester timeline test_many_elections --seed 2 --from 0.4
    """
    opened = _opened(run, seed, root)
    show_timeline(*opened, full=full, start=start, end=end, servers=server or (), html=html, watched=watch or ())


def export_command(
    run: RunName = None,
    seed: KeptSeed = None,
    file_format: Annotated[
        str, typer.Option("--format", help="jsonl: every event; perfetto: a trace for ui.perfetto.dev.")
    ] = "jsonl",
    out: Annotated[
        str | None, typer.Option(help="The file to write; - writes to stdout.", show_default="beside the journal")
    ] = None,
    root: Root = Path(),
) -> None:
    """Write a run as JSON Lines, or as a Perfetto trace.

    docs/journal.md describes the lines of the jsonl format.

    For example: tester export test_many_elections --seed 2 --format perfetto
    """
    export(*_opened(run, seed, root), file_format=file_format, out=out)


def logs_command(
    run: RunName = None,
    seed: KeptSeed = None,
    server: Annotated[
        list[str] | None, typer.Option(help="Only this server (or clerk: c0). May be repeated.", show_default=False)
    ] = None,
    topic: Annotated[
        list[str] | None,
        typer.Option(
            help="Only annotations with this topic; print: printed lines. May be repeated.", show_default=False
        ),
    ] = None,
    grep: Annotated[
        str | None, typer.Option(metavar="REGEX", help="Only lines whose text matches.", show_default=False)
    ] = None,
    start: Start = None,
    end: End = None,
    columns: Annotated[
        bool, typer.Option("--columns", help="A column for each server, if the terminal has 80 columns or more.")
    ] = False,
    topics: Annotated[
        bool, typer.Option("--topics", help="List only the topics, with their numbers of lines.")
    ] = False,
    root: Root = Path(),
) -> None:
    """Show what servers printed, logged and annotated in a run.

    An annotation begins with its topic, as in \\[election]; a printed line with
    its thread; a problem that the lab diagnosed with an exclamation mark.

    For example: tester logs test_many_elections --seed 2 --topic election
    """
    show_logs(
        *_opened(run, seed, root),
        servers=server or (),
        topics=topic or (),
        grep=grep,
        start=start,
        end=end,
        columns=columns,
        list_topics=topics,
    )
