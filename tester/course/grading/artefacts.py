"""Builds the files that a student gets for a failed graded run: its report and its pages."""

from __future__ import annotations

import dataclasses

from tester.base.pages.document import static_page
from tester.base.pages.markup import Markup, join, tag
from tester.engine.graded import graded_test
from tester.report.compose.evidence import Evidence
from tester.report.compose.log_lines import ESCAPES
from tester.report.compose.report import Report, place_in, whole_report
from tester.report.compose.report_page import pages_of
from tester.report.compose.report_text import report_text
from tester.report.compose.second_run import SecondRun
from tester.report.omissions import Omissions

NO_REPLAY = "this test is secret, so only your instructor can repeat the run"
"""The text that students see in place of the replay command of a secret test."""

_MOST_REPORT = 200_000
_MOST_PAGE = 3_000_000
"""The size limits of the report and of each page, in bytes."""
DRAWN_EVENTS = (40_000, 10_000, 2_000)
"""How many of a run's last events a timeline draws if it would be too large. Each number is tried in turn."""


def artefacts_of(evidence: Evidence, second: SecondRun) -> dict[str, bytes]:
    """Returns the report and the pages of this run, as pytest would save them, but within the size limits."""
    omissions = Omissions()
    with omissions.guard("an explanation"):
        report = _students_report(evidence, second)
        pages = _pages(evidence, second, report)
        return {"report.txt": _report(evidence, report), **pages}
    lines = str(evidence.verdict), f"to replay it: {evidence.replay}", *omissions.lines(), ""
    return {"report.txt": "\n".join(lines).encode("utf-8", "replace")}


def _students_report(evidence: Evidence, second: SecondRun) -> Report:
    """Returns the report without the journal's hash, which the database keeps for the instructor's replay."""
    _, report = whole_report(evidence, second)
    return dataclasses.replace(report, journal_hash="")


def _report(evidence: Evidence, report: Report) -> bytes:
    """Returns the text of `report`. If it is very long, its middle is cut out."""
    test = graded_test(evidence.test)
    text = report_text(report, place=place_in(test.path, test.file, evidence.error))
    data = ESCAPES.sub("", text).replace(evidence.unnamed, "").encode("utf-8", "replace")
    if len(data) <= _MOST_REPORT:
        return data
    half = _MOST_REPORT // 2
    note = f"\n\n… {len(data) - _MOST_REPORT} bytes are left out …\n\n"
    return (
        data[:half].decode("utf-8", "ignore").encode() + note.encode() + data[-half:].decode("utf-8", "ignore").encode()
    )


def _pages(evidence: Evidence, second: SecondRun, report: Report) -> dict[str, bytes]:
    """Returns the pages of `report`. A timeline gets fewer events if it would otherwise be too large."""
    pages = _pages_of(report)
    for most_events in DRAWN_EVENTS:
        if most_events < evidence.most_events and len(pages.get("timeline.html", b"")) > _MOST_PAGE:
            shorter = _students_report(dataclasses.replace(evidence, most_events=most_events), second)
            pages = _pages_of(shorter)
    return {name: page if len(page) <= _MOST_PAGE else _too_long(evidence) for name, page in pages.items()}


def _pages_of(report: Report) -> dict[str, bytes]:
    """Leaves out the fact "source", whose advice works only for a run that is saved in the reader's own lab."""
    return pages_of(dataclasses.replace(report, facts={**report.facts, "source": ""}))


def _too_long(evidence: Evidence) -> bytes:
    body = join([tag("p", "This page is too long to be saved."), tag("p", f"Replay: {evidence.replay}")])
    return static_page("too long", body, css=Markup("p { margin: 14px; overflow-wrap: anywhere; }")).encode()
