"""Random semesters have the three properties in `properties`. SEMESTERS says how many run, and SEMESTERS_SEED which."""

from __future__ import annotations

import os

import pytest

from tester.course.grading.doubts import Question
from tests.harness.tester.instructor.semesters.semester_machine import setups
from tests.harness.tester.instructor.semesters.semester_runs import run_semesters

pytestmark = pytest.mark.slow

SAMPLE = 30
SAMPLE_SEED = 1
ENOUGH_FOR_ANY_SEED = 1_000
"""With fewer semesters, a rare kind of doubt may be missing by chance."""

SEMESTERS = int(os.environ.get("SEMESTERS", SAMPLE))
SEED = int(os.environ.get("SEMESTERS_SEED", SAMPLE_SEED))


def test_each_grade_is_right_or_withheld_until_its_remedy_is_followed() -> None:
    tally = run_semesters(setups(), count=SEMESTERS, first_seed=SEED, shrinks=True)

    print(dict(tally))
    assert tally["grades"] >= SEMESTERS
    if (SEMESTERS, SEED) == (SAMPLE, SAMPLE_SEED) or SEMESTERS >= ENOUGH_FOR_ANY_SEED:
        kinds = ["late grades", "totals", "uploads with all files in order", "repairs", "refusals", "remedies"]
        assert [kind for kind in (*kinds, *Question) if not tally[kind]] == []
