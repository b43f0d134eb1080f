"""`print`, `sys.stdout` and `traceback` on a host: printed lines go to the journal."""

from __future__ import annotations

import functools
import io
import traceback as real_traceback
from collections.abc import Callable
from sys import _getframe
from threading import Lock
from typing import Any

from labrpc.base.context import HostEnded
from labrpc.machine.host_interface import CodeHost, current_host
from labrpc.machine.stdlib.buffers import BUFFERS
from labrpc.machine.stdlib.files import is_running, on_host

_NAMES = ("stdin", "stdout", "stderr")
_read, _write = map(on_host, ("read", "write"))


class _RawStream(io.RawIOBase):
    """The raw standard stream `fd` of a host. Unless it is redirected, each written line goes to the host's output."""

    def __init__(self, host: Any, fd: int) -> None:
        self._host, self._fd, self._line = host, fd, b""
        self._mu = Lock()
        """A lock for real hosts, where two threads may write at the same time."""
        self.name, self.mode = f"<{_NAMES[fd]}>", "wb" if fd else "rb"

    @property
    def raw(self) -> _RawStream:
        return self

    def fileno(self) -> int:
        return self._fd

    def readable(self) -> bool:
        return not self._fd

    def writable(self) -> bool:
        return bool(self._fd)

    def readinto(self, buffer: Any, /) -> int | None:
        try:
            data = _read(self._fd, 1)  # do not read ahead, so that `select` sees the next line
        except BlockingIOError:
            return None
        buffer[: len(data)] = data
        return len(data)

    def write(self, data: Any, /) -> int:
        host, folder = self._host, self._host.used_folder
        if host.ended and host.current is not None:  # with no thread, the caller is a __del__ during the host's cleanup
            raise HostEnded
        if folder is not None and folder.is_redirected(self._fd) and is_running(folder):
            return int(_write(self._fd, data))
        with self._mu:
            *lines, self._line = b"".join((self._line, data)).split(b"\n")
        for line in lines:
            host.output(line.decode("utf-8", "replace"))
        if self._line and host.bundle.project is None:  # a project's test may expect the rest on the same line
            host.unfinished_lines[self._fd] = self.flush
        return len(data)

    def flush(self) -> None:
        with self._mu:
            line, self._line = self._line, b""
        if line:
            self._host.output(line.decode("utf-8", "replace"))

    close = flush  # the stream stays open because it belongs to the host


def _stream(fd: int, host: CodeHost) -> Any:
    stream = host.stdlib.get(_NAMES[fd])
    if stream is None:
        buffer: Any = _RawStream(host, fd) if fd else BUFFERS["BufferedReader"](_RawStream(host, fd), 1)
        stream = io.TextIOWrapper(buffer, "utf-8", "backslashreplace", "\n", write_through=True)
        stream.mode = "w" if fd else "r"  # type: ignore[misc]
        host.stdlib[_NAMES[fd]] = stream
    return stream


stdin, stdout, stderr = (functools.partial(_stream, fd) for fd in range(3))
"""Functions that take a host and return its standard stream."""


def builtins_for(host: CodeHost) -> dict[str, object]:
    """Returns versions of `print` and `input` that use the standard streams of `host`."""

    def host_input(prompt: object = "", /) -> str:
        line: str = host.loader.import_module("sys").stdin.readline()
        if not line:
            raise EOFError("EOF when reading a line")
        return line.removesuffix("\n")

    def host_print(
        *values: object, sep: str | None = None, end: str | None = None, file: Any = None, flush: bool = False
    ) -> None:
        if file is None:
            sys = host.stdlib.get("sys")  # server code may have replaced its stdout
            file = sys.stdout if sys is not None else stdout(host)
        # A single write, since str() of a value may run code under test while other threads print.
        text = (" " if sep is None else sep).join(map(str, values)) + ("\n" if end is None else end)
        file.write(text)
        if flush:
            file.flush()

    host_print.__name__ = host_print.__qualname__ = "print"
    return {"print": host_print, "input": host_input}


_FILE_POSITIONS = {"print_exc": 1, "print_exception": 4, "print_last": 1, "print_list": 1, "print_tb": 2}


def traceback_namespace() -> dict[str, Any]:
    """Returns the contents of a host's `traceback`, whose functions print to the host's standard error."""
    public = {name: value for name, value in vars(real_traceback).items() if not name.startswith("_")}
    printing = {name: _printing(getattr(real_traceback, name), position) for name, position in _FILE_POSITIONS.items()}
    return {**public, "__all__": list(real_traceback.__all__), **printing, "print_stack": _print_stack}


def _printing(function: Callable[..., None], position: int) -> Callable[..., None]:
    """Wraps `function` so that its `file` argument, at index `position`, defaults to the host's standard error."""

    def printing(*args: Any, **kwargs: Any) -> None:
        before, after = args[:position], args[position + 1 :]
        file = args[position] if len(args) > position else kwargs.pop("file", None)
        if after or len(args) > position:
            function(*before, file or stderr(current_host()), *after, **kwargs)
        else:
            function(*before, file=file or stderr(current_host()), **kwargs)

    printing.__name__ = printing.__qualname__ = function.__name__
    return printing


def _print_stack(f: Any = None, limit: int | None = None, file: Any = None) -> None:
    real_traceback.print_stack(f or _getframe(1), limit, file or stderr(current_host()))
