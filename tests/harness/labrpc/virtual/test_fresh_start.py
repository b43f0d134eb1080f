"""Every incarnation starts as after a fresh import, wherever it lives and whatever has run before."""

import itertools

import pytest

from tester.clusters.cluster import Cluster
from tester.clusters.run import Options, Run
from tests.harness.conftest import PROGRAMS, SNIPPET
from tests.harness.labrpc.virtual import module_state
from tests.harness.labrpc.virtual.module_state import CONTAINERS, LIBRARY_OBJECTS, PLACES

pytestmark = pytest.mark.slow

SERVER = """
class Server:
    def __init__(self, ends, me, persister):
        self.seen = look()

    def first_look(self):
        return self.seen
"""


def write_solution(folder, source):
    (folder / "raft").mkdir()
    (folder / "raft" / "__init__.py").write_text(source + SERVER)


def run_with_restarts(folder, world):
    """Returns what each of three incarnations of two servers saw first, and the journal's hash."""
    run = Run(1, Options(servers=world, solution=folder, programs=PROGRAMS))
    try:
        cluster, seen = Cluster(run, 2, program=SNIPPET), []
        for _ in range(3):
            cluster.start_all()
            seen += [cluster.server(server).call("first_look") for server in range(2)]
            cluster.crash(0)
            cluster.crash(1)
        return seen, cluster.journal.digest()
    finally:
        run.close()


@pytest.mark.parametrize("seed", range(len(CONTAINERS) + len(LIBRARY_OBJECTS)))
def test_a_run_is_the_same_after_another_and_each_incarnation_sees_a_fresh_module(tmp_path, seed):
    write_solution(tmp_path, source := module_state.random_module(seed))

    first, second = (run_with_restarts(tmp_path, "threads") for _ in range(2))

    assert first == second
    assert first[0] == [module_state.first_look(source)] * 6


def test_a_run_is_the_same_with_threads_and_with_processes(tmp_path):
    pairs = itertools.product([*CONTAINERS.values(), *LIBRARY_OBJECTS.values()], PLACES.values())
    write_solution(tmp_path, source := module_state.module_with(pairs))

    runs = [run_with_restarts(tmp_path, world) for world in ("threads", "processes", "threads")]

    assert runs == [([module_state.first_look(source)] * 6, runs[0][1])] * 3
