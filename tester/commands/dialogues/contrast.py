"""Finds the source lines that best distinguish failing dialogues from passing ones.

Each statement, and each outcome of a condition, is scored by the Ochiai coefficient. A line scores high if most
dialogues that run it fail, and most failing dialogues run it.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

from labrpc.analysis.recording.host import Recorder
from labrpc.analysis.recording.trail import Seen
from labrpc.compiler.recorded_lines import ENTER, LEAVE, site_of
from labrpc.compiler.recorded_values import DECISION

_MOST = 3

Executed = list[tuple[str, bool | None]]
"""The code that one dialogue executed, latest first and without duplicates.

A condition is listed as (site, outcome), and a statement as (site, None).
"""


class Suspect(NamedTuple):
    """A statement or an outcome of a condition, with the numbers of failing and passing dialogues that executed it."""

    site: str
    outcome: bool | None
    failing: int
    passing: int


class Contrast(NamedTuple):
    """The most suspicious lines, highest score first, and how many failing and passing dialogues were compared."""

    suspects: Sequence[Suspect]
    failing: int
    passing: int


def executed(recorder: Recorder) -> Executed:
    """Returns the statements and condition outcomes that the code under test executed in a recorded dialogue."""
    found: dict[tuple[str, bool | None], None] = {}
    for entry in (entry for trail in reversed(recorder.trails) for entry in reversed(trail)):
        if type(entry) is Seen and entry.label == DECISION:
            found[site_of(entry.key), bool(entry.value)] = None
        elif type(entry) is str and entry not in (ENTER, LEAVE):
            found[site_of(entry), None] = None
    return list(found)


def contrast(failing: Sequence[Executed], passing: Sequence[Executed]) -> Contrast:
    """Ranks the lines of the first failing dialogue by how strongly they correlate with failure.

    A line is dropped if it is at least as common in passing dialogues. In a tie, conditions come before statements.
    """
    failed, passed = [set(run) for run in failing], [set(run) for run in passing]
    counted = (
        Suspect(*key, sum(key in run for run in failed), sum(key in run for run in passed)) for key in failing[0]
    )
    suspects = [line for line in counted if line.failing * len(passing) > line.passing * len(failing)]
    suspects.sort(key=lambda line: (-line.failing / math.sqrt(line.failing + line.passing), line.outcome is None))
    best: dict[str, Suspect] = {}
    for line in suspects:
        best.setdefault(line.site, line)
    return Contrast(list(best.values())[:_MOST], len(failing), len(passing))
