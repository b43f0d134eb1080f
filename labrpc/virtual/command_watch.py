"""Finds the line at which a service changes a command that Raft has delivered, and that Raft still has in its log.

The code must be compiled with `labrpc.compiler.recorded_lines`, whose hooks run around each statement. After each
statement the watch encodes the command again, so it notices a change at any depth and through any alias. This is slow,
and is therefore done only when a failed run is repeated. The watch takes no virtual time, so the run stays the same.
"""

from __future__ import annotations

import contextlib
import sys
import traceback
import zlib
from collections.abc import Callable, Generator
from types import FrameType
from typing import Any, NamedTuple

from labrpc.compiler.recorded_lines import LEAVE
from labrpc.hosts.host_base import HostBase
from labrpc.virtual.scheduler import Scheduler
from labrpc.wire.codec import CodecError, decode_record, encode
from labrpc.wire.frames import DisputedCommand


def checksum_of(record: Any) -> int:
    """Returns the checksum of a command that `decode_record` has decoded."""
    return zlib.crc32(encode(record))


_OF_VALUES = "__owner__", "__made__", "__queues__", "__saw__", "__discards__"
"""The hooks that return their first argument."""


class _Line(NamedTuple):
    frame: FrameType
    number: int


class CommandWatch:
    """Reports a misuse when code outside Raft turns the command at the disputed index into the disputed value.

    Any other change is ignored, because the judge has not objected to its result.
    """

    def __init__(self, host: HostBase, scheduler: Scheduler, disputed: DisputedCommand) -> None:
        self._host, self._scheduler, self._disputed = host, scheduler, disputed
        self._command: Any = None
        self._encoded = b""
        """The command as it was last seen, or b"" while there is no command to watch."""
        self._running_line: _Line | None = None

    def builtins(self) -> dict[str, Callable[..., Any]]:
        """Returns the hooks that the instrumented code calls."""
        return {
            **dict.fromkeys(_OF_VALUES, lambda value, *_: value),
            "__unlisted__": contextlib.nullcontext,
            "__yields__": _yields,
            "__ran__": self._begins_statement,
            "__wrote__": self._has_written,
        }

    def on_apply(self, message: Any) -> None:
        if getattr(message, "command_valid", False) and message.command_index == self._disputed.index:
            self._command, self._running_line = message.command, None
            self._encoded = self._encode()

    def _begins_statement(self, key: str) -> None:
        """Checks the previous statement, since one such as `items += more` changes a value without a write hook."""
        if not self._encoded:
            return
        frame = sys._getframe(1)
        if key == LEAVE:  # the caller's statement continues
            frame = frame.f_back or frame
        previous, self._running_line = self._running_line, _Line(frame, frame.f_lineno)
        # Most statements are Raft's. It saves time to check only when Raft's code ends.
        if previous is not None and not (self._is_of_raft(previous.frame) and self._is_of_raft(frame)):
            self._check(previous)

    def _has_written[T](self, value: T, count: int) -> T:
        if self._encoded:
            frame = sys._getframe(1)
            self._check(_Line(frame, frame.f_lineno))
        return value

    def _is_of_raft(self, frame: FrameType) -> bool:
        return self._host.short_path(frame.f_code.co_filename).startswith("raft/")

    def _encode(self) -> bytes:
        """Returns the encoded command, or its last encoding if a change has made it impossible to encode."""
        last, self._encoded = self._encoded, b""  # encoding may run the student's code, which calls the hooks
        self._scheduler.begin_untimed()
        try:
            return encode(self._command)
        except CodecError:
            return last
        finally:
            self._scheduler.end_untimed()
            self._encoded = last

    def _check(self, line: _Line) -> None:
        """Blames `line` if the command has changed since the last check, and now has the disputed value."""
        before, self._encoded = self._encoded, self._encode()
        if self._encoded == before:
            return
        callers = traceback.walk_stack(line.frame.f_back) if line.frame.f_back else ()
        stack = [line, *map(_Line._make, callers)]
        stack = [call for call in stack if self._host.is_server_file(call.frame.f_code.co_filename)]
        if not stack or any(self._is_of_raft(call.frame) for call in stack):
            self._encoded = b""  # the command no longer differs only because of the service
        elif checksum_of(decode_record(self._encoded)) == self._disputed.checksum:
            site = f"{self._host.short_path(stack[0].frame.f_code.co_filename)}:{stack[0].number}"
            calls = traceback.StackSummary.extract(reversed(stack)).format()
            self._host.report("misuse", "it changed a delivered command", site, "".join(calls).rstrip())


def _yields(value: Any, delegates: bool) -> Generator[Any, Any, Any]:
    return (yield from value) if delegates else (yield value)
