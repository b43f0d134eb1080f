"""Builds the files that a student gets for a failed graded run: its report and its timeline."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence

from labrpc.wire.races import Race
from tester.engine.graded import graded_test
from tester.report.failures.evidence import Evidence
from tester.report.failures.report import Report, place_in
from tester.report.failures.report_page import report_page
from tester.report.failures.report_text import report_text
from tester.report.omissions import Omissions

__all__ = ["DRAWN_EVENTS", "NO_REPLAY", "artefacts_of"]

NO_REPLAY = "this test is secret, so only your instructor can repeat the run"
"""The text that students see in place of the replay command of a secret test."""

_MOST_REPORT = 200_000
_MOST_PAGE = 3_000_000
"""The size limits of the report and of the timeline page, in bytes."""
DRAWN_EVENTS = (40_000, 10_000, 2_000)
"""How many of a run's last events the timeline draws. Each number is tried in turn until the page is small enough."""


def artefacts_of(evidence: Evidence, symptoms: Sequence[str], races: Sequence[Race] = ()) -> dict[str, bytes]:
    omissions, files = Omissions(), {}
    with omissions.guard("an explanation"):
        report = Report.of(evidence, symptoms=symptoms, races=races)
        with report.omissions.guard("timeline.html"):
            files["timeline.html"] = _page(evidence, report)
        return {"report.txt": _report(evidence, report), **files}
    lines = str(evidence.verdict), f"to replay it: {evidence.replay}", *omissions.lines(), ""
    return {"report.txt": "\n".join(lines).encode("utf-8", "replace"), **files}


def _report(evidence: Evidence, report: Report) -> bytes:
    """Returns the report that pytest would print. If it is very long, its middle is cut out."""
    test = graded_test(evidence.test)
    text = report_text(report, place=place_in(test.path, test.file, evidence.error))
    data = text.replace(evidence.unnamed, "").encode()
    if len(data) <= _MOST_REPORT:
        return data
    half = _MOST_REPORT // 2
    note = f"\n\n… {len(data) - _MOST_REPORT} bytes are left out …\n\n"
    return (
        data[:half].decode("utf-8", "ignore").encode() + note.encode() + data[-half:].decode("utf-8", "ignore").encode()
    )


def _page(evidence: Evidence, report: Report) -> bytes:
    """Returns the run's timeline page, with fewer events if it would otherwise be too large."""
    for most_events in DRAWN_EVENTS:
        if most_events != evidence.most_events:
            report = Report.of(dataclasses.replace(evidence, most_events=most_events))
        page = report_page(report).encode("utf-8", "replace")
        if len(page) <= _MOST_PAGE:
            return page
    return b"<!doctype html><title>too long</title>The timeline is too long to be kept. Replay: " + (
        evidence.replay.encode()
    )
