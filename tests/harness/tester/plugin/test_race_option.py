"""Where a data race fails a test, and where it only explains a failure."""

from __future__ import annotations

import pytest

from labrpc.analysis.races.race import distinct
from labrpc.errors import UsageError
from labrpc.wire.races import Access, Race
from tester.base.course_parts import use_course
from tester.clusters.run import Options
from tester.course.grading.jobs_and_outcomes import Job
from tester.course.grading.worker import answer_of
from tester.course.settings import grading_options
from tester.engine.attempt import execute
from tester.engine.result import Result
from tester.engine.run_spec import RunSpec
from tester.judge.data_races import NO_RACE
from tester.report.compose.second_run import second_run
from tests.harness.courses import rules_in
from tests.harness.solutions import plant_mutant

TEST = "test_initial_election"
UNLOCKED = "\n\nRaft.get_state = lambda self: (self.current_term, self.role is Role.LEADER)\n"


@pytest.fixture(scope="module")
def racy(tmp_path_factory):
    """Its `get_state` takes no lock. It also votes twice, which `TEST` does not notice."""
    solution = plant_mutant("double-vote", tmp_path_factory.mktemp("racy"))
    with (solution / "raft" / "raft.py").open("a") as file:
        file.write(UNLOCKED)
    return solution


@pytest.mark.slow
def test_a_race_fails_only_where_that_is_asked_for_and_changes_no_journal(racy):
    results = []
    for races in ("off", "note", "fail"):
        with execute(RunSpec(TEST, 1, Options(solution=racy, races=races))) as made:
            results.append(Result.of(made))
    assert [(len(it.races), it.verdict and it.verdict.rule) for it in results] == [
        (0, None),
        (1, None),
        (1, NO_RACE.name),
    ]
    assert len({it.journal_hash for it in results}) == 1


@pytest.mark.slow
def test_the_option_is_part_of_the_replay_command(run_pytest, racy):
    result = run_pytest("--solution", str(racy), "--seed", "1", "-k", TEST, "--race")
    result.stdout.fnmatch_lines(["│ data race on Raft.*Raft.mu*", "*replay*--race"])


@pytest.mark.slow
def test_a_failures_second_run_finds_the_race_unasked(racy):
    with execute(RunSpec("test_many_elections", 2, Options(solution=racy))) as made:
        second = second_run(made)
    assert [race.guard for race in distinct(second.races)] == ["Raft.mu"]
    assert second.recorder is not None


def test_a_race_from_before_the_first_locked_access_names_the_lock_too():
    unlocked = Access("raft.py", 1, "Raft.request_vote", True, ())
    locked = Access("raft.py", 9, "Raft.start", False, ("Raft.mu",))
    early, later = Race("Raft.term", unlocked, unlocked), Race("Raft.term", unlocked, locked, "Raft.mu")
    [race] = distinct([early, later], preferred=early)
    assert (race.second, race.guard) == (unlocked, "Raft.mu")


@pytest.mark.slow
def test_a_course_may_let_races_cost_points(racy, tmp_path):
    job, seen = Job("digest", "2A", TEST, 0, 1), {}
    try:
        for races in ("off", "fail"):
            (tmp_path / "course.toml").write_text(f'races = "{races}"')
            rules_in(tmp_path / "course.toml")
            verdict = answer_of(job, racy, explain=True, wall_limit_s=100).verdict
            seen[grading_options.suite_digest()] = verdict and verdict.rule, "--race" in job.replay_command()
    finally:
        use_course(None)
    assert list(seen.values()) == [(None, False), (NO_RACE.name, True)]


def test_the_real_clock_is_refused():
    with pytest.raises(UsageError, match="--race needs"):
        Options(clock="real", races="fail")
