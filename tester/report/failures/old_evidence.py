"""Keeps `tester.failures.evidence` and `tester.failures.report` working as they did in versions 0.1.0 and 0.2.0."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from tester.report.failures import evidence
from tester.report.failures.folder import JOURNAL, write_run
from tester.report.failures.report import Report
from tester.report.failures.report_page import report_page
from tester.report.failures.report_text import report_text

__all__ = ["JOURNAL", "Evidence", "report_of"]


def report_of(found: evidence.Evidence, *, symptoms: Any = (), shrunk_from: Any = None, **how: Any) -> str:
    return report_text(Report.of(found, symptoms=symptoms, shrunk_from=shrunk_from, checks_history=False), **how)


class Evidence(evidence.Evidence):
    report = report_of
    clues = property(lambda self: list(Report.of(self, checks_history=False).causes.clues))

    def page(self, *, title: str | None = None, facts: Mapping[str, str] | None = None) -> str:
        return report_page(self._with(facts), title)

    def keep(self, folder: Path, *, title: str | None = None, facts: Mapping[str, str] | None = None) -> None:
        write_run(folder, self, self._with(facts), title)

    def _with(self, facts: Mapping[str, str] | None) -> Report:
        return (
            Report.of(self) if facts is None else replace(Report.of(self), facts=facts, replay=facts.get("replay", ""))
        )
