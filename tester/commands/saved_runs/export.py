"""The command `tester export`: writes a run's journal in a format that other programs read.

journal --jsonl--> export_jsonl: one line an event
        --perfetto--> RunTrace --> drawings/perfetto: slices, counters and arrows, for ui.perfetto.dev
"""

from __future__ import annotations

import sys
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeElapsedColumn
from rich.text import Text

from labrpc.base.output_paths import DASH_HELP, STDOUT, name_of, output_path, write_output
from labrpc.errors import UsageError
from labrpc.wire.journal import Journal
from tester.commands.saved_runs import export_jsonl
from tester.commands.saved_runs.failures import KeptSeed, Root, RunName, open_run
from tester.report.drawings import perfetto
from tester.report.saved.find_run import KeptRun, load
from tester.trace.journal_reader import read

FORMATS = {"jsonl": ".jsonl", "perfetto": ".perfetto.json"}
"""The file suffix of each format. It is used if no file name is given."""


def export(console: Console, progress_console: Console, found: KeptRun, *, file_format: str, out: str | None) -> None:
    """Writes the journal of `found` to a file in `file_format`.

    Args:
        progress_console: for warnings, and for a progress bar if it is a terminal.
        out: a path, or "-" for stdout. With None, the file goes beside the journal and is named after it.

    Raises:
        UsageError: there is no such format, the journal cannot be read, or the file cannot be written.
    """
    if file_format not in FORMATS:
        raise UsageError(f"unknown format {file_format!r}; choose one of {', '.join(FORMATS)}")
    path = output_path(out) if out else found.journal.with_suffix(FORMATS[file_format])
    if path != STDOUT and path.exists() and path.samefile(found.journal):
        raise UsageError(
            f"{path} is the journal itself, which the export would overwrite; give --out another file, or - for stdout"
        )
    with closing(load(found, progress_console)) as journal:
        count = len(journal)
        columns = (TextColumn("{task.description}"), BarColumn(), MofNCompleteColumn(), TimeElapsedColumn())
        is_shown = progress_console.is_terminal and not (path == STDOUT and sys.stdout.isatty())
        bar_console = progress_console if is_shown else Console(quiet=True)  # older Rich prints an empty line anyway
        with Progress(*columns, console=bar_console, transient=True, disable=not is_shown) as progress:
            _write(path, _lines(file_format, journal, found, progress))
    if path != STDOUT:
        hint = "; open it at ui.perfetto.dev" if file_format == "perfetto" else ""
        console.print(Text(f"{count:,} events of {found.title}: {path}{hint}"), soft_wrap=True)


def _lines(file_format: str, journal: Journal, run: KeptRun, progress: Progress) -> Iterable[bytes]:
    if file_format == "jsonl":
        lines = export_jsonl.lines(journal, run.failure)
        return progress.track(lines, total=len(journal) + 1, description="writing")
    trace = read(progress.track(journal, total=len(journal), description="reading"))
    return perfetto.trace_lines(trace, title=run.title, verdict=run.failure.verdict if run.failure else None)


def _write(path: Path, lines: Iterable[bytes]) -> None:
    try:
        write_output(path, lines)
    except OSError as error:
        raise UsageError(f"cannot write {name_of(path)}: {error.strerror or error}") from error


def register(app: typer.Typer) -> None:
    app.command(
        "export",
        epilog="Exit codes: 0 if the file was written, 2 for a usage error, and 3 for an internal error of raftlab.",
    )(export_command)


def export_command(
    run: RunName = None,
    seed: KeptSeed = None,
    file_format: Annotated[
        str,
        typer.Option(
            "--format",
            help="Use jsonl for JSON Lines, with one line for each event, or perfetto for a trace that you can open "
            "at ui.perfetto.dev.",
        ),
    ] = "jsonl",
    out: Annotated[
        str | None, typer.Option(help=f"The file to write. {DASH_HELP}", show_default="a file beside the run's journal")
    ] = None,
    root: Root = Path(),
) -> None:
    """Export the events of a run for use in other programs.

    The command converts the run's journal (the record of all its events) to JSON
    Lines, or to a file for the trace viewer Perfetto. docs/journal.md describes
    the JSON Lines format.

    For example:

      tester export test_many_elections --seed 2 --format perfetto
    """
    export(*open_run(run, seed, root), file_format=file_format, out=out)
