"""Breaking a requirement costs points with every seed if it can do harm, and gets a warning if it cannot."""

from __future__ import annotations

import pytest

from labrpc.base.code_rules import HANDLERS_RETURN, THREADS_SURVIVE
from tester.clusters.clerks import RIGHT_RESULT
from tester.clusters.situations import answers, installs
from tester.judge.answers import VOTE_STAYS
from tester.judge.election_timers import STARTS_AS_FOLLOWER
from tester.judge.elections import TRUE_ROLE
from tester.judge.graded_rules import RIGHT_COUNT, SENDS_AGAIN
from tester.judge.progress import APPLIED_IN_TIME
from tests.harness.solutions import plant_mutant
from tests.harness.tester.clusters.test_situations import go_shaped, play
from tests.harness.tester.judge.test_cost_of_habits import outcome
from tests.harness.verdicts import breaks

pytestmark = pytest.mark.slow

MUTANTS = [
    ("state-read-without-the-lock", "test_state_while_electing", TRUE_ROLE),
    ("vote-not-repeated-to-the-same-candidate", "test_busy_servers", VOTE_STAYS),
    ("leader-never-answers-a-rival", "test_busy_servers", HANDLERS_RETURN),
    ("repair-waits-for-a-command", "test_fail_agree", SENDS_AGAIN),
    ("new-leader-sends-no-entries-until-a-command", "test_fail_agree", SENDS_AGAIN),
    ("installed-snapshot-commits-nothing", "test_snapshot_late", THREADS_SURVIVE),
    ("snapshot-thread-started-under-the-lock", "test_rsm_snapshot", RIGHT_COUNT),
    ("snapshot-in-the-middle-of-a-batch", "test_snapshot_recover", RIGHT_RESULT),
]


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.weekly) for seed in range(2, 6))])
@pytest.mark.parametrize(("mutant", "test", "rule"), MUTANTS, ids=[mutant for mutant, _, _ in MUTANTS])
def test_a_harmful_violation_fails_with_every_seed(tmp_path, mutant, test, rule, seed):
    broken_rule, _ = outcome(plant_mutant(mutant, tmp_path), test, seed)
    assert broken_rule == rule.name


def test_a_role_that_is_read_before_the_term_is_noticed(tmp_path):
    locked_read = "with self.mu:\n            return self.current_term, self.state == LEADER"
    unlocked_read = "is_leader = self.state == LEADER\n        return self.current_term, is_leader"
    with breaks(TRUE_ROLE, 0, 1):
        play(answers.delayed_get_state, solution=go_shaped(tmp_path, (locked_read, unlocked_read)))


def test_a_follower_that_silently_goes_back_to_an_older_snapshot_is_stuck(tmp_path):
    keeps_its_commit_index = "self.snap_index = self.commit_index = index", "self.snap_index = index"
    raises_no_error = "if index < self.last() and", "if self.snap_index <= index < self.last() and"
    with breaks(APPLIED_IN_TIME, 2):
        play(installs.overtaken_snapshot, solution=go_shaped(tmp_path, keeps_its_commit_index, raises_no_error))


def test_a_leader_that_saves_its_role_only_gets_a_warning(tmp_path):
    solution = go_shaped(
        tmp_path,
        ("self.log = decode(saved)", "self.log, self.state = decode(saved)"),
        ("self.snap_index, self.log)), self.snap)", "self.snap_index, self.log, self.state)), self.snap)"),
    )
    assert outcome(solution, "test_persist_basic") == ("", {STARTS_AS_FOLLOWER.name})
