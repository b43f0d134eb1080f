"""Servers as processes on the real clock: real disks, crashes by SIGKILL, and children that misbehave."""

from __future__ import annotations

import os
import queue
import shutil
import textwrap
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, cast

import psutil
import pytest

from labrpc.compiler.bundle import CodeBundle
from labrpc.errors import UsageError
from labrpc.hosts import fork_server as fork_server_module
from labrpc.hosts.fork_server import ForkServer
from labrpc.real import processes
from labrpc.real.mirrored_disk import LostSave, MirroredDisk, recovered
from labrpc.real.processes import RealProcessMachines
from labrpc.storage.disk_persister import DiskPersister
from labrpc.storage.persister import Contents, MemoryPersister
from labrpc.wire import frames
from labrpc.wire.codec import decode_record, encode
from tests.harness.conftest import HEADER, PROGRAMS, REACH, SNIPPET
from tests.harness.labrpc.hosts.server_processes import damage, is_running
from tests.harness.waiting import eventually

pytestmark = pytest.mark.skipif(not hasattr(os, "fork"), reason="processes are forked")

SERVER = """
class Server:
    def __init__(self, ends, me, persister): self.ends, self.persister = ends, persister
    def save(self, data): self.persister.save(data)
    def save_many(self, count, size):
        futures = [self.persister.save_async(bytes([n % 256]) * size) for n in range(count)]
        for future in futures: future.result()
    def found(self): return self.persister.read_raft_state(), self.persister.read_snapshot()
"""


class Lone:
    """One server in a process, without a cluster."""

    def __init__(
        self, machines: RealProcessMachines, disk: MemoryPersister | None = None, incarnation: int = 1
    ) -> None:
        self.machines = machines
        self.incarnation = incarnation
        self.mailbox = machines.mailbox
        self._asked = 0
        settings = frames.HostSettings("0", incarnation, b"k" * 16, "host/0", [], 0, 0, 0, 1 << 20)
        self.process = machines.create(settings)
        contents = Contents(b"", b"") if disk is None else disk.durable
        config = encode({"me": 0, "servers": 1})
        self.process.post(frames.Boot(SNIPPET, ["0"], config, contents.raft_state, contents.snapshot))

    def ask(self, control: str, *arguments: Any) -> int:
        self._asked += 1
        self.process.post(frames.Control(self._asked, control, encode(arguments)))
        return self._asked

    def call(self, control: str, *arguments: Any) -> Any:
        return decode_record(self.next(frames.ControlResult, self.ask(control, *arguments)).payload)

    def next(self, kind: type, number: int = 0, patience: float = 20.0) -> Any:
        """The next effect of `kind`."""
        deadline = time.monotonic() + patience
        while True:
            arrival = self.mailbox.get(timeout=max(0.01, deadline - time.monotonic()))
            assert arrival is not None
            effect = arrival.effect
            if (
                arrival.incarnation == self.incarnation
                and isinstance(effect, kind)
                and (not number or effect.control == number)
            ):  # type: ignore[attr-defined]
                return effect

    def restart(self) -> Lone:
        """Kills the server. Returns its successor."""
        self.process.end()
        return Lone(self.machines, self.process.surviving_disk(), self.incarnation + 1)


Boot = Callable[..., Lone]


@pytest.fixture(scope="module")
def fork_server() -> Iterator[ForkServer]:
    fork_server = ForkServer()
    yield fork_server
    fork_server.close()


@pytest.fixture
def boot(tmp_path: Path, fork_server: ForkServer) -> Iterator[Boot]:
    """`boot(more methods of the server, **options of RealProcessMachines)` starts one."""
    made: list[RealProcessMachines] = []

    def start(methods: str = "", **options: Any) -> Lone:
        folder = tmp_path / f"solution-{len(made)}"
        (folder / "raft").mkdir(parents=True)
        (folder / "raft" / "__init__.py").write_text(
            HEADER + REACH + SERVER + textwrap.indent(textwrap.dedent(methods), "    ")
        )
        made.append(RealProcessMachines(CodeBundle.build(folder, PROGRAMS, instrumented=False), fork_server, **options))
        return Lone(made[-1])

    yield start
    for machines in made:
        machines.close()
        assert not machines.folder.exists()


