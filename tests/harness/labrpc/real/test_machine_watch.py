"""A machine that is too busy for a run on the real clock is noticed, and the verdict is not held against the code."""

from __future__ import annotations

import os
import select
import signal
import time
from types import SimpleNamespace

import psutil
import pytest

from labrpc.errors import HarnessStalled, InvariantViolation
from labrpc.real import machine_watch
from labrpc.real.machine_watch import MachineWatch
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.engine import slow_machine as late_harness
from tester.engine.attempt import Attempt
from tester.engine.slow_machine import fair_verdict, judge_fairly
from tests.harness.waiting import eventually


@pytest.fixture
def watch():
    made = MachineWatch(time.monotonic_ns())
    yield made
    made.close()


def stop_for(watch: MachineWatch, seconds: float) -> None:
    """Takes the machine from the process that watches it, once that has begun to tick."""
    process = psutil.Process(watch._process.pid)
    eventually(lambda: process.status() == psutil.STATUS_SLEEPING and process.num_ctx_switches().voluntary > 20)
    os.kill(watch._process.pid, signal.SIGSTOP)
    time.sleep(seconds)
    os.kill(watch._process.pid, signal.SIGCONT)


@pytest.mark.slow
def test_a_machine_that_stands_still_is_noticed(watch):
    stop_for(watch, 0.6)
    eventually(lambda: watch.lost.length_ns >= 500_000_000)
    assert watch.lost.at_ns > 600_000_000


@pytest.mark.slow
def test_what_was_noticed_is_known_after_the_end(watch):
    stop_for(watch, 0.6)
    assert select.select([watch._pipe], [], [], 60)[0]
    watch.close()
    lost = watch.lost
    assert lost.length_ns > 0
    watch.close()
    assert watch.lost == lost


def losses_reported(stalled_call: int) -> list[int]:
    """Runs the watching program on a fake machine that stands still for 2 s in the call with this number."""
    now, calls, losses = 0.0, 0, []

    def call(seconds=0.0):
        nonlocal now, calls
        calls += 1
        now += seconds + 2 if calls == stalled_call else seconds
        return now

    def write(_, line):
        call()
        losses.append(int(line.split()[1]))

    system = SimpleNamespace(
        getppid=lambda: 100 if call() < 10 else 1,
        monotonic=call,
        monotonic_ns=lambda: int(call() * 1e9),
        sleep=lambda seconds: call(seconds + 0.1),  # late, so that each window writes a line
        write=write,
    )
    exec(machine_watch._PROGRAM, {"__builtins__": {"__import__": lambda *_: system}})
    return losses


def test_a_stall_is_noticed_wherever_it_interrupts_the_watch():
    assert max(losses_reported(stalled_call=0)) < 1e9
    assert [number for number in range(5, 50) if max(losses_reported(number)) < 1.999e9] == []


def test_waiting_for_a_processor_adds_up_between_two_looks(watch, monkeypatch):
    waited, now = 0, time.monotonic_ns()
    monkeypatch.setattr(machine_watch, "time", SimpleNamespace(monotonic_ns=lambda: now))
    monkeypatch.setattr(machine_watch, "_waited_ns", lambda: waited)
    watch.look()
    waited += 3_000_000_000
    watch.look()  # too early: less than a window has passed
    assert watch.lost.length_ns < 3_000_000_000
    now += 300_000_000
    watch.look()
    assert watch.lost.length_ns >= 3_000_000_000


class Late:
    """A test that fails for as many tries as it is told, on a machine that has no time."""

    name = "test_late"

    def __init__(self, failures: int) -> None:
        self.failures = failures
        self.tries = 0

    def attempt(self, run: Run) -> Exception | None:
        self.tries += 1
        RaftCluster(run, 3)
        return AssertionError("no leader") if self.tries <= self.failures else None


@pytest.mark.slow
@pytest.mark.parametrize(("failures", "tries", "passes"), [(1, 2, True), (3, 4, True), (9, 4, False)])
def test_a_busy_machine_gives_no_verdict(monkeypatch, failures, tries, passes):
    monkeypatch.setattr(late_harness, "MOST_LOST_NS", -1)  # whatever it took was too much
    run, test = Run(1, Options(clock="real")), Late(failures)
    attempt = Attempt(test, run, test.attempt(run))
    run.close()
    warning = judge_fairly(attempt)
    assert test.tries == tries
    assert "for a processor" in warning
    assert "the test's own verdict was: no leader" in warning
    assert attempt.error is None if passes else isinstance(attempt.error, HarnessStalled)
    broken = InvariantViolation("two leaders")
    assert fair_verdict(run, broken) is broken
