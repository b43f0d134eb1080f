"""Garbage is collected between runs, also after it was frozen."""

import gc
import sys
import weakref
from unittest import mock

import pytest

from labrpc.virtual import interpreter_state
from tester.clusters.run import Plan, Run


class Cycle:
    def __init__(self):
        self.itself = self


def run():
    interpreter_state.enter()
    interpreter_state.leave()


def test_a_collection_that_is_put_off_comes_at_the_end_of_the_block():
    with interpreter_state.collecting_afterwards():
        run()
        garbage = weakref.ref(Cycle())
        assert not gc.isenabled()
    assert garbage() is None
    assert gc.isenabled()


def test_an_interrupt_during_the_collection_leaves_no_run_open():
    with mock.patch.object(gc, "collect", side_effect=KeyboardInterrupt), pytest.raises(KeyboardInterrupt):
        interpreter_state.enter()
    run()
    assert gc.isenabled()


@pytest.mark.slow
def test_a_run_closes_a_simulator_that_has_no_cluster():
    outer = Run(1)
    outer.world()
    with outer.aside(Plan()):
        outer.world()
    assert not gc.isenabled()
    outer.close()
    assert gc.isenabled()


@pytest.mark.slow
def test_frozen_garbage_is_collected_once_memory_has_grown(monkeypatch):
    monkeypatch.setattr(interpreter_state, "_LOOKS_AT_ALL_EACH_S", -1.0)
    monkeypatch.setattr(interpreter_state._Before, "blocks", 1000)
    monkeypatch.setattr(sys, "getallocatedblocks", lambda: 1100)
    garbage = weakref.ref(cycle := Cycle())
    run()
    del cycle
    run()
    assert garbage() is not None
    monkeypatch.setattr(sys, "getallocatedblocks", lambda: 1300)
    run()
    assert garbage() is None
