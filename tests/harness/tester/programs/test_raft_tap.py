"""A server may run only one Raft on its persister."""

from __future__ import annotations

import pytest

from labrpc.base.code_rules import NO_MISUSE
from labrpc.base.verdict import Verdict
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB, attempt, plant_mutant
from tests.harness.verdicts import assert_breaks, golden

pytestmark = pytest.mark.slow

CREATION = "        self.raft = Raft(peers, me, persister, self.apply_ch)\n"
SUBCLASS = [
    "class Own(Raft):",
    "    def __init__(self, *arguments):",
    "        super().__init__(*arguments)",
    "    def kill(self):",
    "        stop(self)",
]


def creating_raft_by(folder, statements):
    """Writes a solution whose RSM creates its Raft with `statements`."""
    lines = "".join(f"        {statement}\n" for statement in statements)
    changes = [
        Replacement("kvraft/rsm.py", CREATION, f"        arguments = peers, me, persister, self.apply_ch\n{lines}"),
        Replacement("kvraft/rsm.py", "QUIET_TIME = 1.0\n", "stop = Raft.kill\nQUIET_TIME = 1.0\n"),
    ]
    return ChangedSolution("own", ROOT, "", changes).write(folder, without=NOT_OF_THE_LAB)


@pytest.mark.parametrize("servers", ["threads", "processes"])
def test_a_second_raft_fails_with_both_lines(tmp_path, servers):
    solution = plant_mutant("subclass-creates-a-second-rsm", tmp_path)
    error = attempt("test_commit_in_one_group", 1, solution=solution, servers=servers)
    assert_breaks(Verdict.of(error), NO_MISUSE)
    golden(str(error))


@pytest.mark.parametrize(
    ("statements", "rule"),
    [
        pytest.param(["Raft(*arguments).kill()", "self.raft = Raft(*arguments)"], None, id="killed"),
        pytest.param([*SUBCLASS, "self.raft = Own(*arguments)"], None, id="subclass"),
        pytest.param([*SUBCLASS, "Own(*arguments).kill()", "self.raft = Own(*arguments)"], None, id="its own kill"),
        pytest.param([*SUBCLASS, "Raft(*arguments)", "self.raft = Own(*arguments)"], NO_MISUSE.name, id="two classes"),
        pytest.param(["for _ in range(2): self.raft = Raft(*arguments)"], NO_MISUSE.name, id="one line"),
    ],
)
def test_only_a_raft_that_still_runs_rules_out_another(tmp_path, statements, rule):
    error = attempt("test_rsm_restart_replay", 1, solution=creating_raft_by(tmp_path, statements))
    assert (error and Verdict.of(error).rule) == rule
