"""The command `tester shrink`: shrinks the failing run of one test under one seed."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console
from rich.text import Text

from labrpc.errors import HarnessError, UsageError
from tester.clusters.run import Options, Plan, parse_seed
from tester.commands.options import AllowUnsandboxed, IgnoreRisks, Solution, Test
from tester.engine.find_test import file_name_of, find_test
from tester.engine.pytest_command import run_pytest
from tester.engine.run_spec import RunSpec
from tester.engine.sandboxed import confined
from tester.engine.shrinking.delta_debugging import parse_budget

_CRASHED = 3
_NOT_FOUND = (4, 5)
"""pytest's exit codes for a test that does not exist."""


def register(app: typer.Typer) -> None:
    app.command(
        "shrink",
        epilog="Exit codes: 0 if the run was reduced, 1 if it fails but could not be reduced, 2 for a usage error, "
        "and 3 for an internal error of raftlab.",
    )(shrink)


def shrink(
    test: Test,
    seed: Annotated[str, typer.Option(help="The seed of the failing run.", show_default=False)],
    solution: Solution = None,
    budget: Annotated[
        str,
        typer.Option(
            help="How much effort to spend on reducing the run. Give a CPU time (60s or 2m) or a number of runs "
            "(200runs)."
        ),
    ] = "60s",
    schedule: Annotated[
        str, typer.Option(help="If you passed --schedule to pytest for the failing run, pass the same value here.")
    ] = Options.schedule,
    race: Annotated[bool, typer.Option("--race", help="Detect data races, and fail the run if there is one.")] = False,
    ignore_risks: IgnoreRisks = False,
    allow_unsandboxed: AllowUnsandboxed = False,
) -> None:
    """Reduce a failing run to the few faults that it needs.

    A failing run usually contains many faults that have nothing to do with the
    bug. This command repeats the run many times, and each time leaves out some of
    the faults and scheduling decisions. Whenever such a smaller run still fails
    in the same way, the command continues from that run.

    Finally, the command explains the smallest run step by step. It saves that run
    in .raftlab/shrunk so that you can repeat it with pytest --shrunk.

    For example:

      tester shrink test_many_elections --seed 2
    """
    console = Console(highlight=False)
    number = parse_seed(seed)
    parse_budget(budget)
    test = find_test(test)
    options = Options(solution=solution, schedule=schedule, races="fail" if race else "off", keeps_last_output=True)
    options = confined(options, allow_unsandboxed=allow_unsandboxed, unable="`tester shrink`")
    spec = RunSpec(test, number, options, Plan(waives_risks=ignore_risks))
    command = [*spec.arguments(), "--shrink", "--shrink-budget", budget, "-q"]
    name = file_name_of(test)
    file = Path(".raftlab") / "shrunk" / f"{name}-{number}.json"
    before = _changed_at(file)
    colour = "yes" if console.is_terminal and not console.no_color else "no"
    try:
        code = run_pytest([*command, f"--color={colour}"])
    except KeyboardInterrupt:
        if _changed_at(file) == before:
            raise
        code = 1  # the run fails, and the smallest one that was found by then is kept
    if code == _CRASHED:
        raise HarnessError("pytest ended with an internal error, which is shown above")
    if _changed_at(file) != before:
        console.print(Text(f"the shrunk run is in {file}; to repeat it, use the replay command above"), soft_wrap=True)
        return
    if code == 0:
        raise UsageError(f"{name} does not fail with seed {number}: there is nothing to shrink")
    if code in _NOT_FOUND:
        raise UsageError(f"there is no test {test}; see pytest's output above")
    if code != 1:
        raise UsageError(f"pytest ended with exit code {code}; see its output above")
    raise typer.Exit(1)


def _changed_at(file: Path) -> int:
    return file.stat().st_mtime_ns if file.exists() else 0
