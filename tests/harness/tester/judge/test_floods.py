"""A flood of requests is named at once and costs no points. A server that is only busy gets no warning."""

from __future__ import annotations

import pytest

from labrpc.virtual.busy_threads import busy_listeners
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import execute
from tester.engine.run_spec import RunSpec
from tester.instructor.samples import correct_designs
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge import raft_judge
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB, plant
from tests.harness.verdicts import golden

pytestmark = pytest.mark.slow

DESIGNS = {design.name: design for design in correct_designs.load_all(ROOT)}


def heartbeats_every(seconds):
    return "HEARTBEAT = 0.1", f"HEARTBEAT = {seconds}"


TIMEOUTS_IN_THE_WRONG_UNIT = "(0.4, 0.8)", "(0.0004, 0.0008)"
SENDS_AGAIN_AT_ONCE = (
    "                self.has_copy(peer, args.prev_log_index + len(args.entries))\n",
    "                self.spawn(self.exchange, peer, self.request_for(peer))\n",
)


def changed(folder, edit):
    changes = [Replacement("raft/raft.py", *edit)]
    return ChangedSolution("flood", ROOT, "only-at-heartbeats", changes).write(folder, without=NOT_OF_THE_LAB)


def floods(run):
    return [warning for warning in run.warnings if "the limit is 200 per second" in warning]


def idle(solution, seconds, *, is_partitioned=False):
    """Returns the finished run of a cluster that gets no commands."""
    run = Run(1, Options(solution=solution))
    try:
        cluster = RaftCluster(run, 3)
        if is_partitioned:
            cluster.disconnect(0, 1, 2)
        cluster.sleep(seconds)
    finally:
        run.close()
    return run


def test_the_first_test_warns_once_and_passes(tmp_path):
    solution = changed(tmp_path, heartbeats_every(0.004))
    with execute(RunSpec("test_initial_election", 1, Options(solution=solution))) as made:
        assert made.error is None
        golden("\n".join(floods(made.run)))


def test_heartbeats_within_the_limit_are_no_flood(tmp_path):
    assert floods(idle(changed(tmp_path, heartbeats_every(0.0051)), 3)) == []


def test_vote_requests_are_a_flood_too(tmp_path):
    [warning] = floods(idle(changed(tmp_path, TIMEOUTS_IN_THE_WRONG_UNIT), 1, is_partitioned=True))
    assert "Raft.request_vote" in warning


def test_a_loop_without_a_pause_is_a_flood_too(tmp_path):
    [warning] = floods(idle(changed(tmp_path, SENDS_AGAIN_AT_ONCE), 1.3))
    assert "Raft.append_entries" in warning


def test_the_flood_is_announced_while_the_test_runs(tmp_path):
    notes: list[str] = []
    busy_listeners.append(notes.append)
    try:
        [warning] = floods(idle(changed(tmp_path, heartbeats_every(0.001)), 1))
    finally:
        busy_listeners.remove(notes.append)
    [note] = notes
    assert warning.startswith(note)


def test_the_warning_does_not_change_the_run(tmp_path, monkeypatch):
    solution = changed(tmp_path, heartbeats_every(0.001))
    watched = idle(solution, 1)
    monkeypatch.setattr(raft_judge, "Floods", lambda *_: None)
    unwatched = idle(solution, 1)
    assert (len(floods(watched)), len(floods(unwatched))) == (1, 0)
    assert watched.journal_hash == unwatched.journal_hash


@pytest.mark.parametrize(
    ("design", "test"),
    [
        pytest.param("plain-repair", "test_fast_backup", id="one request for each missing entry"),
        pytest.param("a-thread-a-call", "test_rejoin", id="one request for each command"),
        pytest.param("reference", "test_rsm_restart_replay", id="calls to submit"),
        pytest.param("read-index", "test_concurrent", id="heartbeats for each read"),
        pytest.param("actor-own-ack", "test_speed", id="acknowledgements as requests"),
    ],
)
def test_a_busy_server_gets_no_warning(tmp_path, design, test):
    with execute(RunSpec(test, 1, Options(solution=plant(DESIGNS[design], tmp_path)))) as made:
        assert floods(made.run) == []
