"""What a student gets of a graded run that failed: its report, its timeline, and the command that repeats it."""

from __future__ import annotations

import dataclasses
import traceback
from collections.abc import Sequence

from tester.engine.graded import GradedTest, graded_test
from tester.report.failures.evidence import Evidence
from tester.report.failures.report import report_of

__all__ = ["DRAWN_EVENTS", "NO_REPLAY", "artefacts_of", "replay_command"]

NO_REPLAY = "this test is secret, so only your instructor can repeat the run"
"""What students are told in place of a replay command."""

_MOST_REPORT = 200_000
_MOST_PAGE = 3_000_000
"""Bytes of an artefact."""
DRAWN_EVENTS = (40_000, 10_000, 2_000)
"""Of a long run so many events at its end are drawn, or fewer, until the page is small enough."""


def replay_command(test: str, seed: int) -> str:
    """What a student runs to have a run again."""
    return f"tester replay {test} --seed {seed}"


def artefacts_of(evidence: Evidence, symptoms: Sequence[str]) -> dict[str, bytes]:
    """The name of each file that is kept of the run -> its content."""
    return {"report.txt": _report(evidence, symptoms), "timeline.html": _page(evidence)}


def _report(evidence: Evidence, symptoms: Sequence[str]) -> bytes:
    """The report that pytest prints, its middle left out if it is very long."""
    place = _place(graded_test(evidence.test), evidence.error)
    text = report_of(evidence, place=place, symptoms=symptoms)
    data = text.replace(evidence.unnamed, "").encode()
    if len(data) <= _MOST_REPORT:
        return data
    half = _MOST_REPORT // 2
    note = f"\n\n… {len(data) - _MOST_REPORT} bytes are left out …\n\n"
    return (
        data[:half].decode("utf-8", "ignore").encode() + note.encode() + data[-half:].decode("utf-8", "ignore").encode()
    )


def _place(test: GradedTest, error: BaseException | None) -> str:
    """file:line of the test's own statement that was running."""
    lines = [
        line
        for frame, line in traceback.walk_tb(error.__traceback__ if error else None)
        if frame.f_code.co_filename.endswith(test.file)
    ]
    return f"{test.file}:{lines[-1]}" if lines else test.file


def _page(evidence: Evidence) -> bytes:
    """The run's timeline, with fewer events if it is too large to be kept with all."""
    for most_events in DRAWN_EVENTS:
        if most_events != evidence.most_events:
            evidence = dataclasses.replace(evidence, most_events=most_events)
        page = evidence.page().encode("utf-8", "replace")
        if len(page) <= _MOST_PAGE:
            return page
    return b"<!doctype html><title>too long</title>The timeline is too long to be kept. Replay: " + (
        evidence.replay.encode()
    )
