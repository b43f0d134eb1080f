"""The interface that the replaced standard modules need from a host, whether it is virtual or real."""

from __future__ import annotations

from types import FrameType
from typing import Any, Protocol, cast

from labrpc.base import context
from labrpc.wire.frames import HostSettings


class CodeHost(Protocol):
    """A virtual or real host, as the modules in `labrpc.machine.stdlib` see it."""

    name: str
    settings: HostSettings
    stdlib: dict[str, Any]
    """State that modules of the standard library keep for this host, by name."""
    bundle: Any
    """The host's `labrpc.compiler.bundle.CodeBundle`."""
    loader: Any
    """The host's `labrpc.hosts.loader.Loader`."""
    registry: context.MessageTypes
    ended: bool
    """Whether the host has crashed or was stopped."""
    current: Any
    """The running green thread. It is None while no thread runs, and always None on a real host."""

    def is_server_file(self, filename: str) -> bool:
        """Whether the file belongs to the code under test."""

    def add_server_file(self, filename: str) -> None:
        """Treats the file as code under test from now on."""

    def short_path(self, filename: str) -> str:
        """Returns the path to show for a file of the code under test, such as `raft/raft.py`."""

    def output(self, text: str) -> None:
        """Writes `text`, one line that server code printed or logged, to the journal."""

    def stop_for_debugger(self, frame: FrameType) -> bool:
        """Handles a `breakpoint()` in `frame`. Returns False if the caller should open Python's own debugger."""

    def on_death(self, thread: Any, error: BaseException) -> None:
        """Reports that `thread` died of `error`."""


def current_host() -> CodeHost:
    """Returns the host whose code is running.

    Raises:
        RuntimeError: the caller runs on no host.
    """
    return cast(CodeHost, context.require("this function"))
