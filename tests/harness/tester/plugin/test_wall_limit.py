"""`--timeout` ends every run of a test, whatever has started it."""

from __future__ import annotations

import pytest

pytestmark = pytest.mark.slow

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


@pytest.fixture
def run(run_pytest, tmp_path):
    """Returns pytest's output, and the seconds that each run had left at its start."""

    def output_and_limits(body, *options):
        (tmp_path / "test_it.py").write_text(TEST % body)
        result = run_pytest("--timeout=600", *options, tests=str(tmp_path / "test_it.py"), own_process=True)
        return " ".join(result.stdout.str().split()), list(map(float, (tmp_path / "limits").read_text().split()))

    return output_and_limits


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


def test_a_run_that_was_stopped_is_not_shrunk(run):
    output, limits = run("hang()", "--shrink")
    assert "it was stopped at its time limit" in output
    assert len(limits) == 1
