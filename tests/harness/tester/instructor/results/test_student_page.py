"""A student's page, as a phone shows it."""

from __future__ import annotations

import json
import re

import pytest
from msgspec.structs import replace

from tester.course.grading import artefacts
from tester.course.grading.jobs_and_outcomes import Job
from tester.course.grading.worker import answer_of
from tester.instructor.results.write_results import write
from tester.judge.elections import ONE_LEADER
from tests.harness.saved_failures import SOLUTION
from tests.harness.tester.course.made_up import FAILED, PASSED, MadeUpStore, a_course, a_rule, outcomes, submission
from tests.harness.tester.report.test_golden_reports import case_of

pytestmark = pytest.mark.slow

WIDTH = 390
ANN = submission("ann")


@pytest.fixture
def phone(browser):
    with browser.new_page(viewport={"width": WIDTH, "height": 844}, is_mobile=True) as page:
        yield page


def graded_run(folder, *, records):
    case = case_of("2A-double-vote")
    case.write(folder)
    job = Job(ANN.digest, "2A", case.test_name, 0, case.seed)
    return answer_of(job, folder / SOLUTION, explain=True, records=records, wall_limit_s=600)


@pytest.fixture(scope="module")
def failure(tmp_path_factory):
    """The result of a real run, with its report and its page."""
    return graded_run(tmp_path_factory.mktemp("failure"), records=True)


def open_page(phone, folder, statuses_by_test, *, verdict="no leader", files=None):
    """Opens Ann's page. Each failing run has `files`, and the runs of the first test count as recorded."""
    rules = [a_rule("2A", test, runs=len(statuses)) for test, statuses in statuses_by_test.items()]
    runs = [run for rule in rules for run in outcomes(ANN.digest, rule, statuses_by_test[rule.test], verdict)]
    runs = [replace(run, is_recorded=run.job.test == rules[0].test) for run in runs]
    kept = {run.job: files for run in runs if files and run.status is FAILED}
    write(MadeUpStore([ANN], [], {ANN.digest: runs}, kept), a_course(rules), folder)
    phone.goto((folder / "submissions/ann/report.html").as_uri())


def text_on_gradescope(folder):
    results = json.loads((folder / "results-json/ann.json").read_bytes())
    return "\n".join(part["output"] for part in (results, *results["tests"]))


def follow_links(phone):
    """Opens the target of each link in turn, and yields the link's label."""
    for label, target in phone.evaluate("[...document.links].map(link => [link.text, link.href])"):
        phone.goto(target)
        yield label


def assert_is_a_page_for_phones(phone):
    assert phone.evaluate("[document.contentType, innerWidth]") == ["text/html", WIDTH]


@pytest.mark.parametrize(("runs", "has_intervals"), [(1, False), (2, True)])
def test_only_several_runs_have_an_interval(phone, tmp_path, runs, has_intervals):
    open_page(phone, tmp_path, {"test_re_election": [FAILED] * runs, "test_idle": [PASSED] * runs})

    for text in (phone.inner_text("body"), text_on_gradescope(tmp_path)):
        assert ("interval" in text, bool(re.search(r"\d–\d+ %", text))) == (has_intervals, has_intervals)


def test_a_student_sees_no_hash_and_no_command_but_the_replay(phone, tmp_path, failure):
    open_page(phone, tmp_path, {"test_re_election": [FAILED]}, files=failure.artefacts)

    texts = [phone.inner_text("body"), text_on_gradescope(tmp_path)]
    texts += [phone.text_content("dl:has(dt:text-is('seed'))") for label in follow_links(phone) if "timeline" in label]

    assert len(texts) == 3
    assert re.match("[0-9a-f]{32}", failure.journal_hash), "the instructor's replay needs the hash"
    for text in texts:
        assert failure.journal_hash not in text
        assert set(re.findall(r"tester (?:replay|timeline) \S{4}", text)) == {"tester replay test"}


@pytest.mark.parametrize("has_pages", [True, False], ids=["runs with pages", "runs with only a text"])
def test_every_link_opens_a_page(phone, tmp_path, failure, has_pages):
    files = failure.artefacts if has_pages else {"report.txt": failure.artefacts["report.txt"]}
    statuses = {"test_re_election": [FAILED, FAILED, PASSED], "test_idle": [FAILED, PASSED]}
    open_page(phone, tmp_path, statuses, files=files)

    assert phone.locator("details pre").count() == (2 if has_pages else 3), "a report without a page is quoted"
    labels = []
    for label in follow_links(phone):
        assert_is_a_page_for_phones(phone)
        if "report.html#" in phone.url:
            assert phone.locator(":target").count() == 1
        labels.append(label)
    assert "The report of test_re_election" in labels


def test_the_stand_in_for_a_page_that_is_too_long_fits_a_phone(phone, tmp_path, monkeypatch):
    monkeypatch.setattr(artefacts, "_MOST_PAGE", 100)
    open_page(
        phone, tmp_path, {"test_re_election": [FAILED]}, files=graded_run(tmp_path / "ann", records=False).artefacts
    )

    phone.get_by_role("link", name="timeline").click()

    assert "tester replay test_" in phone.inner_text("body")
    assert_is_a_page_for_phones(phone)


@pytest.mark.parametrize(
    "facts", [{}, {"earlier_rule": "one-vote", "earlier_text": "two votes"}], ids=["plain", "after a risk"]
)
def test_the_whole_replay_command_is_in_view_and_its_option_is_explained(phone, tmp_path, facts):
    open_page(phone, tmp_path, {"test_re_election": [FAILED]}, verdict=ONE_LEADER.broken("two leaders", **facts))

    command = phone.locator(".command")

    assert command.evaluate("it => it.scrollWidth <= it.clientWidth")
    assert re.fullmatch(r"tester replay test_re_election --seed \d+( --ignore-risks)?", command.inner_text())
    assert phone.inner_text(".failure").count("--ignore-risks") == (2 if facts else 0)
