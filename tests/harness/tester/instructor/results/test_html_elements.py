"""The building blocks of the result pages."""

from __future__ import annotations

import pytest

from tester.course.grading.scores import score
from tester.course.settings.course_rules import Rules
from tester.course.submission.submission import Submission
from tester.instructor.results.html_elements import passes
from tests.harness.tester.course.made_up import FAILED, a_rule, outcomes


@pytest.mark.parametrize(("runs", "has_bar"), [(1, False), (2, True)])
def test_a_single_run_has_no_bar_for_its_interval(runs, has_bar):
    rule = a_rule("2A", "test_it", runs=runs)
    work = Submission("ann", "d", {"raft/x.py": b""})
    course = Rules("", (rule,)).with_all_runs()
    [test] = score(work, outcomes("d", rule, [FAILED] * runs), course).tests
    assert ("<svg" in passes(test)) == has_bar
