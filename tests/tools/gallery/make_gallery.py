"""Writes the gallery's pages, or checks that they are up to date."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Annotated

import typer
from rich.console import Console

from labrpc.errors import HarnessError, UsageError
from tester.course.commands import on_os_error, say
from tester.engine.progress_line import ProgressLine
from tester.engine.shrinking.run import CannotShrink
from tester.engine.shrinking.shrunk_run_file import ShrunkRun
from tester.instructor.samples import mutants
from tester.instructor.samples.mutants import Mutant
from tests.tools.gallery.entries import GalleryEntry, chosen, load_entries
from tests.tools.gallery.exhibit import Exhibit, Progress, catch, replay
from tests.tools.gallery.pages import INDEX, index, pages
from tests.tools.program import app_of

FOLDER = Path("docs") / "gallery"
_ENTRIES = FOLDER / "entries.toml"
_COMMAND = "python -m tests.tools.gallery"


def make_gallery(
    out: Console, err: Console, *, names: list[str], folder: Path | None, search: bool, check: bool
) -> int:
    """Writes the gallery's pages. Returns the exit code.

    Args:
        names: the mutants whose pages are written; empty means all.
        folder: the folder of the pages and saved runs; None means docs/gallery.
        search: whether to search for a new failing run even if the saved run still fails.
        check: whether to write nothing, and return 1 if the existing pages are out of date.

    Raises:
        UsageError: a saved run is damaged, or a mutant does not exist, cannot be planted, or passes its test.
    """
    if search and check:
        raise UsageError("--search writes new pages, but --check only compares them; use only one of the two")
    root = mutants.checkout()
    entries = load_entries(root / _ENTRIES)
    wanted = chosen(entries, names)
    folder = folder or root / FOLDER
    exhibits: list[Exhibit] = []
    lost: list[str] = []
    with TemporaryDirectory() as planted:
        for entry in entries:
            mutant = mutants.find(root / mutants.FOLDER, entry.mutant)
            solution = mutant.plant(root, Path(planted) / mutant.name)
            with _progress(err, mutant.name) as progress:
                exhibit = None if search and entry in wanted else _from_saved_run(entry, mutant, solution, folder)
                if exhibit is None and not check:
                    exhibit = _from_new_run(entry, mutant, solution, folder, progress)
            if exhibit is None:
                lost.append(mutant.name)
            else:
                exhibits.append(exhibit)
    made = {INDEX: index(exhibits)}
    for exhibit in exhibits:
        if exhibit.entry in wanted:
            made |= pages(exhibit, exhibit.mutant.difference(root))
    if check:
        return _compare(out, folder, made, lost)
    with on_os_error(f"cannot write into {folder}"):
        for file, text in made.items():
            (folder / file).write_text(text, encoding="utf-8")
    say(out, f"{len(made)} files written into {os.path.relpath(folder)}")
    return 0


def _from_saved_run(entry: GalleryEntry, mutant: Mutant, solution: Path, folder: Path) -> Exhibit | None:
    """Replays the mutant's saved run. Returns None if no run of `entry.test` is saved, or if the run now passes."""
    file = folder / f"{mutant.name}.json"
    kept = ShrunkRun.load(file) if file.exists() else None
    return None if kept is None or kept.test != entry.test else replay(entry, mutant, solution, kept)


def _from_new_run(entry: GalleryEntry, mutant: Mutant, solution: Path, folder: Path, progress: Progress) -> Exhibit:
    try:
        kept = catch(entry, solution, progress)
    except CannotShrink as reason:
        raise HarnessError(f"{mutant.name}: {reason}") from None
    exhibit = replay(entry, mutant, solution, kept)
    if exhibit is None:
        raise HarnessError(f"{mutant.name}: the shrunk run does not fail when it is repeated")
    with on_os_error(f"cannot write into {folder}"):
        kept.save(folder / f"{mutant.name}.json")
    return exhibit


def _compare(out: Console, folder: Path, made: dict[str, str], lost: list[str]) -> int:
    for name in lost:
        text = f"{name}: {name}.json holds no failing run; update it with: {_COMMAND} {name} --search"
        say(out, text, "red")
    differ = [file for file, text in made.items() if _text(folder / file) != text]
    for file in differ:
        what = "is out of date" if (folder / file).exists() else "is missing"
        say(out, f"{file} {what}; update it with: {_COMMAND}", "red")
    if lost or differ:
        return 1
    say(out, f"{len(made)} files are up to date")
    return 0


def _text(file: Path) -> str | None:
    try:
        return file.read_text(encoding="utf-8")
    except OSError, UnicodeDecodeError:
        return None


@contextlib.contextmanager
def _progress(err: Console, name: str) -> Iterator[Progress]:
    with ProgressLine(err, f"{name}: replaying") as line:
        yield lambda text: line.update(f"{name}: {text}")


def gallery_command(
    names: Annotated[
        list[str] | None,
        typer.Argument(metavar="NAME", help="The mutants whose pages to generate.", show_default="all"),
    ] = None,
    out: Annotated[
        Path | None,
        typer.Option(help="The folder that holds the pages and their saved runs.", show_default="docs/gallery"),
    ] = None,
    search: Annotated[
        bool,
        typer.Option(
            "--search",
            help="Search for a new failing run even if the saved run still fails. This takes several minutes.",
        ),
    ] = False,
    check: Annotated[
        bool, typer.Option("--check", help="Only report which pages are out of date, without writing anything.")
    ] = False,
) -> None:
    """Generate the gallery of common mistakes in docs/gallery.

    Each page explains a failing run of one mutant, which is a solution with one
    deliberate bug. docs/gallery/entries.toml lists these mutants, each with the
    test that detects its bug.

    The page for the mutant NAME is generated from a run that is saved in
    NAME.json, so that the page is the same on every machine. If the saved run no
    longer fails, the command finds the first seed that does fail. It reduces the
    new run to the faults that cause the failure, in at most 300 attempts, and
    saves the result.

    After you change the reference solution, run this command and review the
    changed pages. To add a page, add an entry to entries.toml and run:

      python -m tests.tools.gallery NAME
    """
    out_console, err_console = Console(highlight=False), Console(stderr=True, highlight=False)
    raise typer.Exit(make_gallery(out_console, err_console, names=names or [], folder=out, search=search, check=check))


app = app_of(
    gallery_command,
    epilog="Exit codes: 0 on success, 1 if --check found pages that are out of date, 2 for a usage error, and "
    "3 for an internal error of raftlab.",
)
