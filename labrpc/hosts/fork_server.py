"""The process that child processes are forked from. It imports the lab once, then forks one child per incarnation.

    supervisor --control socket--> fork server --fork--> child (one host, virtual or real)
      \\------------- a socket pair for each child ----------/

It never imports or receives the code under test. The code, settings and random keys of a host are in a file that only
that host's child reads, so no child can find another's in memory. The fork server runs in a session of its own, so
Ctrl-C does not reach it. When the supervisor's end of the control socket closes, for whatever reason, the fork server
kills all children, removes the folders passed to `remove_at_end`, and exits. `ForkServer` is the supervisor's handle.

In a sandbox (see `labrpc.sandbox`) the fork server sees only the files it needs, and has its own pid namespace.
Its children give up all further rights before they read their file.
"""

from __future__ import annotations

import atexit
import contextlib
import os
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import IO, Any

import msgspec

import labrpc
from labrpc.errors import HarnessError, UsageError
from labrpc.hosts.loader import packed_library
from labrpc.sandbox import bubblewrap
from labrpc.sandbox.confinement import PROTECTIONS
from labrpc.wire.frames import HostSettings
from labrpc.wire.socket_messages import receive, send

_MAIN = "labrpc.fork_server_main"
_START = "import sys; sys.path[:0] = {first!r}; from " + _MAIN + " import main; main({descriptor})"
_STANDARD_LIBRARY = [os.path.dirname(os.__file__), os.path.join(os.path.dirname(os.__file__), "lib-dynload")]
"""These folders are searched before the lab and the current folder, which may have a file such as random.py."""
_START_SANDBOXED = (
    "import sys; sys.path.append({root!r}); from " + _MAIN + " import main; main({descriptor}, view={view!r})"
)

READY = b"ready"
"""A sandboxed child's first message. The child sends it once it is confined, before it runs any code under test."""

_SIGNAL_NAMES = {member.value: member.name for member in signal.Signals}


_encode = msgspec.msgpack.Encoder().encode


