"""A call that waits ends on a host when and how it ends on Linux, whatever another thread or the peer does meanwhile.

A generated program starts a thread that waits at the end `a`, and then disturbs it step by step. Each step's result
is compared, and so is the state of the thread after it. On Linux, /proc shows that the thread sleeps in its call.
Only loopback ports that the program holds are used. RAFTLAB_WAITING_SEEDS sets the number of seeds.
"""

import contextlib
import fcntl
import importlib
import os
import platform
import random
import select
import signal
import socket
import sys
import time
from pathlib import Path
from typing import NamedTuple

import pytest

from labrpc.simulation.network_climate import Climate
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Options, Run
from tests.harness.skips import NotApplicable
from tests.harness.waiting import eventually

FUTEX = {"x86_64": b"202", "aarch64": b"98"}.get(platform.machine())
"""The number of the system call in which a thread waits for Python's own locks."""

pytestmark = pytest.mark.skipif(
    sys.platform != "linux" or FUTEX is None or not os.path.exists("/proc/self/syscall"),
    reason=NotApplicable("the oracle is a Linux that shows the system calls of threads"),
)

HERE = Path(__file__).parent
SEEDS = int(os.environ.get("RAFTLAB_WAITING_SEEDS", "17"))
WAITS = "it waits"
SIOCOUTQ, SIOCOUTQNSD = 0x5411, 0x894B
FIN_WAIT_1 = 4

# ------------------------------------------------------------------ programs

WATCHERS = "select", "poll", "epoll", "SelectSelector", "PollSelector", "DefaultSelector"
BLOCKS, TIMES_OUT = "a.settimeout(None); ", "a.settimeout(LONG); "
WITHOUT_TIMEOUT = "os.set_blocking(a.fileno(), True); "


def either(call):
    """Python makes a blocking system call, or it polls first if the socket has a timeout."""
    return [BLOCKS + call, TIMES_OUT + call] * 2


def watching(events, watchers=WATCHERS):
    return [f"r = watch({how!r}, a, {events}, bell)" for how in watchers]


READ = WITHOUT_TIMEOUT + "r = os.read(a.fileno(), 9)"
WRITE = WITHOUT_TIMEOUT + "r = share(os.write(a.fileno(), MUCH))"
READABLE, WRITABLE = watching("select.POLLIN"), watching("select.POLLOUT")
RECEIVES = [*either("r = a.recv(9)"), BLOCKS + "r = a.recv(9, MSG_PEEK)", READ, *READABLE]
RECEIVES += watching(0, ["poll", "epoll"])
STREAM_RECEIVES = [*RECEIVES, BLOCKS + "r = a.recv(3, MSG_WAITALL)"]
SENDS = [BLOCKS + "r = share(a.send(MUCH))", WRITE, *either("a.sendall(MUCH)"), *WRITABLE]

CLOSE, REPLACE, RING = "a.close()", "os.dup2(quiet.fileno(), a.fileno())", "os.write(rope.fileno(), b'!')"
OWN = [CLOSE] * 3 + ["kept = a.dup(); a.close()", "a.shutdown(SHUT_RD)", "a.shutdown(SHUT_WR)", "a.shutdown(SHUT_RDWR)"]
RESET = "{0}.setsockopt(SOL_SOCKET, SO_LINGER, struct.pack('ii', 1, 0)); {0}.close()"
SEND, LOOK = "r = b.send(b'xy')", "r = b.recv(9)"
PEER = [SEND, "b.close()", "b.shutdown(SHUT_RD)", "b.shutdown(SHUT_WR)"]
TO_A_READER = [*OWN, *PEER, SEND, LOOK, "b.shutdown(SHUT_RDWR)", "r = a.send(b'z')"]
RESETS = [RESET.format(side) for side in "ab"]

