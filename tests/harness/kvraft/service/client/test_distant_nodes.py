"""A client reaches the leader over slow links and past a frozen node, whatever the order of its list of nodes."""

from __future__ import annotations

import asyncio
import contextlib
import itertools

import pytest

from kvraft.service import AsyncClient
from kvraft.service.client import route, watching
from kvraft.service.client.route import ATTEMPT_SECONDS
from kvraft.service.consensus.timing import Timing
from kvraft.service.scenarios.proxy import Conditions, Proxy
from tests.harness.kvraft.conftest import on_loop

pytestmark = pytest.mark.slow


@pytest.fixture
def links(local, monkeypatch):
    """Yields the nodes with the leader first, a proxy's address for each, and a function that sets their links."""
    cluster, proxy = local(3, timing=Timing(election=(2.0, 3.0))), Proxy()
    with cluster.client(timeout=60) as client:
        client.put("colour", "teal", 0)
    nodes = [cluster.peers[number] for number in (cluster.leader(), *cluster.followers())]
    monkeypatch.setattr(route, "ATTEMPT_SECONDS", ATTEMPT_SECONDS)  # the fixture `local` has raised it

    def set_links(*conditions):
        for node, each in zip(nodes, conditions, strict=True):
            proxy.set("client", node, each)
            proxy.set(node, "client", each)

    yield nodes, {node: on_loop(proxy.listen("client", node, node)) for node in nodes}, set_links
    on_loop(proxy.close())


async def get(client):
    assert (await client.get("colour"))[0] == "teal"


async def watch(client):
    async with contextlib.aclosing(client.watch("colour", timeout=90)) as values:
        assert (await anext(values)).value == "teal"


async def administer(client):
    assert len(await client.change_members()) == 3


@pytest.mark.parametrize(
    "conditions",
    [
        (Conditions(delay=0.4), Conditions(), Conditions(delay=0.2)),
        (Conditions(delay=0.2), Conditions(hold=True), Conditions(delay=0.05)),
    ],
    ids=["the leader is farthest", "a follower is frozen"],
)
def test_each_kind_of_call_succeeds_with_each_order_of_the_nodes(links, conditions):
    nodes, dial, set_links = links

    async def ask(order, call):
        async with AsyncClient(order, dial=dial, timeout=90) as client:
            await call(client)

    async def ask_all():
        set_links(*conditions)
        cases = itertools.product(itertools.permutations(nodes), (get, watch, administer))
        await asyncio.gather(*itertools.starmap(ask, cases))

    on_loop(ask_all())


def test_a_client_finds_the_leader_again_after_its_link_has_become_slow(links):
    nodes, dial, set_links = links

    async def ask_twice():
        async with AsyncClient(nodes, dial=dial, timeout=90) as client:
            await get(client)
            set_links(Conditions(delay=0.4), Conditions(), Conditions())
            await get(client)

    on_loop(ask_twice())


async def ask_for_status(client):
    assert (await client.status(client.nodes[0], timeout=90)).role == "leader"


@pytest.mark.parametrize("call", [get, watch, administer, ask_for_status])
def test_each_kind_of_call_leaves_the_next_one_enough_time_for_a_distant_node(links, call):
    nodes, dial, set_links = links
    round_trip = 0.4

    async def ask():
        set_links(*[Conditions(delay=round_trip / 2)] * 3)
        async with AsyncClient(nodes, dial=dial, timeout=90) as client:
            await call(client)
            client._route.answered()  # as after any answer of the leader, the doubled timeouts are gone
            return client._route.patience_with(nodes[0])

    assert on_loop(ask()) >= route.RESPONSE_TIMES * round_trip


def test_a_watch_leaves_a_frozen_node_before_grpc_gives_up(links, monkeypatch):
    nodes, dial, set_links = links
    errors = []
    monkeypatch.setattr(watching, "raise_if_final", errors.append)

    async def ask():
        set_links(Conditions(hold=True), Conditions(), Conditions())
        async with AsyncClient(nodes, dial=dial) as client:
            await watch(client)

    on_loop(ask())
    assert errors == []
