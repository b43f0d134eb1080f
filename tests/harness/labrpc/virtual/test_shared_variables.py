"""Threads lose updates of closure and global variables, and such runs replay."""

from __future__ import annotations

import re

import pytest

from tests.harness.own_pytest import run_in_process

pytestmark = pytest.mark.slow

COUNTER = """
import threading

count = 0

class Counter:
    def add(self):
        {start}
        lock = threading.Lock()
        def work():
            {scope} count
            for _ in range(50):
                with {guard}:
                    count += 1
        threads = [threading.Thread(target=work) for _ in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        with lock:
            return count
"""

TEST = """
from counting import Counter

def test_count(own_cluster):
    assert own_cluster(Counter, 1, stalls="steps").server(0).add() == 150
"""


def write(pytester, scope, guard):
    start = "count = 0" if scope == "nonlocal" else ""
    pytester.makepyfile(counting=COUNTER.format(scope=scope, start=start, guard=guard), test_counting=TEST)


def journal_hash(result):
    return re.search(r"\b[0-9a-f]{32}\b", result.stdout.str())[0]


@pytest.mark.parametrize("scope", ["nonlocal", "global"])
def test_a_lost_update_shrinks_to_a_stall_at_its_line_and_replays(pytester, scope):
    write(pytester, scope, "threading.Lock()")
    found = run_in_process(pytester, "--seed", "1", "--shrink", "-v")
    assert re.search(r"is stalled for .* at counting.py:13", found.stdout.str())
    again = run_in_process(pytester, "--shrunk=.raftlab/shrunk/test_count-1.json", "-v")
    assert journal_hash(again) == journal_hash(found)


def test_a_common_lock_loses_no_update(pytester):
    write(pytester, "nonlocal", "lock")
    run_in_process(pytester, "--seed", "1", "--runs", "3").assert_outcomes(passed=3)
