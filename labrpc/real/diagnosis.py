"""Describes what a host's threads are doing, for reports on deadlocks, blocked calls and threads that do not end.

It only reads the threads' frames, and takes no lock of the code under test.
"""

from __future__ import annotations

import os
from types import FrameType

from labrpc.base.host_names import host_title
from labrpc.machine.coroutines import waiting_tasks
from labrpc.machine.thread_states import StackLine, ThreadState, site_of
from labrpc.real.threads import ThreadedHost


def thread_states(host: ThreadedHost) -> list[ThreadState]:
    """Returns the states of the host's busy threads, followed by those of its `asyncio` tasks."""
    states = []
    for name, innermost in host.roster.frames():
        stack = _stack(innermost)
        lines = [StackLine.of(host, frame) for frame in stack if host.is_server_file(frame.f_code.co_filename)]
        states.append(ThreadState(name, _state(host, stack), lines))
    for name, frames in waiting_tasks(host):
        states.append(ThreadState(name, "waits", [StackLine.of(host, frame) for frame in frames]))
    return states


def innermost_site(host: ThreadedHost, frame: FrameType | None) -> str:
    """Returns `file:line` of the innermost code under test in the stack of `frame`, or "" if there is none."""
    while frame is not None and not host.is_server_file(frame.f_code.co_filename):
        frame = frame.f_back
    return "" if frame is None else site_of(host, frame)


def _stack(frame: FrameType | None) -> list[FrameType]:
    """Returns `frame` and its callers, outermost first."""
    found = []
    while frame is not None:
        found.append(frame)
        frame = frame.f_back
    return found[::-1]


def _state(host: ThreadedHost, stack: list[FrameType]) -> str:
    """Describes what a thread waits for, judging by the library function that the code under test has called."""
    inner = stack
    for position, frame in enumerate(stack):
        if host.is_server_file(frame.f_code.co_filename):
            inner = stack[position + 1 :]
    if not inner:
        return "is running, or waits for a lock"
    code = inner[0 if inner is not stack else -1].f_code
    if code is type(host).call.__code__:
        variables = inner[0].f_locals
        return f"waits for the reply of {host_title(variables['target'])} to {variables['method']}"
    if code is type(host).sleep.__code__:
        return "sleeps"
    module = os.path.basename(code.co_filename).removesuffix(".py")
    return f"is in {module}.{getattr(code, 'co_qualname', code.co_name)}"
