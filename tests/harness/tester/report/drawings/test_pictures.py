"""Each kind of failure has its picture, in the terminal and in the first view of the page."""

from __future__ import annotations

import pytest
from rich.text import Text

from tester.engine.graded import graded_test
from tester.report.compose.report import Report
from tester.report.compose.short_report import short_report
from tester.report.drawings.pictures.choice import picture_of
from tester.report.drawings.pictures.picture import Picture
from tester.report.saved.folder import keep
from tests.harness.audit.failures import CATCHES, failed_run, failure_of, sample
from tests.harness.pages import settle
from tests.harness.solutions import plant_mutant
from tests.harness.verdicts import golden


def failed(mutant, folder):
    test, seed = CATCHES[mutant]
    return failed_run(graded_test(test), seed, plant_mutant(mutant, folder / "code"))


def drawn(report):
    return "\n".join(line.plain.rstrip() for line in report.picture.fitted())


@pytest.mark.slow
@pytest.mark.parametrize("mutant", ["older-term-committed", "cut-by-every-append", "back-by-one"])
def test_the_default_report_has_the_picture(mutant, tmp_path):
    with failure_of(plant_mutant(mutant, tmp_path), *CATCHES[mutant]) as failure:
        report = failure.report
    golden(f"{report.picture.title}\n{drawn(report)}")
    assert drawn(report) in "\n".join(map(str.rstrip, short_report(report, place="", columns=80).splitlines()))


@pytest.mark.weekly
@pytest.mark.parametrize("mutant", sample(20))
def test_a_picture_fits_into_80_columns(mutant, tmp_path):
    with failed(mutant, tmp_path) as evidence:
        picture = picture_of(evidence.trace, evidence.verdict)
    assert picture is None or max(line.cell_len for line in picture.fitted()) <= 80


@pytest.mark.parametrize(("width", "notes"), [(80, ["x" * 72, "0.7 s"]), (120, [f"{'x' * 72} 0.7 s"])])
def test_a_note_is_wrapped_at_the_terminals_width_but_not_between_a_time_and_its_unit(width, notes):
    picture = Picture("", "", [Text(f"1 ┃ {'x' * 72} 0.7 s")], note_column=4)

    assert [line.plain[4:] for line in picture.fitted(width)] == notes


@pytest.mark.slow
@pytest.mark.parametrize("mutant", ["cut-by-every-append", "get-in-two-looks"])
def test_the_first_view_on_a_laptop_has_the_story_and_the_whole_picture(mutant, open_in_browser, tmp_path):
    with failed(mutant, tmp_path) as evidence:
        report = Report.of(evidence)
        folder = keep(tmp_path, evidence, "", report=report).folder
    page = open_in_browser(folder / "timeline.html")
    page.set_viewport_size({"width": 1366, "height": 680})
    picture = page.locator("#picture")

    assert picture.locator("pre").inner_text().split() == drawn(report).split()
    assert picture.evaluate("(it) => it.scrollHeight <= it.clientHeight && it.scrollWidth <= it.clientWidth")
    assert page.locator("#diagram").evaluate("(it) => it.scrollHeight <= it.clientHeight")
    assert page.locator("a[href='history.html']").count() == (folder / "history.html").exists()
    assert not page.locator("#events").is_visible()
    page.locator("html[data-ready]").wait_for()
    page.locator("#show-chart").click()
    page.get_by_role("button", name="Show the details").click()
    settle(page)
    assert (picture.is_visible(), page.locator("#events").is_visible()) == (False, True)
