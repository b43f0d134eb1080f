"""The arguments, options and help of `tester false-alarms`."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer

from tester.clusters.run import Options
from tester.instructor.matrix.mutants_request import Fresh, Page, Runs, Schedule, Workers

__all__ = ["FalseAlarmsRequest"]


@dataclass(frozen=True)
class FalseAlarmsRequest:
    """Check that the graded tests pass on correct solutions.

    One of them is the reference, the others are in tests/correct. A failing run
    shows a mistake in that solution, or a test or rule that demands too much.

    Results are kept in .raftlab/false-alarms, and count until the code changes:
    stop with Ctrl-C, and the same command continues from there. The table and the
    page show all kept results.

    --record FILE also keeps them in a small file that you can commit, or take to
    another machine. A change of the simulator or the judge voids all its runs; a
    change of a solution or of one part's tests voids only theirs. The file is
    copied to .raftlab/false-alarms before void runs are removed from it.

    For example: tester false-alarms batching --part 2B --runs 100
    """

    names: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="NAME", help="The designs to test: reference, or folders in tests/correct.", show_default="all"
        ),
    ] = None
    part: Annotated[
        list[str] | None, typer.Option(help="Only the tests of this part. May be repeated.", show_default=False)
    ] = None
    runs: Runs = 20
    workers: Workers = 2
    fresh: Fresh = False
    out: Page = None
    record: Annotated[
        Path | None,
        typer.Option(help="Skip the runs that this file records, and add the new ones.", show_default=False),
    ] = None
    schedule: Schedule = Options.schedule
    carry_over: Annotated[
        bool,
        typer.Option(
            "--carry-over",
            help="Keep the record's passed runs although the judge has changed. Only for a change that makes "
            "the judge more lenient and does nothing else. The page says how many runs were kept.",
        ),
    ] = False