BUFFERS = "{0}.setsockopt(SOL_SOCKET, SO_SNDBUF, 200_000); {0}.setsockopt(SOL_SOCKET, SO_RCVBUF, 60_000)"
TCP = [
    ("a", f"held = new(); {BUFFERS.format('held')}; held.listen(); r = held.getsockname()"),
    ("b", f"b = new(); {BUFFERS.format('b')}; b.settimeout(60); b.connect(to_a); b.setblocking(False)"),
    ("a", "held.settimeout(60); a = held.accept()[0]; a.setblocking(False)"),
]
PAIR = [("a", f"a, b = pair(SOCK_STREAM); {BUFFERS.format('a')}")]
DATAGRAM_PAIR = [("a", "a, b = pair(SOCK_DGRAM)")]
PIPE = "{} = map(PipeEnd, os.pipe2(os.O_NONBLOCK))"


class Kind(NamedTuple):
    """The calls that make the ends `a` and `b`, those that wait, the disturbances, and a last step."""

    setup: list[tuple[str, str]]
    waits: list[str]
    steps: list[str]
    last: str


KINDS = {
    "tcp recv": Kind(TCP, STREAM_RECEIVES, [*TO_A_READER, *RESETS], SEND),
    "tcp send": Kind(TCP, SENDS, [*OWN, *PEER, *RESETS], "drain"),
    "accept": Kind(
        [("a", "a = new(); a.listen(); r = a.getsockname()"), ("b", "b = new(); b.settimeout(60)")],
        [*either("a.accept()[0].close()"), *READABLE],
        OWN,
        "b.connect_ex(to_a)",  # its result depends on how soon the other thread releases a closed listener
    ),
    "udp": Kind(
        [("a", "a = new(SOCK_DGRAM); r = a.getsockname()"), ("b", "b = new(SOCK_DGRAM)")],
        RECEIVES,
        OWN,
        "r = b.sendto(b'xy', to_a)",
    ),
    "connect": Kind(
        [("a", "a = new()"), ("b", "stall")],
        [*either("a.connect(to_b)"), *(f"a.connect_ex(to_b); {call}" for call in WRITABLE)],
        OWN,
        "answer",
    ),
    "stream pair recv": Kind(PAIR, STREAM_RECEIVES, TO_A_READER, SEND),
    "stream pair send": Kind(PAIR, SENDS, [*OWN, *PEER, "b.shutdown(SHUT_RDWR)"], "drain"),
    "datagram pair recv": Kind(DATAGRAM_PAIR, RECEIVES, TO_A_READER, SEND),
    "datagram pair send": Kind(DATAGRAM_PAIR, [*either("r = a.send(b'x')"), *WRITABLE], [*OWN, *PEER], "drain"),
    "pipe read": Kind(
        [("a", PIPE.format("a, b"))], [READ, *READABLE], [CLOSE, "b.close()"], "r = os.write(b.fileno(), b'xy')"
    ),
    "pipe write": Kind([("a", PIPE.format("b, a"))], [WRITE, *WRITABLE], [CLOSE, "b.close()"], "drain"),
}
BETWEEN_HOSTS = "tcp recv", "tcp send", "accept", "udp", "connect"


def generate(name, seed):
    """Returns the call that waits, and the steps that disturb it."""
    kind, draw = KINDS[name], random.Random(f"{name} {seed}")
    wait = kind.waits[seed % len(kind.waits)]
    is_watch = "watch(" in wait
    steps, is_closed = [], False
    for _ in range(draw.randint(1, 3)):
        choices = [*kind.steps, REPLACE] if is_watch and not is_closed else [*kind.steps]
        steps.append(draw.choice(choices))
        is_closed |= "a.close()" in steps[-1] or steps[-1] == REPLACE
    # An epoll does not hold a socket open. Its port may then be anybody's, so nothing is sent there.
    if not (is_closed and "to_a" in kind.last and ("epoll" in wait or "Default" in wait)):
        steps.append(kind.last)
    if kind.last == "answer":  # Linux asks again only after a second, so few programs get an answer
        steps[-1:] = [draw.choice(["admit", "refuse"])] if seed % 7 == 0 else []
    if is_watch:
        steps.append(RING)
    return wait, steps


def side_of(step):
    return "b" if step.removeprefix("r = ").removeprefix("os.write(").startswith("b.") else "a"