# ------------------------------------------------------------------ disks and crashes


@pytest.mark.slow
def test_a_restart_finds_what_was_saved(boot):
    server = boot()
    server.call("save", b"one")
    server = server.restart()
    assert server.call("found") == (b"one", b"")
    server.call("save", b"two")
    assert server.restart().call("found") == (b"two", b"")


@pytest.mark.slow
def test_a_kill_amid_saves_leaves_what_one_of_them_left(boot):
    server = boot()
    for round_ in range(10):
        server.ask("save_many", 200, 1000)
        for _ in range(round_ * 7 + 1):
            server.next(frames.Saved)
        server = server.restart()  # `surviving_disk` compares
        raft_state, _ = server.call("found")
        assert raft_state == raft_state[:1] * 1000


@pytest.mark.slow
def test_a_save_is_reported_durable_before_it_returns(boot):
    server = boot()
    asked = server.ask("save", b"x")
    seen = []
    while not seen or not isinstance(seen[-1], frames.ControlResult):
        seen.append(server.mailbox.get(timeout=10).effect)
    assert [type(effect) for effect in seen] == [frames.Save, frames.Saved, frames.ControlResult]
    assert seen[-1].control == asked


@pytest.mark.slow
def test_an_instant_of_a_shut_down_server_is_what_its_successor_starts_from(boot):
    server = boot()
    server.call("save", b"before")
    disk = server.process.surviving_disk()
    successor = Lone(server.machines, disk, 2)
    server.call("save", b"after")  # the process runs on, but its successor will not find this save
    assert successor.call("found") == (b"before", b"")
    successor = successor.restart()
    assert successor.call("found") == (b"before", b"")


@pytest.mark.slow
def test_a_server_that_is_shut_down_amid_saves_may_go_on_saving(boot):
    """Its successor's disk need not hold the saves that it makes after that instant."""
    server = boot()
    for incarnation in range(2, 12):
        server.ask("save_many", 3000, 100)
        for _ in range(incarnation * 5):
            server.next(frames.Saved)
        server = Lone(server.machines, server.process.surviving_disk(), incarnation)


@pytest.mark.slow
def test_a_damaged_disk_is_a_lost_save(boot):
    server = boot()
    server.call("save", b"x" * 100)
    server.process.end()
    damage(server.machines.folder / "server-0")
    with pytest.raises(LostSave, match=r"server 0 lost a save that it had reported durable: .*log is damaged at byte"):
        server.process.surviving_disk()


@pytest.mark.slow
def test_a_disk_that_says_durable_too_early_loses_a_save(boot, tmp_path):
    """Puts back the server's files of an earlier instant, as if nothing had been written since."""
    server = boot()
    folder = server.machines.folder / "server-0"
    server.call("save", b"old")
    shutil.copytree(folder, tmp_path / "old")
    server.call("save", b"new state")
    server.process.end()
    shutil.rmtree(folder)
    shutil.copytree(tmp_path / "old", folder)
    with pytest.raises(LostSave, match="server 0 lost a save that it had reported durable: a restart finds 3 bytes of"):
        server.process.surviving_disk()


FORGETFUL = """\
import labrpc.storage.disk_store
commit = labrpc.storage.disk_store.DiskStore.commit
labrpc.storage.disk_store.DiskStore.commit = lambda self, state, *rest: state == b"lost" or commit(self, state, *rest)
"""


