"""A leader that goes back one entry for each heartbeat gets extra time. A Raft that is stuck does not."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import Verdict
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.instructor.samples import correct_designs
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge.progress import APPLIED_IN_TIME
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB, attempt

pytestmark = pytest.mark.slow

[DESIGN] = [design for design in correct_designs.load_all(ROOT) if design.name == "one-step-a-heartbeat"]

BEHIND = 130
STEP_BACK = "max(args.prev_log_index, self.match_index[peer] + 1)"

STANDS_WHEN_DEPOSED = [
    ("self.restart_timer()\n            self.current_term,", "self.timer_ends = 0\n            self.current_term,"),
    ("min(max(left, 0.001), ELECTION_TIMEOUT[0])", "0.01"),
]


def slow_raft(folder, *edits):
    changes = [*DESIGN.changes, *(Replacement("raft/raft.py", *edit) for edit in edits)]
    return ChangedSolution("slow repair", ROOT, DESIGN.of, changes).write(folder, without=NOT_OF_THE_LAB)


def repair(solution, *, allows_slow_repair):
    """Has a new leader repair a log that lacks `BEHIND` entries. Returns (the broken rule or "", the seconds taken)."""
    run = Run(1, Options(solution=solution))
    try:
        cluster = RaftCluster(run, 3)
        leader = cluster.one_leader()
        behind = (leader + 1) % 3
        cluster.disconnect(behind)
        for _ in range(BEHIND):
            cluster.server(leader).start(cluster.command())
        cluster.one(cluster.command(), 2)
        cluster.disconnect(leader)
        cluster.connect(behind)
        began = cluster.now
        try:
            cluster.one(cluster.command(), 2, allows_slow_repair=allows_slow_repair)
        except AssertionError as error:
            return Verdict.of(error).rule, cluster.now - began
        return "", cluster.now - began
    finally:
        run.close()


@pytest.mark.parametrize(("allows", "rule"), [(True, ""), (False, APPLIED_IN_TIME.name)])
def test_a_slow_repair_gets_extra_time_only_if_the_test_allows_it(tmp_path, allows, rule):
    assert repair(slow_raft(tmp_path), allows_slow_repair=allows)[0] == rule


@pytest.mark.parametrize(
    ("step", "least", "most"),
    [
        pytest.param("max(args.prev_log_index, 100)", 10, 25, id="stops"),
        pytest.param("args.prev_log_index if args.prev_log_index > 100 else self.end() + 1", 70, 95, id="begins again"),
    ],
)
def test_a_repair_that_never_ends_fails(tmp_path, step, least, most):
    rule, seconds = repair(slow_raft(tmp_path, (STEP_BACK, step)), allows_slow_repair=True)
    assert rule == APPLIED_IN_TIME.name
    assert least <= seconds <= most


def test_an_old_leader_that_is_elected_again_has_time_to_replicate_its_commands(tmp_path):
    assert attempt("test_rejoin", 2, solution=slow_raft(tmp_path, *STANDS_WHEN_DEPOSED)) is None


@pytest.mark.weekly
@pytest.mark.parametrize("seed", [3, 5])
def test_a_slow_repair_is_not_restarted_for_ever_by_an_unreliable_network(tmp_path, seed):
    assert attempt("test_figure8_unreliable", seed, solution=slow_raft(tmp_path)) is None


@pytest.mark.weekly
def test_a_server_that_missed_the_churn_has_time_to_catch_up(tmp_path):
    slower = [("HEARTBEAT = 0.1", "HEARTBEAT = 0.15"), ("(0.4, 0.8)", "(0.5, 1.0)")]
    assert attempt("test_unreliable_churn", 5, solution=slow_raft(tmp_path, *slower)) is None
