"""What goes wrong where stores are run: proxies, hung nodes, wrong addresses and certificates, crowds, SIGKILL."""

from __future__ import annotations

import asyncio
import signal
import subprocess
import sys
import time

import psutil
import pytest

from kvraft.rpc import Err
from kvraft.service import AsyncClient, Client, Limits, Listener, Refused, Tls, Unavailable
from kvraft.service.cli import _allow_many_connections
from kvraft.service.client.background_loop import background_loop
from kvraft.service.client.connections import Connections
from kvraft.service.net.streams import Streams, greet
from kvraft.service.node.settings import parse_peers
from kvraft.service.process.cluster import node_ports
from labrpc.errors import UsageError
from tests.harness.kvraft.conftest import environment, kvraft, on_loop
from tests.harness.kvraft.service.certificates import make_authority, make_certificate
from tests.harness.waiting import eventually


@pytest.mark.slow
def test_a_proxy_in_the_environment_is_not_used_on_this_machine_and_named_elsewhere(local, monkeypatch):
    with node_ports(1) as (port,):
        for name in ("no_proxy", "no_grpc_proxy", "grpc_proxy", "https_proxy"):
            monkeypatch.delenv(name, raising=False)
        monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{port}")
        with local().client() as client:
            assert client.put("k", "v", 0) is Err.OK
        with Client(["a.invalid:7000"]) as client, pytest.raises(Unavailable, match=r"http_proxy is set.*no_proxy"):
            client.status("a.invalid:7000")


@pytest.mark.weekly
def test_watches_and_peers_leave_a_node_that_hangs(processes):
    cluster = processes()
    with Client(cluster.peers, timeout=60) as watcher, Client(cluster.peers[1:], timeout=60) as client:
        client.put("k", "before", 0)
        eventually(lambda: all("listens on" in cluster.log(number) for number in range(3)))
        watch = watcher.watch("k")
        next(watch)
        cluster.processes[0].send_signal(signal.SIGSTOP)
        stopped_at = time.monotonic()
        client.put("k", "after", 1)
        assert next(watch).value == "after"
        eventually(lambda: not any(client.status(peer, timeout=9).peers[0].is_connected for peer in cluster.peers[1:]))
        assert time.monotonic() - stopped_at < 45, "gRPC's own timeout of a minute has decided"
        watch.close()


@pytest.mark.slow
def test_a_node_logs_once_that_it_refuses_a_peer(local, caplog):
    class Refusals(Listener):
        count = 0

        def call_refused(self, caller, code):
            self.count += 1

    cluster, refusals = local(2), Refusals()
    cluster.stop(1)
    cluster.start(1, id=0, listen=cluster.peers[1], data=cluster.folder / "other", listeners=[refusals])
    eventually(lambda: refusals.count > 8)
    assert caplog.text.count("refused a peer") == 1


@pytest.mark.slow
def test_values_of_all_kinds_get_through_the_command_line(local):
    cluster = local(1)

    def run(*arguments, given=b""):
        variables = {**environment(), "KVRAFT_NODES": cluster.peers[0], "PYTHONIOENCODING": "ascii"}
        command = [sys.executable, "-m", "kvraft", *arguments]
        return subprocess.run(command, input=given, env=variables, capture_output=True, check=False)

    value = "Zoë\r\n".encode() * 40_000
    assert run("put", "long", "--file", "-", given=value).returncode == 0
    assert run("get", "long", "--raw").stdout == value
    assert b"not UTF-8 at byte 2" in run("put", "k", "--file", "-", given=b"Zo\xeb").stderr
    put = ("put", "--nodes", cluster.peers[0])
    assert "No such option: --jsno" in kvraft(*put, "k", "--jsno").stderr
    kvraft(*put, "offset", "-5", "--version", "0")
    kvraft(*put, "--", "flag", "-n")
    with cluster.client() as client:
        assert [client.get(key)[0] for key in ("offset", "flag", "k")] == ["-5", "-n", ""]


@pytest.mark.parametrize(
    ("text", "told"),
    [("::1:7000", "IPv6"), ("fe80::1", "IPv6"), ("https://a:7000/", "as in a:7000"), ("a:7000 b:7000", "commas")],
)
def test_an_address_is_told_what_is_wrong_with_it(text, told):
    with pytest.raises(UsageError, match=told):
        parse_peers(text)


