"""The arguments, options and help of `tester mutants`."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer

from labrpc.simulation.disturbance import SCHEDULES
from tester.clusters.run import Options

__all__ = ["Folder", "Fresh", "MutantsRequest", "Page", "Runs", "Schedule", "Workers"]

# Options that other commands have, too.
Runs = Annotated[int, typer.Option(min=1, help="Runs of each test, under the seeds 1, 2, 3, …")]
Workers = Annotated[int, typer.Option("--workers", "-n", min=1, help="Worker processes.")]
Fresh = Annotated[bool, typer.Option("--fresh", help="Repeat runs whose results are known.")]
Page = Annotated[Path | None, typer.Option(help="Write a page (Markdown) into this file.", show_default=False)]
Folder = Annotated[Path | None, typer.Option(help="The folder that holds the mutants.", show_default="tests/mutants")]
Schedule = Annotated[str, typer.Option(help=f"{', '.join(SCHEDULES)}.")]


@dataclass(frozen=True)
class MutantsRequest:
    """Measure which graded tests catch which mutants.

    A mutant is a copy of the reference with one mistake. The tests of its part
    run on it: all under seed 1, then all under seed 2, and so on, until one
    fails. A mutant that survives shows a gap in the tests. The report of the
    first failure is measured: whether it cites a changed line, how many lines it
    has, and how many functions it cites.

    Results are kept in .raftlab/mutants, and count until the mutant or the code
    changes: stop with Ctrl-C, and the same command continues from there.

    For example: tester mutants double-vote --runs 40 --full
    shows which tests of part 2A catch a Raft that votes twice in a term, and
    under how many of 40 seeds.
    """

    names: Annotated[
        list[str] | None,
        typer.Argument(metavar="NAME", help="The mutants to test: files in tests/mutants.", show_default="all"),
    ] = None
    part: Annotated[
        list[str] | None, typer.Option(help="Only the mutants of this part. May be repeated.", show_default=False)
    ] = None
    runs: Runs = 20
    workers: Workers = 2
    full: Annotated[
        bool, typer.Option("--full", help="Continue after the first failure, to count failing seeds and tests.")
    ] = False
    all_parts: Annotated[bool, typer.Option("--all-parts", help="Also run the tests of the other parts.")] = False
    fresh: Fresh = False
    as_json: Annotated[
        Path | None, typer.Option("--json", help="Write all results into this file.", show_default=False)
    ] = None
    out: Page = None
    folder: Folder = None
    schedule: Schedule = Options.schedule
    schedules: Annotated[
        bool, typer.Option("--schedules", help="Repeat everything under the other schedules, and compare them.")
    ] = False
    no_reports: Annotated[bool, typer.Option("--no-reports", help="Do not measure the reports.")] = False
