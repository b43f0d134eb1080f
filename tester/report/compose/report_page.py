"""Renders a `Report` as an HTML page."""

from __future__ import annotations

from msgspec.structs import replace

from tester.report.compose.history_page import history_page
from tester.report.compose.report import Report
from tester.report.drawings.html_page import page_html
from tester.report.drawings.page_cause import PageCause


def page_cause(report: Report) -> PageCause:
    """Returns the cause, with the terminal's remarks."""
    remarks = [(remark.title, remark.text) for remark in (*report.obstacles, *report.remarks)]
    return replace(PageCause.of(report.causes, report.races, report.story), remarks=remarks)


def pages_of(report: Report, title: str | None = None) -> dict[str, bytes]:
    """Returns timeline.html and, if clerks did anything, history.html. A page that cannot be made is an omission."""
    pages = {}
    if report.history is not None:
        with report.omissions.guard("history.html"):
            pages["history.html"] = history_page(report)
    with report.omissions.guard("timeline.html"):
        pages["timeline.html"] = report_page(report, title, has_history_page="history.html" in pages)
    return {name: page.encode("utf-8", "replace") for name, page in pages.items()}


def report_page(report: Report, title: str | None = None, *, has_history_page: bool = False) -> str:
    """Returns the timeline page as HTML. The run must have a cluster."""
    assert report.trace is not None
    facts = {**report.facts, "replay": report.replay, "note": report.trace.what_is_left_out}
    if report.verdict is not None:
        facts |= {"rule": report.verdict.rule, "journal hash": report.journal_hash}
        facts["probe"] = report.probe
        facts["missing"] = " ".join(report.omissions.lines())
        facts |= {f"warning {number}": text for number, text in enumerate(report.warnings, 1)}
    if report.recording is not None:  # a file cannot notice later edits
        advice = "the code is shown as it was in this run; `tester timeline` says which files have changed since"
        facts.setdefault("source", advice)
    return page_html(
        report.trace,
        title=title or f"{report.test}, seed {report.seed}",
        verdict=report.verdict,
        facts={name: fact for name, fact in facts.items() if fact},
        operations_verdict=report.history,
        cause=page_cause(report),
        recording=report.recording,
        picture=report.picture,
        has_history_page=has_history_page,
    )
