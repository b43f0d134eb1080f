"""`pytest -v` lists the rules and situations that did not apply to a design, and they cost no points."""

from __future__ import annotations

import pytest

from tests.harness.conftest import ROOT
from tests.harness.solutions import plant
from tests.harness.tester.clusters.test_situations import RAFTS
from tests.harness.verdicts import golden

pytestmark = pytest.mark.slow

HEADING = "Some checks did not apply"
TEST = f"{ROOT}/tests/labs/test_2b_log.py::test_lost_appends"


def output_for(run_pytest, folder, design, *options):
    result = run_pytest("--seed=1", f"--solution={plant(RAFTS[design], folder)}", *options, tests=TEST)
    assert result.ret == 0
    return result.stdout.str()


def test_each_rule_and_situation_is_listed_once(run_pytest, tmp_path, monkeypatch):
    monkeypatch.setenv("COLUMNS", "200")
    output = output_for(run_pytest, tmp_path, "pre-vote", "-v", "--runs=2")
    golden(output[output.index(HEADING) : output.index("part 2B, log")])


@pytest.mark.parametrize(("design", "options"), [("pre-vote", []), ("go-shaped", ["-v"])], ids=["quiet", "no miss"])
def test_nothing_is_listed_without_the_option_or_a_miss(run_pytest, tmp_path, design, options):
    assert HEADING not in output_for(run_pytest, tmp_path, design, *options)
