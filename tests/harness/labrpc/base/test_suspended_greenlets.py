"""Neither the garbage collector nor a debugger crashes on a run's greenlets, and a closed run leaves nothing behind."""

import gc
import subprocess
import sys
import weakref

import pytest

from labrpc.base.suspended_greenlets import UNFINISHED
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Run

TRACED_LATE = """
import sys
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Run

cluster = RaftCluster(Run(1), 3)
leader = cluster.one_leader()
sys.settrace(lambda *_: None)
cluster.crash(leader)
print(cluster.one_leader() != leader)
cluster.run.close()
"""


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


@pytest.mark.slow
def test_tracing_may_begin_while_threads_are_suspended():
    done = subprocess.run([sys.executable, "-c", TRACED_LATE], capture_output=True, text=True, timeout=600)
    assert (done.returncode, done.stdout) == (0, "True\n")
