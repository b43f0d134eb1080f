"""A full disk gets one line that says how much space is needed, and a fresh file system counts as empty."""

from __future__ import annotations

import errno
import logging
import os

import pytest

from kvraft.rpc import Err
from kvraft.service import Settings
from kvraft.service.node.disk_errors import explain_disk_error
from labrpc.errors import UsageError
from labrpc.storage import files
from labrpc.storage.files import RealFile, RealFiles, replace_durably
from tests.harness.waiting import eventually

pytestmark = pytest.mark.usefixtures("quick_disks")


def fail(*_):
    raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


def without_room_for(prefix):
    """Returns a kind of `Files` in which files whose names begin with `prefix` can be created, but not written."""

    class FullFile(RealFile):
        write = fail

    class Full(RealFiles):
        def create(self, name):
            file = super().create(name)
            return FullFile(file._handle) if name.startswith(prefix) else file

    return Full


def complaints(caplog):
    errors = [record for record in caplog.records if record.levelno >= logging.ERROR and record.name != "asyncio"]
    return [(record.getMessage(), record.exc_info) for record in errors]


@pytest.mark.parametrize("number", [errno.ENOSPC, errno.EDQUOT], ids=["disk", "quota"])
def test_the_amounts_follow_the_sizes_of_the_log_and_the_snapshot(tmp_path, number):
    settings = Settings(0, ["a:1"], tmp_path)
    settings.log_folder.mkdir()
    for name, mebibytes in {"log": 5, "snapshot-3": 20, "snapshot-4.tmp": 90}.items():
        with open(settings.log_folder / name, "wb") as file:
            file.truncate(mebibytes << 20)

    error = explain_disk_error(OSError(number, "full"), settings)

    assert error.errno == number
    assert str(error).startswith(
        f"cannot write to {tmp_path}: {os.strerror(number)}; a restart needs 6 MiB of free space to copy the log, "
        f"and the next snapshot needs about 25 MiB more"
    )
    assert explain_disk_error(other := OSError(errno.ETIMEDOUT, "hung"), settings) is other


@pytest.mark.slow
def test_a_start_on_a_full_disk_leaves_no_temporary_file_and_loses_nothing(local):
    cluster = local(1)
    with cluster.client(timeout=60) as client:
        client.put("k", "v", 0)
        cluster.stop(0)

        with pytest.raises(OSError, match=f"^cannot write to {cluster.folder / '0'}: .* a restart needs 1 MiB"):
            cluster.start(0, files=without_room_for("log"))

        assert not list(cluster.folder.rglob("*.tmp"))
        cluster.start(0)
        assert client.get("k") == ("v", 1, Err.OK)


def test_a_small_file_that_cannot_be_replaced_leaves_no_temporary_file(tmp_path, monkeypatch):
    replace_durably(tmp_path / "seen.json", b"old")
    monkeypatch.setattr(files, "fsync", fail)

    with pytest.raises(OSError, match="No space left"):
        replace_durably(tmp_path / "seen.json", b"new")

    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == {"seen.json": b"old"}


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [1, 3], ids=["taken", "received"])
def test_a_snapshot_that_does_not_fit_gets_one_line(local, caplog, nodes):
    cluster = local(nodes, snapshot_bytes=300)
    cluster.stop(0)
    if nodes == 1:
        cluster.start(0, files=without_room_for("snapshot"))
    with cluster.client(timeout=60) as client:
        client.put_later("filler", "x" * 400, 0)
        if nodes == 3:
            eventually(lambda: all(cluster.node(number).raft.log.last_included_index for number in (1, 2)))
            cluster.start(0, files=without_room_for("snapshot"))
        eventually(cluster.node(0).failed.done)
    failure = cluster.node(0).failed.result()
    cluster.stop(0)

    assert "a restart needs" in str(failure)
    assert complaints(caplog) == [(f"node 0 stops: {failure}", None)]


@pytest.mark.slow
def test_a_fresh_file_system_counts_as_empty_but_not_as_the_lost_log(local, tmp_path):
    data = tmp_path / "mounted"
    for folder in (data, data / "raft"):
        (folder / "lost+found").mkdir(parents=True)

    cluster = local(1, places={0: data})
    with cluster.client(timeout=60) as client:
        assert client.put("k", "v", 0) is Err.OK
    cluster.stop(0)

    (data / "raft").rename(tmp_path / "unmounted")
    (data / "raft" / "lost+found").mkdir(parents=True)
    with pytest.raises(UsageError, match="has lost its log"):
        cluster.start(0)
