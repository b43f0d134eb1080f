"""The garbage collector never ends a run's greenlets, and a run that is closed leaves nothing behind."""

import gc
import weakref

import pytest

from labrpc.base.suspended_greenlets import UNFINISHED
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Run


@pytest.mark.slow
def test_a_run_that_nobody_holds_stays_until_it_is_closed():
    before = set(UNFINISHED)
    cluster = RaftCluster(Run(1), 3)
    cluster.one("x", 3)
    cluster.coordinator.warning_listeners.append(lambda *_, kept=cluster: None)  # it lives as long as its coordinator
    held = weakref.ref(cluster)
    assert cluster.coordinator in UNFINISHED

    del cluster
    gc.collect()

    assert held().one("y", 3) > 1
    held().run.close()
    assert not UNFINISHED - before  # the collection may have closed runs of earlier tests
