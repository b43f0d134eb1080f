"""The times of a history keep the order of its calls and returns, and lead back to the run's calls."""

from __future__ import annotations

import random
from dataclasses import replace
from types import SimpleNamespace

import pytest

from labrpc.wire.journal import Controlled, Journal
from tester.judge.history_clock import CallFinder, HistoryClock
from tester.porcupine import Operation
from tester.trace.run_elements import Call


def recorded(start, seed):
    """Returns random operations, most of them within one instant, each with its `Call`."""
    draw, coordinator = random.Random(seed), SimpleNamespace(now=start, journal=Journal())
    clock, running, done = HistoryClock(coordinator), {}, []
    for event in range(1, 120):
        coordinator.now += draw.choice([0, 0, 0, 0, 1, 2])
        host = draw.choice(["c0", "c1", "c2"])
        if host in running:
            operation, call = running.pop(host)
            call.end_order = event
            done.append((replace(operation, return_time=clock.return_time()), call))
        else:
            running[host] = Operation(host, "get", clock.call_time(host)), Call(host, event, "get", (), coordinator.now)
            running[host][1].order = event
            coordinator.journal.append(Controlled(coordinator.now, host, event, "get", b""))
    return done, sorted((call for _, call in (*done, *running.values())), key=lambda call: call.order)


@pytest.mark.parametrize("start", [0, 2**30 - 9, 120 * 10**9, 86_400 * 10**9])
def test_a_return_precedes_exactly_the_calls_that_followed_it_even_in_seconds(start):
    for seed in range(5):
        done, _ = recorded(start, seed)
        by_time = [one.return_time / 1e9 < other.call_time / 1e9 for one, _ in done for other, _ in done]
        assert by_time == [one.end_order < other.order for _, one in done for _, other in done]


@pytest.mark.parametrize("start", [0, 2**30 - 9, 120 * 10**9])
def test_each_operation_leads_to_its_own_call(start):
    for seed in range(5):
        done, calls = recorded(start, seed)
        assert [CallFinder(calls).call_of(operation) for operation, _ in done] == [call for _, call in done]
