"""The command `tester dialogues`."""

from __future__ import annotations

import secrets
from pathlib import Path
from typing import Annotated

import typer

from labrpc.errors import UsageError
from tester.clusters.run import Options, parse_seed
from tester.commands.dialogues.report import report
from tester.commands.dialogues.search import Search
from tester.commands.options import AllowUnsandboxed, Solution
from tester.engine.nearest_code import nearest_code
from tester.engine.sandboxed import confined

RAFT_PARTS = ("2A", "2B", "2C", "2D")

RUNS = 200


def register(app: typer.Typer) -> None:
    epilog = (
        "Exit codes: 0 if no mistake was found, 1 if one was found, 2 for a usage error or if nothing could "
        "be checked, and 3 for an internal error of raftlab."
    )
    app.command("dialogues", epilog=epilog)(dialogues)


def dialogues(
    part: Annotated[
        str,
        typer.Argument(
            help="The part to test. 2A covers elections, 2B adds log entries, 2C adds restarts, and 2D adds snapshots."
        ),
    ] = "2D",
    solution: Solution = None,
    seed: Annotated[
        str | None,
        typer.Option(
            help="The seed of the first dialogue. A seed is the number that decides all random choices.",
            show_default="chosen at random",
        ),
    ] = None,
    runs: Annotated[int, typer.Option(help="How many dialogues to run.")] = RUNS,
    shrink: Annotated[
        bool, typer.Option(help="Reduce a failing dialogue to the few messages that cause the failure.")
    ] = True,
    allow_unsandboxed: AllowUnsandboxed = False,
) -> None:
    """Test one Raft server by playing the part of its peers.

    In a dialogue, the tester runs just one of your servers and sends it messages.
    The tester checks that the server's replies, requests and applied commands
    follow Figures 2 and 13 of the Raft paper.

    Dialogues skip whatever you have not written yet, so you can use them as soon
    as you have written request_vote.

    For example:

      tester dialogues 2A
    """
    if part.upper() not in RAFT_PARTS:
        raise UsageError(f"part {part} has no dialogues; name one of {', '.join(RAFT_PARTS)}")
    if runs < 1:
        raise UsageError(f"--runs {runs} is not a number of dialogues; give 1 or more")
    first = secrets.randbits(32) if seed is None else parse_seed(seed)
    options = Options(solution=solution or nearest_code(Path(), ()))
    search = Search(confined(options, allow_unsandboxed=allow_unsandboxed, unable="`tester dialogues`"), part.upper())
    finding = search.find(first, runs)
    typer.echo(report(search, finding, shrinks=shrink))
    raise typer.Exit(1 if finding or search.advice else 0 if search.exchanges else 2)
