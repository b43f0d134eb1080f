"""Reads and writes the file of a shrunk run. It holds the remaining decisions, which suffice to repeat the failure.

    {"format": "raftlab-shrunk", "version": 1,
     "test": "test_many_elections", "seed": 2, "of": 312,
     "decisions": [["event/disconnect", 0, 1], ["net/0->1/jitter", 5, 130211]]}

Each decision is [stream, number in that stream, value]; see `labrpc.base.random_streams`. For an event such as a crash,
the value 1 means that it happens. Decisions that are not listed disturb nothing. These fields are optional:

    of              the number of decisions that the run had before it was shrunk
    schedule        missing if the run uses the default schedule
    breaches_fail   true if a breach of a watched variable ends the run
    waives_risks    true if the run goes on after a violation that is only a risk, as with --ignore-risks
    revision        the revision of the test; missing for revision 1
    old_timing      ignored; older files have it

`pytest TEST --shrunk FILE` repeats the run.
"""

from __future__ import annotations

import json
import math
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

from msgspec import Meta, Struct

from labrpc.errors import UsageError
from labrpc.simulation.disturbance import SCHEDULES
from tester.base.stored_files import load
from tester.clusters.run import Options, Plan

FORMAT = "raftlab-shrunk"
VERSION = 1

_REVISIONS = dict.fromkeys(
    """
    test_fast_backup test_figure8 test_figure8_unreliable test_reliable_churn test_rsm_leader_partition
    test_rsm_restart_submit test_rsm_snapshot test_snapshot_install test_snapshot_install_crash
    test_snapshot_install_crash_unreliable test_snapshot_install_unreliable test_snapshot_late test_snapshot_size
    test_snapshot_speed test_speed test_unreliable_churn
    """.split(),  # noqa: SIM905 - a table of words
    2,
)
"""The revision of each graded test that has changed since a release.

Decisions that were saved under an older revision may mean something else now.
"""

_Count = Annotated[int, Meta(ge=0)]


class _Head(Struct):
    """The fields that every version of the file has."""

    format: str
    version: int

    def __post_init__(self) -> None:
        if self.format != FORMAT:
            raise ValueError(f'it is not a shrunk run: its "format" must be "{FORMAT}"')
        if self.version != VERSION:
            raise ValueError(f"unsupported format version {self.version} (expected {VERSION})")


class _File(_Head, forbid_unknown_fields=True):
    test: str
    seed: _Count
    decisions: list[tuple[str, _Count, int]]
    of: _Count | None = None
    schedule: str = Options.schedule
    breaches_fail: bool = False
    revision: int = 1
    old_timing: bool = False
    waives_risks: bool = False


@dataclass(frozen=True)
class ShrunkRun:
    """A shrunk run: a test, a seed, and the decisions that differ from a fault-free run, by (stream, number)."""

    test: str
    seed: int
    decisions: dict[tuple[str, int], int]
    of: int | None = None
    """How many decisions the run had before it was shrunk, if that is known."""
    schedule: str = Options.schedule
    breaches_fail: bool = False
    has_test_changed: bool = False
    """Whether the run was shrunk under another revision of its test."""
    waives_risks: bool = False

    def plan(self, *, recorded: bool = False, longest_s: float = math.inf) -> Plan:
        return Plan(self.decisions, calm=True, recorded=recorded, longest_s=longest_s, waives_risks=self.waives_risks)

    def save(self, path: Path) -> None:
        """Writes the file, and creates its folder if needed."""
        head: dict[str, object] = {"format": FORMAT, "version": VERSION, "test": self.test, "seed": self.seed}
        if self.of is not None:
            head["of"] = self.of
        if self.schedule != Options.schedule:
            head["schedule"] = self.schedule
        if self.breaches_fail:
            head["breaches_fail"] = True
        if self.waives_risks:
            head["waives_risks"] = True
        if self.test in _REVISIONS and not self.has_test_changed:
            head["revision"] = _REVISIONS[self.test]
        fields = ",\n ".join(f"{json.dumps(key)}: {json.dumps(value)}" for key, value in head.items())
        rows = ",\n  ".join(json.dumps([stream, number, value]) for (stream, number), value in self.decisions.items())
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f'{{{fields},\n "decisions": [\n  {rows}\n ]}}\n', encoding="utf-8")

    @classmethod
    def load(cls, path: Path) -> ShrunkRun:
        """Reads a file that `save` has written.

        Raises:
            UsageError: the file cannot be read, or does not contain a shrunk run. The message says what is wrong.
        """
        remedy = "name a file that `tester shrink` has written"
        try:
            load(path, _Head, remedy=remedy)  # first, since another version may have other fields
            file = load(path, _File, remedy=remedy)
        except UsageError as error:
            raise UsageError(f"--shrunk {error}") from None
        if file.schedule not in SCHEDULES:
            raise UsageError(f"--shrunk {path}: schedule is {file.schedule!r}, not one of {', '.join(SCHEDULES)}")
        decisions = {(stream, number): value for stream, number, value in file.decisions}
        has_changed = file.revision != _REVISIONS.get(file.test, 1)
        return cls(
            file.test,
            file.seed,
            decisions,
            of=file.of,
            schedule=file.schedule,
            breaches_fail=file.breaches_fail,
            has_test_changed=has_changed,
            waives_risks=file.waives_risks,
        )
