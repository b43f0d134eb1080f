"""An error in the report of a graded run does not destroy the run's verdict."""

from types import SimpleNamespace

from tester.course.grading.artefacts import artefacts_of
from tester.report.compose.report import Report
from tester.report.compose.second_run import SecondRun
from tester.report.omissions import STRICT


def test_a_report_that_cannot_be_made_still_has_the_verdict_and_the_replay_command(monkeypatch):
    monkeypatch.delenv(STRICT, raising=False)
    monkeypatch.setattr(Report, "of", lambda *_, **__: 1 / 0)

    files = artefacts_of(SimpleNamespace(verdict="no leader", replay="tester replay test_x"), SecondRun())

    assert files.keys() == {"report.txt"}
    for text in (b"no leader", b"tester replay test_x", b"ZeroDivisionError"):
        assert text in files["report.txt"]
