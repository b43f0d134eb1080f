"""The nodes of `kvraft scenario`: their clocks and disks, and how they end."""

from __future__ import annotations

import asyncio
import errno
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import pytest

from kvraft.service.scenarios.clock import SkewedClock
from kvraft.service.scenarios.disk import BadDisk, FaultyFiles
from kvraft.service.scenarios.nodes import NodeProgram, Nodes, Seen
from tests.harness.kvraft.conftest import ROOT
from tests.harness.waiting import eventually


@pytest.mark.slow
def test_a_skewed_clock_runs_at_its_rate_and_never_goes_back():
    clock = SkewedClock()
    clock.run_at(3.0)
    earliest_start, began, latest_start = time.monotonic(), clock.monotonic(), time.monotonic()
    time.sleep(0.1)
    earliest_end, ended, latest_end = time.monotonic(), clock.monotonic(), time.monotonic()
    assert 2.99 * (earliest_end - latest_start) < ended - began < 3.01 * (latest_end - earliest_start)
    before, wall = clock.monotonic(), clock.wall()
    clock.jump(-3600)
    assert clock.monotonic() >= before
    assert clock.wall() - wall == pytest.approx(-3600, abs=1)
    clock.jump(60)
    assert clock.monotonic() - before >= 60
    clock.run_at(0.5)
    assert clock.monotonic() - before >= 60
    for rate in (0, -1, float("inf")):
        with pytest.raises(ValueError, match="rate must be more than 0"):
            clock.run_at(rate)


@pytest.mark.slow
def test_an_event_loop_sleeps_by_the_skewed_clock(monkeypatch):
    clock = SkewedClock()
    clock.run_at(400.0)
    real = time.monotonic
    monkeypatch.setattr(time, "monotonic", clock.monotonic)
    began = real()
    with asyncio.Runner(loop_factory=clock.new_event_loop) as runner:
        runner.run(asyncio.sleep(100.0))
    assert 0.24 <= real() - began < 50


@pytest.mark.slow
def test_a_bad_disk_is_slow_or_full(tmp_path):
    disk = BadDisk()
    files = FaultyFiles(tmp_path / "disk", disk)
    file = files.create("a")
    file.write(0, b"one")
    disk.delay = 0.1
    began = time.monotonic()
    file.fsync()
    assert time.monotonic() - began >= 0.1
    disk.is_full = True
    for write in (lambda: file.write(3, b"two"), lambda: files.create("b")):
        with pytest.raises(OSError, match="No space left") as raised:
            write()
        assert raised.value.errno == errno.ENOSPC
    assert files.read("a") == b"one"
    files.close()


@pytest.mark.parametrize("was_full", [False, True])
def test_a_node_may_end_if_its_disk_was_full_a_moment_ago(tmp_path, was_full):
    nodes = Nodes(tmp_path, ["a:1"], mock.Mock(dial=[{}]), NodeProgram(module="this"))  # this module ends at once
    nodes.change(0, disk_full=was_full)
    with nodes._mu:  # the thread that watches the process has to wait
        nodes.start(0)
        nodes._processes[0].wait()
        nodes.change(0, disk_full=False)
    nodes.close()
    assert bool(nodes.deaths) is not was_full


@pytest.mark.parametrize(
    ("code", "is_reported"),
    [(0, False), (-signal.SIGTERM, False), (1, True), (-signal.SIGKILL, True)],
    ids=["in order", "had just begun", "failed", "hung"],
)
def test_a_node_that_is_told_to_end_must_do_so_in_order(tmp_path, code, is_reported):
    nodes = Nodes(tmp_path, ["a:1"], mock.Mock(), NodeProgram())
    (tmp_path / "node-0.log").touch()
    process = nodes._processes[0] = mock.Mock(**{"poll.return_value": None, "wait.return_value": code})
    nodes.stop(0)
    nodes._read(0, process, [])
    assert bool(nodes.deaths) is is_reported


def running_node(folder, reports):
    """Returns `Nodes` with one node that has reported as a leader, and its process. Reports are added to `reports`."""
    nodes = Nodes(folder, ["a:1"], mock.Mock(), NodeProgram(), on_event=lambda _, report: reports.append(report))
    process = nodes._processes[0] = mock.Mock(**{"poll.return_value": None, "wait.return_value": 0})
    nodes.seen[0] = Seen(state="up", role="leader", term=3)
    return nodes, process


@pytest.mark.parametrize("is_restarted", [False, True])
@pytest.mark.parametrize("end", [Nodes.kill, Nodes.stop])
def test_a_report_that_is_read_after_its_node_has_ended_gives_no_role(tmp_path, end, is_restarted):
    reports = []
    nodes, process = running_node(tmp_path, reports)
    end(nodes, 0)
    if is_restarted:
        nodes._processes[0], nodes.seen[0] = mock.Mock(), Seen(state="starting")

    nodes._read(0, process, [{"role": "leader", "term": 3}, {"installed": 7}])

    assert reports == [{"role": "down", "term": 0}, {}, {"installed": 7}]
    assert nodes.seen[0] == Seen(state="starting" if is_restarted else "down")


def test_a_node_cannot_be_killed_while_its_report_is_being_passed_on(tmp_path):
    """Otherwise the role in that report could be recorded after the role "down"."""
    could_lock = []

    def try_to_lock(number, report):
        with ThreadPoolExecutor(1) as fault:
            could_lock.append(fault.submit(nodes._mu.acquire, blocking=False).result())

    nodes, process = running_node(tmp_path, [])
    nodes._on_event = try_to_lock

    nodes._take_report(0, process, {"role": "leader", "term": 3})

    assert could_lock == [False]


@pytest.mark.slow
def test_a_node_outlives_the_thread_that_started_it(tmp_path, monkeypatch, unused_address):
    monkeypatch.setenv("PYTHONPATH", str(ROOT), prepend=os.pathsep)
    nodes = Nodes(tmp_path, [unused_address()], mock.Mock(dial=[{}]), NodeProgram())

    def start() -> None:
        nodes.start(0)
        eventually(lambda: nodes.seen[0].state == "up", 30)

    thread = threading.Thread(target=start)
    thread.start()
    thread.join()
    nodes.close()
    assert not nodes.deaths
