"""pytest, handout 0 and the READMEs agree on a student's first command, and on the steps after a part passes."""

from __future__ import annotations

import re
import shlex

import pytest

from raftlab.install import FIRST_TEST
from tester.base.course_parts import Declarations
from tester.plugin import next_steps
from tests.harness.conftest import ROOT
from tests.harness.solutions import changed_reference, plant_mutant
from tests.harness.tester.course.short_parts import ONE, TWO, choose

HANDOUT = (ROOT / "docs/handouts/0.md").read_text(encoding="utf-8")
STEPS = re.findall(r"^\d\. Run `(.*?)`", HANDOUT.partition("\n## Finish a part\n")[2], re.MULTILINE)
"""The commands that handout 0 gives for finishing part 2A."""

ELECTION = ROOT / "tests/labs/test_2a_election.py"


def advised(run_pytest, *arguments: str) -> list[str]:
    result = run_pytest(*shlex.split(FIRST_TEST)[1:], *arguments, tests=f"{ELECTION}::{ONE[0]}")
    return re.findall(r"^    (\S.*)", result.stdout.str().partition("To finish")[2], re.MULTILINE)


@pytest.mark.parametrize("page", ["README.md", "docs/handouts/0.md"])
def test_each_page_begins_with_the_same_command(page):
    assert re.search(r"^\$ (pytest -m.*)", (ROOT / page).read_text(encoding="utf-8"), re.MULTILINE)[1] == FIRST_TEST


@pytest.mark.slow
def test_after_a_part_has_passed_pytest_gives_the_steps_of_handout_0(run_pytest, monkeypatch):
    choose(monkeypatch, ONE)
    assert len(STEPS) == 3
    assert advised(run_pytest) == STEPS
    assert advised(run_pytest, "--race") == STEPS[1:]


@pytest.mark.slow
def test_there_is_no_advice_before_the_whole_part_has_passed(run_pytest, monkeypatch, tmp_path):
    choose(monkeypatch, TWO)
    assert advised(run_pytest) == []
    choose(monkeypatch, ONE)
    assert advised(run_pytest, "--solution", str(plant_mutant("leader-silent-at-first", tmp_path))) == []


@pytest.mark.slow
@pytest.mark.parametrize(("rules", "runs"), [({}, 1), ({"runs": 7}, 7)])
def test_the_advice_has_the_runs_of_the_course(run_pytest, monkeypatch, rules, runs):
    choose(monkeypatch, ONE)
    monkeypatch.setattr(next_steps, "active_course", lambda: Declarations(data=rules))
    run_pytest("-m", "2A", "--seed", "1", tests=f"{ELECTION}::{ONE[0]}").stdout.fnmatch_lines([f"*each test: {runs})*"])


SNAPSHOT_WITHOUT_LOCK = """
Raft.locked_snapshot = Raft.snapshot
def snapshot(self, index, data):
    if index <= self.log.last_index:
        self.locked_snapshot(index, data)
Raft.snapshot = snapshot
"""
"""Appended to raft.py, this looks at the log without the lock, but only when a snapshot is taken."""


@pytest.mark.slow
@pytest.mark.parametrize("part", ["2D", "3B", "4B"])
def test_the_steps_of_handout_0_report_an_unlocked_access_around_snapshots(run_pytest, tmp_path, part):
    solution = changed_reference(tmp_path, "", "")
    with (solution / "raft" / "raft.py").open("a") as file:
        file.write(SNAPSHOT_WITHOUT_LOCK)
    arguments = shlex.split(STEPS[0].replace("2A", part))[1:]

    result = run_pytest(*arguments, "-x", "--solution", str(solution), tests=str(ROOT / "tests/labs"))

    # Depending on the run, the first race is on `self.log` in `snapshot`, or on a field that `last_index` reads.
    access = "*read in snapshot at raft/raft.py:*" if part == "3B" else "*called by snapshot at raft/raft.py:*"
    result.stdout.fnmatch_lines(["*data race on *", access, "*they cost no points*"])
