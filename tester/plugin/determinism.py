"""Checks that a seed determines its run: repeats it under another PYTHONHASHSEED, and compares the events."""

from __future__ import annotations

import itertools
import os
import subprocess
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

from labrpc.errors import HarnessError
from labrpc.wire.journal import UNHASHED, Journal
from raftlab.variables import for_child
from tester.engine.pytest_command import start_pytest

JOURNAL_FILE = "{test}-seed-{seed}-cluster-{number}.journal"
"""The file name under which --journal DIR saves each cluster's journal; see `labrpc.wire.journal.Journal.read`."""

_LIMIT_S = 600


def first_difference(ours: Iterable[Any], theirs: Iterable[Any]) -> str:
    """Describes where two journals first differ, or returns "". Only the events in the journal hash are compared."""
    for number, (mine, other) in enumerate(itertools.zip_longest(_hashed(ours), _hashed(theirs))):
        if mine != other:
            return f"event {number} differs:\n  first run:  {_describe(mine)}\n  second run: {_describe(other)}"
    return ""


def journal_of_replay(command: Sequence[str], root: Path) -> list[Journal]:
    """Runs pytest with the arguments `command` under another PYTHONHASHSEED. Returns the journals of its clusters.

    Raises:
        HarnessError: that run wrote no journal.
    """
    with tempfile.TemporaryDirectory(prefix="raftlab-determinism-") as folder:
        hash_seed = "1" if os.environ.get("PYTHONHASHSEED") != "1" else "2"
        environment = {**for_child(), "PYTHONHASHSEED": hash_seed, "PYTHONBREAKPOINT": "0"}
        arguments = [*command, f"--journal={folder}", "-q", "-p", "no:xdist", f"--timeout={_LIMIT_S}", "--no-recording"]
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        printed, _ = start_pytest(arguments, environment, cwd=root, text=True, **streams).communicate()
        journals = []
        for path in sorted(Path(folder).glob("*.journal"), key=lambda path: int(path.stem.rpartition("-")[2])):
            with path.open("rb") as file:
                journals.append(Journal.read(file))
        if not journals:
            raise HarnessError(f"the second run left no journal; it printed:\n{printed[-4000:]}")
        return journals


def _hashed(events: Iterable[Any]) -> Iterator[Any]:
    return (event for event in events if not isinstance(event, UNHASHED))


def _describe(event: Any) -> str:
    return "the run has ended" if event is None else f"{event.at / 1e9:.6f} s {event!r}"
