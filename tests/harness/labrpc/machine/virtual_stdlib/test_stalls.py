"""Stalls where a test wants them: at locks, anywhere, or only where the test calls a server."""

from __future__ import annotations

import pytest

from labrpc.base.random_streams import Streams
from labrpc.base.thread_names import CALL
from labrpc.errors import UsageError
from labrpc.simulation.disturbance import Disturbance
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Plan, Run
from tests.harness.labrpc.machine.virtual_stdlib.conftest import Run as RunsCode

AT_LOCKS = {"locks_between_stalls": 3, "longest_stall_ns": 1_000_000}

MEASURES = """
    import threading, time

    lock, again, condition = threading.Lock(), threading.RLock(), threading.Condition()

    def longest(action):
        times = []
        for _ in range(100):
            began = time.monotonic()
            action()
            times.append(time.monotonic() - began)
        return max(times)

    def use(lock):
        with lock:
            assert lock

    def acquire(lock):
        lock.acquire()
        lock.release()

    def work():
        return [n * n for n in range(20)]

    def start():
        threading.Thread(target=work).start()

    def measure():
        uses = [lambda lock=lock: use(lock) for lock in (lock, again, condition)]
        for action in (work, *uses, lambda: acquire(lock), start):
            seconds = longest(action)
            print("stalls" if seconds > 0.0001 else "runs on")

    threading.Thread(target=measure, name="{name}").start()
"""


def test_a_thread_stalls_where_it_takes_a_lock_or_starts_a_thread_and_nowhere_else(run: RunsCode) -> None:
    source = MEASURES.replace("{name}", "server")
    assert run(source).lines == ["runs on"] * 6
    assert run(source, **AT_LOCKS).lines == ["runs on", *["stalls"] * 5]


def test_what_a_thread_has_seen_under_a_lock_is_old_when_it_takes_the_lock_again(run: RunsCode) -> None:
    source = """
    import threading

    lock, total = threading.Lock(), 0

    def add():
        global total
        for _ in range(50):
            with lock:
                seen = total
            with lock:
                total = seen + 1

    threads = [threading.Thread(target=add) for _ in range(2)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    print(total)
    """
    assert run(source).lines == ["100"]
    assert int(run(source, **AT_LOCKS).lines[0]) < 100


def test_only_threads_in_which_the_test_calls_the_server_stall(run: RunsCode) -> None:
    for name, stalls in ((f"{CALL}get_state", True), ("server", False)):
        outcome = run(MEASURES.replace("{name}", name), mean_gap=5, stalls_calls_only=True)
        assert ("stalls" in outcome.lines) == stalls


# ------------------------------------------------------------------ what a test asks for


@pytest.mark.parametrize("schedule", ["uniform", "swarm", "pct"])
def test_a_test_decides_where_threads_stall_whatever_the_seed_draws(schedule: str) -> None:
    for seed in range(20):
        settings = {}
        for where in ("locks", "steps", "calls"):
            disturbance = Disturbance(Streams(seed), schedule)
            disturbance.stall(where)
            settings[where] = [
                disturbance.mean_gap_of("0"),
                disturbance.locks_between_stalls,
                disturbance.stalls_calls_only,
                disturbance.stretch_steps,
            ]
        assert settings == {"locks": [0, 3, False, 0], "steps": [5, 0, False, 0], "calls": [5, 0, True, 0]}


def test_under_the_schedule_none_no_thread_stalls_for_a_test() -> None:
    disturbance = Disturbance(Streams(1), "none")
    before = dict(vars(disturbance))
    disturbance.stall("locks")
    assert vars(disturbance) == before


def test_stalls_at_another_place_are_refused() -> None:
    with pytest.raises(UsageError, match="stalls 'lock' is not one of 'locks', 'steps', 'calls' and 'never'"):
        Disturbance(Streams(1)).stall("lock")


# ------------------------------------------------------------------ recorded runs


@pytest.mark.slow
@pytest.mark.parametrize("stalls", ["locks", "steps", "calls"])
def test_a_recorded_run_is_repeated_with_its_stalls(stalls: str) -> None:
    """Shrinking begins with such a run."""

    def lived(plan: Plan) -> tuple[str, dict[tuple[str, int], int]]:
        run = Run(1, Options(), plan=plan)
        try:
            cluster = RaftCluster(run, 3, stalls=stalls)
            cluster.server(cluster.one_leader()).start("x")
            cluster.sleep(0.3)
            return run.journal_hash, {(each.stream, each.number): each.value for each in run.decisions}
        finally:
            run.close()

    recorded, decisions = lived(Plan(recorded=True))
    assert any(stream.endswith("/lock") for stream, _ in decisions) == (stalls == "locks")
    assert lived(Plan(decisions, calm=True))[0] == recorded
