"""Records a run that pytest has saved without a recording, when a command first needs that recording.

    pytest            saves the run in the lab, and a recipe for repeating it in the user's private cache
    tester timeline   follows the recipe, and adds the recording to the saved run

A saved run may come from anybody, so nothing in it decides what is executed. Only the recipe does, and a recipe is
valid only for the very file that this user's pytest has written, while the code and the test are unchanged.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterable, Sequence
from pathlib import Path

import msgspec
from rich.console import Console
from rich.text import Text

from labrpc.compiler.disk_cache import cache_folder
from tester.engine.pytest_command import start_pytest
from tester.report.saved.find_run import KeptRun
from tester.report.saved.folder import CAUSE, RECORDING, Failure, kept

_LIMIT_S = 600
_REPLACED_FILES = "report.txt", "timeline.html", CAUSE, RECORDING
"""The recording comes last, so that an interrupted command leaves a run that still counts as unrecorded."""


class _Recipe(msgspec.Struct, frozen=True):
    """How to repeat one saved run.

    Attributes:
        identity: see `_identity`.
        arguments: pytest's arguments, which are valid in `working_folder`.
        digest_by_file: the files that define the test. The saved run lists the code under test itself.
    """

    identity: str
    working_folder: str
    arguments: Sequence[str]
    digest_by_file: dict[str, str]


def allow_late_recording(folder: Path, here: Path, arguments: Sequence[str], test_files: Iterable[Path]) -> None:
    """Notes that pytest repeats the run that it has just saved in `folder`, if it gets `arguments` in `here`."""
    recipe_file = _recipe_file(folder)
    if recipe_file is None:
        return
    digest_by_file = {str(file): _digest(file) for file in test_files}
    with contextlib.suppress(OSError, UnicodeError):  # the replay command still records the run
        recipe_file.parent.mkdir(parents=True, exist_ok=True)
        recipe_file.write_bytes(msgspec.json.encode(_Recipe(_identity(folder), str(here), arguments, digest_by_file)))
        for deleted_run in set(os.listdir(recipe_file.parent)) - set(os.listdir(folder.parent)):
            recipe_file.with_name(deleted_run).unlink(missing_ok=True)


def record_if_missing(run: KeptRun, console: Console) -> None:
    """Adds the recording to `run` if it has a valid recipe. If that fails, prints the reason on `console`."""
    if run.failure is None or (run.folder / RECORDING).exists():
        return
    recipe = _recipe_of(run.folder)
    if recipe is None:
        return
    has_test_changed = any(_digest(Path(file)) != digest for file, digest in recipe.digest_by_file.items())
    if has_test_changed or run.changes():
        obstacle = "your code or the test has changed"
    else:
        console.print(Text(f"repeating {run.title} to record your code"), soft_wrap=True)
        try:
            obstacle = _record(recipe, run.folder, run.failure)
        except OSError as error:
            obstacle = str(error)
    if obstacle:
        note = f"note: cannot record this run ({obstacle}); to test and record your current code: {run.failure.replay}"
        console.print(Text(note, style="yellow"), soft_wrap=True)


def _record(recipe: _Recipe, folder: Path, failure: Failure) -> str:
    """Repeats the run, and copies its recording and its reports into `folder`. Returns "", or why it could not."""
    with tempfile.TemporaryDirectory(prefix="raftlab-recording-") as root:
        plugins = ["-p", "raftlab", "-p", "tester.plugin.saved_elsewhere"]
        arguments = [*recipe.arguments, *plugins, f"--failures-root={root}"]
        arguments += ["--runs=1", "--tb=auto", f"--timeout={_LIMIT_S}"]  # whatever the project's settings say
        environment = {**os.environ, "PYTHONBREAKPOINT": "0"}
        streams = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.DEVNULL)
        with start_pytest(arguments, environment, cwd=recipe.working_folder, **streams) as process:
            process.wait()
        repetition = next(iter(kept(Path(root))), None)
        if repetition is None or not _is_same_run(repetition.failure, failure):
            return "it did not fail in the same way again"
        if not (repetition.folder / RECORDING).exists():
            return "its repetition left no recording"
        for name in _REPLACED_FILES:
            shutil.copyfile(repetition.folder / name, folder / name)
    return ""


def _is_same_run(one: Failure, other: Failure) -> bool:
    """The hash leaves out what the servers print, but the numbers of the events in a recording count it."""
    return (one.journal_hash, one.events, one.verdict.kind) == (other.journal_hash, other.events, other.verdict.kind)


def _recipe_of(folder: Path) -> _Recipe | None:
    recipe_file = _recipe_file(folder)
    if recipe_file is None:
        return None
    try:
        recipe = msgspec.json.decode(recipe_file.read_bytes(), type=_Recipe)
        return recipe if recipe.identity == _identity(folder) else None
    except OSError, msgspec.MsgspecError:
        return None


def _recipe_file(folder: Path) -> Path | None:
    cache = cache_folder()
    if cache is None:
        return None
    folder = folder.resolve()
    lab = hashlib.sha256(bytes(folder.parent)).hexdigest()[:24]
    return cache / "recipes" / lab / folder.name


def _identity(folder: Path) -> str:
    """Returns a text that changes if the run's failure.json is edited, or is replaced even by an equal file."""
    file = folder / "failure.json"
    return f"{file.stat().st_ctime_ns} {_digest(file)}"


def _digest(file: Path) -> str:
    """Returns "" for a missing file, so that creating it counts as a change."""
    try:
        return hashlib.sha256(file.read_bytes()).hexdigest()
    except OSError:
        return ""
