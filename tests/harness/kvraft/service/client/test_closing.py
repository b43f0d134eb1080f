"""Closing a client ends everything that it has opened, and a client that is dropped releases its connections."""

from __future__ import annotations

import asyncio
import gc
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from kvraft.rpc import Err
from kvraft.service import AsyncClient, Client
from kvraft.service.client import Closed
from tests.harness.kvraft.service.client.pretender import pretender
from tests.harness.waiting import eventually

pytestmark = pytest.mark.usefixtures("quick_disks")


def open_streams(cluster):
    """The number of streams of operations, and of watches, that node 0 serves."""
    clients = cluster.running[0][1].clients
    return len(clients.streams), len(clients.watches)


@pytest.mark.slow
def test_close_ends_a_watch_that_waits_and_one_that_nobody_reads(local):
    cluster = local(1)
    with ThreadPoolExecutor() as pool, cluster.client(timeout=60) as client:
        client.put("k", "v", 0)
        read, unread = client.watch("k"), client.watch("k")
        assert next(read).value == next(unread).value == "v"
        rest = pool.submit(list, read)
        eventually(lambda: any(watch.ag_running for watch in tuple(client._client._watches)))
        eventually(lambda: open_streams(cluster) == (1, 2))

        client.close()

        assert rest.result(60) == []
    eventually(lambda: open_streams(cluster) == (0, 0))
    assert list(unread) == []


def test_close_ends_every_kind_of_call(unused_address, tmp_path):
    async def main():
        client = AsyncClient([unused_address()], timeout=600)
        calls = client.get("k"), client.change_members(), client.backup(tmp_path / "b"), anext(client.watch("k"), None)
        tasks = list(map(asyncio.ensure_future, calls))
        await asyncio.sleep(0.02)
        await client.close()
        results = await asyncio.gather(*tasks, return_exceptions=True)
        return list(map(type, results))

    assert asyncio.run(main()) == [Closed, Closed, Closed, type(None)]


def test_close_ends_a_status_request_that_the_node_does_not_answer():
    is_asked = threading.Event()

    async def hang(*_):
        is_asked.set()
        await asyncio.Event().wait()

    with pretender(hang, hang) as node, ThreadPoolExecutor() as pool, Client([node]) as client:
        status = pool.submit(client.status, node, timeout=600)
        assert is_asked.wait(60)
        client.close()
        assert isinstance(status.exception(60), Closed)


def test_a_call_that_its_caller_cancels_stays_cancelled(unused_address):
    async def main():
        async with AsyncClient([unused_address()], timeout=600) as client:
            task = asyncio.ensure_future(client.change_members())
            await asyncio.sleep(0)
            task.cancel()
        await asyncio.wait([task])
        return task

    assert asyncio.run(main()).cancelled()


@pytest.mark.slow
def test_a_dropped_client_warns_and_releases_its_stream(local):
    cluster = local(1)
    clients = [cluster.client(timeout=60)]
    clients[0].put("k", "v", 0)
    eventually(lambda: open_streams(cluster) == (1, 0))

    with pytest.warns(ResourceWarning, match=f"a client of {cluster.peers[0]} was not closed") as caught:  # noqa: PT031
        clients.clear()
        eventually(lambda: gc.collect() >= 0 and len(caught))

    eventually(lambda: open_streams(cluster) == (0, 0))


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::ResourceWarning")
def test_a_dropped_client_finishes_what_it_has_begun(local):
    cluster = local(1)

    put, watch = cluster.client(timeout=60).put_later("k", "v", 0), cluster.client().watch("k")
    gc.collect()

    assert put.result(60) is Err.OK
    assert next(watch).value == "v"
    watch.close()


def test_a_closed_client_does_not_warn(unused_address, recwarn):
    node = unused_address()

    Client([node]).close()
    gc.collect()

    assert not [warning for warning in recwarn if node in str(warning.message)]
