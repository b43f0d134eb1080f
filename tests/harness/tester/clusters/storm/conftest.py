"""Fixtures of the tests of storms."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from tester.clusters.run import Options, Plan, Run
from tester.clusters.storm import adversary
from tests.harness.tester.clusters.storm.storms import PROGRAMS, QuietDisturbance


@pytest.fixture(autouse=True)
def own_servers(monkeypatch):
    monkeypatch.syspath_prepend(PROGRAMS)


@pytest.fixture
def new_run():
    """Makes runs: `new_run(seed, plan, **options)`."""
    runs = []

    def make(seed=1, plan=None, **options):
        runs.append(Run(seed, Options(**options), plan=plan))
        return runs[-1]

    yield make
    for run in runs:
        run.discard()


@pytest.fixture
def run(new_run):
    """A recorded run in which nothing is disturbed but by a storm's steps."""
    return new_run(plan=Plan(recorded=True), disturbance=QuietDisturbance())


@pytest.fixture
def script(monkeypatch):
    """`script(*acts)` makes these acts the steps of each storm, in place of those that the seed draws."""

    def use(*acts):
        mix = SimpleNamespace(first_gap=0, steps=len(acts), step=lambda number, _: [acts[number]])
        monkeypatch.setattr(adversary.Storm, "_draw_mix", lambda *_: mix)
        monkeypatch.setattr(adversary.LateMessages, "step", lambda *_: None)

    return use
