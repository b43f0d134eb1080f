"""A long fault exposes wrong timeouts, and no time limit of the lab runs while it lasts."""

from __future__ import annotations

import pytest

from labrpc.base.code_rules import CALLS_RETURN, NO_DEADLOCK
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault
from tester.clusters.long_fault import LONG_FAULT, long_fault
from tests.harness.solutions import attempt, plant_mutant

SERVER = """
class Server:
    def __init__(self, ends, me, persister):
        self.mu = threading.Lock()

    def hold(self, seconds):
        with self.mu:
            time.sleep(seconds)

    def acquire_twice(self):
        with self.mu, self.mu:
            pass
"""


@pytest.mark.slow
def test_calls_and_waits_for_a_lock_may_last_as_long_as_the_fault(lab, world):
    cluster = lab(SERVER, world=world)
    with long_fault(cluster, "waits"):
        calls = [cluster.spawn(cluster.server(0).call, "hold", seconds) for seconds in (LONG_FAULT + 1, 1)]
    for call in calls:
        call.join()
    assert cluster.now == pytest.approx(LONG_FAULT + 2, abs=0.5)


def test_the_time_limit_of_a_call_starts_when_the_fault_is_over(lab):
    cluster = lab(SERVER)
    with long_fault(cluster, "waits"):
        call = cluster.spawn(cluster.server(0).call, "hold", 2 * LONG_FAULT)
    with pytest.raises(CodeFault) as caught:
        call.join()
    assert Verdict.of(caught.value).breaks(CALLS_RETURN)
    assert cluster.now == pytest.approx(LONG_FAULT + 10, abs=0.5)


def test_a_deadlock_is_still_reported(lab):
    cluster = lab(SERVER)
    with pytest.raises(CodeFault) as caught, long_fault(cluster, "waits"):
        cluster.spawn(cluster.server(0).call, "acquire_twice")
    assert Verdict.of(caught.value).breaks(NO_DEADLOCK)


MISTAKES = {
    "worker-leaves-after-a-long-wait": ("test_nobody_leaves_early", "all-keys"),
    "job-ends-when-workers-are-silent": ("test_nobody_leaves_early", "all-keys"),
    "put-gives-up-after-20-seconds": ("test_unreliable_put", "told-result"),
    "lock-expires-after-20-seconds": ("test_lock_held_long", "one-holder"),
    "submit-says-ok-after-20-seconds": ("test_rsm_leader_failure", "own-result"),
    "leader-search-ends-after-20-seconds": ("test_no_majority", "known-result"),
    "frozen-shard-thaws-after-20-seconds": ("test_shards_answer_while_others_move", "frozen-refuses"),
    "recovery-gives-up-after-20-seconds": ("test_changes_wait_for_a_group", "right-configuration"),
    "shard-number-forgotten-after-20-seconds": ("test_old_controller_returns", "frozen-refuses"),
    "coordinator-waits-20-seconds-for-a-vote": ("test_other_keys_do_not_wait", "justified-conflict"),
    "participant-aborts-after-20-seconds": ("test_clerk_pauses_at_each_request", "serializable"),
    "decision-forgotten-after-20-seconds": ("test_clerk_pauses_at_each_request", "serializable"),
}


@pytest.mark.slow
@pytest.mark.parametrize("mutant", MISTAKES)
def test_a_timeout_of_20_seconds_is_caught(tmp_path, mutant):
    test, rule = MISTAKES[mutant]
    error = attempt(test, 1, solution=plant_mutant(mutant, tmp_path))
    assert error is not None
    assert Verdict.of(error).rule == rule
