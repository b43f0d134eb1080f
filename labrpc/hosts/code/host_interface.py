"""What the standard library asks of a host, whichever clock the host has."""

from __future__ import annotations

from types import FrameType
from typing import Any, Protocol, cast

from labrpc.base import context
from labrpc.wire.frames import HostSettings

__all__ = ["CodeHost", "current_host"]


class CodeHost(Protocol):
    """A host as the modules in `labrpc.hosts.code.stdlib` see it: a virtual or a real one."""

    name: str
    settings: HostSettings
    stdlib: dict[str, Any]
    """State that modules of the standard library keep for this host, by name."""
    bundle: Any
    """Its `labrpc.hosts.code.bundle.CodeBundle`."""
    loader: Any
    """Its `labrpc.hosts.code.loader.Loader`."""
    registry: context.MessageTypes
    ended: bool
    """Whether the host has crashed or was stopped."""
    current: Any
    """The running green thread. None between threads, and always on a real host."""

    def is_server_file(self, filename: str) -> bool:
        """Whether the file belongs to the code under test."""

    def add_server_file(self, filename: str) -> None:
        """From now on the file belongs to the code under test."""

    def short_path(self, filename: str) -> str:
        """The path to show for a file of the code under test: `raft/raft.py`."""

    def output(self, text: str) -> None:
        """Writes `text`, one line that server code printed or logged, to the journal."""

    def stop_for_debugger(self, frame: FrameType) -> bool:
        """Called where server code asks for a debugger, in `frame`. Returns False if Python's own is to open there."""

    def on_death(self, thread: Any, error: BaseException) -> None:
        """Reports that `thread` died of `error`."""


def current_host() -> CodeHost:
    """The host whose code is running.

    Raises:
        RuntimeError: the caller runs on no host.
    """
    return cast(CodeHost, context.require("this function"))
