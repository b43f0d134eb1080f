"""A failure is blamed on the service only if the service has made the command that the judge objects to."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import Verdict
from tester.clusters.run import Options, Run
from tester.course.grading.jobs_and_outcomes import Job
from tester.course.grading.worker import answer_of
from tester.engine.attempt import attempt
from tester.engine.changed_commands import blame_changed_command
from tester.engine.graded import graded_test
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge.applied_commands import SAME_COMMAND, UNCHANGED_COMMAND
from tester.judge.log_matching import ONE_ENTRY
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB, plant_mutant
from tests.harness.verdicts import assert_breaks, golden

pytestmark = pytest.mark.slow

RSM = "kvraft/rsm.py"
EXECUTION = "        result = self.state_machine.do_op(op.req)\n"
WITH_NOTES = [
    Replacement(RSM, "@dataclass(frozen=True)\nclass Op:", "@dataclass\nclass Op:"),
    Replacement(RSM, "    id: int\n    req: Any\n", "    id: int\n    req: Any\n    notes: Any\n"),
    Replacement(RSM, "Op(id, req)", "Op(id, req, {'seen': [0]})"),
]
"""Gives each command a nested value that no code reads."""


def verdict_of(solution, test, seed=1, **options):
    with attempt(graded_test(test), Run(seed, Options(solution=solution, **options))) as made:
        blame_changed_command(made)
        return made.error and Verdict.of(made.error)


def with_statements(folder, statements, *others):
    """Writes a solution whose RSM runs `statements` on each command `op` that it has executed."""
    lines = "".join(f"        {statement}\n" for statement in statements)
    changes = [*WITH_NOTES, Replacement(RSM, EXECUTION, EXECUTION + lines), *others]
    return ChangedSolution("changing", ROOT, "", changes).write(folder, without=NOT_OF_THE_LAB)


def line_at(solution, place):
    file, _, number = place.partition(":")
    return (solution / file).read_text(encoding="utf-8").splitlines()[int(number) - 1].strip()


@pytest.mark.parametrize(
    ("test", "statements"),
    [
        pytest.param("test_rsm_restart_replay", ["op.notes = result"], id="attribute"),
        pytest.param("test_rsm_leader_failure", ["op.notes['seen'].append(1)"], id="nested list"),
        pytest.param("test_rsm_restart_replay", ["seen = op.notes['seen']", "seen += [1]"], id="operator"),
        pytest.param(
            "test_rsm_restart_replay",
            ["def one():", "    return [self.max_raft_state]", "add = op.notes['seen'].extend", "add(one())"],
            id="after a call",
        ),
        pytest.param("test_persist_one_client", ["del op.notes['seen']"], id="store"),
    ],
)
def test_the_line_that_changes_a_command_is_named(tmp_path, test, statements):
    verdict = verdict_of(with_statements(tmp_path, statements), test)
    assert_breaks(verdict, UNCHANGED_COMMAND)
    assert line_at(tmp_path, verdict.place) == statements[-1]


@pytest.mark.parametrize(
    ("seed", "servers"), [(1, "threads"), (2, "threads"), (3, "threads"), (4, "threads"), (5, "processes")]
)
def test_a_change_through_the_services_own_state_is_named(tmp_path, seed, servers):
    solution = plant_mutant("install-keeps-the-requests-dictionary", tmp_path)
    verdict = verdict_of(solution, "test_server_misses_changes", seed, servers=servers)
    assert_breaks(verdict, UNCHANGED_COMMAND)
    assert line_at(solution, verdict.place).startswith("shard.entries[args.key] = ")


def test_the_autograder_gives_the_same_verdict(tmp_path):
    solution = plant_mutant("install-keeps-the-requests-dictionary", tmp_path)
    result = answer_of(
        Job("digest", "5A", "test_server_misses_changes", 0, 1), solution, explain=False, wall_limit_s=600
    )
    assert_breaks(result.verdict, UNCHANGED_COMMAND)
    golden(result.verdict.text)


def test_a_change_that_raft_never_passes_on_costs_nothing(tmp_path):
    solution = with_statements(tmp_path, ["op.notes['seen'].append(1)", "op.notes['seen'].pop()"])
    assert verdict_of(solution, "test_rsm_restart_replay") is None


def test_a_change_by_raft_is_not_blamed_on_a_service_that_also_changes_commands(tmp_path):
    put = "self.apply_ch.put(message)"
    of_raft = Replacement("raft/raft.py", put, f"{put}; message.command.notes['raft'] = 1")
    solution = with_statements(tmp_path, ["op.notes['seen'].append(1)", "op.notes['seen'].pop()"], of_raft)
    assert verdict_of(solution, "test_rsm_restart_replay").breaks(SAME_COMMAND, ONE_ENTRY)
