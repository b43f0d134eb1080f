"""Makes single calls on a socket or a pipe, on a host or on the real system. None of them waits."""

import errno
import fcntl  # noqa: F401 - for the calls
import os
import select
import socket
import struct  # noqa: F401 - for the calls


def new(kind=socket.SOCK_STREAM):
    made = socket.socket(type=kind | socket.SOCK_NONBLOCK)
    if kind == socket.SOCK_STREAM:
        made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    made.bind(("127.0.0.1", 0))
    return made


def pair(kind):
    return socket.socketpair(type=kind | socket.SOCK_NONBLOCK)


class PipeEnd:
    def __init__(self, fd):
        self.fd = fd

    def fileno(self):
        return self.fd

    def close(self):
        fd, self.fd = self.fd, -1
        if fd >= 0:
            os.close(fd)


def poll(file):
    poller = select.poll()
    poller.register(file)
    return [events for _, events in poller.poll(0)]


class Calls:
    def __init__(self):
        self.names = {}

    def do(self, text, names):
        """Executes `text`. Returns what it has assigned to `r`, or the name of its error."""
        self.names.update(names)
        try:
            exec(text, {**vars(socket), **globals()}, self.names)
        except (OSError, ValueError, TypeError) as error:
            return errno.errorcode.get(getattr(error, "errno", None), type(error).__name__)
        return self.names.pop("r", None)

    def close_all(self):
        while self.names:
            getattr(self.names.popitem()[1], "close", bool)()
