"""Runs a function in a child process with limits on time and memory, to read untrusted files.

Archive libraries have bugs: a crafted archive may cause an endless loop or use up all memory. With limits, only that
archive fails, and the grading goes on.
"""

from __future__ import annotations

import contextlib
import gc
import os
import select
import signal
import sys
import time
import traceback
import warnings
from collections.abc import Callable, Iterator
from typing import Any

import msgspec
import psutil

from labrpc.base.systems import CAN_FORK
from labrpc.errors import HarnessError, UsageError
from tester.course.submission.folders_and_archives import Refused
from tester.course.submission.graded_files import one_line

if sys.platform != "win32":
    import resource


_MOST_RESULT = 1 << 30


class Overrun(Refused):
    """The function did not finish: it took too much time or memory."""


def apart(function: Callable[[], Any], *, wall_s: float = 120.0, cpu_s: int = 60, memory: int = 2 << 30) -> Any:
    """Calls `function` in a fork of this process; returns its result, which must be plain data.

    Args:
        memory: the most address space that the function may add to what this process has, in bytes.

    Raises:
        Overrun: the function exceeded a limit, or was killed.
        Refused, UsageError: the function raised this exception.
        HarnessError: the function raised another exception, whose traceback is in the text.
    """
    if not CAN_FORK:  # without fork, `tester grade` does not run, so users read only their own files
        return function()
    memory += psutil.Process().memory_info().vms
    reader, writer = os.pipe()
    with forking():
        pid = os.fork()
    if pid == 0:
        _run_child(function, reader, writer, cpu_s, memory)
    os.close(writer)
    try:
        data = _read_to_end(reader, time.monotonic() + wall_s)
    finally:
        os.close(reader)
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
        os.waitpid(pid, 0)
    if not data:
        raise Overrun("reading the submission takes more time or memory than is allowed")
    kind, result = msgspec.msgpack.decode(data)
    if kind != "result":
        raise {"refused": Refused, "usage": UsageError, "error": HarnessError}[kind](result)
    return result


@contextlib.contextmanager
def forking() -> Iterator[None]:
    """Wraps a fork, so that the child's garbage collector never frees objects that it inherits from the parent.

    Their finalizers could hang. gRPC's, for example, waits for another thread, which does not exist in the child.
    """
    parent, collects = os.getpid(), gc.isenabled()
    gc.disable()
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)  # fork warns of other threads; the child needs none
            yield
    finally:
        if os.getpid() != parent:
            gc.freeze()
            gc.enable()
        elif collects:
            gc.enable()


def _run_child(function: Callable[[], Any], reader: int, writer: int, cpu_s: int, memory: int) -> None:
    """Runs in the child process: sets the limits, calls `function`, writes its result to `writer`, and exits."""
    try:
        os.close(reader)
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        _limit(resource.RLIMIT_CPU, cpu_s)
        _limit(resource.RLIMIT_AS, memory)
        _limit(resource.RLIMIT_FSIZE, _MOST_RESULT)
        _limit(resource.RLIMIT_CORE, 0)
        try:
            reply = ("result", function())
        except MemoryError:
            os._exit(1)
        except Refused as error:
            reply = ("refused", one_line(str(error)))
        except UsageError as error:
            reply = ("usage", str(error))
        except Exception:
            reply = ("error", f"a submission could not be read:\n{traceback.format_exc()}")
        data = msgspec.msgpack.encode(reply)
        with open(writer, "wb") as file:
            file.write(data)
    finally:
        os._exit(0)


def _limit(which: int, value: int) -> None:
    hard = resource.getrlimit(which)[1]
    if hard != resource.RLIM_INFINITY:
        value = min(value, hard)
    with contextlib.suppress(OSError, ValueError):
        resource.setrlimit(which, (value, value))


def _read_to_end(reader: int, deadline: float) -> bytes:
    """Reads the pipe to its end. Returns b"" if `deadline` passes first, or if there is too much data."""
    parts: list[bytes] = []
    size = 0
    waiting = select.poll()  # `select.select` fails in a process with more than 1,023 open files
    waiting.register(reader, select.POLLIN)
    while True:
        if not waiting.poll(1000 * max(0.0, deadline - time.monotonic())):
            return b""
        part = os.read(reader, 1 << 20)
        if not part:
            return b"".join(parts)
        parts.append(part)
        size += len(part)
        if size > _MOST_RESULT:
            return b""
