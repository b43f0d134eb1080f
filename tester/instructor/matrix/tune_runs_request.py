"""The arguments, options and help of `tester tune-runs`."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer

from tester.instructor.matrix.mutants_request import Folder, Workers

__all__ = ["TuneRunsRequest"]


@dataclass(frozen=True)
class TuneRunsRequest:
    """Compute from the mutants how often to run each test.

    A hash of their names splits the mutants in two. One half shows how often
    each test fails, and the sandboxed reference what a run costs. Each further
    run goes to the test where it catches most for its CPU time. The other half,
    under other seeds, then shows what these runs catch.

    Every test starts with 3 runs, or 5 in parts 1, 5 and 6. Few mutants are hard
    to catch, so every test is also credited with unseen mistakes. CPU times
    vary, so two tunings differ a little. The command needs a clone.

    All parts take about 40 CPU minutes. Results are kept in .raftlab/mutants:
    stop with Ctrl-C, and the same command continues from there.

    For example: tester tune-runs --out tester/course/rules/tuned-ours.toml
    writes the table for runs = "tuned-ours" in course.toml.
    """

    part: Annotated[list[str] | None, typer.Option(help="Only this part. May be repeated.", show_default=False)] = None
    share: Annotated[
        float,
        typer.Option(min=0.15, max=1, help="The CPU time to spend, as a share of that of 20 runs of each test."),
    ] = 0.26
    workers: Workers = 2
    out: Annotated[Path | None, typer.Option(help="Write the table into this new file.", show_default=False)] = None
    folder: Folder = None