def outcomes(system, name, wait, steps):
    """Yields (step, its result, the outcome of the waiting call), until that call has ended."""
    kind = KINDS[name]
    for side, call in kind.setup:
        result = system.stall() if call == "stall" else system.do(side, call)
        assert not isinstance(result, str), call
        if result:
            system.addresses[f"to_{side}"] = result
    if kind.last == "drain" and "share(" not in wait:
        system.fill()
    system.ends["a"].begin(wait, system.addresses)
    yield wait, None, (outcome := system.outcome())
    for step in steps:
        if outcome != WAITS:
            break
        result = getattr(system, step)() if step.isidentifier() else system.do(side_of(step), step)
        yield step, result, (outcome := system.outcome())
    if LOOK in kind.steps:  # the peer learns of a close only when no call holds the socket any longer
        yield LOOK, system.do("b", LOOK), system.outcome()


# ------------------------------------------------------------------ the two systems


class OnHosts:
    def __init__(self, stack, hosts, seed):
        run = stack.enter_context(contextlib.closing(Run(seed, Options())))
        self.cluster = OwnCluster(run, "waiting_calls:WaitingCalls", hosts, settings=ProjectSettings(HERE))
        self.cluster.network.climate = Climate()  # no message is late or doubled
        self.ends, self.addresses = {"a": self.cluster.server(0), "b": self.cluster.server(hosts - 1)}, {}

    def do(self, side, call):
        self.cluster.sleep(0.1)
        return self.ends[side].do(call, self.addresses)

    def outcome(self):
        self.cluster.sleep(3)
        return self.ends["a"].outcome()

    def fill(self):
        self.do("a", "fill(a)")

    def drain(self):
        for _ in range(30):
            if self.ends["a"].outcome() == WAITS:
                self.do("b", "drain(b)")

    def stall(self):
        """Returns an address at which a `connect` waits."""
        address = self.do("b", "b = new(); b.listen(); r = b.getsockname()")
        self.cluster.sleep(0.1)
        self.cluster.network.cut(0, 1)
        return address

    def admit(self):
        self.cluster.network.heal()

    def refuse(self):
        self.do("b", "b.close()")
        self.admit()


