"""The memory that a server keeps is counted from its data alone."""

import functools
from collections import deque

import pytest

from labrpc.machine.deterministic_builtins import OrderedSet
from tester.clusters.cluster import Cluster
from tester.clusters.run import Options, Run
from tester.programs.memory_usage import kept_bytes


class Server:
    __module__ = "a_package_without_globals"

    def __init__(self, data):
        self.data = data


class Slotted:
    __slots__ = ("data", "unset")

    def __init__(self, data):
        self.data = data


def test_equal_data_counts_the_same_however_it_came_about():
    grown = dict.fromkeys(range(1000))
    for key in range(2, 1000):
        del grown[key]
    copies = [b"text".decode() for _ in range(5)]

    assert kept_bytes(Server([grown, copies])) == kept_bytes(Server([{0: None, 1: None}, ["text"] * 5]))


@pytest.mark.parametrize(
    "keep",
    [list, deque, set, OrderedSet, dict.fromkeys, Server, Slotted, lambda data: functools.partial(print, data)],
    ids=["list", "deque", "set", "a host's set", "dict", "attribute", "slot", "partial"],
)
def test_what_is_kept_of_each_request_counts(keep):
    few, many = (kept_bytes(Server(keep(tuple(range(requests))))) for requests in (100, 200))

    assert 40 <= (many - few) / 100 <= 64


def test_a_long_value_counts_once_for_each_copy():
    value = "x" * 10_000

    assert kept_bytes(Server([value, value])) < 11_000
    assert kept_bytes(Server([value, value.encode().decode()])) > 20_000


WITH_A_QUEUE = """
import queue
from labrpc import rpc
class KVServer:
    def __init__(self):
        self.unread = queue.%s
        for number in range(%d):
            self.unread.put(number)
    @rpc
    def get(self, args): ...
"""


def bytes_on_a_host(solution, source):
    for package, text in {"raft": "", "kvraft": source}.items():
        (solution / package).mkdir(parents=True)
        (solution / package / "__init__.py").write_text(text)
    with Cluster(Run(1, Options(solution=solution)), 1, program="tester.programs.kv_server") as cluster:
        cluster.start_all()
        return cluster.server(0).call("kept_bytes")


@pytest.mark.parametrize(
    ("queue", "bytes_per_item"),
    [("Queue()", 40), ("PriorityQueue()", 40), ("SimpleQueue()", 40), ("Queue(500)", 0)],
)
def test_the_items_of_a_hosts_queue_count_unless_it_is_bounded(tmp_path, queue, bytes_per_item):
    few, many = (bytes_on_a_host(tmp_path / str(items), WITH_A_QUEUE % (queue, items)) for items in (100, 200))

    assert (many - few) / 100 == bytes_per_item
