"""Finds the run that a command line names, and loads its journal. The name can be:

    nothing                            the latest failure kept below .raftlab/failures
    test_many_elections                the latest of that test
    test_many_elections-seed-2         a failure kept there, by its folder's name
    DIR                                the folder of a failure, wherever it is
    FILE                               a journal

Every command that shows a run accepts these names, and reads the journal with `load`.
"""

from __future__ import annotations

import contextlib
import json
import shlex
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import BinaryIO

import msgspec
from rich.console import Console
from rich.progress import BarColumn, DownloadColumn, Progress, TextColumn, TimeElapsedColumn
from rich.text import Text

from labrpc.analysis.recording.recording import Recording
from labrpc.base.host_names import host_named
from labrpc.errors import UsageError
from labrpc.wire.journal import Journal
from tester.base.terminal_excerpt import clipped
from tester.base.text import some
from tester.report.drawings.page_cause import NO_CAUSE, PageCause
from tester.report.saved.changed_sources import SourceFile, note_on_changes
from tester.report.saved.folder import CAUSE, FOLDER, JOURNAL, RECORDING, Failure, failure_in, kept


@dataclass(frozen=True)
class KeptRun:
    """A run on disk. It has a journal file. If the run is a kept failure, `failure` holds its failure.json."""

    journal: Path
    failure: Failure | None = None

    @property
    def folder(self) -> Path:
        return self.journal.parent

    def recording(self) -> Recording | None:
        """Loads the recording of the run's code. Returns None if the file is missing or cannot be read."""
        try:
            data = (self.folder / RECORDING).read_bytes() if self.failure else b""
            return msgspec.msgpack.decode(data, type=Recording)
        except OSError, msgspec.MsgspecError:
            return None

    def cause(self) -> PageCause:
        """Loads the cause that the run's report found. It is empty if the file is missing or cannot be read."""
        try:
            data = (self.folder / CAUSE).read_bytes() if self.failure else b""
            return msgspec.convert(json.loads(data), PageCause, str_keys=True)
        except OSError, ValueError, msgspec.MsgspecError:
            return NO_CAUSE

    def changes(self) -> str:
        """Returns a note that lists the files under test that changed since the run, or "" if no change is known."""
        if self.failure is None:
            return ""
        return note_on_changes(self.folder, self.failure.sources or self._recorded_sources(self.failure))

    def _recorded_sources(self, failure: Failure) -> dict[str, SourceFile]:
        """Rebuilds `Failure.sources` for a saved failure that lacks them, from its recording and replay command."""
        words = shlex.split(failure.replay)
        solution = words[words.index("--solution") + 1] if "--solution" in words else ""
        code = (self.folder / "../../.." / solution).resolve()
        texts = (self.recording() or Recording()).sources.items()
        return {name: SourceFile.of(code / name, text, self.folder) for name, text in texts if (code / name).is_file()}

    def warn_of_changes(self, console: Console) -> None:
        if note := self.changes():
            console.print(Text(f"note: {note}", style="yellow"), soft_wrap=True)

    @property
    def title(self) -> str:
        """The run's name for display: its test and seed, or else the journal's file name."""
        return f"{self.failure.test}, seed {self.failure.seed_text}" if self.failure else self.journal.name

    @property
    def headline(self) -> str:
        """One line with the run's title, the time it was kept, and its verdict. It is "" for a bare journal."""
        if self.failure is None:
            return ""
        when = datetime.fromtimestamp(self.journal.stat().st_mtime)
        return clipped(f"{self.title}, {when:%Y-%m-%d %H:%M}: {' '.join(self.failure.text.split())}")


def find_run(name: str | None, root: Path) -> KeptRun:
    """Returns the run called `name`, or the latest failure if `name` is None.

    Args:
        root: the folder that pytest ran in, below which failures are kept.

    Raises:
        UsageError: there is no such run. The message lists the runs that are kept.
    """
    if name is None:
        folders = [run.folder for run in kept(root)]
        if not folders:
            raise UsageError(
                f"no failing run is saved in {root / FOLDER}; run pytest first, or give a file that `pytest "
                "--journal` wrote"
            )
        return _run_in(folders[0])
    path = Path(name)
    try:
        if path.is_dir():
            return _run_in(path)
        if path.exists():
            return KeptRun(path, failure_in(path.parent) if path.name == JOURNAL else None)
        if (root / FOLDER / name).is_dir():
            return _run_in(root / FOLDER / name)
        of_test = [run.folder for run in kept(root) if run.failure.test == name]
        if of_test:
            return _run_in(of_test[0])
    except (OSError, ValueError) as error:  # the name is too long, or contains NUL
        raise UsageError(f"cannot look for run {name!r}: {error}") from error
    raise UsageError(
        f"there is no run {name!r}: it is not a journal file or the folder of a saved run, {_kept_runs_text(root)}"
    )


def hosts_named(names: Iterable[str], known: Iterable[str]) -> list[str]:
    """Converts host names that a user typed to internal names; see `labrpc.base.host_names.host_named`.

    Args:
        known: the run's hosts.

    Raises:
        UsageError: the run has no such host. The message lists the run's hosts.
    """
    hosts = list(known)
    chosen = []
    for name in names:
        try:
            chosen.append(host_named(name))
        except UsageError:
            chosen.append("")
        if chosen[-1] not in hosts:
            raise UsageError(f"the run has no server {name!r}; it has {', '.join(hosts) or 'none'}")
    return chosen


def period_ns(start: float | None, end: float | None) -> tuple[int | None, int | None]:
    """Converts `--from` and `--to` from seconds to ns. Raises `UsageError` if they are in the wrong order."""
    if start is not None and end is not None and start > end:
        raise UsageError(f"--from {start:g} is after --to {end:g}")
    return None if start is None else round(start * 1e9), None if end is None else round(end * 1e9)


def load(run: KeptRun, console: Console) -> Journal:
    """Reads the run's journal, which the caller must close. A truncated file is read as far as it is intact.

    Args:
        console: for the warning about a truncated file, and for a progress bar if it is a terminal.

    Raises:
        UsageError: the file cannot be read, is not a journal, is of a newer version, or is damaged.
    """
    try:
        with contextlib.ExitStack() as stack:
            file: BinaryIO = stack.enter_context(run.journal.open("rb"))
            if console.is_terminal:
                columns = (TextColumn("{task.description}"), BarColumn(), DownloadColumn(), TimeElapsedColumn())
                progress = stack.enter_context(Progress(*columns, console=console, transient=True))
                size = run.journal.stat().st_size
                file = progress.wrap_file(file, total=size, description=f"reading {run.journal.name}")
            journal = Journal.read(file, partial=True)
    except OSError as error:
        raise UsageError(f"cannot read {run.journal}: {error.strerror or error}") from error
    except ValueError as error:
        raise UsageError(f"{run.journal}: {error}") from error
    if journal.cut_short:
        warning = f"{run.journal} is truncated: using the {len(journal):,} events that are intact"
        console.print(Text(warning, style="yellow"), soft_wrap=True)
    return journal


def _run_in(folder: Path) -> KeptRun:
    path = folder / JOURNAL
    if not path.is_file():
        raise UsageError(
            f"there is no {JOURNAL} in {folder}; give a journal file, or a run that `tester failures` lists"
        )
    return KeptRun(path, failure_in(folder))


def _kept_runs_text(root: Path) -> str:
    names = [run.folder.name for run in kept(root)]
    if not names:
        return f"and no failing run is saved in {root / FOLDER}"
    return f"and the runs saved in {root / FOLDER} are {some(names)}"
