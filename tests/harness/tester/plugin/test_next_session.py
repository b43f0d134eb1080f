"""From one session to the next: last failures first, all cores when that pays, and `--watch`."""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
import sys

import pytest

from tester.engine.worker_count import worker_count
from tester.plugin.options import SEED_VARIABLE
from tests.harness.conftest import ROOT
from tests.harness.skips import NotApplicable

pytestmark = pytest.mark.slow

TESTS = """
import time

def test_first(raft_cluster):
    raft_cluster(servers=3).one_leader()

def test_second(raft_cluster):
    time.sleep(%s)
    assert raft_cluster(servers=3).server(0).get_state() == (0, False), "it begins in a term of its own"
"""
ALSO_SLOW = """
def test_third(raft_cluster):
    time.sleep(4.5)
    raft_cluster(servers=3).one_leader()
"""


def environment():
    return {name: each for name, each in os.environ.items() if not name.startswith((SEED_VARIABLE, "PYTEST_"))}


def command(*arguments):
    return [sys.executable, "-m", "pytest", "--solution=code", *arguments]


def session(folder, *arguments):
    return subprocess.run(
        command(*arguments), cwd=folder, env=environment(), capture_output=True, text=True, check=False
    )


@pytest.fixture
def project(tmp_path):
    """Two tests, of which the second fails."""
    shutil.copytree(ROOT / "raft", tmp_path / "code" / "raft")
    file = tmp_path / "code" / "raft" / "raft.py"
    file.write_text(file.read_text().replace("self.current_term = 0", "self.current_term = 7"))
    (tmp_path / "pytest.ini").write_text("[pytest]\n")
    (tmp_path / "test_mine.py").write_text(TESTS % 0)
    return tmp_path


def mend(project):
    shutil.copy(ROOT / "raft" / "raft.py", project / "code" / "raft")


def order_and_seed(done):
    seed = re.search(r"(?m)^seed {2,}(\d+)", done.stdout)
    return re.findall(r"::test_(\w+) (?:PASSED|FAILED)", done.stdout), seed and seed[1]


@pytest.mark.weekly
def test_a_failure_comes_first_under_its_seed_until_it_passes_unless_a_seed_is_given(project):
    order, seed = order_and_seed(session(project, "-v", "-n0"))
    assert order == ["first", "second"]
    again = session(project, "-v", "-n0")
    assert order_and_seed(again) == (["second", "first"], seed)
    assert again.stdout.index(f"test_second fails with seed {seed}") < again.stdout.index("::test_first")
    assert order_and_seed(session(project, "-v", "-n0", "--seed", "5")) == (["first", "second"], "5")
    mend(project)
    assert "failed last time" in session(project, "-n0").stdout
    assert "failed last time" not in session(project, "-n0").stdout


@pytest.mark.weekly
@pytest.mark.skipif(worker_count() < 2, reason=NotApplicable("there is one core"))
def test_one_seed_takes_all_cores_once_it_has_taken_long_and_a_failure_still_exits_with_1(project):
    (project / "test_mine.py").write_text(TESTS % 4.5 + ALSO_SLOW)
    assert "workers" not in session(project).stdout
    spread = session(project, "-x")
    assert (spread.returncode, "workers" in spread.stdout) == (1, True)


def test_watch_repeats_the_failure_after_each_save_and_then_goes_on_with_new_seeds(project):
    with subprocess.Popen(
        command("--watch"), cwd=project, env=environment(), stdout=subprocess.PIPE, text=True
    ) as watch:

        def until(pattern):
            return next(found for line in watch.stdout if (found := re.search(pattern, line)))

        try:
            seed = until(r"test_second fails with seed (\d+): it begins")[1]
            until("waiting for a file")
            (project / "code" / "raft" / "raft.py").write_text("def half(:")
            until(rf"test_second fails with seed {seed}: .*SyntaxError")
            until("waiting for a file")
            mend(project)
            until(f"test_second now passes with seed {seed}")
            until("all 2 tests pass with 2 seeds")
            (project / "code" / "raft" / "new.py").write_text("")  # while a run is under way
            until("saved at")
            until("all 2 tests pass with 1 seed")
        finally:
            watch.send_signal(signal.SIGINT)
        assert watch.wait(60) == 0


def test_watch_refuses_what_it_does_by_itself(project):
    refused = session(project, "--watch", "--runs", "5")
    assert (refused.returncode, "leave out --runs" in refused.stderr) == (4, True)