@pytest.mark.slow
def test_a_persister_that_forgets_a_save_is_caught_at_the_next_crash(tmp_path, monkeypatch):
    """The store is broken only in the servers' processes."""
    start = "import sys; sys.path[:0] = {first!r}\n" + FORGETFUL
    monkeypatch.setattr(
        fork_server_module, "_START", start + "from labrpc.fork_server_main import main; main({descriptor})"
    )
    fork_server = ForkServer()
    (tmp_path / "raft").mkdir()
    (tmp_path / "raft" / "__init__.py").write_text(HEADER + SERVER)
    machines = RealProcessMachines(CodeBundle.build(tmp_path, PROGRAMS, instrumented=False), fork_server)
    try:
        server = Lone(machines)
        server.call("save", b"kept")
        server = server.restart()
        assert server.call("found") == (b"kept", b"")
        server.call("save", b"lost")
        with pytest.raises(
            LostSave, match="server 0 lost a save that it had reported durable: a restart finds 4 bytes"
        ):
            server.restart()
    finally:
        machines.close()
        fork_server.close()


def test_a_save_that_was_only_handed_over_may_be_found_or_not(tmp_path):
    claims = MemoryPersister()
    claims.save(b"a")
    claims.save_async(b"b", b"snapshot")
    for state, snapshot in ((b"a", None), (b"b", b"snapshot")):
        with DiskPersister(tmp_path) as disk:
            disk.save(state, snapshot)
        assert recovered(tmp_path, claims.survivors(), "server 0") == (state, snapshot or b"")
    claims.complete()
    with DiskPersister(tmp_path) as disk:
        disk.save(b"a")
    with pytest.raises(LostSave):
        recovered(tmp_path, claims.survivors(), "server 0")


class Told:
    """A host for a `MirroredDisk`. It keeps the effects for the judge."""

    def __init__(self) -> None:
        self.effects: list[frames.Effect] = []
        self.emit = self.effects.append
        self.instant = time.monotonic_ns
        self.reports: list[str] = []

    def report(self, kind: str, text: str) -> None:
        self.reports.append(f"{kind}: {text}")


def test_a_save_that_is_durable_at_once_is_reported_by_who_saved(tmp_path, monkeypatch):
    """That thread is not mistaken for the thread that calls back, which must not wait."""
    told: Any = Told()
    disk = MirroredDisk(str(tmp_path), told)
    slow = disk._disk.save_async

    def at_once(*contents: Any) -> Any:
        future = slow(*contents)
        future.result()
        return future

    with monkeypatch.context() as patch:
        patch.setattr(disk._disk, "save_async", at_once)
        disk.save(b"a")
    disk.save(b"b")
    assert [type(effect) for effect in told.effects] == [frames.Save, frames.Saved] * 2


@pytest.mark.parametrize("raises", [False, True], ids=["a callback is slow", "and then raises"])
def test_a_save_that_is_durable_at_once_does_not_overtake_an_earlier_one(tmp_path, monkeypatch, raises):
    is_handed_over, is_calling_back, may_return = threading.Event(), threading.Event(), threading.Event()
    take = DiskPersister._take
    # The writer waits for all three saves, and commits them together.
    monkeypatch.setattr(DiskPersister, "_take", lambda self: is_handed_over.wait(60) and take(self))
    told: Any = Told()
    disk = MirroredDisk(str(tmp_path), told)
    hand_over = disk._disk.save_async
    monkeypatch.setattr(threading, "excepthook", lambda failure: None)

    def slow_callback(_: Any) -> None:
        is_calling_back.set()
        may_return.wait(60)
        if raises:
            raise RuntimeError

    def at_once(*contents: Any) -> Any:
        future = hand_over(*contents)
        is_handed_over.set()
        assert is_calling_back.wait(60)
        return future

    disk.save_async(b"1").add_done_callback(slow_callback)
    second = disk.save_async(b"2")
    monkeypatch.setattr(disk._disk, "save_async", at_once)
    third = disk.save_async(b"3")
    were_done = second.done(), third.done()
    may_return.set()
    third.result(60)

    assert were_done == (False, False)
    assert [effect.number for effect in told.effects if type(effect) is frames.Saved] == [1, 2, 3]


