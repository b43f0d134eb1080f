"""An audit hook that ends a sandboxed process when it tries something forbidden, such as opening a socket.

The hook writes the operation's name and the Python stack to standard error, and exits with status 120.

The hook only provides a helpful error message; it is not a security boundary. If code bypasses Python's functions and
makes system calls itself, the kernel stops it.
"""

from __future__ import annotations

import faulthandler
import os
import sys
from typing import Any

EXIT_STATUS = 120

FORBIDDEN = {
    "process": "tried to start a process",
    "thread": "tried to start a thread of the operating system",
    "socket": "tried to open a socket",
    "signal": "tried to send a signal",
    "c": "tried to call C code",
    "gc": "looked for the harness's objects in memory",
    "memory": "used more than 1 GiB of memory",
}
"""Describes each forbidden operation. The key is the word that the child writes on standard error before it exits."""

_EVENTS = {
    "process": "os.exec os.fork os.forkpty os.posix_spawn os.spawn os.startfile os.system pty.spawn subprocess.Popen",
    "thread": "_thread.start_new_thread _thread.start_joinable_thread",
    "socket": "socket.__new__ socket.bind socket.connect socket.getaddrinfo socket.gethostbyname socket.sendmsg",
    "signal": "os.kill os.killpg signal.pthread_kill",
    "c": "ctypes.dlopen ctypes.dlsym ctypes.call_function ctypes.cdata ctypes.string_at ctypes.create_string_buffer",
    "gc": "gc.get_objects gc.get_referrers gc.get_referents",
}
_OPERATION_OF = {event: operation for operation, events in _EVENTS.items() for event in events.split()}

_MARK = b"raftlab-operation "

_watching = False


def watch() -> None:
    """Installs the hook, permanently. From now on this process exits when it tries an operation in `FORBIDDEN`."""
    operation_of, leave = _OPERATION_OF.get, end

    def hook(event: str, arguments: tuple[Any, ...]) -> None:
        operation = operation_of(event)
        if operation is not None:
            leave(operation)

    global _watching
    _watching = True
    sys.addaudithook(hook)


def is_watching() -> bool:
    """Whether this process is a child in a sandbox."""
    return _watching


def end(operation: str) -> None:
    """Writes `operation`, a key of `FORBIDDEN`, and the stack to standard error, then exits this process."""
    os.write(2, _MARK + operation.encode() + b"\n")
    faulthandler.dump_traceback(2, all_threads=False)
    os._exit(EXIT_STATUS)


def operation_in(written: str) -> str:
    """Returns the description of the forbidden operation that ended a child, or "" if there was none.

    `written` is the text that the child wrote to standard error.
    """
    for line in reversed(written.splitlines()):
        if line.startswith(_MARK.decode()):
            return FORBIDDEN.get(line[len(_MARK) :], "")
    return ""
