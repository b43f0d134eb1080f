"""Typical first mistakes, each planted in the reference Raft: the verdict names the cause and the line."""

from __future__ import annotations

from pathlib import Path

import pytest

from labrpc.base.code_rules import CALLS_RETURN, NO_MISUSE
from tester.clusters.run import Options, Run
from tester.engine.graded import graded_test
from tester.judge.control_results import RESULT_TYPES
from tester.judge.progress import APPLIED_IN_TIME, LEADER_IN_TIME
from tests.harness.solutions import changed_reference
from tests.harness.verdicts import breaks

pytestmark = pytest.mark.slow

APPLY = "self.apply_ch.put(message)"

MISTAKES = {
    "a return forgotten": (
        "test_initial_election",
        "return self.current_term, self.role is Role.LEADER",
        "self.current_term, self.role is Role.LEADER",
        RESULT_TYPES,
    ),
    "two values for three": (
        "test_basic_agree",
        "return StartResult(-1, self.current_term, False)",
        "return -1, self.current_term",
        RESULT_TYPES,
    ),
    "a thread's function called, not named": (
        "test_initial_election",
        'self._spawn("election timer", self._election_timer)',
        'self._spawn("election timer", self._election_timer())',
        CALLS_RETURN,
    ),
    "a handler without a return": (
        "test_initial_election",
        "return reply",
        "reply",
        NO_MISUSE,
    ),
    "a message that is not marked as valid": (
        "test_basic_agree",
        "ApplyMsg(command_valid=True, ",
        "ApplyMsg(",
        APPLIED_IN_TIME,
    ),
    "nothing is ever committed": (
        "test_basic_agree",
        "index = committed_index(self.match_index)",
        "index = 0",
        APPLIED_IN_TIME,
    ),
}


def attempt(folder: Path, test: str, before: str, after: str) -> tuple[Run, Exception | None]:
    """Runs test `test` under seed 1 on the reference, with `before` replaced."""
    run = Run(1, Options(solution=changed_reference(folder, before, after)))
    try:
        return run, graded_test(test).attempt(run)
    finally:
        run.close()


@pytest.mark.parametrize("name", MISTAKES)
def test_a_first_mistake_is_named(tmp_path, name):
    test, before, after, rule = MISTAKES[name]
    _, error = attempt(tmp_path, test, before, after)
    assert isinstance(error, AssertionError)
    with breaks(rule):
        raise error


def test_who_has_not_applied_a_command_is_named(tmp_path):
    _, error = attempt(tmp_path, "test_basic_agree", "in batch:", "in batch if self.me != 1 else ():")
    with breaks(APPLIED_IN_TIME, index=1):
        raise error


def test_a_command_that_was_started_again_has_had_only_the_time_of_its_last_start(tmp_path):
    _, error = attempt(tmp_path, "test_only_one_can_lead", "index = committed_index(self.match_index)", "index = 0")
    with breaks(APPLIED_IN_TIME, index=5):
        raise error


def test_a_server_that_wins_with_an_older_log_is_the_suspect(tmp_path):
    _, error = attempt(tmp_path, "test_only_one_can_lead", "self.me, log.last_index,", "self.me, log.last_index + 1,")
    with breaks(LEADER_IN_TIME):
        raise error


def test_a_lock_that_is_held_while_apply_ch_is_full_is_a_warning(tmp_path):
    under_lock = f"with self.mu:\n                    {APPLY}"
    run, error = attempt(tmp_path, "test_concurrent_starts", APPLY, under_lock)
    assert error is None
    assert [text.partition(" at ")[0] for text in run.warnings] == [
        "a put waits for room in a Queue while holding Raft.mu"
    ]