class ForkServer:
    """A handle on the process that children are forked from. It is thread-safe.

    Args:
        sandboxed: whether to confine that process and its children, as far as this machine allows; see `missing`.
    """

    def __init__(self, *, sandboxed: bool = False) -> None:
        self.sandboxed = sandboxed
        self.missing: dict[str, str] = {}
        """In a sandbox: the `PROTECTIONS` that this machine does not allow, each with the reason."""
        self.no_namespaces = ""
        """In a sandbox: why the children have no namespaces of their own, or "" if they have."""
        self._mu = threading.Lock()
        self._pinned = 0
        self._affinity: set[int] = set()
        if not sandboxed:
            first = [*_STANDARD_LIBRARY, str(Path(labrpc.__file__).parent.parent)]
            self._start(lambda descriptor: [sys.executable, "-c", _START.format(first=first, descriptor=descriptor)])
        else:
            self._start_sandboxed()
        self.pid = self._process.pid
        """The process to kill in order to end the fork server and all its children."""
        atexit.register(self.close)

    def _start(
        self, command: Callable[[int], list[str]], environment: dict[str, str] | None = None, *, errors: Any = None
    ) -> None:
        ours, theirs = socket.socketpair()
        self._process = subprocess.Popen(
            command(theirs.fileno()),
            pass_fds=[theirs.fileno()],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=errors,
            env=environment,
            start_new_session=True,
        )
        theirs.close()
        self._connection = ours

    def _start_sandboxed(self) -> None:
        """Starts the fork server under bubblewrap, or without it if bubblewrap is missing or does not work."""
        reason = bubblewrap.unavailable()
        if not reason:

            def confined(descriptor: int) -> list[str]:
                return bubblewrap.command(_START_SANDBOXED.format(root=bubblewrap.LAB, descriptor=descriptor, view=""))

            with tempfile.TemporaryFile() as errors:
                self._start(confined, bubblewrap.environment(), errors=errors)
                if self._receive_sandbox_report():
                    return
                self._connection.close()
                self._process.wait()
                errors.seek(0)
                lines = errors.read().decode("utf-8", "replace").strip().splitlines() or ["it printed no error"]
                reason = f"bubblewrap does not work here: {lines[-1].partition(', likely')[0]}"
        root = str(Path(labrpc.__file__).parent.parent)

        def without_bubblewrap(descriptor: int) -> list[str]:
            code = _START_SANDBOXED.format(root=root, descriptor=descriptor, view=reason)
            return [sys.executable, "-c", f"import sys; sys.path[:0] = {_STANDARD_LIBRARY!r}; {code}"]

        self._start(without_bubblewrap, bubblewrap.environment())
        if not self._receive_sandbox_report():
            raise HarnessError("the process that forks the servers does not start; see its standard error above")

    def _receive_sandbox_report(self) -> bool:
        try:
            send(self._connection, packed_library())
            data = receive(self._connection)
        except OSError:
            return False
        if data is None:
            return False
        missing, self.no_namespaces = msgspec.msgpack.decode(data, type=tuple[dict[str, str], str])
        self.missing = {name: missing[name] for name in PROTECTIONS if missing.get(name)}
        return True

    def fork(
        self, role: str, settings: HostSettings, bundle: bytes, errors: IO[bytes], arguments: tuple[Any, ...] = ()
    ) -> tuple[int, socket.socket]:
        """Forks a child that runs a host of `role`. Returns its pid, and a socket to it.

        The child's standard error goes to `errors`. In a sandbox, the pid is valid only in the fork server's namespace.
        """
        ours, theirs = socket.socketpair()
        with contextlib.ExitStack() as on_failure, theirs:
            on_failure.enter_context(ours)
            with memory_file() as brief:
                brief.write(_encode((settings, bundle, arguments)))
                brief.flush()
                pid = self._require("fork", role, files=[theirs.fileno(), errors.fileno(), brief.fileno()])
            if isinstance(pid, str):
                raise UsageError(
                    f"no process can be made for {settings.name}: {pid}; raise the limit (ulimit -u, memory)"
                )
            on_failure.pop_all()
        return int(pid), ours

    def end(self, pid: int, *, patience_s: float = 0.0, answer: bool = False) -> int | None:
        """Kills child `pid`. With `answer`, returns its exit status, which is negative if a signal killed it.

        Args:
            patience_s: how long to wait for the child to exit by itself. If it takes longer, None is returned.
        """
        try:
            status: int | None = self._request("end", pid, patience_s, answer=answer)
            return status
        except OSError:
            if not self.sandboxed:  # a sandboxed child dies with the fork server, and its pid is not valid here
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return None

    def end_with_stack(self, pid: int) -> None:
        """Makes child `pid` write its stack to its standard error, then ends it."""
        self.signal(pid, signal.SIGUSR1)  # faulthandler writes its stack, even from inside C code
        time.sleep(0.2)
        self.end(pid, answer=True)

    def signal(self, pid: int, number: int) -> None:
        """Sends signal `number` to child `pid`, if it is still running."""
        with contextlib.suppress(OSError):
            self._request("signal", pid, number, answer=False)

    def stop(self, pid: int) -> None:
        """Suspends child `pid` with SIGSTOP, and waits until it has stopped. SIGCONT resumes it."""
        with contextlib.suppress(OSError):
            self._request("stop", pid, answer=True)

    def remove_at_end(self, folder: str) -> None:
        """Makes the fork server remove `folder` when this process has ended, for whatever reason."""
        self._require("remove_at_end", folder)

    def cpu_seconds(self) -> float:
        """Returns the CPU time used by the fork server and its finished children, or 0 if the fork server is gone."""
        try:
            return float(self._request("cpu_seconds", answer=True))
        except OSError:
            return 0.0

    @property
    def is_gone(self) -> bool:
        """Whether the fork server has died. Its children have died with it."""
        return self._connection.fileno() < 0 or self._process.poll() is not None

    def _require(self, method: str, *arguments: Any, files: list[int] | None = None) -> Any:
        """Sends a request like `_request` and returns the answer. Raises `HarnessError` if the fork server is gone."""
        try:
            return self._request(method, *arguments, answer=True, files=files)
        except OSError as error:
            raise HarnessError(f"the process that forks the servers is gone: {error}") from None

    def _request(self, method: str, *arguments: Any, answer: bool, files: list[int] | None = None) -> Any:
        """Sends the fork server a request: "fork", or a method of its `_Children`. With `answer`, returns the result.

        Raises:
            OSError: the fork server is gone; its standard error says why.
        """
        with self._mu:
            try:
                send(self._connection, _encode((method, arguments, answer, len(files or ()))), files)
                received = receive(self._connection) if answer else b""
            except BaseException:  # Ctrl-C too: otherwise the next request would get this one's answer
                self._connection.close()
                raise
        if received is None:
            raise ConnectionResetError("it closed its connection; see its standard error above")
        return msgspec.msgpack.decode(received) if answer else None

    def pin(self, cpu: int) -> None:
        """Restricts this process and its future children to `cpu`. Calls nest: the last `unpin` lifts the limit."""
        self._pinned += 1
        if self._pinned == 1:
            self._affinity = os.sched_getaffinity(0)
            self._set_affinity({cpu})

    def unpin(self) -> None:
        self._pinned -= 1
        if not self._pinned:
            self._set_affinity(self._affinity)

    def _set_affinity(self, cpus: set[int]) -> None:
        os.sched_setaffinity(0, cpus)
        with contextlib.suppress(OSError):
            self._request("set_affinity", sorted(cpus), answer=False)

    def close(self) -> None:
        atexit.unregister(self.close)
        self._connection.close()
        try:
            self._process.wait(timeout=10)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()


_shared: dict[bool, ForkServer] = {}


def shared_fork_server(*, sandboxed: bool = False) -> ForkServer:
    """Returns the fork server that all runs of this process share. Starts one if there is none, or it has died."""
    fork_server = _shared.get(sandboxed)
    if fork_server is None or fork_server.is_gone:
        fork_server = _shared[sandboxed] = ForkServer(sandboxed=sandboxed)
    return fork_server


def shared_cpu_seconds() -> float:
    return sum(fork_server.cpu_seconds() for fork_server in _shared.values())


def memory_file() -> IO[bytes]:
    """Opens an empty anonymous file, in memory where the platform supports that."""
    if hasattr(os, "memfd_create"):
        return os.fdopen(os.memfd_create("raftlab"), "w+b")
    return tempfile.TemporaryFile()


def describe_status(status: int) -> str:
    if status < 0:
        return f"killed by {_SIGNAL_NAMES.get(-status, f'signal {-status}')}"
    return f"exit status {status}"


def innermost_site(written: str, files: dict[str, str]) -> str:
    """Finds the innermost line of the code under test in `written`, which is a traceback or faulthandler's output.

    `files` maps the full paths of that code to short ones. Returns "short path:line", or "" if there is no such line.
    """
    sites = []
    for line in written.splitlines():
        text = line.strip()
        if text.startswith('File "') and '", line ' in text:
            path, _, rest = text[6:].partition('", line ')
            number = rest.partition(" ")[0].rstrip(",")
            if path in files:
                sites.append(f"{files[path]}:{number}")
    if not sites:
        return ""
    return sites[0] if "most recent call first" in written else sites[-1]
