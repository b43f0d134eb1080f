"""The rules of storms. Each fails a mutant, and looks at a correct server in the same scenario."""

from __future__ import annotations

import pytest

from labrpc.base.code_rules import HANDLERS_RETURN
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault, InvariantViolation
from labrpc.wire.journal import Saved
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.storm import Storm
from tester.clusters.storm.calm import PATIENCE, demand_rest
from tester.clusters.storm.mix import Act
from tester.engine.graded import graded_test
from tester.judge import recoverable
from tester.judge.convergence import CONVERGES
from tester.judge.durability import DurabilityProbe
from tester.judge.floods import COMES_TO_REST
from tester.judge.progress import LEADER_IN_TIME
from tester.judge.recoverable import RECOVERABLE
from tests.harness.solutions import changed_reference, plant_mutant
from tests.harness.tester.clusters.storm.storms import PROBE, PROGRAMS, QuietDisturbance, probes
from tests.harness.verdicts import assert_breaks, breaks


@pytest.fixture
def raft(new_run):
    """`raft(solution)`: a storm, and three Rafts for it."""

    def build(solution=None):
        storm = Storm(run := new_run(solution=solution, disturbance=QuietDisturbance()))
        return storm, RaftCluster(run, 3)

    return build


# ------------------------------------------------------------------ recoverable

SAVE = "        self.latest_save = self.persister.save_async(encode(state), snapshot)\n"


@pytest.fixture
def commit_under_probes(raft, script, monkeypatch):
    """Commits some commands in a storm without faults, in which every durable state is probed."""
    monkeypatch.setattr(recoverable, "_ONE_IN", 1)

    def play(solution=None):
        def commit(*_):
            for command in range(3):
                cluster.one(command, 3)

        storm, cluster = raft(solution)
        script(Act(commit, gap=3))
        storm.rage(cluster, {commit: [None]})
        storm.settle()
        return cluster

    return play


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lost", "fields"),
    [
        ("term", "0, None, 0, 0, state.log"),
        ("vote", "state.current_term, None, 0, 0, state.log"),
        ("entries", "state.current_term, state.voted_for, 0, 0, Log().encoded()"),
    ],
    ids=["term", "vote", "entries"],
)
def test_a_save_that_lacks_a_promise_fails_though_the_next_one_has_it(commit_under_probes, tmp_path, lost, fields):
    first_save = f"        self.persister.save_async(encode(PersistentState({fields})), None)\n"
    with breaks(RECOVERABLE, lost=lost):
        commit_under_probes(changed_reference(tmp_path, SAVE, first_save + SAVE))


@pytest.mark.slow
def test_correct_saves_are_restarted_and_show_their_term_and_entries(commit_under_probes, monkeypatch):
    below, screen, promised, screened = DurabilityProbe.saved_term_below, DurabilityProbe.screen, [], []
    monkeypatch.setattr(DurabilityProbe, "saved_term_below", lambda *a: promised.append(a[1]) or below(*a))
    monkeypatch.setattr(DurabilityProbe, "screen", lambda *a: screened.append(screen(*a)) or screened[-1])
    cluster = commit_under_probes()
    found = [recovery for recovery in screened if recovery is not None]
    assert len(promised) >= 3 * 3
    assert max(promised) == cluster.agreed_term()
    assert 3 <= len(found) <= sum(isinstance(event, Saved) for event in cluster.journal)
    assert [message.content for message in max((each.applied for each in found), key=len)][:2] == [0, 1]


@pytest.mark.slow
def test_a_leader_must_not_count_a_copy_that_its_slow_disk_lacks(raft, script, tmp_path):
    def play(solution):
        storm, cluster = raft(solution)
        script()
        storm.rage(cluster, {})
        leader = cluster.one_leader()
        cluster.disconnect((leader + 1) % 3)
        cluster.coordinator.disturb(str(leader), "slow disk", 0.1)
        cluster.one("x", 2)

    play(None)
    with breaks(RECOVERABLE, lost="entries", index=1):
        play(plant_mutant("counts-a-copy-that-is-not-saved-yet", tmp_path))


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("mutant", "test"),
    [("empties-its-saved-state-first", "test_persist_storm"), ("snapshot-and-log-saved-apart", "test_snapshot_storm")],
)
def test_a_graded_storm_probes_drawn_saves(new_run, tmp_path, mutant, test):
    solution = plant_mutant(mutant, tmp_path)
    errors = (graded_test(test).attempt(new_run(seed, solution=solution)) for seed in range(1, 20))
    assert any(isinstance(error, InvariantViolation) and Verdict.of(error).breaks(RECOVERABLE) for error in errors)


