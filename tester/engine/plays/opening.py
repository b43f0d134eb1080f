"""Creates the `Story` that the user plays, either on a new cluster or on the cluster of a running test."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import cast

from greenlet import GreenletExit, getcurrent, greenlet

from labrpc.base.random_streams import Streams
from labrpc.errors import UsageError
from labrpc.simulation.disturbance import Disturbance
from labrpc.simulation.network_climate import Climate
from tester.clusters.cluster import Cluster
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Run
from tester.clusters.service_cluster import ReplicatedKVCluster
from tester.engine.graded import graded_test
from tester.engine.plays.story import Story
from tester.engine.shrinking.shrunk_run_file import ShrunkRun

LONGEST_S = 3600.0
MOST_SERVERS = 9
_LATENCY_S = 0.01


def new_story(run: Run, servers: int, *, store: bool = False, snapshots: int = 0) -> Story:
    """Returns a story on a new cluster without random faults. Messages take about 10 ms, so a user can intercept them.

    Args:
        store: whether to run the key/value servers of part 4 instead of bare Raft.
        snapshots: the number of entries between snapshots, or 0 for none. For a store, an entry counts as 100 bytes.

    Raises:
        UsageError: the number of servers is out of range.
    """
    if not 1 <= servers <= MOST_SERVERS:
        raise UsageError(f"cannot play with {servers} servers; choose 1 to {MOST_SERVERS}")
    calm = Disturbance(Streams(run.seed), "none")
    calm.is_stormy, calm.climate = True, Climate(is_steady=True)  # in a storm nobody is blamed for waiting long
    calm.longest_async_save_ns = calm.longest_sync_save_ns = 0
    run.options = replace(run.options, disturbance=calm)
    if store:
        limit = 100 * snapshots or -1
        return Story(ReplicatedKVCluster(run, servers, max_raft_state=limit, time_limit=LONGEST_S, latency=_LATENCY_S))
    config = {"snapshot_intervals": dict.fromkeys(range(servers), snapshots)}
    return Story(RaftCluster(run, servers, config=config, time_limit=LONGEST_S, latency=_LATENCY_S))


@contextlib.contextmanager
def inside_a_test(run: Run, test: Callable[[], BaseException | None], cluster: int = 0) -> Iterator[Story]:
    """Starts `test`, and yields a story that plays on the test's cluster with the number `cluster`.

    The story begins when the test first waits on that cluster. The test continues whenever the story lets time pass. If
    the test fails, the current step raises the test's error.

    Args:
        test: runs the test on `run`, and returns the test's exception or None.

    Raises:
        UsageError: the test has closed that cluster, or does not build it.
    """
    guest = getcurrent()

    def run_the_test() -> None:
        error = test()
        if error is None and len(run.clusters) > cluster:
            cast(Cluster, run.clusters[cluster]).sleep(LONGEST_S)  # the test has passed, but the story goes on
        raise error or UsageError("the test ended without creating the cluster that failed in the saved run")

    run.on_simulator = lambda coordinator: coordinator.admit(guest) if len(run.clusters) == cluster else None
    host = greenlet(run_the_test)
    try:
        host.switch()
        yield Story(cast(Cluster, run.clusters[cluster]))
    finally:
        run.on_simulator = None
        with contextlib.suppress(Exception):  # the test's own `finally` may raise
            host.throw(GreenletExit)


@contextlib.contextmanager
def saved_story(
    run: Run,
    *,
    seed: int,
    servers: int = 3,
    store: bool = False,
    snapshots: int = 0,
    during: str = "",
    cluster: int = 0,
    schedule: str = "mix",
    shrunk: str = "",
) -> Iterator[Story]:
    """Yields the initial story for a test that `tester play` has saved. `seed` replaces the seed of `run`.

    Args:
        servers, store, snapshots: see `new_story`.
        during: the name of a graded test. If given, the story plays on that test's cluster number `cluster`. The test
            runs under `schedule`, and with the decisions in the file `shrunk` if that is given.
    """
    run.seed = seed
    if not during:
        yield new_story(run, servers, store=store, snapshots=snapshots)
        return
    run.options = replace(run.options, schedule=schedule)
    if shrunk:
        kept = ShrunkRun.load(Path(shrunk))
        plan = kept.plan()
        run.plan = replace(run.plan, overrides=plan.overrides, calm=plan.calm)
    with inside_a_test(run, lambda: graded_test(during).attempt(run), cluster) as story:
        yield story
