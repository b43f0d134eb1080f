"""A client never mixes two stores, whichever call it makes and wherever the other store's node is in its list."""

from __future__ import annotations

import grpc
import pytest

from kvraft.rpc import Err
from kvraft.service import AsyncClient, Client, Unavailable, WrongStore
from kvraft.service import kvraft_pb2 as pb
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.client.backup_file import writing_backup
from tests.harness.kvraft.conftest import kvraft, on_loop
from tests.harness.waiting import eventually

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quick_disks")]


@pytest.fixture
def calls(tmp_path):
    """Each call of a client that uses a store."""
    with writing_backup(tmp_path / "backup") as add:
        add([("restored", "yes", 1)])
    return [
        lambda client: client.get("owner"),
        lambda client: client.put("owner", "bob", 0),
        lambda client: next(client.watch("", prefix=True)),
        lambda client: client.change_members(add="127.0.0.1:1"),
        lambda client: client.backup(tmp_path / "new backup"),
        lambda client: client.restore(tmp_path / "backup"),
        lambda client: client.transfer_leadership(client._client.nodes[0], 1, timeout=60),
    ]


def store_of(cluster) -> str:
    return next(iter(cluster.running.values()))[0].founding.store


def assert_names(text: object, *stores: str) -> None:
    assert len(set(stores)) == 2
    assert [store for store in stores if store not in str(text)] == []


def is_untouched(cluster) -> bool:
    node = cluster.node(0)
    return not len(node.store) and not node.members.have_changed


def start_stranger(local, address):
    """Founds another store, whose only node has `address`."""
    stranger = local(0)
    stranger.peers = [address]
    stranger.start(0)
    stranger.found_store()
    stranger.leader()
    return stranger


@pytest.mark.parametrize("place", [0, 1, 2])
def test_a_new_client_whose_nodes_are_of_two_stores_uses_neither(local, calls, place):
    ours, other = local(2), local(1)
    ours.leader()
    other.leader()
    addresses = [*ours.peers[:place], *other.peers, *ours.peers[place:]]

    with Client(addresses, timeout=60) as client:
        for call in calls:
            with pytest.raises(WrongStore) as raised:
                call(client)
            assert_names(raised.value, store_of(ours), store_of(other))

    assert is_untouched(ours)
    assert is_untouched(other)
    with ours.client(timeout=60) as client:
        assert client.put("owner", "ann", 0) is Err.OK


def test_commands_exit_with_1_if_their_nodes_are_of_two_stores(local):
    ours, other = local(1), local(1)
    ours.leader()
    other.leader()

    for command in (["status"], ["status", "--json"], ["get", "k"], ["transfer", "0"], ["member", "list"]):
        done = kvraft(*command, "--nodes", f"{ours.peers[0]},{other.peers[0]}")
        assert done.returncode == 1
        assert_names(done.stderr, store_of(ours), store_of(other))

    eventually(lambda: kvraft("status", "--nodes", ours.peers[0]).returncode == 0)


def test_an_async_client_is_refused_too(local):
    ours, other = local(1), local(1)

    async def get():
        async with AsyncClient([*ours.peers, *other.peers], timeout=60) as client:
            await client.get("k")

    with pytest.raises(WrongStore):
        on_loop(get())


def test_a_running_client_passes_over_a_node_of_another_store(local, caplog, tmp_path):
    ours = local()
    ours.make_leader(0)
    with ours.client(timeout=60) as client:
        client.put("owner", "ann", 0)
        watch = client.watch("owner")
        assert next(watch).value == "ann"
        ours.stop(0)
        stranger = start_stranger(local, ours.peers[0])

        for call in (lambda: client.put("owner", "bob", 1), lambda: client.backup(tmp_path / "backup")):
            client._client._route.target = ours.peers[0]
            assert call() in (Err.OK, 1)
        client._client._route.target = ours.peers[0]
        assert next(client.watch("owner")).value in ("ann", "bob")
        assert next(watch).value == "bob"
        watch.close()

        assert is_untouched(stranger)
        [warning] = [record.message for record in caplog.records if record.name == "kvraft.client"]
        assert_names(warning, store_of(ours), store_of(stranger))

        own_store = store_of(ours)
        ours.stop(1)
        ours.stop(2)
        with pytest.raises(Unavailable) as raised:
            client.get("owner", timeout=0.3)
        assert_names(raised.value, own_store, store_of(stranger))


def test_after_a_restore_at_the_same_address_only_a_restarted_client_is_served(local, calls, tmp_path):
    old = local(1)
    old_store = store_of(old)
    with old.client(timeout=60) as client:
        client.put("owner", "ann", 0)
        client.backup(tmp_path / "saved")
        watch = client.watch("owner")
        next(watch)
        old.stop(0)
        new = start_stranger(local, old.peers[0])
        assert kvraft("restore", str(tmp_path / "saved"), "--timeout", "60", "--nodes", new.peers[0]).returncode == 0

        for call in (*calls, lambda _: next(watch)):
            with pytest.raises(WrongStore, match="restart the client") as raised:
                call(client)
            assert_names(raised.value, old_store, store_of(new))

        with new.client(timeout=60) as restarted:
            assert restarted.get("owner") == ("ann", 1, Err.OK)
        new.stop(0)
        old.start(0)
        assert client.put("owner", "bob", 1) is Err.OK, "its own store is back"


def test_a_client_in_another_language_names_its_store_in_the_metadata(local):
    cluster = local(1)
    cluster.leader()

    async def put(store):
        async with grpc.aio.insecure_channel(cluster.peers[0]) as channel:
            return await rpc.KVStub(channel).Put(pb.PutRequest(key="k", value="v"), metadata=[("store", store)])

    with pytest.raises(grpc.aio.AioRpcError) as raised:
        on_loop(put("0123456789abcdef"))

    assert raised.value.code() is grpc.StatusCode.FAILED_PRECONDITION
    assert_names(raised.value.details(), store_of(cluster), "0123456789abcdef")
    assert on_loop(put(store_of(cluster))).err == pb.OK
