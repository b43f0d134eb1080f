"""The scripted situations reach their aims whatever a design's timeouts and threads are, with the listed exceptions."""

from __future__ import annotations

from dataclasses import replace

import pytest

from labrpc.base.verdict import RULES, Verdict
from labrpc.errors import InvariantViolation
from labrpc.virtual.host import Host
from tester.clusters.run import Plan
from tester.clusters.situations import commits, logs, races, saves, snapshots, votes
from tester.clusters.situations.holds import each_place
from tester.clusters.situations.situation import situation
from tester.clusters.situations.stage import HOLD, NotReached, replies
from tester.trace.raft_exchanges import APPEND
from tests.harness.marks import weekly
from tests.harness.solutions import attempt, plant, plant_mutant
from tests.harness.tester.clusters.test_situations import RAFT_SCRIPTS, RAFTS, play
from tests.harness.verdicts import golden

DESIGNS = (
    "go-shaped",  # polls, and has a thread for each call
    "a-thread-a-call",  # sends each new entry at once
    "reference",  # signals one thread for each peer, which makes one call at a time
    "thread-a-peer",  # has a further thread for the heartbeats
    "actor",  # has one thread for the state, and probes a silent follower with empty requests
    "async",  # runs on an event loop
)


@pytest.fixture(params=[0.05, *weekly(None)], ids=["50ms", "no timeout"])
def rpc_timeout(request, monkeypatch):
    """Replaces the timeout of every call between Raft servers."""
    call = Host.call

    def call_with_the_timeout(host, target, method, args, timeout):
        return call(host, target, method, args, request.param if method.startswith("Raft.") else timeout)

    monkeypatch.setattr(Host, "call", call_with_the_timeout)


def demanding_an_aim(script):
    def play_and_check(stage):
        script.script(stage)
        if not stage.is_reached_by_aim:
            pytest.fail(f"{script.script.__name__} states no aim")

    return replace(script, script=play_and_check)


def missed_aims(scripts, solution, part="2D", **options):
    """Returns a line for each script that ends early or misses an aim."""
    lines = []
    for script in scripts:
        missed, _, _ = play(demanding_an_aim(script), part=part, solution=solution, **options)
        if missed:
            name = script.script.__name__ + (" with restarts" if script.restarts else "")
            lines.append(f"{name} on {script.cluster.__name__}: {missed}")
    return "\n".join(lines) or "every aim is reached"


@pytest.mark.slow
@pytest.mark.parametrize("design", DESIGNS)
@pytest.mark.usefixtures("rpc_timeout")
def test_the_situations_miss_only_the_listed_aims(tmp_path, design):
    golden(missed_aims(RAFT_SCRIPTS, plant(RAFTS[design], tmp_path)))


SCRIPT_BY_MUTANT = {
    "old-acknowledgement-within-the-timeout": commits.earlier_leadership,
    "first-entry-is-not-compared": logs.first_entry,
    "logs-compared-before-the-term-is-entered": races.delayed_voter,
    "snapshot-reply-names-the-end-of-the-log": snapshots.snapshot_before_a_conflict,
    "applier-saves-the-acknowledged-snapshot": snapshots.restart_after_a_snapshot,
    "start-leaves-the-save-to-a-thread": saves.slow_leader,
    "repeated-append-does-not-wait-for-the-disk": saves.slow_follower,
    "deposed-leader-sends-a-snapshot": races.delayed_snapshot_sender,
    "known-term-spares-the-comparison-after-a-pre-vote": logs.vote_after_a_refusal,
    "late-thread-asks-in-the-next-election": races.repeated_candidate,
    "late-thread-adds-to-the-old-election": races.straggling_candidate,
    "vote-reply-compared-with-the-request-term": votes.late_refusal,
    "append-behind-the-snapshot-refused": snapshots.unacknowledged_snapshot,
    "candidate-with-compacted-log-has-term-0": snapshots.candidates_without_entries,
}


@pytest.mark.slow
@pytest.mark.parametrize("mutant", SCRIPT_BY_MUTANT)
@pytest.mark.usefixtures("rpc_timeout")
def test_a_mutant_does_harm_with_every_seed(tmp_path, mutant):
    solution = plant_mutant(mutant, tmp_path)
    for seed in range(1, 6):
        with pytest.raises(AssertionError) as caught:
            play(SCRIPT_BY_MUTANT[mutant], seed, plan=Plan(waives_risks=True), solution=solution)
        assert RULES[Verdict.of(caught.value).rule].shows != "risk"


@pytest.mark.slow
def test_two_attempts_that_share_a_temporary_file_fail_with_every_seed(tmp_path):
    solution = plant_mutant("shared-temporary-file-and-ignored-errors", tmp_path)
    for seed in range(1, 6):
        error = attempt("test_worker_comes_back", seed, solution=solution)
        assert isinstance(error, InvariantViolation)


def test_a_missed_aim_neither_fails_nor_ends_the_script():
    steps = []

    @situation("releases nothing")
    def script(stage):
        stage.release(0, aim="a reply is handled")
        steps.append("the next step")

    assert play(script)[:2] == ("a reply is handled", [])
    assert steps


@pytest.mark.parametrize("spoiled_rounds", [[0], [1, 2], range(99)], ids=["the first", "two", "all"])
def test_a_spoiled_round_does_not_end_the_other_rounds(spoiled_rounds):
    caught_holds = []

    @situation("holds each thread of a leader")
    def script(stage):
        stage.elect(0, [1, 2])
        for hold in each_place(stage):
            with hold.catching():
                stage.send([1, 2])
            if hold.has_caught:
                caught_holds.append(hold)
                if len(caught_holds) - 1 in spoiled_rounds:
                    raise NotReached("a step")
            hold.release()

    assert play(script)[:2] == ("a step", [])
    assert len(caught_holds) > 3


@pytest.mark.parametrize(("peer", "missed"), [(2, ""), (1, "the reply is handled")], ids=["free", "needed"])
def test_a_held_call_outlasts_its_timeout_unless_the_script_needs_its_thread(peer, missed):
    @situation("holds the only thread that calls server 1")
    def script(stage):
        stage.lead(0, [1, 2])
        stage.send([1], replies(HOLD, APPEND), rounds=1)
        stage.commit([peer])
        stage.cluster.sleep(1)
        stage.release(0, aim="the reply is handled")

    assert play(script)[0] == missed
