"""A directory that is damaged, partly there or a copy does no harm, and a survivor's can be saved."""

from __future__ import annotations

import errno
import json
import shutil
import zlib
from pathlib import Path

import grpc
import pytest

from kvraft.service import Client
from kvraft.service import kvraft_pb2 as pb
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.client.backup_file import read_backup, writing_backup
from kvraft.service.consensus.entry_kinds import RESTORE
from kvraft.service.consensus.log_store import LogStore
from kvraft.service.consensus.timing import Timing
from kvraft.service.net.authentication import Admission
from kvraft.service.node.service_store import ServiceStore, piece_of
from labrpc import encode
from labrpc.errors import UsageError
from labrpc.storage.wal import DiskCorruption
from raft.messages import InstallSnapshotArgs
from tests.harness.kvraft.conftest import kvraft, on_loop
from tests.harness.waiting import eventually

pytestmark = pytest.mark.usefixtures("quick_disks")


def alone(local, **options):
    """A cluster of one node that has a snapshot, and a put after it."""
    cluster = local(1, snapshot_bytes=300, **options)
    with cluster.client(timeout=60) as client:
        client.put("balance", "AMOUNT-1000", 0)
        client.put("filler", "x" * 400, 0)
        eventually(lambda: cluster.node(0).raft.log.last_included_index)
        client.put("tail", "in the log", 0)
    return cluster


def flip(path):
    path.write_bytes(path.read_bytes().replace(b"AMOUNT-1", b"AMOUNT-9"))


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file() and path.name != "lock"}


def is_logged(caplog, text):
    return eventually(lambda: any(text in message for message in caplog.messages))


# ------------------------------------------------------------------ damage


@pytest.mark.slow
@pytest.mark.parametrize("harm", [flip, Path.unlink], ids=["a bit", "gone"])
def test_a_damaged_snapshot_is_written_anew_and_reaches_nobody(local, caplog, harm):
    cluster = alone(local)
    harm(Path(cluster.node(0).raft.snapshot_data.path))
    with cluster.client(timeout=60) as client:
        client.change_members(add=cluster.spare_address())
    cluster.join(1)
    assert eventually(cluster.node(1).store.frozen)["balance"] == ("AMOUNT-1000", 1)
    assert is_logged(caplog, "is damaged")
    cluster.stop(0, graceful=False)
    cluster.start(0)


@pytest.mark.slow
def test_a_snapshot_is_repaired_although_nothing_was_applied_since_and_a_second_failure_stops_the_node(
    local, monkeypatch
):
    cluster = alone(local)
    node = cluster.node(0)

    async def repair():
        damaged = node.raft.snapshot_data
        flip(Path(damaged.path))
        node.cannot_read(damaged, OSError(errno.EIO, "I/O error"))

    for _ in range(2):
        on_loop(repair())
        eventually(lambda: not node.snapshots.is_repairing)
        assert node.raft.log.last_included_index == node.store.index
        node.raft.snapshot_data.check()
    write = LogStore.write_snapshot

    def write_badly(store, pieces):
        flip(Path((file := write(store, pieces)).path))
        return file

    monkeypatch.setattr(LogStore, "write_snapshot", write_badly)
    on_loop(repair())
    eventually(node.failed.done)
    assert isinstance(node.failed.result(), DiskCorruption)


@pytest.mark.parametrize("place", [4, -2], ids=["structure", "value"])
def test_a_snapshot_that_is_damaged_after_it_was_received_is_not_loaded(local, place):
    node, store = local(1).node(0), ServiceStore()
    file = node.log_store.write_snapshot([piece_of({"a": ("1", 1)})])
    data = bytearray(Path(file.path).read_bytes())
    data[place] ^= 0x40
    Path(file.path).write_bytes(data)
    with pytest.raises(DiskCorruption):
        on_loop(store.load(file.pieces(), 1))
    assert not len(store)


