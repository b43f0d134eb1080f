"""Sockets and asyncio on virtual hosts behave as on Linux, under the faults of the network."""

import contextlib
import gc
import re
from pathlib import Path

import pytest

from labrpc.errors import CodeFault
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster, Script
from tester.clusters.run import Options, Run
from tester.report.story.listing import listing_of
from tester.trace.journal_reader import read

HERE = Path(__file__).parent
pytestmark = pytest.mark.filterwarnings("error")


@pytest.fixture
def build(monkeypatch):
    monkeypatch.syspath_prepend(HERE)
    gc.freeze()  # the collection below need not look at the objects of earlier tests, but must see all of this one's
    monkeypatch.setattr(gc, "freeze", lambda: None)
    monkeypatch.setattr(gc, "unfreeze", lambda: None)
    with contextlib.ExitStack() as stack:

        def build(classes, servers=None, *, seed=1, mode=None, root=HERE, **options):
            run = stack.enter_context(contextlib.closing(Run(seed, mode or Options())))
            named = f"socket_programs:{classes}" if isinstance(classes, str) else classes
            return OwnCluster(run, named, servers, settings=ProjectSettings(root), **options)

        yield build
    gc.collect()  # nothing of a dead host may run here


@pytest.fixture
def connected(build):
    """(a cluster, its server 0 that has accepted a connection, its server 1 that has made it)"""

    def connect(**options):
        cluster = build("Peer", 2, **options)
        server, client = cluster.server(0), cluster.server(1)
        server.listen(80)
        assert client.connect("0", 80) is None
        assert server.accept() == "10.0.0.2"
        return cluster, server, client

    return connect


@pytest.mark.slow
def test_a_stream_stays_whole_and_in_order_under_every_fault(connected):
    cluster, server, client = connected()
    cluster.network.reliable, cluster.network.late_requests = False, True
    cluster.network.duplicate(300)
    sent = [b"%03d," % number for number in range(60)]
    for number, data in enumerate(sent):
        client.do("sendall", data)
        (cluster.network.disconnect if number % 20 == 5 else cluster.network.connect)(0)
        cluster.sleep(0.1)
    client.do("close")
    assert b"".join(server.read_all()) == b"".join(sent)


@pytest.mark.slow
def test_only_an_unreliable_network_splits_what_was_sent_at_once(connected):
    cluster, server, client = connected()

    def lengths():
        for _ in range(40):
            client.do("sendall", b"x" * 100)
            yield (first := len(server.do("recv", 100)))
            server.do("recv", 100 - first, 0x100)  # MSG_WAITALL

    assert set(lengths()) == {100}
    cluster.network.reliable = False
    assert min(lengths()) < 100


@pytest.mark.slow
def test_a_sender_waits_for_a_reader_that_is_behind(connected):
    cluster, server, client = connected()
    client.do("settimeout", 1)
    assert client.do("sendall", bytes(1 << 20)) == "TimeoutError"
    client.do("setblocking", False)
    assert client.do("send", b"x") == "EAGAIN"
    assert len(server.do("recv", 1 << 20)) == 256 * 1024
    cluster.sleep(0.1)
    assert client.do("send", b"x") == 1


@pytest.mark.slow
def test_nothing_flows_while_the_way_back_is_cut(connected):
    cluster, server, client = connected()
    cluster.network.cut(0, 1)
    client.do("send", b"x")
    assert server.ready(5) == [False] * 3
    cluster.network.heal()
    assert server.ready(5) == [True] * 3


@pytest.mark.slow
def test_a_killed_process_closes_its_connections_and_refuses_new_ones(connected):
    cluster, _, client = connected()
    cluster.crash(0)
    assert (client.do("recv", 1), client.do("send", b"x")) == (b"", 1)
    cluster.sleep(0.1)
    assert (client.do("send", b"x"), client.connect("0", 80)) == ("EPIPE", "ECONNREFUSED")


