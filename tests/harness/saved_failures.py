"""Caches the inputs of failure reports, so that `rebuilt_reports.py` can make a report without running anything.

    Case --the run, and its second run--> SavedFailure <--> .raftlab/saved-failures/NAME.cpython-311

A file is used only if it was made from the same case, the same `deciding_files`, the same Python and the same packages.
It begins with a checksum of all of these and of its own contents. So a file that is stale or damaged, or that another
process is still writing, is simply made again. The format is private, and the folder may be removed at any time.
"""

from __future__ import annotations

import contextlib
import functools
import hashlib
import importlib.metadata
import io
import pickle
import runpy
import sys
import traceback
import zlib
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple
from unittest import mock

import psutil

from labrpc.analysis.recording.compared_hosts import Observations
from labrpc.analysis.recording.host import Recorder
from labrpc.analysis.recording.plain_values import PlainValues
from labrpc.analysis.recording.raft_samples import RaftSampler
from labrpc.analysis.recording.saved_states import SavedStates
from labrpc.analysis.recording.state_copies import StateCopier
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault
from labrpc.simulation.coordinator import Coordinator
from labrpc.virtual.clock import VirtualClock
from labrpc.wire.journal import Journal
from tester.clusters.cluster import Cluster
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import Attempt, attempt
from tester.engine.graded import graded_test
from tester.engine.interrupts import TookTooLong
from tester.engine.risks import assess_risk
from tester.engine.status import Status
from tester.report.compose.second_run import SecondRun, second_run

ROOT = Path(__file__).resolve().parents[2]
FOLDER = ROOT / ".raftlab" / "saved-failures"
SOLUTION = "mine"
"""The folder of a case that has its solution of the lab."""

_DECIDING = "labrpc", "raftlab", "tester", "tests/labs"
_NOT_DECIDING = "tester/course/", "tester/instructor/", "tester/plugin/", "tester/report/", "tester/commands/"
"""No run of a `Case` executes this code, except for the files in `_ALSO_DECIDING`. A test follows the imports."""
_ALSO_DECIDING = (
    "tester/report/__init__.py",
    "tester/report/compose/__init__.py",
    "tester/report/compose/second_run.py",
    "tester/report/omissions.py",
    "tests/harness/saved_failures.py",
)

_SAVED_ATTRIBUTES: dict[type, tuple[str, ...]] = {
    Run: ("seed", "options", "plan", "scope", "clusters"),
    Cluster: ("coordinator", "protocol", "_rounds", "_scenario", "_stage"),
    Coordinator: ("clock", "journal", "output", "warnings", "waived", "waived_texts", "breaches", "diagnosed"),
    VirtualClock: ("now",),
    Recorder: ("recording", "trails", "loaded", "protobuf_fields", "raised", "observations"),
    Observations: (
        "samplers",
        "restarted_copies",
        "rafts",
        "machines",
        "dumps",
        "copier",
        "final_waits",
        "idle_statements",
    ),
    RaftSampler: ("host", "samples", "anchors", "has_given_up", "role_by_constant"),
    SavedStates: ("restarts", "probes"),
}
"""What is saved of the objects that lead to live servers. A report that reads anything else gets an AttributeError."""

_CHECKSUM_BYTES = 32
_PROCESS_STARTED_AT = psutil.Process().create_time()


class Case(NamedTuple):
    """A run of a test in a user's folder.

    Attributes:
        files: the text of the folder's files, by relative path. For a graded test, they lie below `SOLUTION`.
        test: the node ID of a graded test, or of a test in `files` whose only fixture is `own_cluster`.
    """

    name: str
    files: Mapping[str, str]
    test: str
    seed: int

    @property
    def test_file(self) -> str:
        return self.test.partition("::")[0]

    @property
    def test_name(self) -> str:
        return self.test.partition("::")[2]

    @property
    def is_graded(self) -> bool:
        return self.test_file not in self.files

    def write(self, folder: Path) -> None:
        for name, text in self.files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text, encoding="utf-8")


class SavedFailure(NamedTuple):
    """What a report is made from. `run` and `second.recorder` have only their `_SAVED_ATTRIBUTES`.

    Attributes:
        folder: where the case was run. That folder no longer exists.
        place: the test's file, with the line at which it failed.
    """

    run: Run
    error: BaseException
    second: SecondRun
    folder: Path
    place: str


def saved_failure(case: Case) -> SavedFailure | None:
    """Returns the failure of `case`, or None if its test passes. Runs the test only if the cache has no result."""
    file = FOLDER / f"{case.name}.{sys.implementation.cache_tag}"
    key = hashlib.sha256(_key_of_the_lab() + repr(case).encode()).digest()
    data = _read(file, key)
    if data is None:
        data, is_repeatable = _run(case)
        if is_repeatable and not _is_edited_since(_PROCESS_STARTED_AT):
            _write(file, key, data)
    return pickle.loads(zlib.decompress(data))


