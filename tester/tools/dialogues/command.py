"""The command `tester dialogues`."""

from __future__ import annotations

import secrets
from pathlib import Path
from typing import Annotated

import typer

from labrpc.errors import UsageError
from tester.clusters.run import Options, parse_seed
from tester.engine.nearest_code import nearest_code
from tester.tools.dialogues.report import report
from tester.tools.dialogues.search import Search
from tester.tools.shrink.command import Solution

__all__ = ["RAFT_PARTS", "RUNS", "dialogues", "register"]

RAFT_PARTS = ("2A", "2B", "2C", "2D")

RUNS = 200


def register(app: typer.Typer) -> None:
    epilog = "Exit codes: 0 nothing found, 1 a finding, 2 nothing checked or a usage error, 3 a harness error."
    app.command("dialogues", epilog=epilog)(dialogues)


def dialogues(
    part: Annotated[str, typer.Argument(help="2A: elections; 2B adds entries, 2C restarts, 2D snapshots.")] = "2D",
    solution: Solution = None,
    seed: Annotated[str | None, typer.Option(help="The first seed.", show_default="a fresh one")] = None,
    runs: Annotated[int, typer.Option(help="How many dialogues to play.")] = RUNS,
    shrink: Annotated[bool, typer.Option(help="Shrink the finding.")] = True,
) -> None:
    """Check one Raft server against Figures 2 and 13.

    Plays all its peers, and checks what it replies, requests and applies. Leaves
    out what you have not written yet: request_vote alone is enough.

    For example: tester dialogues 2A
    """
    if part.upper() not in RAFT_PARTS:
        raise UsageError(f"part {part} has no dialogues; name one of {', '.join(RAFT_PARTS)}")
    if runs < 1:
        raise UsageError(f"--runs {runs} is not a number of dialogues; give 1 or more")
    first = secrets.randbits(32) if seed is None else parse_seed(seed)
    search = Search(Options(solution=solution or nearest_code(Path(), ())), part.upper())
    finding = search.find(first, runs)
    typer.echo(report(search, finding, shrinks=shrink))
    raise typer.Exit(1 if finding else 0 if search.exchanges else 2)
