"""Generated calls on sockets and pipes have the same results and error numbers on Linux and on hosts.

On Linux they use only loopback ports that the test holds until the sequence ends.
RAFTLAB_SOCKET_SEEDS sets the number of seeds.
"""

import contextlib
import importlib
import os
import random
import sys
from pathlib import Path

import pytest

from labrpc.simulation.network_climate import Climate
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Options, Run

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="Linux is the oracle")

HERE = Path(__file__).parent
SEEDS = int(os.environ.get("RAFTLAB_SOCKET_SEEDS", "30"))

ON_DESCRIPTORS = [
    *["r = os.write({s}.fileno(), {data})", "r = os.read({s}.fileno(), {size})", "r = poll({s})"] * 2,
    "r = [len(each) for each in select.select([{s}], [{s}], [{s}], 0)]",
    "r = fcntl.fcntl({s}.fileno(), fcntl.F_GETFL) & (os.O_NONBLOCK | 3) if {s}.fileno() >= 0 else None",
    "r = os.fstat({s}.fileno()).st_mode, os.get_inheritable({s}.fileno())",
    "r = os.lseek({s}.fileno(), 0, 0)",
    "os.close(os.dup({s}.fileno()))",
    "{s}.close()",
]
ON_SOCKETS = [
    *ON_DESCRIPTORS,
    *["r = {s}.send({data})", "r = {s}.recv({size}, {flag})"] * 3,
    "{s}.sendall({data})",
    "r = {s}.sendmsg([{data}, b'+'])",
    "r = {s}.recvmsg({size} + 1)[:3]",
    "r = {s}.recv_into(bytearray({size}))",
    "r = bool({s}.getpeername())",
    "r = {s}.getsockopt(SOL_SOCKET, SO_ERROR)",
    "r = [{s}.getsockopt(SOL_SOCKET, SO_TYPE), {s}.getsockopt(SOL_SOCKET, SO_ACCEPTCONN), int({s}.family)]",
    "with {s}: {s} = {s}.dup()",
    "{s} = socket.socket(fileno={s}.detach()); {s}.setblocking(False)",
    "{s}.accept()[0].close()",
]
CONNECTED = [*ON_SOCKETS, *["{s}.shutdown({how})"] * 2, "{s}.listen()"]
LINGER = "{s}.setsockopt(SOL_SOCKET, SO_LINGER, struct.pack('ii', 1, 0)); {s}.close()"
CONNECT, BIND = "{s}.connect(to_{other})", "{s}.bind(('127.0.0.1', 0))"
LISTEN = "a", "held = new(); held.listen(); r = held.getsockname()"
DIAL = "b", "b = new(); b.settimeout(9); b.connect(to_a); b.setblocking(False)"
ACCEPT = "a", "held.settimeout(9); a = held.accept()[0]; a.setblocking(False)"
HOLD = "{0} = new({1}); held_{0} = {0}.dup(); r = {0}.getsockname()"

KINDS = {
    "tcp": ([LISTEN, DIAL, ACCEPT], [*CONNECTED, LINGER, "kill"]),
    "backlog": ([LISTEN, DIAL, ("a", "a = held")], [*ON_SOCKETS, "kill"]),
    # Linux frees the port of a socket whose connect fails, so nobody connects to `b`.
    "connecting": (
        [(side, HOLD.format(side, "SOCK_STREAM")) for side in "ab"],
        [*ON_SOCKETS, *["b.connect(to_a)"] * 8, *["a.listen()"] * 3, BIND.format(s="a")],
    ),
    "udp": (
        [(side, HOLD.format(side, "SOCK_DGRAM")) for side in "ab"],
        [
            *CONNECTED,
            *[CONNECT, "r = {s}.sendto({data}, to_{other})", "r = {s}.recvfrom(9)[1] == to_{other}"] * 3,
            BIND,
        ],
    ),
    "stream pair": ([("a", "a, b = pair(SOCK_STREAM)")], CONNECTED),
    "datagram pair": ([("a", "a, b = pair(SOCK_DGRAM)")], CONNECTED),
    "pipe": ([("a", "a, b = map(PipeEnd, os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC))")], ON_DESCRIPTORS),
}
"""The calls that make the ends `a` and `b`, and those that are drawn from afterwards."""


def generate(kind, seed):
    """Yields (side, call)."""
    draw = random.Random(f"{kind} {seed}")
    sides = ["a", "b"]
    for _ in range(30):
        side, call = draw.choice(sides), draw.choice(KINDS[kind][1])
        if call.startswith(("a.", "b.")):
            side = call[0]
        elif call == "kill":
            if len(sides) == 1:
                continue
            sides.remove(side)
        values = {
            "data": draw.randbytes(draw.randrange(5)),
            "size": draw.choice([0, 1, 3, 99]),
            "how": draw.randrange(3),
        }
        flag = draw.choice(["0", "0", "MSG_PEEK", "MSG_WAITALL", "MSG_DONTWAIT"])
        yield side, call.format(s=side, other="b" if side == "a" else "a", flag=flag, **values)


def outcomes(kind, seed, do):
    addresses = {}
    for side, call in KINDS[kind][0]:
        result = do(side, call, addresses)
        assert not isinstance(result, str), call
        if result:
            addresses[f"to_{side}"] = result
    return [(call, do(side, call, addresses)) for side, call in generate(kind, seed)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "hosts"),
    [*((kind, 1) for kind in KINDS), *((kind, 2) for kind in ("tcp", "backlog", "connecting", "udp"))],
)
def test_generated_calls_give_what_linux_gives(monkeypatch, kind, hosts):
    monkeypatch.syspath_prepend(HERE)
    real = [importlib.import_module("socket_calls").Calls() for _ in range(hosts)]
    place = {"a": 0, "b": hosts - 1}

    def on_linux(side, call, names):
        if call != "kill":
            return real[place[side]].do(call, names)
        return real[place[side]].close_all() if hosts == 2 else None

    def on_hosts(side, call, names):
        cluster.sleep(0.1)
        if call != "kill":
            return cluster.server(place[side]).do(call, names)
        return cluster.crash(place[side]) if hosts == 2 else None

    for seed in range(SEEDS):
        with contextlib.ExitStack() as stack:
            for each in real:
                stack.callback(each.close_all)
            run = stack.enter_context(contextlib.closing(Run(seed, Options())))
            cluster = OwnCluster(run, "socket_calls:Calls", hosts, settings=ProjectSettings(HERE))
            cluster.network.climate = Climate()  # no message is late or doubled
            expected, got = outcomes(kind, seed, on_linux), outcomes(kind, seed, on_hosts)
        for count, (one, other) in enumerate(zip(got, expected, strict=True)):
            assert one == other, "\n".join(map(str, [f"seed {seed}, on Linux:", *expected[: count + 1], f"got {one}"]))
