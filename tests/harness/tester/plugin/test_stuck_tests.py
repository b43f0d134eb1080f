"""pytest stops once a call has not returned in three graded tests."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.harness.solutions import changed_reference

pytestmark = pytest.mark.slow

ADVICE = "add --maxfail=0"
HANGS = "Raft.get_state = lambda self: time.sleep(1e6)"
FIVE_TESTS = "initial or re_election or even_number or long_outage or idle"


def raft_with(line: str, folder: Path) -> str:
    solution = changed_reference(folder, "", "")
    with (solution / "raft" / "raft.py").open("a") as file:
        file.write(f"\n{line}\n")
    return str(solution)


@pytest.mark.parametrize(
    ("line", "options", "failed", "is_stopped"),
    [
        pytest.param(HANGS, [], 3, True, id="stuck"),
        pytest.param(HANGS, ["--runs", "2"], 5, True, id="the runs of a test count once"),
        pytest.param(HANGS, ["--maxfail=0"], 5, False, id="as advised"),
        pytest.param(HANGS, ["--maxfail=4"], 4, False, id="another limit"),
        pytest.param("Raft.get_state = lambda self: 1 / 0", [], 5, False, id="another failure"),
    ],
)
def test_three_stuck_tests_stop_the_session(run_pytest, tmp_path, line, options, failed, is_stopped):
    result = run_pytest("-k", FIVE_TESTS, "--seed", "1", "--tb=no", "--solution", raft_with(line, tmp_path), *options)

    result.assert_outcomes(failed=failed)
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    assert (ADVICE in result.stdout.str()) == is_stopped


def test_workers_count_together_and_drop_their_queues(run_pytest, tmp_path):
    options = "--runs", "50", "-n", "2", "--seed", "1", "--tb=no"

    result = run_pytest(*options, "--solution", raft_with(HANGS, tmp_path), own_process=True)

    # A worker may have begun a run when the other one finds the third test. Both may also run the same tests.
    assert 3 <= result.parseoutcomes()["failed"] <= 6
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    assert ADVICE in result.stdout.str()


def test_tests_that_are_not_graded_never_stop_the_session(run_pytest, tmp_path):
    own = tmp_path / "test_own.py"
    own.write_text("".join(f"def test_{name}(raft_cluster):\n    raft_cluster(3).one_leader()\n" for name in "abcd"))

    result = run_pytest("--seed", "1", "--solution", raft_with(HANGS, tmp_path), tests=str(own))

    result.assert_outcomes(failed=4)
    result.stdout.fnmatch_lines(["*calls-return*"])
