"""The command-line options that the tools `mutants` and `false_alarms` share."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated

import typer

from labrpc.base.output_paths import DASH_HELP, STDOUT, output_path
from labrpc.errors import UsageError
from labrpc.simulation.disturbance import check_schedule
from tester.clusters.run import Options
from tester.parts import PARTS

Runs = Annotated[
    int,
    typer.Option(min=1, help="How many times to run each test. The runs use the seeds 1, 2, 3 and so on.", metavar="N"),
]
Workers = Annotated[int, typer.Option("--workers", "-n", min=1, help="The number of worker processes.", metavar="N")]
Fresh = Annotated[bool, typer.Option("--fresh", help="Ignore cached results and run every test again.")]
Page = Annotated[
    Path | None,
    typer.Option(
        parser=output_path, help=f"Write the results to this file as a Markdown page. {DASH_HELP}", show_default=False
    ),
]
Schedule = Annotated[
    str,
    typer.Option(
        help="How the simulator interrupts threads and disturbs the disks and the network. uniform pauses threads at "
        "random intervals. swarm switches each kind of disturbance on or off at random. pct runs threads by random "
        "priorities. mix lets the seed choose one of these three. none never interrupts a thread."
    ),
]


def check_arguments(parts: Sequence[str], schedule: str, *files: Path | None) -> None:
    """Checks arguments before anything runs.

    Raises:
        UsageError: there is no such part or schedule, or a file cannot be written.
    """
    check_schedule(schedule)
    for part in parts:
        if part not in PARTS:
            raise UsageError(f"there is no part {part}; there are {', '.join(PARTS)}")
    for file in files:
        if file is None or file == STDOUT:
            continue
        if not file.parent.is_dir():
            raise UsageError(f"{file} cannot be written: {file.parent} is not a folder")
        if file.is_dir() or not os.access(file if file.exists() else file.parent, os.W_OK):
            raise UsageError(f"{file} cannot be written: it is a folder, or write-protected")


def command_words(tool: str, names: Sequence[str], parts: Sequence[str], runs: int, schedule: str) -> list[str]:
    """Returns the words of a command such as `python -m tests.tools.mutants double-vote --part 2A --runs 20`."""
    return [
        *("python", "-m", f"tests.tools.{tool}", *names),
        *(word for part in parts for word in ("--part", part)),
        *("--runs", str(runs)),
        *(("--schedule", schedule) if schedule != Options.schedule else ()),
    ]
