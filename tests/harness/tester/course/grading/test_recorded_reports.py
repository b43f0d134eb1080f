"""A graded report that was recorded in the sandbox equals pytest's, apart from paths, commands and the hash."""

from __future__ import annotations

import re
import shutil
import subprocess

import pytest

from tester.course.grading.jobs_and_outcomes import Job
from tester.course.grading.worker import answer_of
from tester.engine.pytest_command import start_pytest
from tests.harness.own_pytest import outside_of_pytest
from tests.harness.rebuilt_reports import with_relative_paths
from tests.harness.sandboxes import sandbox
from tests.harness.saved_failures import ROOT, SOLUTION
from tests.harness.tester.report.test_golden_reports import CARETS, MUTANTS, case_of, rebuilt
from tests.tools.matrix.report_figures import COLUMNS

SAMPLE = ["2A-double-vote", "2C-vote-not-saved", "4B-snapshot-omits-the-table"]
"""Their reports need old messages, the judge's throwaway servers, and copies of a state machine."""


@pytest.fixture(autouse=True)
def width_of_reports(monkeypatch):
    monkeypatch.setenv("COLUMNS", str(COLUMNS))


def graded_files(name, folder):
    case = case_of(name)
    case.write(folder)
    job = Job("digest", name[:2], case.test_name, 0, case.seed)
    result = answer_of(job, folder / SOLUTION, explain=True, records=True, wall_limit_s=600)
    assert not result.fault
    return {file: content.decode() for file, content in result.artefacts.items()}


def without_paths_and_commands(report):
    """The student's page says what a run costs, so the graded report leaves out that line too."""
    return CARETS.sub("", re.sub(r"(?m)^(code|points|replay|or) {2,}.*\n", "", report.replace(f"{SOLUTION}/", "")))


def assert_is_pytests(name, folder):
    """`test_golden_reports.py` shows that a rebuilt report is the one that pytest saves."""
    graded = graded_files(name, folder)["report.txt"]
    of_pytest = re.sub(r"(?m)^journal {2,}.*\n", "", rebuilt(case_of(name)).full())
    assert without_paths_and_commands(graded) == without_paths_and_commands(of_pytest)


@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=pytest.mark.weekly if place % 3 else pytest.mark.slow)
        for place, name in enumerate(MUTANTS)
    ],
)
def test_a_graded_report_equals_pytests(tmp_path, name):
    assert_is_pytests(name, tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("namespaces", [True, False], ids=["namespaces", "no namespaces"])
def test_both_sandboxes_record(tmp_path, namespaces):
    with sandbox(namespaces=namespaces):
        for name in SAMPLE:
            assert_is_pytests(name, tmp_path / name)


@pytest.mark.slow
def test_the_graded_pages_equal_those_that_pytest_saves(tmp_path):
    name = "4A-get-from-own-state"
    graded, case = graded_files(name, tmp_path), case_of(name)
    shutil.copytree(ROOT / "tests/labs", tmp_path / "tests/labs", ignore=shutil.ignore_patterns("__pycache__"))
    arguments = [case.test, f"--seed={case.seed}", f"--solution={SOLUTION}", "-pno:hypothesispytest"]

    start_pytest(arguments, env=outside_of_pytest(), cwd=tmp_path, stdin=subprocess.DEVNULL).wait()

    [saved] = tmp_path.glob(".raftlab/failures/test_*")
    command = re.compile(rf"(pytest|tester replay) [^\"<]*--seed {case.seed}[^\"<]*")
    for page in ("timeline.html", "history.html"):
        of_pytest = with_relative_paths((saved / page).read_text(encoding="utf-8"), tmp_path)
        of_pytest = re.sub(r"<dt>(journal hash|source)</dt><dd>.*?</dd>", "", of_pytest)
        assert command.sub("", graded[page]) == command.sub("", of_pytest)
