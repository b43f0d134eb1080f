"""The command `tester hunt`: checks its arguments, finds the tests, and runs the hunt under pytest."""

from __future__ import annotations

import math
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated

import msgspec
import typer
from rich.console import Console

from labrpc.base.systems import demand_fork
from labrpc.errors import HarnessError, UsageError
from tester.base.course_parts import use_nearest_course
from tester.base.material import IS_SIMULATOR, SIMULATOR_ONLY
from tester.clusters.run import Options, parse_seed
from tester.commands.dialogues.command import RAFT_PARTS
from tester.commands.options import AllowUnsandboxed, Solution
from tester.engine.find_test import find_test, own_test_files
from tester.engine.graded import graded_parts, graded_tests
from tester.engine.nearest_code import nearest_code
from tester.engine.pytest_command import run_pytest
from tester.engine.sandboxed import confined
from tester.engine.shrinking.delta_debugging import parse_budget
from tester.parts import NAME, PACKAGES, PARTS, packages_of


class HuntRequest(msgspec.Struct):
    """The settings that the command passes to its pytest plugin (plugin.py), in addition to pytest's options."""

    seconds: float
    processes: int
    skips_unwritten: bool
    most_faults: int | None
    watches: bool
    has_dialogues: bool = False


def register(app: typer.Typer) -> None:
    app.command(
        "hunt",
        epilog="Exit codes: 0 if no run failed, 1 if a run failed, 2 for a usage error or if no run reached a "
        "result, and 3 for an internal error of raftlab.",
    )(hunt)


def hunt(
    where: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="PART",
            help="The tests to run. Give parts (such as 2B), names of tests, or test files. To choose one test in a "
            "file, write FILE::TEST.",
            show_default="all parts that you have implemented, or the tests of your own project",
        ),
    ] = None,
    solution: Solution = None,
    seconds: Annotated[
        float, typer.Option(help="How long to search, in seconds. This counts the CPU time of all processes together.")
    ] = 60,
    seed: Annotated[
        str | None, typer.Option(help="The first random seed to try.", show_default="chosen at random")
    ] = None,
    processes: Annotated[int, typer.Option("-n", metavar="N", help="Search in N parallel processes.")] = 1,
    exhaustive: Annotated[
        int | None,
        typer.Option(
            metavar="K",
            help="Instead of choosing faults at random, try every combination of up to K faults. To keep this "
            "feasible, each storm is replaced with a small scenario, such as one election.",
            show_default=False,
        ),
    ] = None,
    watch: Annotated[
        bool,
        typer.Option(
            help="Report violations of the invariants in Figure 2 of the Raft paper, such as a term that decreases. "
            "The hunt then uses extra runs to try to turn each violation into a test failure."
        ),
    ] = True,
    dialogues: Annotated[
        bool,
        typer.Option(
            help="In parts 2A to 2D, begin by testing one server alone, with the tester playing its peers (see "
            "tester dialogues --help)."
        ),
    ] = True,
    shrink: Annotated[bool, typer.Option(help="Reduce the failing run to the few faults that it needs.")] = True,
    budget: Annotated[
        str,
        typer.Option(
            help="How much effort to spend on reducing the failing run. Give a CPU time (60s) or a number of runs "
            "(200runs)."
        ),
    ] = "60s",
    allow_unsandboxed: AllowUnsandboxed = False,
) -> None:
    """Try many random seeds to find a run that fails.

    A seed is the number that decides all random events of a run, so a rare bug
    appears only with some seeds. This command searches for such a seed. The
    search, called a hunt, spends most of its time on storms, which are tests that
    inject random faults. It spends the remaining time on the other tests.

    When a run fails, the hunt reduces the run to the few faults that cause the
    failure, and prints a report. If no run fails, the hunt lists the lines of
    your code that never ran.

    For example:

      tester hunt 2B 2C --seconds 120 -n 4
    """
    if not 0 < seconds < math.inf:
        raise UsageError(f"--seconds {seconds:g} is not a valid duration; give a number above 0")
    if exhaustive is not None and exhaustive < 0:
        raise UsageError(f"--exhaustive {exhaustive} is not a number of faults; give 0 or more")
    if processes < 1:
        raise UsageError(f"-n {processes} is not a number of processes; give 1 or more")
    if processes > 1:
        demand_fork("-n", "start several hunts with different --seed")
    parse_budget(budget)
    options = Options(solution=solution)
    use_nearest_course([Path()])
    options = confined(options, allow_unsandboxed=allow_unsandboxed, unable="`tester hunt`")
    tests = [test for name in where for test in _tests_named(name)] if where else _all_tests(options)
    console = Console()
    request = HuntRequest(seconds, processes, skips_unwritten=not where, most_faults=exhaustive, watches=watch)
    names_parts = not where or any(name.upper() in RAFT_PARTS for name in where)
    request.has_dialogues = dialogues and names_parts and exhaustive is None
    colour = "yes" if console.is_terminal and not console.no_color else "no"
    arguments = [*dict.fromkeys(tests), f"--hunt={msgspec.json.encode(request).decode()}", "--shrink-budget", budget]
    arguments += ["-p", "raftlab.plain_imports", "-p", "tester.commands.hunt.plugin", "-p", "no:xdist"]
    arguments += ["-qq", "--no-header", f"--color={colour}"]
    if shrink:
        arguments.append("--shrink")
    if seed is not None:
        arguments += ["--seed", str(parse_seed(seed))]
    if solution is not None:
        arguments += ["--solution", str(solution)]
    if options.allow_unsandboxed:
        arguments.append("--allow-unsandboxed")
    code = run_pytest(arguments)
    if code == 3:
        raise HarnessError(
            "a test or raftlab itself had an internal error, which is not a failure of your solution; see the output "
            "above"
        )
    raise typer.Exit(min(code, 2))


def _tests_named(name: str) -> list[str]:
    """Converts one command-line argument (a part, a file or a test) into pytest paths or node IDs."""
    if NAME.fullmatch(name.upper()):
        if name.upper() not in PARTS:
            raise UsageError(f"part {name} is not one of {', '.join(PARTS)}")
        return _tests_of([name.upper()])
    if os.path.exists(name):
        return [name]
    if not name.partition("[")[0].isidentifier() and "::" not in name:
        raise UsageError(f"{name} is not a part, a test or a file; the parts are {', '.join(PARTS)}")
    return [find_test(name)]


def _all_tests(options: Options) -> list[str]:
    """Returns the graded tests of all parts whose packages exist. Without a solution, returns the project's tests."""
    root = options.solution or nearest_code(Path(), ())
    if root is None:
        if own := own_test_files():
            return list(map(str, own))
        raise UsageError(
            "there is no solution here, and no test of your own servers; name a test file, or pass --solution DIR"
        )
    present = {file.partition("/")[0] for file in Options(solution=root).bundle().files.values()}
    parts = [part for part in graded_parts() if present.issuperset(packages_of(part))]
    if not parts:
        if IS_SIMULATOR:
            raise UsageError(f"there are no graded tests for {root}: {SIMULATOR_ONLY}")
        raise UsageError(f"{root} lacks the packages for any part; expected folders such as {', '.join(PACKAGES)}")
    return _tests_of(parts)


def _tests_of(parts: Sequence[str]) -> list[str]:
    return [test.node_id for part in parts for test in graded_tests(part)]