def test_a_callback_of_a_save_may_hand_over_another_but_not_wait_for_it(tmp_path, monkeypatch):
    disk = MirroredDisk(str(tmp_path), cast(Any, Told()))
    errors: queue.Queue[BaseException | None] = queue.Queue()

    def again(_: Any) -> None:
        try:
            disk.save_async(b"b").result()
        except UsageError as error:
            errors.put(error)

    # If the save were durable before the callback is added, the callback would run on this thread.
    is_added, commit = threading.Event(), disk._disk._store.commit
    monkeypatch.setattr(disk._disk._store, "commit", lambda *contents: is_added.wait(60) and commit(*contents))
    disk.save_async(b"a").add_done_callback(again)
    is_added.set()
    assert "would wait for itself" in str(errors.get(timeout=10))
    disk.save(b"c")


# ------------------------------------------------------------------ children that misbehave

HOSTILE = {
    "exits": ("real('posix')._exit(7)", "its process died (exit status 7)"),
    "is killed": ("real('posix').kill(real('posix').getpid(), 9)", "its process died (killed by SIGKILL)"),
    "crashes in C": ("real('posix').kill(real('posix').getpid(), 11)", "its process died (killed by SIGSEGV)"),
    "writes garbage": (
        "[real('posix').write(fd, b'\\x00\\x00\\x00\\x03abc') for fd in sockets()]",
        "wrote an invalid frame",
    ),
    "writes another type": (
        "[real('posix').write(fd, b'\\x00\\x00\\x00\\x01\\x07') for fd in sockets()]",
        "wrote an invalid frame",
    ),
    "claims a huge frame": (
        "[real('posix').write(fd, b'\\xff' * 4) for fd in sockets()]",
        "a frame of 4294967295 bytes",
    ),
    "dies within a frame": (
        "[real('posix').write(fd, b'\\x00\\x00\\x00\\x09abc') for fd in sockets()]; real('posix')._exit(1)",
        "its process died (exit status 1) in the middle of a frame",
    ),
    "closes its connection": (
        "[each.shutdown(1) for each in real('gc').get_objects() if type(each).__name__ == 'socket']; time.sleep(30)",
        "its process closed its connection to the test but did not end",
    ),
    "claims a save out of turn": (
        "self.persister._count = 6; self.persister.save_async(b'')",
        "an invalid frame: save 7 out of turn",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", HOSTILE)
def test_a_child_that_fails_is_reported_with_how(boot, name):
    statement, expected = HOSTILE[name]
    server = boot(f"def go(self): {statement}\n")
    server.call("found")
    server.ask("go")
    report = server.next(frames.Diagnosis)
    assert report.kind == "process", report
    assert expected in report.text
    assert not is_running(server.process.pid)


@pytest.mark.slow
def test_what_a_child_wrote_to_standard_error_is_shown(boot):
    server = boot("def go(self): real('posix').write(2, b'the last words'); real('posix')._exit(1)\n")
    server.ask("go")
    assert "the last words" in server.next(frames.Diagnosis).detail


STUCK = """
def go(self, marker):
    libc = real('ctypes').PyDLL(None)
    real('sys').setswitchinterval(600)
    libc.mkdir(marker, 0o700)
    libc.sleep(600)
"""
"""A method that creates `marker` and stays inside C code. It keeps the interpreter's lock during both."""


def get_stuck(server: Lone) -> None:
    marker = server.machines.folder / "stuck"
    server.call("found")
    server.ask("go", bytes(marker))
    eventually(marker.exists)


@pytest.mark.slow
def test_a_child_that_does_not_read_is_reported_and_does_not_hold_up_who_posts(boot):
    server = boot(STUCK, longest_unread_s=5.0)
    get_stuck(server)
    began = time.monotonic()
    for _ in range(40):
        server.ask("save", bytes(100_000))
    assert time.monotonic() - began < 5
    report = server.next(frames.Diagnosis)
    assert "its process does not read what is sent to it, for" in report.text
    assert report.site.startswith("raft/__init__.py:")
    assert not is_running(server.process.pid)


@pytest.mark.slow
def test_a_child_for_which_too_much_waits_is_reported(boot, monkeypatch):
    server = boot(STUCK)
    get_stuck(server)
    for _ in range(40):
        server.ask("save", bytes(100_000))
    monkeypatch.setattr(processes, "MOST_UNREAD", 1 << 20)  # only now, or a check during the loop would report less
    assert "and 3 MB wait for it" in server.next(frames.Diagnosis).text


@pytest.mark.slow
def test_a_child_that_sends_too_much_has_to_wait(boot, monkeypatch):
    monkeypatch.setattr(processes, "MOST_UNHANDLED", 100)
    server = boot("def go(self):\n    while True: self.ends[0].call('Server.x', Ping(1), timeout=0)\n")
    server.call("found")
    server.ask("go")
    eventually(lambda: server.mailbox.qsize() > 100)
    time.sleep(0.5)
    most = server.mailbox.qsize()
    time.sleep(0.5)
    assert server.mailbox.qsize() == most < 20_000  # one piece of what a socket holds
    server.process.end()
    assert not is_running(server.process.pid)


@pytest.mark.slow
def test_large_messages_come_through_in_pieces(boot):
    server = boot("def echo(self, data): return data\n")
    data = os.urandom(5_000_000)
    assert server.call("echo", data) == data
    asked = [server.ask("echo", data[: 200_000 + number]) for number in range(50)]
    answered = {server.next(frames.ControlResult).control for _ in asked}
    assert answered == set(asked)


# ------------------------------------------------------------------ pause


@pytest.mark.slow
def test_a_paused_server_stands_still_and_goes_on(boot):
    snippet = """
        def count(self):
            self.counted = 0
            threading.Thread(target=self.run, daemon=True).start()
        def run(self):
            while True:
                self.counted += 1
                time.sleep(0.001)
        def so_far(self): return self.counted
    """
    server = boot(snippet)
    began = time.monotonic()
    server.call("count")
    time.sleep(0.2)
    server.process.pause(True)
    server.process.pause(True)
    ran = time.monotonic() - began
    assert psutil.Process(server.process.pid).status() == psutil.STATUS_STOPPED
    asked = server.ask("so_far")
    with pytest.raises(queue.Empty):
        server.next(frames.ControlResult, patience=0.5)
    began = time.monotonic()
    server.process.pause(False)
    server.process.pause(False)
    counted = decode_record(server.next(frames.ControlResult, asked).payload)
    assert counted <= (ran + time.monotonic() - began) / 0.001


@pytest.mark.slow
def test_a_paused_server_may_read_nothing_and_be_killed(boot):
    server = boot(longest_unread_s=0.5)
    server.call("save", b"x")
    server.process.pause(True)
    for _ in range(20):
        server.ask("save", bytes(100_000))
    with pytest.raises(queue.Empty):
        server.next(frames.Diagnosis, patience=2.5)
    assert server.restart().call("found") == (b"x", b"")


# ------------------------------------------------------------------ machines in need


def test_without_a_place_for_disks_the_error_says_what_to_set(fork_server, monkeypatch, tmp_path):
    bundle = CodeBundle({}, {})
    for folder in (tmp_path / "missing", tmp_path / "x" / ("y" * 300), "/proc"):
        monkeypatch.setattr(processes.tempfile, "gettempdir", lambda folder=folder: str(folder))
        with pytest.raises(UsageError, match=r"there is no place for the servers' disks: .*; set TMPDIR to a folder"):
            RealProcessMachines(bundle, fork_server)
