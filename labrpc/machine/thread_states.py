"""Describes what the threads of a virtual or real host are doing at one moment."""

from __future__ import annotations

import linecache
import re
from collections.abc import Iterable, Sequence
from types import FrameType
from typing import NamedTuple

from labrpc.base.thread_names import shown_name
from labrpc.machine.host_interface import CodeHost

_NUMBERED = re.compile(r"\bThread-\d+")


class StackLine(NamedTuple):
    """A line on a thread's stack. `site` is file:line."""

    site: str
    function: str
    source: str

    @classmethod
    def of(cls, host: CodeHost, frame: FrameType) -> StackLine:
        code = frame.f_code
        return cls(site_of(host, frame), code.co_name, linecache.getline(code.co_filename, frame.f_lineno).strip())

    def __str__(self) -> str:
        return f"{self.site} in {self.function}: {self.source}"


class ThreadState(NamedTuple):
    """A snapshot of one thread.

    Attributes:
        state: what the thread is doing or waiting for, such as "sleeps".
        stack: its lines in the code under test, outermost first.
    """

    name: str
    state: str
    stack: Sequence[StackLine]


def site_of(host: CodeHost, frame: FrameType) -> str:
    return f"{host.short_path(frame.f_code.co_filename)}:{frame.f_lineno}"


def described(threads: Iterable[ThreadState]) -> str:
    """Formats each thread's state and stack. Threads that differ only in the N of `Thread-N` are shown once."""
    groups: dict[str, list[str]] = {}
    for thread in threads:
        heading = f"  {shown_name(thread.name)} {thread.state}"
        block = "\n".join([heading, *(f"    {line}" for line in thread.stack)])
        groups.setdefault(_NUMBERED.sub("Thread", block), []).append(block)
    shown = (f"{first}\n    … and {len(more)} more like it" if more else first for first, *more in groups.values())
    return "\n".join(shown) or "  no threads"
