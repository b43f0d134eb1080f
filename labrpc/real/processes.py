"""Servers as processes on real time: `--clock real --servers processes`.

    coordinator --post--> RealProcess --socket--> child (`labrpc.real.child`)
    coordinator's mailbox <--emit-- reader thread <--sockets-- all children

A crash is a SIGKILL, which may come at any instant. A pause is a SIGSTOP. Each server's disk is a subfolder of the
run's folder, which is removed however the run ends. After each crash, the server's disk is checked against the saves
that the server had reported. A child that dies, writes garbage or stops reading is reported by name.

One reader thread reads from all children. It also writes any data that a child's socket did not accept at once, so
`post` never blocks.
"""

from __future__ import annotations

import atexit
import contextlib
import os
import queue
import secrets
import selectors
import shutil
import signal
import socket
import tempfile
import threading
import time
import traceback
from collections import deque
from pathlib import Path
from typing import NamedTuple

import msgspec

from labrpc.base.host_names import host_title, is_clerk
from labrpc.compiler.bundle import CodeBundle
from labrpc.errors import HarnessError, UsageError
from labrpc.hosts.fork_server import ForkServer, describe_status, innermost_site
from labrpc.real.mirrored_disk import advice, recovered
from labrpc.real.thread_machines import ArrivingEffect, Mailbox
from labrpc.storage.persister import Contents, MemoryPersister
from labrpc.wire import frames
from labrpc.wire.socket_messages import Splitter, frame

MOST_UNREAD = 64 << 20
"""The most bytes that may be queued for a child to read."""

LONGEST_UNREAD_S = 20.0
"""How long a child may leave its queued data unread. Time during which the child is paused does not count."""

MOST_UNHANDLED = 20_000
"""If the mailbox holds more effects than this, the reader thread waits until the coordinator catches up."""

_PATIENCE_S = 2.0
"""Seconds that a child may take to end after it has closed its connection."""

_CHECK_S = 1.0
_MOMENT_S = 0.001

_encode = msgspec.msgpack.Encoder().encode
_decode_effect = msgspec.msgpack.Decoder(frames.Effect).decode


class RealProcessMachines:
    """Creates hosts in child processes of `fork_server`. Each server gets a real disk.

    Args:
        bundle: the code under test, without preemption points.
        switch_interval: the value for `sys.setswitchinterval`, in seconds. None keeps Python's default.
        longest_unread_s: see `LONGEST_UNREAD_S`.

    Raises:
        UsageError: the folder for the disks cannot be created.
    """

    def __init__(
        self,
        bundle: CodeBundle,
        fork_server: ForkServer,
        switch_interval: float | None = None,
        *,
        longest_unread_s: float = LONGEST_UNREAD_S,
    ) -> None:
        self.mailbox: Mailbox = queue.SimpleQueue()
        self.warnings: list[str] = []
        self.fork_server = fork_server
        self.files = bundle.files
        self._switch_interval = switch_interval
        self.longest_unread_s = longest_unread_s
        self._bundle = bundle.to_bytes()
        self._machines: set[RealProcess] = set()
        self._disks: dict[str, DiskFolder] = {}
        self.folder = _make_folder(fork_server)
        """The run's folder. It has a subfolder for each server's disk, and one for each restart after a shutdown."""
        self._made = 0
        self.reader = _ReaderThread(self.mailbox)
        atexit.register(self.close)

    def create(self, settings: frames.HostSettings) -> RealProcess:
        """Starts the process for one incarnation of a host.

        Raises:
            UsageError: the system is out of files or processes.
        """
        machine = RealProcess(self, settings)
        self._machines.add(machine)
        return machine

    def fork(self, settings: frames.HostSettings, errors: Path, disk: Path | None) -> tuple[int, socket.socket]:
        """Forks a child. Returns its pid, and a socket to it."""
        arguments = None if disk is None else str(disk), self._switch_interval
        with errors.open("ab") as file:
            return self.fork_server.fork("real", settings, self._bundle, file, arguments)

    def new_path(self, what: str) -> Path:
        """Returns an unused path in the run's folder."""
        self._made += 1
        return self.folder / f"{what}-{self._made}"

    def disk_of(self, name: str) -> DiskFolder | None:
        """Returns the disk from which host `name` starts next, or None for a clerk."""
        if is_clerk(name):
            return None
        return self._disks.setdefault(name, DiskFolder(self.folder / f"server-{name}", Contents(b"", b"")))

    def set_disk(self, name: str, disk: DiskFolder) -> None:
        self._disks[name] = disk

    def forget(self, machine: RealProcess) -> None:
        self._machines.discard(machine)

    def close(self) -> None:
        """Ends all children and removes their disks. Calling it twice is fine."""
        for machine in tuple(self._machines):
            machine.end()
        atexit.unregister(self.close)
        self.reader.close()
        shutil.rmtree(self.folder, ignore_errors=True)


