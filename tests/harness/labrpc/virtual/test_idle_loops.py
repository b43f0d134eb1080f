"""A loop that changes nothing is skipped through. A loop that makes progress keeps all its time."""

from __future__ import annotations

import pytest

from labrpc.virtual.idle_loops import IdleLoops

SERVER = """
import collections, itertools
total = 0
class Box:
    pass
class Server:
    def __init__(self, ends, me, persister):
        self.mu, self.flag, self.table, self.box = threading.Lock(), False, {"n": [0]}, Box()
        self.box.n, self.numbers = 0, None
    def set(self):
        time.sleep(0.1)
        with self.mu:
            self.flag = True
    def go(self):
        global total
        threading.Thread(target=self.set).start()
        x = 0.0
        %s
        %s
            with self.mu:
                %s
        return self.now()
    def now(self):
        return time.monotonic()
"""


@pytest.fixture
def skipped(monkeypatch):
    steps, decide = [], IdleLoops.steps_to_skip
    monkeypatch.setattr(IdleLoops, "steps_to_skip", lambda *args: steps.append(decide(*args)) or steps[-1])
    return steps


@pytest.mark.parametrize(
    "loop",
    [("", "while True:", "if self.flag: break"), ("", "while x < 0.1:", "x = time.monotonic()")],
    ids=["a flag", "the clock"],
)
def test_a_busy_wait_is_skipped_and_ends_on_time(lab, skipped, loop):
    assert 0.1 <= lab(SERVER % loop).server(0).call("go") < 0.12
    assert sum(skipped) > 300_000


@pytest.mark.parametrize(
    "loop",
    [
        ("", "for _ in range(450_000):", "pass"),
        ("", "while x < 450_000:", "x += 1"),
        ("", "while total < 450_000:", "total += 1"),
        ("", "while self.table['n'][0] < 450_000:", "self.table['n'][0] += 1"),
        ("", "while self.box.n < 450_000:", "self.box.n += 1"),
        ("self.numbers = itertools.count()", "while next(self.numbers) < 450_000:", "pass"),
        ("self.numbers = collections.deque([0] * 450_000)", "while self.numbers:", "self.numbers.pop()"),
    ],
    ids=["a local", "a float", "a global", "a table", "an object", "an iterator", "equal items"],
)
def test_a_loop_that_makes_progress_is_run_in_full(lab, skipped, loop):
    assert lab(SERVER % loop).server(0).call("go") > 0.04
    assert set(skipped) == {0}
