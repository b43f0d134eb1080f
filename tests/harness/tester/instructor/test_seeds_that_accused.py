"""Seeds under which a graded test once failed a correct solution."""

from __future__ import annotations

import pytest

from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.instructor.samples import correct_designs
from tests.harness.conftest import ROOT


@pytest.mark.slow
def test_a_deposed_leader_may_lead_again_before_a_client_has_its_first_answer(tmp_path):
    design = next(each for each in correct_designs.load_all(ROOT) if each.name == "a-thread-a-call")
    with attempt(graded_test("test_rejoin"), Run(18, Options(solution=design.plant(ROOT, tmp_path)))) as made:
        assert made.error is None