@pytest.mark.slow
def test_a_connection_is_half_open_after_a_loss_of_power(connected):
    cluster, _, client = connected(power_loss=True)
    cluster.crash(0)
    client.do("send", b"x")
    assert client.ready(10) == [False] * 3
    cluster.start(0)
    assert client.do("recv", 1) == "ECONNRESET"


@pytest.mark.slow
@pytest.mark.parametrize(("unread", "told"), [(b"", b""), (b"x", "ECONNRESET")])
def test_a_socket_that_is_dropped_is_closed_and_with_unread_data_reset(connected, unread, told):
    cluster, server, client = connected()
    client.do("sendall", unread)
    cluster.sleep(0.1)
    server.drop()
    assert client.do("recv", 1) == told


@pytest.mark.slow
@pytest.mark.parametrize(
    ("host", "port", "told"),
    [
        ("localhost", 80, None),
        ("10.0.0.1", 80, None),
        ("0", 81, "ECONNREFUSED"),
        ("127.0.0.1", 81, "ECONNREFUSED"),
        ("1", 80, "ECONNREFUSED"),
        ("192.0.2.1", 80, "ENETUNREACH"),
        ("nobody.invalid", 80, "gaierror"),
    ],
)
def test_only_hosts_of_the_cluster_are_reached(build, host, port, told):
    cluster = build("Peer", 2)
    cluster.server(0).listen(80, "localhost")
    assert cluster.server(1).connect(host, port) == told


@pytest.mark.slow
def test_each_loopback_address_leads_to_the_host_that_has_bound_it(build):
    cluster = build("Peer", 2)
    for number in 0, 1:
        cluster.server(number).listen(80, f"127.0.0.{number + 2}")
    for number in 0, 1:
        assert cluster.server(1 - number).connect(f"127.0.0.{number + 2}", 80) is None
        cluster.server(number).accept()
        assert cluster.server(number).do("getsockname") == (f"127.0.0.{number + 2}", 80)
    assert [cluster.server(0).connect(ip, 80) for ip in ("127.0.0.1", "127.0.0.4")] == ["ECONNREFUSED"] * 2


@pytest.mark.slow
def test_a_client_on_localhost_that_has_finished_sending_gets_a_long_answer(build):
    cluster = build("Peer", 2)
    server, client = cluster.server(0), cluster.server(1)
    server.listen(80)
    client.connect("localhost", 80)
    server.accept()
    client.do("shutdown", 1)
    cluster.spawn(server.do, "sendall", bytes(400_000))
    assert len(client.do("recv", 400_000, 0x100)) == 400_000  # MSG_WAITALL


@pytest.mark.slow
def test_a_restarted_client_does_not_get_the_address_of_its_open_connection(build):
    cluster = build(["corner_programs:Corners", "socket_programs:Peer"])
    peers = cluster.spawn(cluster.server(0).peers, 2)
    for _ in range(2):
        cluster.sleep(1)
        assert cluster.server(1).connect("0", 80) is None
        cluster.crash(1)
        cluster.start(1)
    assert len(set(peers.join())) == 2


@pytest.mark.slow
def test_a_connect_that_has_timed_out_is_not_tried_again(build):
    cluster = build("Peer", 2)
    cluster.server(0).listen(80)
    cluster.network.disconnect(0)
    assert cluster.server(1).connect("0", 80, 1) == "TimeoutError"
    cluster.server(1).do("close")
    sent = cluster.coordinator.messages
    cluster.sleep(10)
    assert cluster.coordinator.messages == sent


@pytest.mark.slow
def test_datagrams_are_answered_lost_and_doubled(build):
    cluster = build("Peer", 2)
    one, other = cluster.server(0), cluster.server(1)
    one.udp(53)
    other.udp(0)
    other.do("sendto", b"question", ("localhost", 53))
    data, sender = one.do("recvfrom", 5)
    one.do("sendto", data, sender)
    assert other.do("recv", 99) == b"quest"
    cluster.network.reliable = False
    cluster.network.duplicate(200)
    for number in range(100):
        other.do("sendto", bytes([number]), ("0", 53))
    one.do("settimeout", 1)
    got = list(iter(lambda: one.do("recv", 1), "TimeoutError"))
    assert 70 < len(set(got)) < min(100, len(got))


