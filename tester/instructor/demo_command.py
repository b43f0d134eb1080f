"""`tester demo`: tests the reference under many seeds, then catches a broken Raft and replays its failure."""

from __future__ import annotations

import os
import shlex
import shutil
import xml.etree.ElementTree as ElementTree
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer
from rich.console import Console
from rich.text import Text

from labrpc.errors import HarnessError, UsageError
from tester.attempts.pytest_command import run_pytest
from tester.attempts.worker_count import worker_count
from tester.material import LABS, material_root
from tester.run import reference_root

if TYPE_CHECKING:
    from tester.instructor.mutants import Mutant

__all__ = ["register"]

_BROKEN_RUNS = 50

_FOLDER = Path(".raftlab") / "demo"
"""Kept, so that users can replay what is shown."""


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command("demo")(demo)


def demo(
    runs: Annotated[int, typer.Option(min=1, help="Runs of each test on the reference.")] = 50,
    mutant: Annotated[
        str, typer.Option(help="The broken Raft to catch: a file's name in tests/mutants.")
    ] = "double-vote",
) -> None:
    """Run part 2A under many seeds, then catch a broken Raft, name its mistake, and replay it."""
    raise typer.Exit(_demonstrate(Console(highlight=False), runs, mutant))


def _demonstrate(console: Console, runs: int, mutant_name: str) -> int:
    """Returns 0 if the reference passed and the broken Raft was caught and replayed, else 1."""
    from rich.syntax import Syntax

    root, material = reference_root().resolve(), material_root()
    here = root if material == root else Path.cwd()  # where the commands that are shown can be repeated
    labs = os.path.relpath(material / LABS, here)
    mutant = _mutant(material, mutant_name)
    solution, reference = _prepare(mutant, root, here)
    workers = str(min(worker_count(), 8))

    _title(console, f"1. Part 2A on the reference Raft, each test under {runs} seeds")
    if _pytest(console, here, [labs, "-m", "2A", "--runs", str(runs), "-n", workers, "-q", *reference]) != 0:
        console.print(Text("the reference failed: please report this bug, with the seed above", style="bold red"))
        return 1

    _title(console, f"2. A Raft that {mutant.title}")
    console.print(Text(f"“{mutant.misconception}” ({mutant.section} says otherwise)"))
    console.print(Syntax(mutant.difference(root), "diff", background_color="default", word_wrap=True))
    broken = ["-m", "2A", "--runs", str(_BROKEN_RUNS), "-n", "0", "-x", "-q", "--solution", str(solution)]
    results = _FOLDER / "results.xml"
    if _pytest(console, here, [labs, *broken, f"--junitxml={results}"]) != 1:
        console.print(Text(f"{mutant.name} was not caught, which is a bug in the tests", style="bold red"))
        return 1
    test, seed, journal_hash = _failure(here / results)

    _title(console, "3. The same seed gives the same failure, event for event")
    replay = [f"{labs}/test_2a_election.py::{test}", "--seed", seed, "--solution", str(solution), "-q"]
    if _pytest(console, here, [*replay, f"--junitxml={results}"]) != 1:
        console.print(Text("the replay did not fail: the run is not deterministic", style="bold red"))
        return 1
    _, _, replayed_hash = _failure(here / results)
    console.print()
    if replayed_hash != journal_hash:
        console.print(Text(f"journal hashes differ: {journal_hash} and {replayed_hash}", style="bold red"))
        return 1
    console.print(Text(f"Caught, named and replayed: {test} under seed {seed}.", style="bold green"))
    console.print(Text(f"Both runs have the journal hash {journal_hash}.", style="bold green"))
    return 0


def _prepare(mutant: Mutant, root: Path, here: Path) -> tuple[Path, list[str]]:
    """Writes the broken Raft below `here`; returns its folder, and the options that have pytest test the reference.

    Raises:
        UsageError: `here` cannot be written.
    """
    from tester.instructor.planted_changes import ChangedSolution

    shutil.rmtree(here / _FOLDER, ignore_errors=True)
    try:
        mutant.plant(root, here / _FOLDER / mutant.name)
        if here == root:
            return _FOLDER / mutant.name, []
        ChangedSolution("the reference", root, design="").write(here / _FOLDER / "reference")
    except OSError as error:
        raise UsageError(f"cannot write into {here / _FOLDER}: {error.strerror or error}") from None
    return _FOLDER / mutant.name, ["--solution", str(_FOLDER / "reference")]


def _mutant(root: Path, name: str) -> Mutant:
    from tester.instructor import mutants

    known = {mutant.name: mutant for mutant in mutants.load_all(root / mutants.FOLDER) if mutant.part == "2A"}
    if name not in known:
        raise UsageError(f"there is no mutant {name} of part 2A; there are {', '.join(known)}")
    return known[name]


def _title(console: Console, text: str) -> None:
    from rich.rule import Rule

    console.print()
    console.print(Rule(Text(text, style="bold cyan"), align="left"))


def _pytest(console: Console, root: Path, arguments: list[str]) -> int:
    console.print(Text("$ pytest " + shlex.join(arguments), style="dim"), soft_wrap=True)
    colour = "yes" if console.is_terminal and not console.no_color else "no"
    return run_pytest([*arguments, f"--color={colour}"], folder=root)


def _failure(results: Path) -> tuple[str, str, str]:
    """(test, seed, journal hash) of the first failure in a JUnit file."""
    for case in ElementTree.parse(results).iter("testcase"):
        if case.find("failure") is not None:
            properties = {entry.get("name"): entry.get("value") or "" for entry in case.iter("property")}
            name = (case.get("name") or "").partition("[")[0]
            return name, properties.get("seed", ""), properties.get("journal_hash", "")
    raise HarnessError(f"pytest failed, but {results} names no failed test")
