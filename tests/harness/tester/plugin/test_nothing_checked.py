"""A command that could check nothing does not report success."""

from __future__ import annotations

import pytest

from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_tester

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("option", ["--race", "--check-determinism"])
def test_a_check_of_runs_needs_a_run(run_pytest, pytester, option):
    tests = str(pytester.makepyfile("def test_without_a_cluster(): pass"))
    assert run_pytest(tests=tests).ret == 0
    result = run_pytest(option, tests=tests)
    assert result.ret == 2
    result.stdout.fnmatch_lines([f"{option} has checked nothing*"])


def test_a_hunt_whose_only_run_is_given_up_has_checked_nothing(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tester.commands.hunt.search.LONG_S", 0.001)
    code, printed = run_tester("hunt", "2C", "--seed=1", "--seconds=0.001", "--no-dialogues", f"--solution={ROOT}")
    assert (code, "nothing was checked" in printed) == (2, True), printed
