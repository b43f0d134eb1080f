from pysyncobj import SyncObj, SyncObjConf, SyncObjException
from pysyncobj.batteries import ReplCounter

from tester.clusters.storm import Storm


class Node:
    def __init__(self, me: int) -> None:
        others = [f"{number}:4321" for number in range(3) if number != me]
        files = SyncObjConf(journalFile="journal", fullDumpFile="dump", logCompactionMinEntries=8)
        self.counter = ReplCounter()
        self.raft = SyncObj(f"{me}:4321", others, files, consumers=[self.counter])

    def add_one(self) -> int | None:
        try:
            return self.counter.inc(sync=True, timeout=2)
        except SyncObjException:
            return None


def test_no_number_is_given_twice(own_cluster, lab_run) -> None:
    storm = Storm(lab_run)
    cluster = own_cluster(Node, 3)
    numbers = []

    def add(random, server) -> bool:
        numbers.append(number := server.add_one())
        assert number is None or numbers.count(number) == 1, f"two callers were told {number}"
        return number is not None

    servers = [cluster.server(number) for number in range(3)]
    storm.rage(cluster, {add: servers}, pace=3)
    storm.settle()
    for server in servers:
        assert cluster.wait_until(lambda server=server: add(None, server), within=30), "no progress in the calm"