# ------------------------------------------------------------------ converges


def miss_a_command(storm, cluster, script):
    """One follower is away while a command is committed. Returns (that follower, the leader)."""
    script()
    storm.rage(cluster, {})
    leader = cluster.one_leader()
    away = (leader + 1) % 3
    cluster.network.pause(away)
    cluster.disconnect(away)
    cluster.server(leader).start("x")
    cluster.sleep(0.05)
    cluster.network.resume(away)
    cluster.connect(away)
    assert not cluster.applied.has(str(away), 1)
    return away, leader


@pytest.mark.slow
def test_the_calm_waits_until_a_follower_has_caught_up_and_only_then_gives_work(raft, script):
    storm, cluster = raft()
    miss_a_command(storm, cluster, script)
    applied = []
    storm.settle(lambda: applied.append(cluster.applied_by(1)))
    assert applied == [3]


@pytest.mark.slow
def test_a_follower_that_catches_up_only_with_a_new_command_fails(raft, script, tmp_path):
    storm, cluster = raft(plant_mutant("leaves-heartbeats-empty", tmp_path))
    away, leader = miss_a_command(storm, cluster, script)
    with breaks(CONVERGES, away, leader, index=1):
        storm.settle(lambda: cluster.one("y", 3))


@pytest.mark.slow
def test_a_calm_without_a_leader_fails(raft, script, tmp_path):
    storm, cluster = raft(changed_reference(tmp_path, "ELECTION_TIMEOUT = (0.3, 0.6)", "ELECTION_TIMEOUT = (98, 99)"))
    script()
    storm.rage(cluster, {})
    with breaks(LEADER_IN_TIME, 0, 1, 2):
        storm.settle()


# ------------------------------------------------------------------ handlers-return


def after_a_request(run, script, method, args):
    """A storm that is over, in which server 0 has called `method` of server 1 and given up."""

    def send(_, server):
        server.send(1, method, args)

    storm = Storm(run)
    cluster = probes(run)
    script(Act(send, gap=1))
    storm.rage(cluster, {send: [cluster.server(0)]})
    return storm, cluster


def test_a_handler_that_never_returns_fails_with_its_line(run, script):
    storm, _ = after_a_request(run, script, "hang", None)
    line = (PROGRAMS / "storm_servers.py").read_text().splitlines().index("        return threading.Event().wait()") + 1
    with pytest.raises(CodeFault) as caught:
        storm.settle()
    verdict = Verdict.of(caught.value)
    assert_breaks(verdict, HANDLERS_RETURN, 1, call="Probe.hang")
    assert verdict.place.endswith(f"storm_servers.py:{line}")


def test_the_calm_waits_for_a_slow_handler(run, script):
    storm, cluster = after_a_request(run, script, "ping", PATIENCE - 1)
    storm.settle()
    assert cluster.now == pytest.approx(PATIENCE - 1, abs=0.5)


@pytest.mark.parametrize("excuse", ["the test allows it", "its server has crashed", "the request is new"])
def test_a_handler_need_not_return_if(run, script, excuse):
    is_new = excuse == "the request is new"
    storm, cluster = after_a_request(run, script, *(("ping", 0.0) if is_new else ("hang", None)))
    if excuse == "its server has crashed":
        cluster.crash(1)
    storm.settle(
        lambda: is_new and cluster.server(0).send(1, "hang", None), handlers_return=excuse != "the test allows it"
    )
    assert cluster.now < 2


# ------------------------------------------------------------------ comes-to-rest


@pytest.mark.slow
def test_a_server_that_keeps_calling_another_fails(run):
    cluster = probes(run)
    cluster.server(2).chatter(1, 0.004, 100)
    with breaks(COMES_TO_REST, 2, 1):
        demand_rest(cluster)


@pytest.mark.parametrize(
    ("by_a_client", "pause", "seconds", "rests_at"),
    [(False, 0.004, 1, 1.25), (False, 0.006, 100, 0.25), (True, 0.004, 100, 0.25)],
    ids=["burst", "below-the-bound", "client"],
)
def test_the_calm_waits_for_the_end_of_a_burst_between_servers_only(run, by_a_client, pause, seconds, rests_at):
    cluster = probes(run)
    (cluster.client(PROBE) if by_a_client else cluster.server(2)).chatter(1, pause, seconds)
    demand_rest(cluster)
    assert cluster.now == pytest.approx(rests_at, abs=0.01)
