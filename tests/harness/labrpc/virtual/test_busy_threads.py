"""A loop without a wait is named long before its verdict, in every way to run a test. The run stays as it is."""

from __future__ import annotations

import contextlib
import subprocess
import sys

import psutil
import pytest

from labrpc.virtual import clock, scheduler
from labrpc.virtual.busy_threads import BusyNotes
from tester.clusters.run import Options, Run
from tester.engine.graded import graded_test
from tests.harness.conftest import ROOT
from tests.harness.solutions import changed_reference, plant_mutant

TEST = "tests/labs/test_2a_election.py::test_initial_election"
PYTEST = "pytest", TEST, "--seed", "1", "-p", "no:cacheprovider", "--keep-no-failures"
COMMANDS = {
    "one process": (*PYTEST, "-n", "0", "--solution"),
    "workers": (*PYTEST, "-n", "1", "--solution"),
    "watch": (*PYTEST, "--watch", "--solution"),
    "check": ("tester", "check", "--parts", "2A", "--runs", "1", "--workers", "1"),
}


@pytest.mark.slow
@pytest.mark.parametrize("command", COMMANDS)
def test_the_line_is_named_before_the_verdict(tmp_path, command):
    arguments = sys.executable, "-m", *COMMANDS[command], plant_mutant("busy-election-timer", tmp_path)
    with subprocess.Popen(arguments, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            first = next(line for line in process.stdout if "raft/raft.py:" in line)
        finally:
            for child in (psutil.Process(process.pid), *psutil.Process(process.pid).children(recursive=True)):
                with contextlib.suppress(psutil.NoSuchProcess):
                    child.kill()
    assert first.startswith("note: thread election timer")


@pytest.mark.slow
def test_code_that_computes_for_a_while_gets_a_note_and_the_same_run(tmp_path, monkeypatch):
    head = "    def get_state(self)"
    computes = ":\n        for _ in range(0 if hasattr(self, 'warm') else 300_000):\n            self.warm = True\n"
    changed_reference(tmp_path, head, f"{head}{computes}        return self._state()\n\n    def _state(self)")
    notes, hashes = [], []
    monkeypatch.setattr(clock, "announce_busy", notes.append)
    for limit_ns in (scheduler.BUSY_NS, scheduler.SPIN_LIMIT_NS):
        monkeypatch.setattr(scheduler, "BUSY_NS", limit_ns)
        with contextlib.closing(Run(1, Options(solution=tmp_path))) as run:
            assert graded_test("test_initial_election").attempt(run) is None
            hashes.append((run.journal_hash, len(notes)))
    assert hashes == [(hashes[0][0], 3)] * 2


def test_a_note_is_not_repeated_at_once():
    said = []
    notes = BusyNotes(said.append)
    notes("one"), notes("two")
    assert len(said) == 1
