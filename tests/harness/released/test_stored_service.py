"""The data directories and backups that releases of the service have written still hold the same keys."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys

import pytest

from kvraft.service.client.backup_file import read_backup
from kvraft.service.node.identity import joined_with
from kvraft.service.node.seen import read_seen
from tests.harness.conftest import ROOT
from tests.harness.kvraft.conftest import LocalCluster, environment, kvraft
from tests.harness.released.releases import assert_contains, unpack
from tests.harness.waiting import eventually

KEYS = {
    "counter": ("3", 3),
    "empty": ("", 1),
    "filler": ("b" * 5000, 2),
    "greeting": ("hello", 1),
    "größe": ("naïve ✓", 1),
    "lines": ("one\ntwo\n", 1),
    "tail": ("only-in-the-log", 1),
}
"""The value and version of each key in the directories of format 2, and in the backups."""

FIRST_PORT = {"0.1.0-5fdf2e1": 28401, "0.2.0": 31401}
"""The releases with directories of format 2. Node 3 has replaced node 2, so the logs hold the nodes' addresses."""

OWN_NETWORK = ["bwrap", "--dev-bind", "/", "/", "--unshare-net", "--unshare-pid", "--die-with-parent"]


def keys_in(backup) -> dict[str, tuple[str, int]]:
    return {key: (value, version) for key, value, version in read_backup(backup)}


def addresses_of(release: str) -> list[str]:
    return [f"127.0.0.1:{FIRST_PORT[release] + number}" for number in range(4)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("data", "name", "value", "version"),
    [("store", "local", "v257", 6), ("snap", "kvraft", "v1457" * 5, 30)],
    ids=["log", "snapshot"],
)
def test_the_service_opens_its_data_migrates_it_and_replaces_a_node(tmp_path, data, name, value, version):
    folder = unpack("0.1.0", tmp_path / "stored") / data
    identity = folder / "node-0" / "identity.json"
    stored_identity = json.loads(identity.read_bytes())
    cluster = LocalCluster(tmp_path, places={number: folder / f"node-{number}" for number in range(3)}, cluster=name)
    try:
        with cluster.client(timeout=60) as client:
            assert client.get("k7")[:2] == (value, version)
            assert json.loads(identity.read_bytes()) == {**stored_identity, "format": 2}
            cluster.stop(2)
            client.change_members(remove=2, add=cluster.peers[2])
            cluster.join(3)
            eventually(lambda: all(member.is_voter for member in client.change_members()))
            cluster.stop(1)
            cluster.stop(0)
            cluster.start(0)
            assert client.get("k7")[:2] == (value, version)
        [store] = {node.founding.store for node, _ in cluster.running.values()}
        assert store
    finally:
        cluster.close()


@pytest.mark.parametrize("node", ["node0", "node1", "node3"])
@pytest.mark.parametrize("release", FIRST_PORT)
def test_a_stopped_node_has_all_keys(tmp_path, release, node):
    data = unpack(release, tmp_path) / "service" / node
    done = kvraft("backup", str(tmp_path / "read.backup"), "--data", str(data))
    assert done.returncode == 0, done.stderr
    assert keys_in(tmp_path / "read.backup") == KEYS


def test_an_added_node_knows_how_it_joined_and_whom_it_has_seen(tmp_path):
    data = unpack("0.2.0", tmp_path) / "service" / "node3"
    assert joined_with(data) == (addresses_of("0.2.0"), 3)
    assert_contains(read_seen(data), json.loads((data / "seen.json").read_bytes()))


@pytest.mark.slow
def test_new_nodes_still_wait_for_the_third_and_then_serve(tmp_path):
    folder = unpack("0.11.0", tmp_path / "stored") / "service"
    assert_contains(read_seen(folder / "node0"), json.loads((folder / "node0" / "seen.json").read_bytes()))
    cluster = LocalCluster(tmp_path, 0, places={number: folder / f"node{number}" for number in range(2)})
    try:
        cluster.peers = [cluster.spare_address() for _ in range(3)]
        cluster.start(0)
        assert cluster.node(0).founding.awaited == [2]
        cluster.start(1)
        cluster.start(2)
        with cluster.client(timeout=60) as client:
            client.put("greeting", "hello", 0)
            assert client.get("greeting")[:2] == ("hello", 1)
    finally:
        cluster.close()


@pytest.mark.slow
@pytest.mark.parametrize("release", FIRST_PORT)
def test_the_nodes_start_again_and_the_added_one_leads(tmp_path, release):
    if not shutil.which("bwrap") or subprocess.run([*OWN_NETWORK, "true"], capture_output=True, check=False).returncode:
        pytest.skip("the nodes need their stored ports, but cannot get their own network here")
    folder = unpack(release, tmp_path) / "service"
    program = [sys.executable, "-m", "tests.harness.released.restart_nodes", folder, *addresses_of(release)]
    done = subprocess.run(
        [*OWN_NETWORK, *program],
        input=json.dumps([*KEYS]),
        cwd=ROOT,
        env=environment(),
        capture_output=True,
        text=True,
        timeout=300,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    found = json.loads(done.stdout)
    assert {key: tuple(entry) for key, entry in found["keys"].items()} == KEYS
    assert (found["members"], found["counter"]) == ([0, 1, 3], ["4", 4])


@pytest.mark.parametrize("release", FIRST_PORT)
def test_a_backup_has_all_keys(tmp_path, release):
    assert keys_in(unpack(release, tmp_path) / "service" / "store.backup") == KEYS


@pytest.mark.slow
def test_a_backup_is_restored(tmp_path):
    backup = unpack("0.1.0-5fdf2e1", tmp_path / "stored") / "service" / "store.backup"
    cluster = LocalCluster(tmp_path, 1)
    try:
        done = kvraft("restore", str(backup), "--nodes", cluster.peers[0], "--timeout", "60")
        assert done.returncode == 0, done.stderr
        with cluster.client(timeout=60) as client:
            assert {key: client.get(key)[:2] for key in KEYS} == KEYS
    finally:
        cluster.close()
