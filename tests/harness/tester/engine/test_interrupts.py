"""Time limits reach what polls no flag."""

from __future__ import annotations

import contextlib
import gc
import signal
import sys
import time
import weakref
from types import SimpleNamespace

import pytest

from labrpc.base.verdict import Verdict
from tester.clusters.own.class_model import Asked, Told, class_model
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.engine import interrupts
from tester.engine.attempt import attempt
from tester.judge.linearizability import Undecided, refutation_of
from tester.porcupine import Model, Operation
from tests.harness.verdicts import assert_breaks


@pytest.mark.slow
def test_a_time_limit_stops_the_checker_while_a_cluster_is_alive():
    def step(state, *_):
        signal.raise_signal(signal.SIGPROF)
        return True, state

    run = Run(1, Options())
    try:
        with interrupts.deferred(run), interrupts.limits(cpu_s=600):
            RaftCluster(run, servers=1)
            with pytest.raises(interrupts.TookTooLong):
                refutation_of(Model(init=lambda: 0, step=step), [Operation(0, "write", 1, "OK", 2)])
    finally:
        run.discard()


@pytest.mark.parametrize("method", ["write", "__deepcopy__"])
def test_a_time_limit_within_ones_own_model_leaves_the_history_undecided(method):
    interrupted = type(
        "Interrupted", (), {"write": lambda _: None, method: lambda *_: signal.raise_signal(signal.SIGPROF)}
    )
    with interrupts.limits(cpu_s=600), pytest.raises(Undecided, match="--timeout"):
        refutation_of(class_model(interrupted), [Operation(0, Asked("write", ()), 1, Told(None), 2)], timeout=600)


def test_a_time_limit_that_falls_due_while_the_servers_are_ended_fails_the_attempt(monkeypatch):
    run = Run(1, Options())
    monkeypatch.setattr(run, "close", lambda: signal.raise_signal(signal.SIGPROF))
    with attempt(SimpleNamespace(attempt=lambda _: None), run, during=interrupts.limits(cpu_s=600)) as made:
        monkeypatch.undo()
        assert_breaks(Verdict.of(made.error), interrupts.TIME_LIMIT)


@pytest.mark.slow
@pytest.mark.parametrize("limit", ["wall_s", "cpu_s"])
@pytest.mark.parametrize("place", ["__del__", "weakref callback", "gc callback"])
def test_an_alarm_is_not_lost_where_python_drops_exceptions(place, limit, monkeypatch):
    entered, reported = [], []
    monkeypatch.setattr(sys, "unraisablehook", hook := lambda unraisable: reported.append(unraisable.exc_type))

    def spin():
        end = time.monotonic() + 5
        while time.monotonic() < end:
            pass

    with pytest.raises(interrupts.TookTooLong), contextlib.ExitStack() as stack:

        def wait_for_the_alarm(*_):
            if not entered:
                entered.append(place)
                stack.enter_context(interrupts.limits(**{limit: 0.05}))
                spin()

        if place == "__del__":
            type("Garbage", (), {"__del__": wait_for_the_alarm})()
        elif place == "weakref callback":
            weakref.finalize(set(), wait_for_the_alarm)
        else:
            stack.callback(gc.callbacks.remove, wait_for_the_alarm)
            gc.callbacks.append(wait_for_the_alarm)
            gc.collect(0)
        spin()

    assert reported == []
    assert sys.unraisablehook is hook
