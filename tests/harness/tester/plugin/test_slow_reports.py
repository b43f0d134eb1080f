"""A failure whose report takes long is announced at once, and Ctrl-C then leaves its verdict and its replay command."""

from __future__ import annotations

import re
import subprocess
import sys

import pytest

from tests.harness.conftest import ROOT
from tests.harness.own_pytest import outside_of_pytest
from tests.harness.report_reading import flattened

pytestmark = pytest.mark.slow

TEST = """
import os, signal, time
import tester.plugin.progress

tester.plugin.progress.SLOW_REPORT_S = {seconds}
runs = []

def test_lab(raft_cluster):
    raft_cluster(servers=1)
    runs.append(1)
    if len(runs) == 2:  # the run is being repeated for its report
        {meanwhile}
    assert False, "it is wrong"
"""
WAIT = 'while not os.path.exists("seen"): time.sleep(0.01)'
REPLAY = "to replay it: pytest test_lab.py::test_lab --seed 1"

HARM_AFTER_A_RISK = """
import os, signal, threading
import tester.plugin.progress
from tester.judge.elections import ONE_LEADER, ONE_VOTE
from tester.judge.scope import Scope
from tester.plugin import run_of

class ExpiredTimer(threading.Timer):
    def start(self):
        if self.interval == tester.plugin.progress.SLOW_REPORT_S:
            self.function()
        super().start()

threading.Timer = ExpiredTimer
runs = []

def test_first():
    pass

def test_lab(raft_cluster, request):
    run_of(request.node).scope = Scope("2A", gives_partial_credit=True)
    cluster = raft_cluster(servers=1)
    runs.append(1)
    if len(runs) == {interrupted_run}:
        os.kill(os.getpid(), signal.SIGINT)
    if not cluster.coordinator.waiver(ONE_VOTE):
        raise ONE_VOTE.failed("a risk")
    raise ONE_LEADER.failed("the harm")
"""
"""Its first run finds the risk, the second the harm, and the third is recorded. Every report counts as slow."""


def start(folder, *arguments, test=TEST, stderr=subprocess.PIPE, **fields):
    (folder / "test_lab.py").write_text(test.format(**fields))
    command = [sys.executable, "-m", "pytest", "test_lab.py", "--seed=1", f"--solution={ROOT}", *arguments]
    environment = {**outside_of_pytest(), "PYTHONPATH": str(ROOT)}
    return subprocess.Popen(command, cwd=folder, env=environment, stdout=subprocess.PIPE, stderr=stderr, text=True)


@pytest.mark.parametrize("workers", ["-n0", "-n1"])
def test_a_failure_is_announced_while_its_report_is_being_made(tmp_path, workers):
    with start(tmp_path, workers, seconds=0.001, meanwhile=WAIT) as process:
        try:
            verdict = next(line for line in process.stderr if line.strip())
            replay = next(process.stderr)
        finally:
            (tmp_path / "seen").touch()
        printed, _ = process.communicate()
    assert (verdict, replay.startswith(REPLAY)) == ("test_lab fails with seed 1: it is wrong\n", True)
    assert (process.returncode, "rule assertion" in flattened(printed)) == (1, True)


def test_ctrl_c_during_the_report_leaves_the_verdict_and_no_traceback(tmp_path):
    with start(tmp_path, "-n0", seconds=3600, meanwhile="os.kill(os.getpid(), signal.SIGINT)") as process:
        printed, errors = process.communicate()
    assert (process.returncode, REPLAY in printed, REPLAY in errors) == (pytest.ExitCode.INTERRUPTED, True, True)
    assert "def test_lab" not in printed + errors
    assert "Traceback" not in printed + errors


@pytest.mark.parametrize(
    ("interrupted_run", "verdict", "ignores_risks"),
    [(None, "the harm", True), (2, "a risk", False), (3, "the harm", True)],
    ids=["to the end", "Ctrl-C before the harm is found", "Ctrl-C after it"],
)
def test_a_log_has_one_verdict_and_one_command_for_a_failure(tmp_path, interrupted_run, verdict, ignores_risks):
    fields = {"test": HARM_AFTER_A_RISK, "interrupted_run": interrupted_run}
    with start(tmp_path, "-n0", "-v" if interrupted_run else "-q", stderr=subprocess.STDOUT, **fields) as process:
        log, _ = process.communicate()

    assert set(re.findall(r"(?m)^(.*)test_lab fails with seed 1: (.*)", log)) == {("", verdict)}
    commands = re.findall(r"pytest test_lab.py::test_lab .*", log)
    assert len(commands) > 1
    assert {"--ignore-risks" in command for command in commands} == {ignores_risks}