CORNERS = {
    "close_under_recv": (b"", [b"x"]),
    "close_under_select_until_its_timeout": ([], True),
    "shutdown_under_accept": (["EINVAL"], "ECONNREFUSED"),
    "shutdown_under_recvfrom": ("ENOTCONN", [b""]),
    "shutdown_after_both_have_finished": [None, "ENOTCONN"],
    "connect_without_blocking": (["EINPROGRESS", "ECONNREFUSED"], ["EINPROGRESS", None, "EISCONN"]),
    "recv_after_a_refusal": ("ECONNREFUSED", "ENOTCONN"),
    "linger": ("ECONNRESET", "EBADF"),
    "timeout_as_an_option": ("EAGAIN", True),
    "many_connections": (300, True),
    "sendall_to_a_slow_reader": "TimeoutError",
    "subclass": b"hello\n",
    "full_pipe": ([], 100_000, [100_000]),
    "busy_wait": b"x",
    "lock_as_a_signal": True,
}


@pytest.mark.slow
@pytest.mark.parametrize("corner", CORNERS)
def test_a_corner_is_as_on_linux(build, corner):
    assert build(["corner_programs:Corners"]).server(0).call(corner) == CORNERS[corner]


@pytest.mark.slow
def test_a_weak_set_keeps_its_order(build):
    assert build(["corner_programs:Corners"]).server(0).weak_set()


def test_a_script_can_select_its_input(build, tmp_path):
    (tmp_path / "echo.py").write_text(
        "import os, select, stat, sys\n"
        "assert stat.S_ISFIFO(os.fstat(sys.stdin.fileno()).st_mode)\n"
        "while select.select([sys.stdin], [], []): print(input())"
    )
    cluster = build([Script("echo.py")], root=tmp_path)
    for line in "one", "two":
        cluster.server(0).type(line)
    cluster.sleep(1)
    assert [note.text for note in read(cluster.journal).notes][-2:] == ["one", "two"]


def test_a_pipe_can_be_selected(build):
    assert build("Peer", 1).server(0).pipe() == ("EAGAIN", b"ab", b"")


@pytest.mark.slow
def test_the_standard_librarys_servers_and_clients_run_alike_in_threads_and_processes(build):
    hashes = set()
    for servers in ("threads", "threads", "processes"):
        cluster = build({"web": "socket_programs:Libraries"}, mode=Options(servers=servers), reliable=False)
        assert cluster.client("socket_programs:User").use_all("web") == (b"/a", b"/b", 32, "WORD\n", True)
        hashes.add(cluster.journal.digest())
    assert len(hashes) == 1


@pytest.mark.slow
def test_the_timeline_shows_connections_and_text(connected):
    cluster, _, client = connected()
    for data in "größe {span}\n".encode(), b"\0\0\0\x09some json", bytes(range(200, 250)):
        client.do("send", data)
    client.do("close")
    cluster.sleep(0.1)
    told = [event.text for event in listing_of(read(cluster.journal)).events if event.target]
    assert [text.rpartition(": ")[2] for text in told] == [
        "connects to port 80 of 0 (connection 1)",
        "accepts connection 1 from 1",
        "'größe {span}\\n'",
        "13 bytes with 'some json'",
        "50 bytes",
        "closes connection 1 to 0",
    ]


@pytest.mark.slow
@pytest.mark.parametrize("clock", ["virtual", "real"])
def test_async_handlers_and_calls_overlap(build, clock):
    cluster = build("Coroutines", 2, mode=Options(clock=clock))
    answers, seconds = cluster.server(0).ask_all(9)
    assert (answers, seconds < 3) == (list(range(0, 18, 2)), True)


@pytest.mark.slow
@pytest.mark.parametrize("method", ["start_a_task_that_fails", "keep_a_task_that_fails", "set_a_timer_that_fails"])
def test_a_task_that_fails_unseen_fails_the_run(build, method):
    cluster = build("Coroutines", 2)
    with pytest.raises(CodeFault, match=r"(task divide|event loop) died: ZeroDivisionError"):
        getattr(cluster.server(0), method)()
        cluster.sleep(2)


