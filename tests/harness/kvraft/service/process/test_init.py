"""A store of one node is founded only by `kvraft init`, and each remedy that its messages give settles its case."""

from __future__ import annotations

import re
import shutil

import pytest

from kvraft.rpc import Err
from kvraft.service import Client, Refused, Unavailable
from tests.harness.kvraft.conftest import kvraft, on_loop
from tests.harness.waiting import eventually

pytestmark = pytest.mark.usefixtures("quick_disks")


@pytest.fixture
def new(local):
    """A cluster whose only node has started with an empty directory."""
    cluster = local(0)
    cluster.peers = [cluster.spare_address()]
    cluster.start(0)
    return cluster


def command_in(text: str) -> list[str]:
    """Returns the arguments of the `kvraft init` command that `text` advises."""
    return re.search(r"run once: kvraft (init \w+)", text)[1].split()


def nodes_of(*clusters) -> tuple[str, str]:
    return "--nodes", ",".join(address for cluster in clusters for address in cluster.peers)


def is_candidate_after_a_timeout(node) -> bool:
    async def time_out():
        node.raft._on_election_timeout()
        return node.raft.current_term > 0

    return on_loop(time_out())


@pytest.mark.smoke("kvraft init")
def test_the_command_that_status_prints_founds_the_store_and_may_be_repeated(new):
    status = kvraft("status", *nodes_of(new))
    assert status.returncode == 1
    command = command_in(status.stderr)

    first, second = (kvraft(*command, *nodes_of(new)) for _ in range(2))

    assert (first.returncode, first.stdout) == (0, f"store {command[1]} is founded\n")
    assert (second.returncode, second.stdout) == (0, f"store {command[1]} exists already; nothing was changed\n")
    assert is_candidate_after_a_timeout(new.node(0))


@pytest.mark.slow
def test_the_log_the_clients_and_init_without_an_id_all_give_the_same_command(new, caplog):
    caplog.set_level("INFO", "kvraft")
    new.stop(0)
    new.start(0)
    assert not is_candidate_after_a_timeout(new.node(0))
    command = command_in(caplog.text)

    without_id = kvraft("init", *nodes_of(new))
    assert (without_id.returncode, command_in(without_id.stderr)) == (2, command)
    with new.client(timeout=0.3) as client:
        for call in (lambda: client.get("k"), lambda: next(client.watch("k", timeout=0.3)), client.change_members):
            eventually(lambda call=call: " ".join(command) in error_of(call))

    assert kvraft(*command, *nodes_of(new)).returncode == 0
    new.stop(0, graceful=False)
    new.start(0)
    assert kvraft("put", "k", "v", "--timeout", "60", *nodes_of(new)).returncode == 0


def error_of(call) -> str:
    with pytest.raises(Unavailable) as raised:
        call()
    return str(raised.value)


@pytest.mark.slow
def test_a_command_that_was_left_in_a_unit_founds_nothing_while_the_volume_is_missing(local):
    cluster = local(1)
    command = "init", cluster.node(0).founding.store, *nodes_of(cluster)
    with cluster.client(timeout=60) as client:
        client.put("owner", "ann", 0)
        cluster.stop(0)
        cluster.start(0, data=cluster.folder / "not mounted")

        done = kvraft(*command)

        assert (done.returncode, "check that --data is mounted" in done.stderr) == (1, True)
        assert not is_candidate_after_a_timeout(cluster.node(0))
        cluster.stop(0)
        cluster.start(0)
        assert kvraft(*command).returncode == 0
        assert client.get("owner") == ("ann", 1, Err.OK)


@pytest.mark.slow
def test_a_removed_first_node_that_returns_empty_denies_no_key(local):
    cluster = local(1)
    addresses = [cluster.peers[0], cluster.spare_address()]
    with cluster.client(timeout=60) as client:
        client.put("owner", "ann", 0)
        client.change_members(add=addresses[1])
        cluster.join(1)
        eventually(lambda: all(member.is_voter for member in client.change_members()))
        client.change_members(remove=0)
    cluster.stop(0)
    shutil.rmtree(cluster.folder / "0")
    cluster.start(0)
    assert not is_candidate_after_a_timeout(cluster.node(0))

    done = kvraft("init", cluster.node(0).founding.new_store, "--nodes", ",".join(addresses))

    assert (done.returncode, cluster.node(1).founding.store in done.stderr) == (1, True)
    cluster.stop(1)
    cluster.join(1)  # a cluster that has shrunk to one node needs no request
    with Client(addresses, timeout=60) as client:
        assert client.get("owner") == ("ann", 1, Err.OK)
        assert next(client.watch("owner")).value == "ann"


@pytest.mark.slow
def test_a_second_store_is_founded_only_if_its_node_alone_is_named(local, new):
    other, command = local(1), ("init", new.node(0).founding.new_store)

    refused = kvraft(*command, *nodes_of(new, other))

    assert (refused.returncode, "name only its node in --nodes" in refused.stderr) == (1, True)
    assert not new.node(0).founding.may_vote
    assert kvraft(*command, *nodes_of(new)).returncode == 0


@pytest.mark.slow
def test_no_request_ends_the_wait_of_one_of_several_initial_members(local):
    cluster = local(0)
    cluster.peers = [cluster.spare_address(), cluster.spare_address()]
    cluster.start(0)

    assert kvraft("init", "0123", *nodes_of(cluster)).returncode == 1
    with cluster.client() as client:
        for store in ("", "0123"):
            with pytest.raises(Refused, match="only for a new cluster of one node"):
                client.init(cluster.peers[0], store)
    assert not cluster.node(0).founding.may_vote


@pytest.mark.slow
def test_init_needs_the_token_and_a_node_that_answers(local, unused_address):
    cluster = local(0, token="secret")
    cluster.peers = [cluster.spare_address()]
    cluster.start(0)

    with cluster.client() as client, pytest.raises(Refused, match="a token is needed"):
        client.init(cluster.peers[0], cluster.node(0).founding.new_store)
    assert kvraft("init", "0123", "--timeout", "0", "--nodes", unused_address()).returncode == 1
