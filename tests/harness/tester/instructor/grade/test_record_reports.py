"""The grader adds the code to reports after the points are written, and nothing in that step can cost a result."""

from __future__ import annotations

import json
import re
import signal
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

import pytest
from typer.testing import CliRunner

from tester.cli import app
from tester.course.grading.worker_pool import LocalPool
from tester.engine.interrupts import STOPPED
from tester.engine.pool import Lost
from tester.engine.result import Result
from tests.harness.own_pytest import outside_of_pytest
from tests.harness.report_reading import flattened
from tests.harness.tester.instructor.vote_course import FAULTY_NAME, faulty_work, write_course

pytestmark = pytest.mark.slow

WHEN_RECORDED = """
import json, time
real = json.codecs.builtins
if "__ran__" in __builtins__:
    {}
"""
MISBEHAVIOURS = {
    "exits": ("real.__import__('os')._exit(3)", "did not finish"),
    "spins": ("while True: pass", "the second run"),
    "diverges": ("time.sleep(0.01)", "differed from the first one"),
    "floods": (
        "real.__import__('labrpc.analysis.recording.transfer', fromlist='_').export = lambda _: bytes(65 << 20)",
        "left no usable recording",
    ),
}
GRADE = ["grade", "--parts", "7A", "-n", "1"]


@pytest.fixture(autouse=True)
def course(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_course(tmp_path)


def grade():
    return CliRunner().invoke(app, GRADE)


def reports_of(name):
    """Returns the text of each test's reports."""
    text_by_test = defaultdict(str)
    for file in Path("grades/submissions", name).glob("failures/*/report.txt"):
        text_by_test[file.parent.name.partition("-")[0]] += flattened(file.read_text(encoding="utf-8"))
    return dict(text_by_test)


def results_of(name):
    return json.loads(Path(f"grades/results-json/{name}.json").read_bytes())


def assert_is_final_without_code(name, reason=""):
    assert (results_of(name)["score"], results_of(name)["extra_data"]["raftlab"]["final"]) == (5, True)
    report = reports_of(name)["test_votes"]
    assert FAULTY_NAME not in report
    assert "majority" in report
    assert reason in report


def test_one_run_of_a_kind_is_recorded_once_and_the_others_point_to_it():
    write_course(Path(), extra_test=True)
    faulty_work("7A/submissions/ann")

    assert "repeating 1 failing run" in grade().stderr

    reports = reports_of("ann")
    assert (FAULTY_NAME in reports["test_votes"], FAULTY_NAME in reports["test_votes_again"]) == (True, False)
    page = Path("grades/submissions/ann/report.html").read_text(encoding="utf-8")
    assert FAULTY_NAME in page
    assert "The report of test_votes</a>" in page
    outputs = [test["output"] for test in results_of("ann")["tests"]]
    assert (FAULTY_NAME in outputs[0], "the report of test_votes shows" in outputs[2]) == (True, True)
    assert "repeating" not in grade().stderr


@pytest.mark.parametrize("visibility", ["hidden", "after_published"])
def test_a_test_that_students_cannot_see_does_not_get_the_recording(visibility):
    write_course(Path(), more=f"test.test_votes.visibility = '{visibility}'", extra_test=True)
    faulty_work("7A/submissions/ann")

    grade()

    assert FAULTY_NAME in reports_of("ann")["test_votes_again"]
    [visible] = (test for test in results_of("ann")["tests"] if test["name"].endswith("again"))
    assert not re.search(r"test_votes\b", visible["output"])


def test_a_recorded_report_does_not_quote_a_secret_test():
    test = Path("tests/labs/test_7a_votes.py")
    test.write_text("import pytest\n" + test.read_text().replace("@part", "@pytest.mark.secret\n@part", 1))
    faulty_work("7A/submissions/ann")

    grade()

    files = [file.read_text(encoding="utf-8") for file in Path("grades/submissions/ann").rglob("*.*")]
    assert FAULTY_NAME in reports_of("ann")["test_votes"]
    assert not [text for text in files if "deposed_leader" in text or "replay test_votes" in text]


def test_work_that_misbehaves_only_when_it_is_recorded_keeps_its_points_and_its_report():
    for name, (statement, _) in MISBEHAVIOURS.items():
        faulty_work(f"7A/submissions/{name}", WHEN_RECORDED.format(statement))
    faulty_work("7A/submissions/zoe")

    assert grade().exit_code == 0

    for name, (_, reason) in MISBEHAVIOURS.items():
        assert_is_final_without_code(name, reason)
    assert FAULTY_NAME in reports_of("zoe")["test_votes"]
    assert "repeating" not in grade().stderr


def answer_recordings_with(monkeypatch, answer):
    run = LocalPool.run

    def run_or_answer(pool, tasks):
        for task in tasks:
            yield from [(task.job, answer())] if task.records else run(pool, [task])

    monkeypatch.setattr(LocalPool, "run", run_or_answer)


@pytest.mark.parametrize(
    ("answer", "reason"),
    [(Lost("it used too much memory"), "could not be completed"), (Result(journal_hash="other"), "differed")],
    ids=["lost", "passed"],
)
def test_a_recording_job_without_the_graded_run_changes_only_the_reason(monkeypatch, answer, reason):
    faulty_work("7A/submissions/ann")
    answer_recordings_with(monkeypatch, lambda: answer)

    assert grade().exit_code == 0

    assert_is_final_without_code("ann", reason)


def test_the_points_are_written_before_the_recordings_which_can_be_continued(monkeypatch):
    def interrupt():
        assert_is_final_without_code("ann")
        raise KeyboardInterrupt

    faulty_work("7A/submissions/ann")
    with monkeypatch.context() as patch:
        answer_recordings_with(patch, interrupt)
        stopped = grade()

    assert (stopped.exit_code, "ann" in stopped.stdout) == (STOPPED, True), stopped.output
    assert_is_final_without_code("ann")
    assert grade().exit_code == 0
    assert FAULTY_NAME in reports_of("ann")["test_votes"]


def test_a_time_limit_during_a_recording_costs_no_result():
    """An autograder ends the grading with SIGTERM."""
    faulty_work("7A/submissions/ann", WHEN_RECORDED.format("real.__import__('time').sleep(3600)"))
    command = [sys.executable, "-m", "tester", *GRADE]

    with subprocess.Popen(command, env=outside_of_pytest(), stderr=subprocess.PIPE, text=True) as process:
        assert any("the points are written" in line for line in process.stderr)
        process.send_signal(signal.SIGTERM)
        process.communicate()

    assert process.returncode == STOPPED
    assert_is_final_without_code("ann")
