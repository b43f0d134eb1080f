"""A backup is of one moment and keeps versions, and a restore shows all of it or nothing."""

from __future__ import annotations

import pytest

from kvraft.rpc import Err, PutArgs
from kvraft.service import Limits, Refused
from kvraft.service import kvraft_pb2 as pb
from kvraft.service.client.backup_file import read_backup, writing_backup
from kvraft.service.consensus.entry_kinds import RESTORE
from kvraft.service.node.table import View
from labrpc.errors import UsageError
from tests.harness.kvraft.conftest import kvraft, on_loop
from tests.harness.waiting import eventually

KEYS = [(f"key {number}", f'ü\n"{number}\u2028', number + 1) for number in range(4500)]


@pytest.fixture
def file(tmp_path):
    with writing_backup(tmp_path / "backup") as add:
        add(KEYS)
    return tmp_path / "backup"


@pytest.mark.smoke("kvraft backup", "kvraft restore")
def test_what_is_restored_outlives_the_leader_and_is_backed_up_as_it_was(local, file, tmp_path):
    cluster = local()
    nodes = ["--nodes", ",".join(cluster.peers)]
    assert kvraft("restore", str(file), *nodes).stdout == f"keys restored from {file}: 4,500\n"
    cluster.stop(cluster.leader(), graceful=False)
    assert kvraft("backup", str(tmp_path / "again"), *nodes).returncode == 0
    assert (tmp_path / "again").read_bytes() == file.read_bytes()
    with cluster.client() as client:
        assert client.restore(file) == 4500  # it holds
        assert client.put("key 9", "next", 10) is Err.OK
        with pytest.raises(Refused, match="not empty"):
            client.restore(file)
        assert len(next(client.watch_batches("", prefix=True))) > 1000


@pytest.mark.slow
def test_a_backup_holds_nothing_that_is_written_while_it_is_sent(local, file, monkeypatch):
    def take_and_write(view, found, take=View.take):
        entries = take(view, found)
        cluster.node(0).store.put(PutArgs("key 4499", "late", 4500))
        return entries

    cluster = local(1)
    monkeypatch.setattr(View, "take", take_and_write)
    with cluster.client() as client:
        assert client.restore(file) == client.backup(file) == 4500
        assert client.get("key 4499")[0] == "late"
    assert list(read_backup(file)) == KEYS


@pytest.mark.slow
def test_nobody_sees_an_interrupted_restore_and_the_next_one_begins_anew(local, file):
    cluster = local(1)
    left = pb.RestoreRequest(attempt="b", part=pb.Part(keys=["left"], values=["over"], versions=[1]))
    assert on_loop(cluster.node(cluster.leader()).commit(RESTORE + left.SerializeToString())).err == pb.OK
    with cluster.client() as client:
        told = "run kvraft restore again"
        eventually(lambda: told in str(client.get_later("left", timeout=0.5).exception()))
        eventually(lambda: told in str(client.put_later("new", "v", 0, timeout=0.5).exception()))
        with pytest.raises(Refused, match="being restored"):
            client.backup(file)
        client.restore(file)
        assert [client.get(key)[1] for key in ("left", "key 1")] == [0, 2]


@pytest.mark.slow
def test_a_value_that_is_too_long_refuses_the_first_part_already(local, file):
    with writing_backup(file) as add:
        add([*KEYS, ("last", "x" * 101, 1)])
    cluster = local(1, limits=Limits(value_bytes=100))
    with cluster.client() as client, pytest.raises(Refused, match="--max-value 101"):
        client.restore(file)
    assert not len(cluster.node(0).store)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("harm", "told"),
    [
        (lambda data: data[: data.rindex(b"{")], "is truncated"),
        (lambda data: data[:-200], "damaged in line"),
        (lambda data: data.replace(b"key 77", b"key 78"), "has been changed"),
        (lambda data: data.replace(b'"version":1', b'"version":2'), "of version 2"),
        (lambda data: b"\x1f\x8b\xff", "is no backup"),
        (lambda data: data + b'{"a":' * 100_000, "nested too deeply"),
        (lambda data: b'{"a":' + b"[" * 100_000, "is no backup; name a file"),
    ],
)
def test_a_damaged_backup_is_refused_before_anything_is_changed(local, file, harm, told):
    file.write_bytes(harm(file.read_bytes()))
    cluster = local(1)
    with cluster.client() as client, pytest.raises(UsageError, match=told):
        client.restore(file)
    assert not len(cluster.node(0).store)


def test_a_backup_that_has_been_through_windows_is_the_same(file):
    file.write_bytes(b"\xef\xbb\xbf" + file.read_bytes().replace(b"\n", b"\r\n") + b"\r\n")
    assert list(read_backup(file)) == KEYS


@pytest.mark.slow
@pytest.mark.parametrize(
    "keys",
    [[], KEYS[:-1], [*KEYS[:-1], (*KEYS[-1][:2], 1)], [*KEYS[:-1], (KEYS[-1][0], "other", KEYS[-1][2])]],
    ids=["empty", "fewer keys", "older", "another store"],
)
def test_a_backup_replaces_no_better_one(file, keys):
    with pytest.raises(UsageError, match="is kept"), writing_backup(file) as add:
        add(keys)
    assert list(read_backup(file)) == KEYS
    file.write_bytes(file.read_bytes()[:-10])
    with writing_backup(file) as add:
        add(keys)
    assert list(read_backup(file)) == keys


def test_a_backup_replaces_only_a_backup_and_only_when_it_is_whole(file):
    with pytest.raises(TimeoutError), writing_backup(file):
        raise TimeoutError
    assert list(read_backup(file)) == KEYS
    assert list(file.parent.iterdir()) == [file]
    file.write_text("a thesis")
    with pytest.raises(UsageError, match="is no backup"), writing_backup(file):
        pass