@pytest.mark.slow
@pytest.mark.parametrize("method", ["catch_on_a_thread", "catch_later"])
def test_a_task_may_fail_if_its_exception_is_taken(build, method):
    cluster = build("Coroutines", 2)
    getattr(cluster.server(0), method)()
    cluster.sleep(2)


@pytest.mark.slow
def test_a_task_that_outlasts_kill_is_shown_where_it_waits_and_no_idle_thread_is(build):
    cluster = build("Coroutines", 2)
    assert cluster.server(0).use_a_thread() == (3, 1)
    cluster.server(0).start_a_ticker()
    shutdown = cluster.shutdown(0)
    assert shutdown.remaining_threads() == ["task Coroutines.tick"]
    assert "in double: await asyncio.sleep(1)" in shutdown._detail


@pytest.mark.slow
def test_a_missing_await_is_a_warning_but_a_coroutine_that_a_crash_drops_is_none(build):
    cluster = build("Coroutines", 2)
    cluster.server(0).forget_an_await()
    cluster.server(1).keep_a_coroutine()
    cluster.crash(1)
    [warning] = cluster.coordinator.warnings
    assert "acall() is never awaited" in warning
    assert "socket_programs.py:" in warning


@pytest.mark.slow
def test_a_crash_in_the_middle_of_coroutines_leaves_nothing_behind(build):
    cluster = build("Coroutines", 2)
    asking = cluster.spawn(cluster.server(0).ask_all, 3)
    cluster.sleep(0.5)
    cluster.crash(1)
    assert asking.join()[0] == [None] * 3


SCRIPT = """
import argparse, os, sys, threading, time
from sibling import GREETING
parser = argparse.ArgumentParser()
parser.add_argument("--then")
if __name__ == "__main__":
    then = parser.parse_args().then
    print(GREETING, open("etc/name").read(), os.environ["MOOD"], input())
    exec(then)
"""


@pytest.mark.parametrize(
    ("then", "warning"),
    [
        (
            "threading.Timer(1, print).start()",
            "server 0: it exits with status 0; its last line of output: hello ann glad typed",
        ),
        ("try: 1 / 0\nexcept Exception: sys.exit(3)", "server 0: it exits with status 3 after ZeroDivisionError"),
        ("try: {}[1]\nexcept Exception: os._exit(4)", "server 0: it exits with status 4 after KeyError"),
        ("[][0]", "thread MainThread died: IndexError"),
    ],
)
def test_a_script_runs_as_its_author_starts_it_and_its_end_is_a_crash(build, tmp_path, then, warning):
    (tmp_path / "app").mkdir()
    (tmp_path / "app" / "my-node.py").write_text(SCRIPT)
    (tmp_path / "app" / "sibling.py").write_text("GREETING = 'hello'")
    script = Script("app/my-node.py", "--then", then, files={"etc/name": "ann"}, env={"MOOD": "glad"})
    cluster = build([script], root=tmp_path, threads_may_die=True)
    cluster.sleep(1)
    assert cluster.server(0).is_up, cluster.coordinator.warnings
    cluster.server(0).type("typed")
    cluster.sleep(2)
    assert cluster.output(0)[0] == "hello ann glad typed"
    assert not cluster.server(0).is_up
    assert cluster.coordinator.warnings[0].startswith(warning)
    cluster.start(0)


def test_each_script_that_ends_gets_a_warning_of_its_own(build, tmp_path):
    (tmp_path / "node.py").write_text("import argparse\nargparse.ArgumentParser().parse_args()")
    cluster = build({name: Script("node.py", f"--{name}") for name in ("north", "south")}, root=tmp_path)
    cluster.sleep(1)
    for name, warning in zip(("north", "south"), sorted(cluster.coordinator.warnings), strict=True):
        assert re.fullmatch(
            rf".*{name}: it exits with status 2; its last line of output: .* arguments: --{name}", warning
        )
