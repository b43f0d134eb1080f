"""Remembers what runs took on this machine, and how they ended, test by test.

    .raftlab/run-times.json     kind of runs, code -> test -> seconds

If the code has changed since, only runs that passed count: a test that passes takes about as long as before, and one
that fails may end at any time.
"""

from __future__ import annotations

import contextlib
import hashlib
import platform
from collections.abc import Iterable
from pathlib import Path

import msgspec

from labrpc.errors import UsageError
from labrpc.storage.files import replacing
from tester.base.stored_files import load
from tester.parts import PACKAGES

__all__ = ["RUN_TIMES", "Record", "RunTimes", "seconds_of"]

RUN_TIMES = Path(".raftlab") / "run-times.json"
"""Below the folder that the runs are started in."""

_MOST_KINDS = 50
_MANY = 5
"""So many runs of a test say more than all earlier ones."""
_CROWDED = 1.4
"""How much longer a run takes beside others than alone. It is 1.0 to 2.0: they share caches, power and often a core."""


class Record(msgspec.Struct):
    """What a run of a test takes, in seconds: on average under this version of the code, and if it passes.

    Attributes:
        runs, failures: how many there were, under any version of the code.
        failed_seed: that of its first failure in the latest session that ran it; None: it passed there.
    """

    code: str
    seconds: float
    passed: float | None = None
    runs: int = 0
    failures: int = 0
    failed_seed: int | None = None

    @property
    def failures_per_second(self) -> float:
        """An estimate. A test that has never failed is taken to fail now and then."""
        return (self.failures + 1) / (self.runs + 10) / max(self.passed or self.seconds, 0.001)


class _File(msgspec.Struct):
    machine: str = ""
    kinds: dict[str, dict[str, Record]] = {}
    """The kind that was written last is the last one."""
    selections: dict[str, float] = {}
    """Which tests a session has asked for -> the seconds that all their runs took together."""
    version: int = 1


class RunTimes:
    """What runs of one kind take.

    Args:
        file: where it is kept.
        kind: the mode of the runs: clock, servers and the like.
        workers: how many of them go on at the same time.
        code: the folder with the code under test; None: that of many submissions.
    """

    def __init__(self, file: Path, kind: str, workers: int, code: Path | None = None) -> None:
        self._file = file
        of = f"{kind}; {'submissions' if code is None else code.resolve()}; "
        alone, beside = f"{of}alone", f"{of}beside others"
        self._kind, self._other_kind = (alone, beside) if workers == 1 else (beside, alone)
        self._kinds = alone, beside
        self._of_others = 1 / _CROWDED if workers == 1 else _CROWDED
        self._code = "" if code is None else _digest(code)
        self._spent: dict[str, list[tuple[float, bool]]] = {}
        """Test -> seconds of each run, and whether it passed."""
        self._failed_seeds: dict[str, int] = {}

    def records(self) -> dict[str, Record]:
        """What is known of each test, from the latest session on any number of cores."""
        kinds = _read(self._file).kinds.items()
        return {test: each for kind, tests in kinds if kind in self._kinds for test, each in tests.items()}

    def known(self, tests: Iterable[str]) -> tuple[dict[str, float], bool]:
        """The seconds that a run of each test takes, if that is known; and whether only if the runs pass."""
        kinds = _read(self._file).kinds
        alike, others = kinds.get(self._kind, {}), kinds.get(self._other_kind, {})
        seconds, must_pass = {}, False
        for test in tests:
            took, factor = (alike.get(test), 1.0) if test in alike else (others.get(test), self._of_others)
            if took is not None and took.code == self._code:
                seconds[test] = took.seconds * factor
            elif took is not None and took.passed is not None:
                seconds[test], must_pass = took.passed * factor, True
        return seconds, must_pass

    def add(self, test: str, seconds: float, *, passed: bool, seed: int | None = None) -> None:
        """A run of `test` took so long."""
        if not passed and seed is not None:
            self._failed_seeds.setdefault(test, seed)
        self._spent.setdefault(test, []).append((seconds, passed))

    def save(self, selection: str = "") -> None:
        """Keeps what was added, and its sum as that of `selection`. Without a place to write, it is forgotten."""
        if not self._spent:
            return
        kept = _read(self._file)
        tests, known = kept.kinds.pop(self._kind, {}), self.records()
        if selection:
            kept.selections.pop(selection, None)
            total = sum(seconds for runs in self._spent.values() for seconds, _ in runs)
            kept.selections = dict([*kept.selections.items(), (selection, total)][-_MOST_KINDS:])
        for test, runs in self._spent.items():
            before = tests.get(test)
            same = before if before is not None and before.code == self._code else None
            passed = [seconds for seconds, has_passed in runs if has_passed]
            tests[test] = Record(
                self._code,
                _mean([seconds for seconds, _ in runs], None if same is None else same.seconds) or 0.0,
                _mean(passed, None if before is None else before.passed),
                len(runs) + (known[test].runs if test in known else 0),
                len(runs) - len(passed) + (known[test].failures if test in known else 0),
                self._failed_seeds.pop(test, None),
            )
            if (other := kept.kinds.get(self._other_kind, {}).get(test)) is not None:
                other.runs, other.failures, other.failed_seed = msgspec.structs.astuple(tests[test])[-3:]
        self._spent.clear()
        kinds = {**kept.kinds, self._kind: tests}
        kept.kinds = dict(list(kinds.items())[-_MOST_KINDS:])
        with contextlib.suppress(OSError):
            self._file.parent.mkdir(exist_ok=True)
            with replacing(self._file) as beside:  # another session may read or write at the same time
                beside.write_bytes(msgspec.json.encode(kept) + b"\n")


def seconds_of(file: Path, selection: str) -> float:
    """What all runs of `selection` took together, last time; 0 if that is not known."""
    return _read(file).selections.get(selection, 0.0)


def _mean(seconds: list[float], before: float | None) -> float | None:
    """The mean of what runs took; of a few runs and of what was known before."""
    if not seconds:
        return before
    mean = sum(seconds) / len(seconds)
    return mean if before is None or len(seconds) >= _MANY else (mean + before) / 2


def _read(file: Path) -> _File:
    """What is kept; nothing if it is another machine's, or damaged."""
    try:
        kept = load(file, _File)
    except UsageError:
        kept = _File()
    return kept if kept.machine == platform.node() and kept.version == 1 else _File(platform.node())


def _digest(folder: Path) -> str:
    """Changes with the code in `folder`."""
    digest = hashlib.sha256()
    for path in sorted(path for package in PACKAGES for path in (folder / package).rglob("*.py")):
        with contextlib.suppress(OSError):
            digest.update(f"{path.relative_to(folder)}\0".encode() + path.read_bytes())
    return digest.hexdigest()[:16]
