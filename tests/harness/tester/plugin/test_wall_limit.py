"""`--timeout` ends every run of a test, whatever has started it."""

from __future__ import annotations

import subprocess
import sys

import pytest

from tests.harness.conftest import ROOT

TEST = """
import pathlib, signal, time
import pytest

def note_the_limit():
    with pathlib.Path(__file__).with_name("limits").open("a") as file:
        print(signal.getitimer(signal.ITIMER_REAL)[0], file=file)

def hang():
    if signal.getitimer(signal.ITIMER_REAL)[0]:  # brings the alarm forward
        signal.setitimer(signal.ITIMER_REAL, 0.01)
        while True:  # a signal that comes just before a sleep is handled only after it
            time.sleep(0.1)

def test_it(raft_cluster):
    note_the_limit()
    cluster = raft_cluster(servers=3)
    %s
"""
STALLS = "time.sleep(0.4); cluster.sleep(0.01); hang()"
FAILS = "cluster.one_leader(); assert False"
MARK = "pytestmark = pytest.mark.timeout(600)"


def limits_in(folder):
    return list(map(float, (folder / "limits").read_text().split()))


@pytest.fixture
def run(run_pytest, tmp_path):
    """Returns pytest's output, and the seconds that each run had left at its start."""

    def output_and_limits(body, *options):
        (tmp_path / "test_it.py").write_text(TEST % body)
        result = run_pytest("--timeout=600", *options, tests=str(tmp_path / "test_it.py"), own_process=True)
        return " ".join(result.stdout.str().split()), limits_in(tmp_path)

    return output_and_limits


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "options", "fewest_runs"),
    [
        pytest.param(STALLS, ["--clock=real"], 4, id="retries on a busy machine"),
        pytest.param(FAILS, ["--shrink"], 5, id="shrinking and recording"),
        pytest.param(FAILS, ["-o", "timeout_func_only=true"], 2, id="without fixtures"),
        pytest.param("pytest.exit('enough')", ["--watch"], 1, id="watch"),
    ],
)
def test_each_run_has_the_limit(run, body, options, fewest_runs):
    _, limits = run(body, *options)
    assert all(300 < each <= 600 for each in limits), limits
    assert len(limits) >= fewest_runs


@pytest.mark.slow
def test_a_run_that_was_stopped_is_not_shrunk(run):
    output, limits = run("hang()", "--shrink")
    assert "it reached its limit of real time" in output
    assert len(limits) == 1


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("body", "fewest_runs", "text"), [(FAILS, 6, "found after"), ("hang()", 1, "skipped, because a run exceeded")]
)
def test_each_run_of_a_hunt_has_the_limit(tmp_path, body, fewest_runs, text):
    (tmp_path / "test_it.py").write_text(TEST % body + MARK)
    command = [sys.executable, "-m", "tester", "hunt", "test_it.py", "--seed=1", "--seconds=5", f"--solution={ROOT}"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout
    limits = limits_in(tmp_path)
    assert all(300 < each <= 600 for each in limits), limits
    assert len(limits) >= fewest_runs
    assert text in output


@pytest.mark.slow
def test_play_has_no_limit_even_if_the_test_is_marked(run):
    _, limits = run(f"pytest.exit('enough')\n{MARK}", "-p", "tester.commands.play.plugin", "--play=0,0,0,0")
    assert limits == [0]