class DiskFolder(NamedTuple):
    """A server's disk while the server is down."""

    folder: Path
    contents: Contents


class RealProcess:
    """One incarnation of one host, in a child process."""

    def __init__(self, machines: RealProcessMachines, settings: frames.HostSettings) -> None:
        self._name = settings.name
        self._incarnation = settings.incarnation
        self._title = host_title(settings.name)
        self._machines = machines
        self._splitter = Splitter()
        disk = machines.disk_of(settings.name)
        self._folder = None if disk is None else disk.folder
        self._claims = MemoryPersister(*(disk.contents if disk is not None else ()))
        """The contents of the child's disk, according to the saves that the child has reported."""
        self._errors = machines.new_path(f"stderr-{settings.name}")
        self._reading = threading.Lock()
        """Held from a read on the socket until all of the data has been handled."""
        self._writing = threading.Lock()
        self._unread: deque[memoryview] = deque()
        """The bytes that are still to be written to the child's socket."""
        self._unread_bytes = 0
        self._progress_at = 0.0
        """The time of the last progress: the child accepted data, or data was added to an empty queue."""
        self._last_at = 0
        self._paused = False
        self._ended = False
        self.is_over = False
        """Whether no more effects can come from the child, because its socket closed or its failure was reported."""
        try:
            self.pid, self.connection = machines.fork(settings, self._errors, self._folder)
        except OSError as error:
            raise UsageError(
                f"cannot start a process for {self._title}: {error}; raise the limit on open files (ulimit -n), "
                f"or set TMPDIR to a folder with more room"
            ) from None
        self.connection.setblocking(False)
        machines.reader.add(self)

    # -------------------------------------------------------------- the coordinator's side

    def post(self, item: frames.InboxItem) -> None:
        """Sends `item` to the host and returns at once. Any thread may call it."""
        with self._writing:
            if self._ended or self.is_over:
                return
            if not self._unread:
                self._progress_at = time.monotonic()
            data = memoryview(frame(_encode(item)))
            self._unread.append(data)
            self._unread_bytes += len(data)
            self._write()
            if self._unread:
                self._machines.reader.watch(self, for_writing=True)

    def pause(self, paused: bool) -> None:
        """Pauses the process, whatever it is doing, or resumes it."""
        if paused == self._paused:
            return
        self._paused = paused
        if paused:
            self._machines.fork_server.stop(self.pid)
        else:
            self._progress_at = time.monotonic()
            self._continue()

    def end(self) -> None:
        """Kills the process, and returns only when it is dead."""
        if self._ended:
            return
        self._ended = True
        self._machines.fork_server.end(self.pid, answer=True)
        self.receive_all()
        self._machines.reader.remove(self)
        with self._reading, self._writing:
            self.connection.close()
            self._unread.clear()
        self._machines.forget(self)

    def surviving_disk(self) -> MemoryPersister:
        """Returns what would be on the disk after a crash at this instant. The next incarnation starts from that.

        After a shutdown the process keeps running, so the next incarnation starts from a copy of the disk.

        Raises:
            LostSave: the disk lacks a save that the server had reported durable.
            HarnessError: the file system failed.
        """
        folder = self._folder
        if folder is None:
            return MemoryPersister()
        if self._machines.fork_server.is_gone:
            raise HarnessError("the process that forks the servers is gone")
        if self._ended:
            survivors = self._claims.survivors()
        else:
            folder, survivors = self._copy_disk(folder)
        contents = recovered(folder, survivors, self._title)
        self._machines.set_disk(self._name, DiskFolder(folder, contents))
        return MemoryPersister(*contents)

    def _copy_disk(self, folder: Path) -> tuple[Path, list[Contents]]:
        """Stops the process, and copies its disk `folder`.

        Returns the copy's path, and the contents that the copy may hold according to the reported saves.
        """
        copy = self._machines.new_path(f"server-{self._name}")
        self._machines.fork_server.stop(self.pid)
        try:
            self.receive_all()
            survivors = self._claims.survivors()  # before the process resumes and saves again
            if folder.exists():
                shutil.copytree(folder, copy)
        except (OSError, shutil.Error) as error:
            raise HarnessError(f"the disk of {self._title} cannot be copied: {advice(error)}") from None
        finally:
            if not self._paused:
                self._continue()
        return copy, survivors

    def _continue(self) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.pid, signal.SIGCONT)

    # -------------------------------------------------------------- on the reader thread

    def receive(self) -> bool:
        """Reads and handles some of what the child has sent. Returns whether there may be more."""
        with self._reading:
            if self.is_over:
                return False
            try:
                piece = self.connection.recv(1 << 18)
                for message in self._splitter.feed(piece):
                    self._accept(_decode_effect(message))
            except BlockingIOError:
                return False
            except (ValueError, msgspec.MsgspecError) as error:
                self._report(f"its process wrote an invalid frame: {error}", kill=True)
            except OSError:
                piece = b""
            if not piece:
                self._report_end()
            return not self.is_over

    def receive_all(self) -> None:
        """Reads and handles everything that the child has sent. The child must be stopped or dead."""
        while self.receive():
            pass

    def _accept(self, effect: frames.Effect) -> None:
        # Timestamps may be out of order, because several threads send them. The child may also lie.
        effect.at = self._last_at = min(max(effect.at, self._last_at), time.monotonic_ns())
        if isinstance(effect, frames.Save):
            if self._claims.begin(effect.raft_state, effect.snapshot) != effect.number:
                raise ValueError(f"save {effect.number} out of turn")
        elif isinstance(effect, frames.Saved):
            self._claims.complete(effect.number)
        self._emit(effect)

    def _emit(self, effect: frames.Effect) -> None:
        self._machines.mailbox.put(ArrivingEffect(self._name, self._incarnation, effect))

    def flush(self) -> None:
        """Writes as much of the queued data as the child's socket accepts now."""
        with self._writing:
            if not self._ended:
                self._write()
            if not self._unread:  # under the lock, or this could cancel the watch of a later `post`
                self._machines.reader.watch(self, for_writing=False)

    def _write(self) -> None:
        try:
            while self._unread:
                head = self._unread[0]
                taken = self.connection.send(head)
                self._progress_at = time.monotonic()
                self._unread_bytes -= taken
                if taken < len(head):
                    self._unread[0] = head[taken:]
                else:
                    self._unread.popleft()
        except BlockingIOError:
            pass
        except OSError:  # it is dead; reading will show how it ended
            self._unread.clear()
            self._unread_bytes = 0

    def check_backlog(self) -> None:
        """Kills and reports the child if it has not read for too long, or if too much data is queued for it."""
        waited = time.monotonic() - self._progress_at
        if self._unread and not self._paused and waited > self._machines.longest_unread_s:
            why = f"for {waited:.0f} s"
        elif self._unread_bytes > MOST_UNREAD:
            why = f"and {self._unread_bytes >> 20} MB wait for it"
        else:
            return
        with self._reading:
            self._report(f"its process does not read what is sent to it, {why}", kill=True)

    def _report_end(self) -> None:
        """Reports that the child's socket has closed, and why, unless `end` killed the child."""
        if self._ended:  # it was killed on purpose, so a partial frame is no error
            self.is_over = True
            return
        middle = " in the middle of a frame" if self._splitter.left else ""
        status = self._machines.fork_server.end(self.pid, patience_s=_PATIENCE_S, answer=True)
        if self._machines.fork_server.is_gone:
            self._report("the process that forks the servers is gone", kind="lab")
        elif status is None:
            self._report(f"its process closed its connection to the test{middle} but did not end")
        else:
            self._report(f"its process died ({describe_status(status)}){middle}")

    def _report(self, text: str, *, kind: str = "process", kill: bool = False) -> None:
        """Reports a failure to the coordinator, as the last effect of this process. The caller holds `_reading`."""
        if self.is_over or self._ended:
            return
        self.is_over = True
        if kill:
            self._machines.fork_server.end_with_stack(self.pid)
        try:
            written = self._errors.read_bytes()[-(1 << 20) :].decode("utf-8", "replace").strip()
        except OSError:
            written = ""
        site = innermost_site(written, self._machines.files)
        self._emit(frames.Diagnosis(time.monotonic_ns(), kind, text, site, written))

    def report_bug(self, detail: str) -> None:
        """Reports a fault of the lab itself, so that the run ends at once instead of hanging."""
        self._emit(
            frames.Diagnosis(time.monotonic_ns(), "lab", "the lab's own fault while it was read from", "", detail)
        )


