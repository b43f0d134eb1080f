"""The storage of part 1A: a server with all files, and the object through which a worker reaches it.

    storage.write(name, contents) --begin_write: the first half--> Storage
                                  --end_write: the rest--------->

A write is two requests, so a crash can come between them. No code under test runs on the server's host.
"""

from __future__ import annotations

import threading
from typing import Any

from labrpc import ClientEnd, UsageError, rpc
from labrpc.base.public_names import known_as


class _File:
    def __init__(self, text: str, writer: str = "") -> None:
        self.text = text
        self.writer = writer
        """The worker whose write to this file is half done, or "" if the file is complete."""


class Storage:
    """The file server. `inputs` are its initial files."""

    def __init__(self, inputs: dict[str, str]) -> None:
        self._mu = threading.Lock()
        self._files = {name: _File(text) for name, text in inputs.items()}
        self._written: list[_File] = []
        """The file in which each write began. The write ends in this file, even after a rename or a replacement."""

    @rpc
    def read(self, name: str) -> str | None:
        with self._mu:
            return self._files[name].text if name in self._files else None

    @rpc
    def begin_write(self, args: tuple[str, str, str]) -> int:
        name, half, writer = args
        with self._mu:
            self._files[name] = _File(half, writer)
            self._written.append(self._files[name])
            return len(self._written)

    @rpc
    def end_write(self, args: tuple[int, str]) -> None:
        with self._mu:
            file = self._written[args[0] - 1]
            file.text, file.writer = file.text + args[1], ""

    @rpc
    def rename(self, args: tuple[str, str]) -> bool:
        old, new = args
        with self._mu:
            if old not in self._files:
                return False
            self._files[new] = self._files.pop(old)
            return True

    @rpc
    def list(self, args: None) -> Any:
        with self._mu:
            return sorted(self._files)

    def outputs(self) -> dict[str, tuple[str, str]]:
        """Returns the output files for the test, as name -> (text, writer).

        `writer` is the worker that left the file half written, or "" if the file is complete.
        """
        with self._mu:
            found = (each for each in self._files.items() if each[0][:4] == "out-" and each[0][4:].isdecimal())
            return {name: (file.text, file.writer) for name, file in found}


@known_as("Storage")
class StorageClient:
    def __init__(self, server: ClientEnd, worker: str) -> None:
        self._server = server
        self._worker = worker

    def read(self, name: str) -> str:
        _check_text("read", name)
        text: str | None = self._server.call("Storage.read", name)
        if text is None:
            raise FileNotFoundError(f"the storage has no file {name!r}")
        return text

    def write(self, name: str, contents: str) -> None:
        _check_text("write", name, contents)
        half = len(contents) // 2
        number = self._server.call("Storage.begin_write", (name, contents[:half], self._worker))
        self._server.call("Storage.end_write", (number, contents[half:]))

    def rename(self, old: str, new: str) -> None:
        _check_text("rename", old, new)
        if not self._server.call("Storage.rename", (old, new)):
            raise FileNotFoundError(f"the storage has no file {old!r} to rename")

    def list(self) -> Any:
        return self._server.call("Storage.list", None)


def _check_text(method: str, *args: object) -> None:
    for each in args:
        if not isinstance(each, str):
            raise UsageError(f"storage.{method} takes str, not {type(each).__name__}; json.dumps makes text of a value")
