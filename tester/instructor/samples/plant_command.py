"""`tester plant`: writes a mutant, which is a correct solution with one deliberate bug added."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.material import LABS, material_root
from tester.base.shell_words import quoted, relative
from tester.clusters.run import reference_root
from tester.course.commands import on_os_error, say
from tester.course.settings.course_file import NO_COURSE
from tester.instructor.course_folder.course_secret import keep_private
from tester.instructor.samples import correct_designs, mutants
from tester.instructor.samples.planted_changes import CORRECT
from tester.parts import PACKAGES


def register(app: typer.Typer) -> None:
    app.command(
        "plant",
        epilog="Exit codes: 0 if the mutant was written, 2 for a usage error, and 3 for an internal error of raftlab.",
    )(plant)


def plant(
    name: Annotated[
        str,
        typer.Argument(
            help="The name of the mutant, which is the name of a file in tests/mutants without .toml. "
            "To get a solution without a bug, name a folder in tests/correct.",
            show_default=False,
        ),
    ],
    folder: Annotated[
        Path, typer.Argument(help="The folder in which to write the mutant's packages.", show_default=False)
    ],
) -> None:
    """Create a mutant, a solution with one deliberate bug.

    The command copies a correct solution into the folder that you name, and
    inserts the bug into the copy. Depending on the mutant, it copies either the
    reference solution or one of the alternative solutions in tests/correct. To
    see the tests detect the bug, pass the folder to pytest with --solution.

    The files in tests/mutants describe all the bugs. The pages in docs/gallery
    show failing runs for some common bugs.

    For example:

      tester plant double-vote .raftlab/planted/double-vote
    """
    console = Console(highlight=False)
    keep_private(console, NO_COURSE)
    mutant = _find(name)
    for package in PACKAGES:
        if (folder / package).exists():
            raise UsageError(f"{folder / package} already exists; remove it, or name another folder")
    with on_os_error(f"cannot write into {folder}"):
        mutant.plant(reference_root(), folder)
    if isinstance(mutant, correct_designs.Variant):
        say(console, f"{folder} now contains the correct solution {name}")
        return
    base = f"the solution {mutant.of}" if mutant.of else "the reference solution"
    say(console, f"{folder} now contains {base} with one deliberate bug: the code {mutant.title}")
    labs = "" if Path(LABS).is_dir() else f"{quoted(relative(material_root() / LABS))} "
    command = f"pytest {labs}-m {mutant.part} --runs 20 --solution={quoted(folder)}"
    say(console, f"to catch the bug, run: {command}")


def _find(name: str) -> mutants.Mutant | correct_designs.Variant:
    root = material_root()
    if not (root / mutants.FOLDER / f"{name}.toml").is_file() and any((root / CORRECT).glob("*/variant.toml")):
        for design in correct_designs.load_all(root):
            if design.name == name:
                return design
    return mutants.find(root / mutants.FOLDER, name)
