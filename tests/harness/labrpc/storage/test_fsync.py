"""On macOS data is flushed with F_FULLFSYNC, and with fsync only where the file system lacks that."""

from __future__ import annotations

import errno
import fcntl
import os
from types import SimpleNamespace

import pytest

from labrpc.storage import files


@pytest.mark.parametrize(
    ("number", "expected"),
    [(0, ["full", "full"]), (errno.ENOTSUP, ["full", "plain"] * 2), (errno.EIO, ["full", "raised"])],
    ids=["supported", "unsupported", "failed"],
)
def test_a_file_and_its_name_are_flushed(tmp_path, monkeypatch, number, expected):
    calls = []

    def full(handle, command):
        calls.append(command)
        if number:
            raise OSError(number, os.strerror(number))

    monkeypatch.setattr(files, "sys", SimpleNamespace(platform="darwin"))
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", "full", raising=False)
    monkeypatch.setattr(fcntl, "fcntl", full)
    monkeypatch.setattr(os, "fsync", lambda handle: calls.append("plain"))
    try:
        files.replace_durably(tmp_path / "file", b"new")
    except OSError:
        calls.append("raised")
    assert calls == expected
