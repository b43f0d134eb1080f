"""The table of points with which `tester grade` ends."""

from __future__ import annotations

import io
from dataclasses import replace

import pytest
from rich.console import Console

from tester.course.grading.scores import score
from tester.instructor.results.terminal_tables import print_points
from tests.harness.tester.course.made_up import FAILED, PASSED, TESTS, a_course, a_rule, outcomes, submission

SHORT, LONG = TESTS["4B"]


@pytest.mark.parametrize(
    ("student", "test", "columns", "is_in_table"),
    [
        ("ann", SHORT, 80, True),
        ("ann", LONG, 80, False),
        ("ann", LONG, 120, True),
        ("Annabella-Maria Featherstonehaugh", SHORT, 80, False),
    ],
    ids=["short name", "long name", "wide terminal", "long name of a student"],
)
def test_no_name_of_a_test_is_broken(student, test, columns, is_in_table):
    rules = [a_rule("4B", name, runs=2) for name in (test, "test_other")]
    work = replace(submission("ann"), original=student)
    runs = [run for rule in rules for run in outcomes(work.digest, rule, [PASSED, FAILED])]
    course, out = a_course(rules), io.StringIO()

    print_points(Console(file=out, width=columns), course, [score(work, runs, course)])

    lines = out.getvalue().splitlines()
    [line] = [line for line in lines if test in line]
    assert ("│" in line) == is_in_table
    assert max(map(len, lines)) <= columns