# ------------------------------------------------------------------ the cache


def deciding_files() -> list[Path]:
    """Returns the lab's files that can change a `SavedFailure`. Even a comment can, because it moves line numbers."""
    names = (path.relative_to(ROOT).as_posix() for folder in _DECIDING for path in (ROOT / folder).rglob("[!.]*.*"))
    deciding_names = [name for name in names if not name.startswith(_NOT_DECIDING) and "__pycache__" not in name]
    return [ROOT / name for name in sorted((*deciding_names, *_ALSO_DECIDING)) if (ROOT / name).is_file()]


@functools.cache
def _key_of_the_lab() -> bytes:
    descriptions = (package.metadata for package in importlib.metadata.distributions())
    packages = sorted({f"{description['Name']} {description['Version']}" for description in descriptions})
    digest = hashlib.sha256(repr((sys.version, sys.flags.optimize, packages)).encode())
    for file in deciding_files():
        digest.update(f"{file.relative_to(ROOT)}\0".encode())
        digest.update(hashlib.sha256(file.read_bytes()).digest())
    return digest.digest()


def _is_edited_since(moment: float) -> bool:
    """After an edit, the key may describe another version of a file than the one that this process has imported."""
    return any(file.stat().st_ctime > moment for file in deciding_files())


def _read(file: Path, key: bytes) -> bytes | None:
    try:
        contents = file.read_bytes()
    except OSError:
        return None
    checksum, data = contents[:_CHECKSUM_BYTES], contents[_CHECKSUM_BYTES:]
    return data if checksum == _checksum(key, data) else None


def _write(file: Path, key: bytes, data: bytes) -> None:
    with contextlib.suppress(OSError):  # a cache that cannot be written only costs time
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(_checksum(key, data) + data)


def _checksum(key: bytes, data: bytes) -> bytes:
    return hashlib.sha256(key + data).digest()


# ------------------------------------------------------------------ the run


def _run(case: Case) -> tuple[bytes, bool]:
    """Runs `case` as pytest does. Returns the packed result, and whether every machine would get the same result."""
    with TemporaryDirectory(prefix="raftlab-case-") as name:
        folder = Path(name).resolve()
        case.write(folder)
        if case.is_graded:
            test, options = graded_test(case.test_name), Options(solution=folder / SOLUTION)
        else:
            test, options = _OwnTest(case.test_name, folder / case.test_file), Options()
        with attempt(test, Run(case.seed, options)) as made:
            if made.error is None:
                return _packed(None), True
            if made.status is Status.HARNESS:
                raise made.error
            assess_risk(made)
            second = second_run(made)
            place = _place(case, test.path, made.error)
            vars(made.error)["verdict"] = Verdict.of(made.error)  # it may come from the traceback, which is not saved
            failure = SavedFailure(made.run, made.error, second, folder, place)
            return _packed(failure), not (second.omissions or _was_stopped_by_the_machine(made))


@dataclass
class _OwnTest:
    """A test of a user's own servers, which runs without pytest; see `LabTest`."""

    name: str
    path: Path

    def attempt(self, run: Run) -> Exception | None:
        function = runpy.run_path(str(self.path))[self.name]
        folder = self.path.parent
        try:
            with mock.patch.object(sys, "path", [str(folder), *sys.path]):
                function(functools.partial(OwnCluster, run, settings=ProjectSettings(folder)))
        except Exception as error:
            return error
        return None


def _place(case: Case, file: Path, error: BaseException) -> str:
    """Does what `place_in` does. Importing that function would make all code of reports a part of the key."""
    frames = traceback.walk_tb(error.__traceback__)
    lines = [line for frame, line in frames if Path(frame.f_code.co_filename) == file]
    return f"{case.test_file}:{lines[-1]}" if lines else case.test_file


def _was_stopped_by_the_machine(made: Attempt) -> bool:
    return isinstance(made.error, TookTooLong) or (isinstance(made.error, CodeFault) and made.error.is_of_the_machine)


# ------------------------------------------------------------------ pickling


def _packed(failure: SavedFailure | None) -> bytes:
    recorder = failure.second.recorder if failure else None
    if recorder is not None:
        recorder.observations.copy_saved_fields()
        recorder.observations.copier = StateCopier(PlainValues(set()))  # the old one has objects of the servers
    file = io.BytesIO()
    _Pickler(file).dump(failure)
    return zlib.compress(file.getvalue(), level=1)


class _Pickler(pickle.Pickler):
    def reducer_override(self, value: object) -> Any:
        if isinstance(value, Journal):
            file = io.BytesIO()
            value.write(file)
            file.seek(0)
            return Journal.read, (file,)
        for kind, names in _SAVED_ATTRIBUTES.items():
            if isinstance(value, kind):
                return object.__new__, (type(value),), {name: getattr(value, name) for name in names}
        return NotImplemented
