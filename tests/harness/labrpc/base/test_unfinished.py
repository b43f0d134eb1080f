"""The garbage collector never ends a run's greenlets, and a run that is closed leaves nothing behind."""

import gc
import weakref

from labrpc.base.unfinished import UNFINISHED
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Run


def test_a_run_that_nobody_holds_stays_until_it_is_closed():
    before = set(UNFINISHED)
    cluster = RaftCluster(Run(1), 3)
    cluster.one("x", 3)
    held, judge = weakref.ref(cluster.coordinator), weakref.ref(cluster.rafts[0])
    assert cluster.coordinator in UNFINISHED

    del cluster
    gc.collect()

    events = len(held().journal)
    held().sleep_ns(1_000_000_000)
    assert len(held().journal) > events, "its servers still send heartbeats"
    judge().close()
    held().close()
    assert not UNFINISHED - before  # the collection may have closed runs of earlier tests
