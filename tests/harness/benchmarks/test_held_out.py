"""The mistakes on which the reports were measured."""

from __future__ import annotations

import pytest

from tester.instructor import mutants
from tests.harness.conftest import ROOT

FOLDER = ROOT / "benchmarks" / "held_out"


@pytest.mark.parametrize("name", [f"{number:02}" for number in range(1, 25)])
def test_a_mistake_can_still_be_planted(name):
    assert mutants.find(FOLDER, name).difference(ROOT)
