"""Runs semesters under Hypothesis."""

from __future__ import annotations

from collections import Counter

import pytest
from hypothesis import Phase, seed, settings
from hypothesis import strategies as st
from hypothesis.internal.conjecture.engine import ConjectureRunner
from hypothesis.stateful import run_state_machine_as_test

from tests.harness.tester.instructor.semesters.plain_course import Setup
from tests.harness.tester.instructor.semesters.semester_machine import Semester

STEPS = 20


def run_semesters(setups: st.SearchStrategy[Setup], *, count: int, first_seed: int, shrinks: bool) -> Counter[str]:
    """Returns how often the checks have seen each kind of thing. Works only within `stand_ins`."""
    tally: Counter[str] = Counter()

    @seed(first_seed)
    def new_semester() -> Semester:
        return Semester(tally, setups)

    phases = [Phase.generate, Phase.shrink] if shrinks else [Phase.generate]
    options = settings(max_examples=count, stateful_step_count=STEPS, phases=phases, report_multiple_bugs=False)
    with pytest.MonkeyPatch.context() as patch:
        # Otherwise about half of the semesters are near copies of the one before, and many are cut short.
        patch.setattr(ConjectureRunner, "generate_mutations_from", lambda *_: None)
        run_state_machine_as_test(new_semester, settings=options)
    return tally
