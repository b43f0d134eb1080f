"""`tester demo`: tests the reference under a few seeds, then catches a broken Raft and replays its failure."""

from __future__ import annotations

import shutil
import tempfile
import xml.etree.ElementTree as ElementTree
from pathlib import Path
from typing import Annotated, NamedTuple

import typer
from rich.console import Console
from rich.text import Text

from labrpc.compiler.disk_cache import cache_folder
from labrpc.errors import HarnessError, UsageError
from tester.base.material import LABS, material_root
from tester.base.shell_words import command_line, readable
from tester.clusters.run import reference_root
from tester.course.commands import say
from tester.engine.pytest_command import run_pytest
from tester.engine.worker_count import worker_count
from tester.instructor.samples import mutants
from tester.instructor.samples.mutants import Mutant

_FIRST_SEED = 4
"""With this seed, the default mutant fails early, and its diagram is short. The README shows that run."""

_BROKEN_RUNS = 50
_MOST_WORKERS = 8
"""The limit on the default number of workers. Starting more workers would take longer than the runs themselves."""

_FOLDER = Path(".raftlab") / "demo"

_WHY_NO_CODE = (
    "A report usually also shows the lines of code that led to the failure. This one does not, because the saved run "
    "would then put nearly the whole reference solution into this folder. To see the code, run `make demo` in a clone "
    "of raftlab."
)


class _Failure(NamedTuple):
    test: str
    seed: str
    journal_hash: str


def register(app: typer.Typer) -> None:
    app.command("demo")(demo)


def demo(
    runs: Annotated[
        int, typer.Option(min=1, help="How many times to run each test on the correct Raft.", metavar="N")
    ] = 3,
    mutant: Annotated[
        str,
        typer.Option(
            help="The bug to put into the broken Raft. Each file in tests/mutants describes one bug. Give the name of "
            "such a file, without .toml. The bug must belong to part 2A."
        ),
    ] = "vote-taken-back-when-the-leader-speaks",
    workers: Annotated[
        int | None,
        typer.Option(
            "--workers",
            "-n",
            min=0,
            help="The number of worker processes.",
            metavar="N",
            show_default="one per core, up to 8",
        ),
    ] = None,
) -> None:
    """Test a correct Raft, then catch and explain a broken one.

    The demo first runs the tests of part 2A on the reference solution. It then
    runs the same tests on a Raft with a deliberate bug, and shows the report of
    the failure. Finally, it repeats the failing run to show that the same seed
    produces the same failure.
    """
    chosen = min(worker_count(), _MOST_WORKERS) if workers is None else workers
    raise typer.Exit(_demonstrate(Console(highlight=False), runs, mutant, chosen))


def _demonstrate(console: Console, runs: int, mutant_name: str, workers: int) -> int:
    """Returns 0 if the reference passed and the broken Raft was caught and replayed, else 1."""
    from rich.syntax import Syntax

    root, material = reference_root().resolve(), material_root()
    here = root if material == root else Path.cwd()  # the folder in which the printed commands can be repeated
    tests = readable(material / LABS / "test_2a_election.py", here)
    mutant = _mutant(material, mutant_name)
    broken = ["--solution", str(_plant(mutant, root, here))]
    if here != root:
        broken.append("--no-recording")  # a saved recording contains the source: nearly the reference
    reference = [] if here == root else ["--solution", str(root)]
    seeded = [tests, "-q", "--seed", str(_FIRST_SEED)]

    _title(console, f"1. Part 2A on the reference Raft, each test with {runs} {'seeds' if runs > 1 else 'seed'}")
    spread = ["--runs", str(runs), "-n", str(workers if workers > 1 else 0)]
    if _pytest(console, here, [*seeded, *spread, *reference]) != 0:
        return _give_up(console, "the reference solution failed: please report this bug, with the seed above")

    _title(console, f"2. A Raft that {mutant.title}")
    console.print(Text(f"“{mutant.misconception}” ({mutant.section} says otherwise)"))
    console.print(Syntax(mutant.difference(root), "diff", background_color="default", word_wrap=True))
    caught = _failure(console, here, [*seeded, "--runs", str(_BROKEN_RUNS), "-n", "0", "-x", *broken])
    if caught is None:
        return _give_up(console, f"the mutant {mutant.name} was not caught, which is a bug in the tests")
    if here != root:
        console.print(Text(f"\n{_WHY_NO_CODE}"))

    _title(console, "3. The same seed gives the same failure, event for event")
    replay = [f"{tests}::{caught.test}", "-q", "--seed", caught.seed, "--tb=no", *broken]
    replayed = _failure(console, here, replay)
    if replayed != caught:
        return _give_up(console, f"the run is not deterministic: first {caught}, then {replayed or 'no failure'}")
    console.print()
    console.print(Text(f"The bug was caught and replayed: {caught.test} with seed {caught.seed}.", style="bold green"))
    console.print(
        Text(f"Both runs recorded the same events, with the journal hash {caught.journal_hash}.", style="bold green")
    )
    return 0


def _plant(mutant: Mutant, root: Path, here: Path) -> Path:
    """Writes the mutant into a folder, and returns a path to that folder that is valid from `here`.

    The folder stays on disk, so that users can replay the run. A mutant reveals nearly the whole reference. So it is
    written below `here` only if `here` is the project's checkout, and otherwise into a cache folder. Any other `here`
    may belong to a student, who could hand in or publish the mutant.

    Raises:
        UsageError: the folder cannot be written.
    """
    shutil.rmtree(here / _FOLDER, ignore_errors=True)
    folder = _FOLDER
    try:
        if here != root:
            folder = (cache_folder() or Path(tempfile.mkdtemp(prefix="raftlab-"))) / "demo"
        mutant.plant(root, here / folder / mutant.name)
    except OSError as error:
        raise UsageError(f"cannot write into {here / folder}: {error.strerror or error}") from None
    return folder / mutant.name


def _mutant(root: Path, name: str) -> Mutant:
    known = {mutant.name: mutant for mutant in mutants.load_all(root / mutants.FOLDER) if mutant.part == "2A"}
    if name not in known:
        raise UsageError(f"there is no mutant {name} of part 2A; there are {', '.join(known)}")
    return known[name]


def _title(console: Console, text: str) -> None:
    from rich.rule import Rule

    console.print()
    console.print(Rule(Text(text, style="bold cyan"), align="left"))


def _give_up(console: Console, reason: str) -> int:
    console.print(Text(reason, style="bold red"))
    return 1


def _pytest(console: Console, here: Path, arguments: list[str], *not_shown: str) -> int:
    say(console, "$ pytest " + command_line(arguments), "dim")
    colour = "yes" if console.is_terminal and not console.no_color else "no"
    return run_pytest([*arguments, *not_shown, f"--color={colour}"], folder=here)


def _failure(console: Console, here: Path, arguments: list[str]) -> _Failure | None:
    """Runs pytest, and returns the first failure. Returns None unless pytest's exit code says that tests failed."""
    with tempfile.TemporaryDirectory() as folder:
        results = Path(folder) / "results.xml"
        if _pytest(console, here, arguments, f"--junitxml={results}") != 1:
            return None
        cases = ElementTree.parse(results).iter("testcase")
    for case in cases:
        if case.find("failure") is not None:
            properties = {entry.get("name"): entry.get("value") or "" for entry in case.iter("property")}
            name = (case.get("name") or "").partition("[")[0]
            return _Failure(name, properties.get("seed", ""), properties.get("journal_hash", ""))
    raise HarnessError("pytest failed, but names no failed test")