class OnLinux:
    """`expected` has the outcomes that the hosts gave. They only say how long to wait, and never what is returned."""

    def __init__(self, stack, hosts, expected):
        calls = [importlib.import_module("waiting_calls").WaitingCalls() for _ in range(hosts)]
        self.ends, self.addresses, self._expected = {"a": calls[0], "b": calls[-1]}, {}, list(expected)
        self._stack, self._files, self._patience = stack, [], 5
        stack.callback(self._end)

    def do(self, side, call):
        return self.ends[side].do(call, self.addresses)

    def _is_blocked(self):
        """Whether the thread has slept in one system call, and not for a lock, throughout this look at it."""
        if not self._files:  # opened once, since they must not take the number of a descriptor that a step has closed
            for name in ("status", "syscall"):
                self._files.append(os.open(f"/proc/self/task/{self.ends['a'].thread.native_id}/{name}", os.O_RDONLY))
                self._stack.callback(os.close, self._files[-1])
        before, call, after = (os.pread(self._files[number], 1 << 14, 0) for number in (0, 1, 0))
        states = [
            [line for line in text.splitlines() if b"State" in line or b"ctxt" in line] for text in (before, after)
        ]
        number = call.split()[0]
        return states[0] == states[1] and b"sleeping" in states[0][0] and number.isdigit() and number != FUTEX

    def _awaits_an_ack(self):
        """Whether `a` has shut down and awaits the acknowledgement. That comes late, and wakes the thread."""
        state = self.do("a", "r = a.getsockopt(IPPROTO_TCP, TCP_INFO, 1)[0] if isinstance(a, SocketType) else 0")
        return state == FIN_WAIT_1

    def _has_ended(self):
        return self.ends["a"].outcome() != WAITS

    def _settle(self, meanwhile=bool):
        """Waits until the call has ended, is blocked, or spins, as Python does on a datagram socket that is shut down.

        If the call has ended on a host, a late packet gets time to arrive.
        """
        until = time.monotonic()
        if self._expected[:1] not in ([], [WAITS]):
            until += self._patience
        clock = time.pthread_getcpuclockid(self.ends["a"].thread.ident)
        spun = time.clock_gettime(clock) + 0.03

        def is_settled():
            meanwhile()
            waits = not self._awaits_an_ack() and (self._is_blocked() or time.clock_gettime(clock) > spun)
            return self._has_ended() or (waits and time.monotonic() >= until)

        eventually(is_settled, 120)

    def outcome(self):
        self._settle()
        del self._expected[:1]
        return self.ends["a"].outcome()

    def fill(self):
        def is_full():
            end = self.ends["a"].names["a"]
            is_tcp = getattr(end, "family", None) == socket.AF_INET
            is_in_flight = is_tcp and fcntl.ioctl(end, SIOCOUTQ, bytes(4)) != fcntl.ioctl(end, SIOCOUTQNSD, bytes(4))
            return not self.do("a", "r = fill(a)") and not is_in_flight

        eventually(is_full)

    def drain(self):
        self._patience = 60  # a peer that has shut down reading announces no room, so the sender must ask
        self._settle(lambda: self.do("b", "drain(b)"))

    def stall(self):
        """Returns the address of a full backlog. A second socket keeps its port even when the listener is closed."""
        names, address = self.ends["b"].names, ("127.0.0.1", 0)
        for name in ("held", "b"):
            names[name] = socket.socket()
            names[name].setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            names[name].bind(address)
            address = names[name].getsockname()
        names["b"].listen(0)
        names["first"] = socket.create_connection(address)
        assert select.select([names["b"]], [], [], 60)[0]
        return address

    def admit(self):
        self._patience = 60
        self.do("b", "b.listen(9)")

    def refuse(self):
        self._patience = 60
        self.do("b", "b.close()")

    def _end(self):
        """Closes everything. A signal makes Python repeat a call that still waits, which then finds that out."""
        waiter = self.ends["a"]
        self.do("a", RING)
        if waiter.thread is not None:
            self.do("a", CLOSE)
            before = signal.signal(signal.SIGUSR2, lambda *args: None)
            eventually(lambda: self._has_ended() or signal.pthread_kill(waiter.thread.ident, signal.SIGUSR2))
            waiter.may_end.set()
            waiter.thread.join()
            signal.signal(signal.SIGUSR2, before)
        for end in self.ends.values():
            end.close_all()


def on_both(name, hosts, wait, steps, seed=1):
    """Returns what the program sees on hosts, and what it sees on Linux."""
    with contextlib.ExitStack() as stack:
        got = list(outcomes(OnHosts(stack, hosts, seed), name, wait, steps))
    with contextlib.ExitStack() as stack:
        return got, list(outcomes(OnLinux(stack, hosts, [outcome for *_, outcome in got]), name, wait, steps))


@pytest.fixture(autouse=True)
def programs_on_the_path(monkeypatch):
    monkeypatch.syspath_prepend(HERE)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "hosts"), [*((name, 1) for name in KINDS if name != "connect"), *((name, 2) for name in BETWEEN_HOSTS)]
)
def test_a_waiting_call_ends_as_on_linux(name, hosts):
    for seed in range(SEEDS):
        got, expected = on_both(name, hosts, *generate(name, seed), seed)
        assert expected[0][2] == WAITS
        assert got == expected, "\n".join(map(str, [f"seed {seed}, on Linux:", *expected, "on hosts:", *got]))


@pytest.mark.parametrize("wait", READABLE, ids=WATCHERS)
def test_a_close_under_a_watcher_neither_wakes_it_nor_makes_it_fail(wait):
    got, expected = on_both("tcp recv", 2, wait, [CLOSE, LOOK, RING])
    assert [outcome == WAITS for *_, outcome in expected[:4]] == [True, True, True, False]
    assert got == expected
