"""The warnings of passing runs reach the student, once each, and cost no points."""

from __future__ import annotations

import dataclasses
import shlex

import pytest
from msgspec.structs import replace

from labrpc.base.code_rules import FIGURE_2
from tester.course.grading.scores import score_submission
from tester.instructor.results.results_json import submission_json
from tester.instructor.results.student_page import student_page
from tests.harness.own_pytest import run_tester
from tests.harness.solutions import changed_reference
from tests.harness.tester.course.made_up import PASSED, a_rule, outcomes, submission
from tests.harness.tester.course.short_parts import ONE, choose


@pytest.mark.parametrize(
    ("kind", "warnings", "commands"),
    [({}, 1, 1), ({"is_secret": True}, 1, 0), ({"visibility": "hidden"}, 0, 0)],
    ids=["visible", "secret", "hidden"],
)
def test_a_report_shows_a_warning_as_far_as_it_shows_its_test(kind, warnings, commands):
    ann, rule = submission("ann"), dataclasses.replace(a_rule("2A", "test_it", runs=3), **kind)
    runs = [
        replace(each, warnings=(FIGURE_2.broken(f"<u>it fell in run {each.job.run}", place="raft.py:1"),))
        for each in outcomes(ann.digest, rule, [PASSED] * 3)
    ]
    score = score_submission(ann, [rule], runs)
    page = student_page(score, "", {}).decode()
    assert score.total == score.of
    assert "<u>" not in page
    for text in page, str(submission_json(score)):
        assert (text.count("it fell"), text.count("tester replay test_it")) == (warnings, commands)


@pytest.mark.slow
def test_check_prints_a_warning_once_with_a_command_that_shows_it(tmp_path, monkeypatch):
    choose(monkeypatch, ONE)
    monkeypatch.chdir(tmp_path)
    head = "    def get_state(self)"
    falls = ":\n        self.commitIndex = 1\n        self.commitIndex = 0\n        return self._own_state()\n\n"
    folder = changed_reference(tmp_path / "ann", head, f"{head}{falls}    def _own_state(self)")
    code, printed = run_tester("check", str(folder), "--parts", "2A", "--runs", "2")
    assert (code, printed.count("commitIndex")) == (0, 1), printed
    [command] = [shlex.split(line) for line in printed.splitlines() if "tester replay" in line]
    assert "commitIndex" in run_tester(*command[1:])[1]