def test_a_snapshot_that_is_damaged_on_its_way_is_not_installed(local):
    cluster = local(2)
    links, piece = cluster.node(0).transport, piece_of({"a": ("1", 1)})
    payloads = encode(InstallSnapshotArgs(1000, 0, 1000, 1000, b"")), piece.replace(b"1", b"9")

    async def send():
        frames = [*(pb.Frame(payload=payload) for payload in payloads), pb.Frame(sequence=len(piece))]
        async with links.connect(cluster.peers[1]) as channel:
            metadata = (*links.metadata(1), ("crc", str(zlib.crc32(piece))))
            await rpc.RaftStub(channel).InstallSnapshot(iter(frames), metadata=metadata)

    with pytest.raises(grpc.aio.AioRpcError, match="checksum"):
        on_loop(send())
    assert cluster.node(1).raft.log.last_included_index == 0


# ------------------------------------------------------------------ parts


@pytest.mark.slow
def test_a_directory_that_lacks_any_of_its_files_is_refused_or_has_everything(local):
    cluster = alone(local)
    cluster.stop(0)
    whole = cluster.folder / "0"
    files = [path.relative_to(whole) for path in contents(whole)]
    assert len(files) == 6
    for bits in range(1, 2 ** len(files) - 1):
        data = shutil.copytree(whole, cluster.folder / f"part-{bits}")
        missing = [file for place, file in enumerate(files) if bits >> place & 1]
        for file in missing:
            (data / file).unlink()
        before = contents(data)
        if {file.name for file in missing} <= {"seen.json", "owner", "format"}:
            cluster.start(0, data=data, timing=Timing(election=(1000, 2000)))  # an election would add an entry
            assert (len(cluster.node(0).store), cluster.node(0).raft.log.last_index) == (2, 4), missing
            cluster.stop(0)
        else:
            with pytest.raises((UsageError, DiskCorruption)):
                cluster.start(0, data=data)
            assert contents(data) == before, missing


@pytest.mark.slow
def test_a_log_that_is_cut_short_older_or_another_nodes_is_refused(local):
    cluster, other = alone(local), alone(local)
    log = cluster.folder / "0" / "raft" / "log"
    older = log.read_bytes()
    with cluster.client() as client:
        client.put("late", "acknowledged", 0)
    cluster.stop(0)
    other.stop(0)
    for data in (log.read_bytes()[:-50], older):
        log.write_bytes(data)
        with pytest.raises(UsageError, match="truncated, or an older copy"):
            cluster.start(0)
    with pytest.raises(UsageError, match="files of a log"):
        cluster.start(0, data=log.parent)
    shutil.copytree(other.folder / "0" / "raft", log.parent, dirs_exist_ok=True)
    with pytest.raises(UsageError, match="log of another directory"):
        cluster.start(0)


def test_a_first_start_that_was_interrupted_goes_on(local):
    cluster = local(0)
    cluster.peers = [cluster.spare_address()]

    def crash(*_):
        raise OSError(errno.EIO, "the power fails")

    with pytest.MonkeyPatch.context() as patch, pytest.raises(OSError, match="power"):
        patch.setattr("labrpc.storage.durable_log.DurableLog.remove_other_snapshots", crash)
        cluster.start(0)
    assert (cluster.folder / "0" / "raft" / "log").exists()
    cluster.start(0)
    assert {path.name for path in (cluster.folder / "0").iterdir()} == {"identity.json", "seen.json", "raft"}


@pytest.mark.slow
def test_a_founder_with_an_empty_directory_is_not_asked_for_its_vote_and_stops(local, caplog):
    cluster = local(2)
    eventually(lambda: cluster.node(0).transport.is_connected(1))
    cluster.stop(0, graceful=False)
    cluster.stop(1, graceful=False)
    cluster.start(0)
    cluster.start(1, data=cluster.folder / "not mounted")
    eventually(cluster.node(1).failed.done)
    assert is_logged(caplog, "node 1 has another directory than before")
    assert not cluster.node(0).transport.is_connected(1)
    assert not cluster.node(0).failed.done()
    cluster.stop(1)
    cluster.start(1)
    eventually(lambda: cluster.node(0).transport.is_connected(1))


# ------------------------------------------------------------------ copies