class _ReaderThread:
    """The thread that reads from all children, and writes the data that their sockets did not accept at once."""

    def __init__(self, mailbox: Mailbox) -> None:
        self._mailbox = mailbox
        self._selector = selectors.DefaultSelector()
        self._mu = threading.Lock()
        self._machines: set[RealProcess] = set()
        self._wakeup_reader, self._wakeup_writer = socket.socketpair()
        self._selector.register(self._wakeup_reader, selectors.EVENT_READ)
        self._is_closed = False
        self._thread = threading.Thread(target=self._run, name="reader", daemon=True)
        self._thread.start()

    def add(self, machine: RealProcess) -> None:
        with self._mu:
            self._machines.add(machine)
            self._selector.register(machine.connection, selectors.EVENT_READ, machine)

    def remove(self, machine: RealProcess) -> None:
        with self._mu:
            if machine in self._machines:
                self._machines.discard(machine)
                self._selector.unregister(machine.connection)

    def watch(self, machine: RealProcess, *, for_writing: bool) -> None:
        """Sets whether the thread also waits for the socket of `machine` to become writable."""
        with self._mu:
            if machine in self._machines:
                events = selectors.EVENT_READ | (selectors.EVENT_WRITE if for_writing else 0)
                self._selector.modify(machine.connection, events, machine)

    def close(self) -> None:
        """Ends the thread. Calling it twice is fine."""
        if self._thread.is_alive():
            self._is_closed = True
            self._wakeup_writer.close()
            self._thread.join()
            self._wakeup_reader.close()
            self._selector.close()

    def _run(self) -> None:
        checked = time.monotonic()
        while not self._is_closed:
            if self._mailbox.qsize() > MOST_UNHANDLED:
                time.sleep(_MOMENT_S)
                continue
            for key, events in self._selector.select(_CHECK_S):
                if key.fileobj is self._wakeup_reader:
                    break
                machine: RealProcess = key.data
                try:
                    if events & selectors.EVENT_READ:
                        machine.receive()
                    if events & selectors.EVENT_WRITE:
                        machine.flush()
                except Exception:
                    machine.report_bug(traceback.format_exc())
                if machine.is_over:
                    self.remove(machine)
            if time.monotonic() - checked > _CHECK_S:
                checked = time.monotonic()
                with self._mu:
                    machines = tuple(self._machines)
                for machine in machines:
                    machine.check_backlog()


def _make_folder(fork_server: ForkServer) -> Path:
    """Creates the run's folder, and checks that it is writable. The folder is removed however the run ends."""
    try:
        folder = Path(tempfile.gettempdir()).resolve() / f"raftlab-{secrets.token_hex(6)}"
        fork_server.remove_at_end(str(folder))
        folder.mkdir(0o700)
        with (folder / "room").open("wb") as file:
            file.write(bytes(1 << 16))
            os.fsync(file.fileno())
        (folder / "room").unlink()
    except OSError as error:
        raise UsageError(f"there is no place for the servers' disks: {advice(error)}") from None
    return folder
