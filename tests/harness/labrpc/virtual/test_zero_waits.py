"""A loop whose sleep or timeout is not above zero is named as such, with the value and the line of that call."""

from __future__ import annotations

import pytest

from labrpc.base.code_rules import NO_SPIN
from labrpc.base.verdict import Verdict
from labrpc.virtual import busy_threads, scheduler
from tests.harness.labrpc.virtual.test_diagnosis import BASE, line_of
from tests.harness.verdicts import assert_breaks

LOOP = """
    def go(self):
        event, condition = threading.Event(), threading.Condition()
        {before}
        with condition:
            while not self.flag:
                self.me += 1
                {call}
"""


@pytest.fixture
def spin(lab, monkeypatch):
    """Returns a function that runs a loop until its verdict, and returns that verdict and the early note."""
    monkeypatch.setattr(scheduler, "BUSY_NS", 5_000_000)
    monkeypatch.setattr(scheduler, "SPIN_LIMIT_NS", 10_000_000)
    notes = []
    busy_threads.busy_listeners.append(notes.append)

    def run(methods):
        with pytest.raises(AssertionError) as caught:
            lab(BASE + methods).server(0).call("go")
        return Verdict.of(caught.value), notes[0]

    yield run
    busy_threads.busy_listeners.remove(notes.append)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("call", "shown_call"),
    [
        ("time.sleep(max(-0.2, 0.0))", "sleep(0)"),
        ("event.wait(-0.25)", "wait(-0.25)"),
        ("condition.wait(0)", "wait(0)"),
        ("condition.wait_for(lambda: False, -1)", "wait_for(-1)"),
    ],
)
def test_the_verdict_and_the_note_show_the_time_that_was_passed(spin, call, shown_call):
    methods = LOOP.format(before="pass", call=call)

    verdict, note = spin(methods)

    assert_breaks(verdict, NO_SPIN, 0, place=line_of(methods, call))
    assert shown_call in str(verdict)
    assert f"{shown_call} at {line_of(methods, call)}" in note


@pytest.mark.parametrize(
    "before",
    ["for _ in range(100): time.sleep(0)", "for seconds in [0] * 900 + [0.01]: time.sleep(seconds)"],
    ids=["long ago", "before the thread blocked"],
)
def test_the_sleeps_of_an_earlier_loop_are_not_blamed(spin, before):
    verdict, _ = spin(LOOP.format(before=before, call="pass"))

    assert verdict.breaks(NO_SPIN)
    assert "sleep(0)" not in str(verdict)
