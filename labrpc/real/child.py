"""The child process on the real clock. It runs one host, with its own threads and a real disk.

    socket --inbox items--> this thread --post--> RealHost --emit--> socket

A thread writes each effect to the socket before it continues. So whenever the child is killed, the supervisor knows of
every save that reached the disk. When the supervisor closes its end of the socket, the process exits at once.
"""

from __future__ import annotations

import gc
import os
import socket
import sys
import threading

import msgspec

from labrpc.base.context import HostEnded
from labrpc.compiler.bundle import CodeBundle
from labrpc.errors import HarnessError, UsageError
from labrpc.real.host import RealHost
from labrpc.real.mirrored_disk import MirroredDisk, advice
from labrpc.storage.persister import MemoryPersister, Persister
from labrpc.wire import frames
from labrpc.wire.socket_messages import Splitter, frame

_encode = msgspec.msgpack.Encoder().encode
_decode_item = msgspec.msgpack.Decoder(frames.InboxItem).decode


def serve(
    connection: socket.socket,
    settings: frames.HostSettings,
    bundle: CodeBundle,
    folder: str | None,
    switch_interval: float | None,
) -> None:
    """Runs one host, and passes it the items that arrive on `connection` until the connection closes.

    Args:
        folder: the folder of the host's disk, or None if it has no disk.
        switch_interval: see `RealProcessMachines`.
    """
    gc.enable()
    if switch_interval is not None:
        sys.setswitchinterval(switch_interval)
    sending = threading.Lock()

    def emit(effect: frames.Effect) -> None:
        data = frame(_encode(effect))
        with sending:
            try:
                connection.sendall(data)
            except OSError:  # the supervisor is gone
                os._exit(0)

    def make_persister(host: RealHost) -> Persister:
        return MemoryPersister() if folder is None else _open_disk(folder, host)

    host = RealHost(settings, bundle, make_persister, emit)
    host.has_terminal = False
    splitter = Splitter()
    while data := connection.recv(1 << 16):
        for message in splitter.feed(data):
            host.post(_decode_item(message))


def _open_disk(folder: str, host: RealHost) -> MirroredDisk:
    try:
        disk = MirroredDisk(folder, host)
        if (disk.read_raft_state(), disk.read_snapshot()) != host.found:
            raise HarnessError(f"{folder} has changed since the test read it while the server was down")
        return disk
    except OSError as error:
        host.report("disk", f"its disk cannot be opened: {advice(error)}")
    except (UsageError, HarnessError) as error:
        host.report("disk", f"its disk cannot be opened: {error}")
    raise HostEnded
