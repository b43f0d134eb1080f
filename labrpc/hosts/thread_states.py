"""Describes what the threads of a virtual or real host are doing at one moment."""

from __future__ import annotations

import linecache
import re
from collections.abc import Iterable, Sequence
from types import FrameType
from typing import NamedTuple

from labrpc.hosts.code.host_interface import CodeHost

__all__ = ["StackLine", "ThreadState", "described", "site_of"]

_NUMBERED = re.compile(r"\bThread-\d+")
"""Python's own name for a thread that was given none."""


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
    """One thread.

    Attributes:
        state: what it does or waits for, as in "sleeps".
        stack: its lines in the code under test, outermost first.
    """

    name: str
    state: str
    stack: Sequence[StackLine]


def site_of(host: CodeHost, frame: FrameType) -> str:
    """The line that `frame` is at, as file:line."""
    return f"{host.short_path(frame.f_code.co_filename)}:{frame.f_lineno}"


def described(threads: Iterable[ThreadState]) -> str:
    """A block of lines for each thread. Threads that differ only in their numbers share one."""
    groups: dict[str, list[str]] = {}
    for thread in threads:
        block = "\n".join([f"  {thread.name} {thread.state}", *(f"    {line}" for line in thread.stack)])
        groups.setdefault(_NUMBERED.sub("Thread", block), []).append(block)
    shown = (f"{first}\n    … and {len(more)} more like it" if more else first for first, *more in groups.values())
    return "\n".join(shown) or "  no threads"