@pytest.mark.slow
def test_mistakes_with_tls_name_the_option_that_helps(local, tmp_path):
    authority, other = make_authority(tmp_path), make_authority(tmp_path, "other")
    certificate, key = make_certificate(authority, "node")
    secure, plain = local(1, tls=Tls(certificate, key, authority)), local(1)
    for cluster, options, told in [
        (secure, {}, r"may want TLS \(--tls-ca\)"),
        (secure, {"authority": other}, "--tls-ca must name the authority"),
        (secure, {"authority": authority}, "--tls-cert and --tls-key"),
        (plain, {"authority": authority}, "no TLS"),
    ]:
        with cluster.client(**options) as client, pytest.raises(Unavailable, match=told):
            client.status(cluster.peers[0], timeout=30)
    with pytest.raises(UsageError, match="which --tls-cert needs"):
        Tls(key, certificate).read()
    with pytest.raises(UsageError, match="is not the key of --tls-cert"):
        Tls(certificate, tmp_path / "other.key").read()


async def crowd(count, nodes, timeout):
    """The results of so many clients that ask at once."""
    clients = [AsyncClient(nodes, timeout=timeout) for _ in range(count)]
    results = await asyncio.gather(*(client.get("k") for client in clients), return_exceptions=True)
    await asyncio.gather(*(client.close() for client in clients))
    return results


@pytest.mark.weekly
def test_a_thousand_clients_that_connect_at_once_are_answered(processes):
    _allow_many_connections()
    assert set(background_loop().later(crowd(1000, processes().peers, 90)).result()) == {("", 0, Err.NO_KEY)}


@pytest.mark.slow
def test_who_comes_over_the_limit_is_refused_and_does_not_wait_for_the_timeout(local):
    cluster = local(1, limits=Limits(streams=1))
    with cluster.client() as first, cluster.client(timeout=1000) as late:
        first.put("k", "v", 0)
        watch = first.watch("k")
        next(watch)
        for ask in (lambda: late.get("k"), lambda: next(late.watch("k"))):
            with pytest.raises(Refused, match="--max-clients"):
                ask()
        watch.close()


@pytest.mark.slow
def test_a_watcher_that_leaves_makes_no_traceback(local, caplog):
    cluster = local(1)
    with cluster.client() as client:
        for number in range(20):
            client.put(str(number), "x" * 1_000_000, 0)
        watch = client.watch("", prefix=True)
        next(watch)
        watch.close()
    eventually(lambda: not len(cluster.running[0][1].clients.watches))
    assert "Traceback" not in caplog.text


@pytest.mark.slow
def test_a_crowd_of_clients_tries_a_dead_node_for_all(monkeypatch):
    opened, connect = [], Connections.open
    monkeypatch.setattr(Connections, "open", lambda self, node: opened.append(node) or connect(self, node))
    with node_ports(1) as (port,):
        assert all(isinstance(error, Unavailable) for error in on_loop(crowd(500, [f"127.0.0.1:{port}"], 1)))
    assert 0 < len(opened) < 250


@pytest.mark.slow
@pytest.mark.parametrize("command", ["cluster", "bench"])
def test_sigkill_leaves_no_process_and_no_folder(tmp_path, command):
    arguments = [sys.executable, "-m", "kvraft", command, "--nodes", "1", "--seconds", "100"]
    with subprocess.Popen(arguments, env={**environment(), "TMPDIR": str(tmp_path)}) as process:
        eventually(lambda: any("leader in" in log.read_text() for log in tmp_path.glob("*/*.log")))
        parent = psutil.Process(process.pid)
        expected_children = 3 if command == "bench" else 2
        eventually(lambda: len(parent.children()) >= expected_children)
        children = parent.children()
        process.kill()
    eventually(lambda: not any(map(_runs, children)))
    assert not list(tmp_path.iterdir())


def _runs(process):
    try:
        return process.status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def test_a_stream_that_is_ended_while_it_greets_finishes_its_greeting():
    streams, sent = Streams(), []

    class Context:
        async def send_initial_metadata(self, metadata):
            streams.end()
            await asyncio.sleep(0.01)
            sent.append(metadata)

    async def handler():
        with streams.one():
            await greet(Context(), ("a", "b"))
            sent.append("more")

    asyncio.run(handler())
    assert sent == [(("a", "b"),)]