@pytest.mark.slow
def test_copies_neither_call_the_original_nor_name_it_unless_they_are_told_where_to_call(local, caplog):
    cluster = alone(local)
    with cluster.client(timeout=60) as client:
        client.change_members(add=cluster.spare_address())
        cluster.join(1)
        eventually(lambda: all(member.is_voter for member in client.change_members()))
    joined, copy = cluster.node(1).settings.peers, local(0)
    for number in (1, 0):
        cluster.stop(number, graceful=False)
    shutil.copytree(cluster.folder, copy.folder)
    copy.peers, second = [copy.spare_address()], copy.spare_address()
    for _ in range(2):  # a copy stays one
        copy.start(0)
        copy.start(1, peers=joined, founders=1, listen=second)
        for number, addresses in enumerate([[copy.peers[0], ""], ["", second]]):
            assert not copy.node(number).transport._links
            assert [peer.address for peer in copy.node(number).status().peers] == addresses
            assert is_logged(caplog, f"node {1 - number} is not called")
            copy.stop(number, graceful=False)
    copy.start(0, dial={joined[1]: second})
    copy.start(1, peers=joined, founders=1, listen=second, dial={0: copy.peers[0]})
    with Client(copy.peers, timeout=60) as client:
        assert client.get("tail")[0] == "in the log"


@pytest.mark.slow
def test_a_copy_that_calls_the_original_is_refused_also_if_it_came_first(local, caplog):
    cluster, copy = local(2), local(0)
    cluster.stop(1, graceful=False)
    shutil.copytree(cluster.folder / "1", copy.folder / "1")
    copy.peers = [cluster.peers[0], copy.spare_address()]
    copy.start(1)
    eventually(lambda: copy.node(1).transport.is_connected(0))
    cluster.start(1)
    assert is_logged(caplog, "may be a copy")
    assert not copy.node(1).transport.is_connected(0)
    eventually(lambda: cluster.node(1).transport.is_connected(0))


@pytest.mark.slow
def test_a_not_found_of_another_program_removes_no_node(local, monkeypatch, caplog):
    monkeypatch.setattr(Admission, "_peer", lambda *_: (grpc.StatusCode.NOT_FOUND, "no such route"))
    monkeypatch.setattr("kvraft.service.net.outages.LASTING_SECONDS", 0)
    cluster = local(0)
    cluster.peers = [cluster.spare_address(), cluster.spare_address()]
    cluster.start(0)
    cluster.start(1)
    assert is_logged(caplog, f"cannot reach node 1 at {cluster.peers[1]}: NOT_FOUND: no such route")
    assert not cluster.node(0).members.removed.is_set()


# ------------------------------------------------------------------ the last survivor


@pytest.mark.slow
def test_a_stopped_nodes_directory_is_backed_up_and_left_as_it_is(local, tmp_path):
    cluster = alone(local)
    data, file = cluster.folder / "0", tmp_path / "saved"
    command = "backup", str(file), "--data", str(data)
    assert "stop it first" in kvraft(*command).stderr
    cluster.stop(0)
    before = contents(data)
    told = json.loads(kvraft(*command, "--json").stdout)
    assert (told["keys"], told["term"], told["index"], told["is_cut_short"]) == (3, 1, 4, False)
    assert list(read_backup(file))[::2] == [("balance", "AMOUNT-1000", 1), ("tail", "in the log", 1)]
    assert contents(data) == before
    flip(next(data.glob("raft/snapshot-*")))
    assert kvraft(*command).returncode == 1
    assert kvraft("backup", str(file), "--data", str(tmp_path)).returncode == kvraft(*command[:2]).returncode == 2
    assert next(read_backup(file))[1] == "AMOUNT-1000"


@pytest.mark.slow
def test_a_restore_in_a_stopped_nodes_log_is_backed_up_only_if_it_is_whole(local, tmp_path):
    cluster = local(1)
    command = "backup", str(tmp_path / "saved"), "--data", str(cluster.folder / "0")
    part = pb.RestoreRequest(attempt="a", part=pb.Part(keys=["left"], values=["over"], versions=[1]))
    on_loop(cluster.node(cluster.leader()).commit(RESTORE + part.SerializeToString()))
    cluster.stop(0)
    assert "only a part" in kvraft(*command).stderr
    with writing_backup(tmp_path / "whole") as add:
        add([("k", "v", 7)])
    cluster.start(0)
    with cluster.client(timeout=60) as client:
        client.restore(tmp_path / "whole")
    cluster.stop(0)
    assert kvraft(*command).returncode == 0
    assert list(read_backup(tmp_path / "saved")) == [("k", "v", 7)]
