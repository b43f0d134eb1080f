"""A node that cannot work says why: it refuses the setting at its start, or logs the lasting failure and its end."""

from __future__ import annotations

import contextlib
import socket
import time
from dataclasses import replace
from pathlib import Path

import pytest

from kvraft.rpc import Err
from kvraft.service import Client, Limits, Node, Server, Settings, Tls, Unavailable
from kvraft.service.net.authentication import check_ports_are_protected
from kvraft.service.net.links import Links
from kvraft.service.net.listening import NotYet, why_not
from labrpc.errors import UsageError
from tests.harness.kvraft.conftest import PATIENT, kvraft_process
from tests.harness.kvraft.service.certificates import make_authority, make_certificate
from tests.harness.waiting import eventually

LASTING_SECONDS = 0.3


@pytest.fixture(scope="module")
def tls(tmp_path_factory):
    """A function that makes the TLS settings of a node."""
    folder = tmp_path_factory.mktemp("certificates")
    authorities = {name: make_authority(folder, name) for name in ("ours", "other")}

    def make(name, signer="ours", trusts="ours", **options):
        return Tls(*make_certificate(authorities[signer], name, **options), authorities[trusts])

    return make


WRONG = {
    # What is wrong with node 1: (its settings, the node that is not reached, what the log says of it)
    "it listens elsewhere": (lambda it, tls: {"listen": it.spare_address()}, 1, "Connection refused"),
    "a wrong port for its peer": (lambda it, tls: {"dial": {0: it.spare_address()}}, 0, "Connection refused"),
    "a name that is none": (lambda it, tls: {"dial": {0: "a..b:7000"}}, 0, "resolv"),
    "its own address for its peer": (lambda it, tls: {"dial": {0: it.peers[1]}}, 0, "this is node 1, not 0"),
    "another cluster": (lambda it, tls: {"cluster": "trial"}, 0, "not of 'trial'"),
    "more peers": (lambda it, tls: {"peers": [*it.peers, it.spare_address()]}, 0, "--peers"),
    "another timeout": (lambda it, tls: {"timing": replace(PATIENT, election=(1, 2))}, 0, "--election"),
    "a token": (lambda it, tls: {"token": "secret"}, 1, "UNAUTHENTICATED: a token is needed"),
    "no TLS, as a caller": (lambda it, tls: {"tls": None}, 0, "may want TLS"),
    "no TLS, when it is called": (lambda it, tls: {"tls": None}, 1, "that node has no TLS"),
    "it trusts another authority": (lambda it, tls: {"tls": tls("a", trusts="other")}, 0, "--tls-ca must name"),
    "another authority has signed": (lambda it, tls: {"tls": tls("b", signer="other")}, 0, "refuse this certificate"),
    "a certificate for another host": (lambda it, tls: {"tls": tls("c", hosts="DNS:far")}, 1, "subjectAltName"),
}


@pytest.mark.slow
@pytest.mark.parametrize(("wrong", "peer", "reason"), WRONG.values(), ids=WRONG)
def test_a_lasting_failure_is_logged_once_with_its_reason(local, tls, caplog, monkeypatch, wrong, peer, reason):
    monkeypatch.setattr("kvraft.service.net.outages.LASTING_SECONDS", LASTING_SECONDS)
    cluster = local(0, tls=tls("node"))
    cluster.peers = [cluster.spare_address(), cluster.spare_address()]
    cluster.start(0)
    cluster.start(1, **wrong(cluster, tls))

    def warnings():
        return [text for text in caplog.messages if text.startswith(f"cannot reach node {peer} at") and reason in text]

    eventually(warnings)
    time.sleep(3 * LASTING_SECONDS)
    assert len(warnings()) == 1


@pytest.mark.slow
def test_a_peer_that_hangs_is_logged_and_so_is_its_return(local, caplog, monkeypatch):
    monkeypatch.setattr("kvraft.service.net.outages.LASTING_SECONDS", LASTING_SECONDS)
    cluster = local(2)
    cluster.stop(1)
    with socket.create_server(("127.0.0.1", int(cluster.peers[1].rpartition(":")[2]))):
        eventually(lambda: f"cannot reach node 1 at {cluster.peers[1]}: it does not answer" in caplog.text)
    cluster.start(1)
    eventually(lambda: "node 1 is reached again" in caplog.text)
    assert caplog.text.count("node 1 is reached again") == 1


@pytest.mark.slow
def test_a_prompt_restart_is_not_logged(local, caplog, monkeypatch):
    monkeypatch.setattr("kvraft.service.net.outages.LASTING_SECONDS", 60)
    monkeypatch.setattr("kvraft.service.net.links.STABLE_SECONDS", 0)
    cluster = local(2)
    cluster.stop(1)
    cluster.start(1)
    with cluster.client(timeout=60) as client:
        client.put("k", "v", 0)
    assert "reach" not in caplog.text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("wrong", "message"),
    [
        (lambda tls: {"tls": tls("server", uses="serverAuth")}, "does not allow clientAuth"),
        (lambda tls: {"tls": tls("client", uses="clientAuth")}, "does not allow serverAuth"),
        (lambda tls: {"tls": tls("old", days=-1)}, "has expired"),
        (lambda tls: {"cluster": "größe"}, "--cluster may have only printable ASCII"),
        (lambda tls: {"token": "secret\n"}, "the token may have only printable ASCII"),
        (lambda tls: {"listen": "7000"}, "--listen: '7000' is no address"),
        (lambda tls: {"client_listen": "0.0.0.0:70000"}, "--client-listen: .* a port of 1..65535"),
    ],
)
def test_a_setting_that_can_never_work_is_refused_at_the_start(tmp_path, tls, wrong, message):
    with pytest.raises(UsageError, match=message):
        Links(Settings(0, ["a:1", "b:1"], tmp_path, **wrong(tls)))


@pytest.mark.slow
def test_certificates_that_work_are_not_refused(tmp_path, tls):
    for_servers = tls("server", uses="serverAuth")
    Links(Settings(0, ["a:1"], tmp_path, tls=for_servers))  # it calls nobody
    for_servers_without_authority = replace(for_servers, authority=None)  # nobody asks callers for a certificate
    for settings in (for_servers_without_authority, tls("both", uses="serverAuth,clientAuth"), tls("any")):
        assert Links(Settings(0, ["a:1", "b:1"], tmp_path, tls=settings)).settings.tls is settings


ENCRYPTED, MUTUAL = Tls(Path("cert"), Path("key")), Tls(Path("cert"), Path("key"), Path("ca"))
PUBLIC = ["a:7000", "192.0.2.1:7000", "0.0.0.0:7000", "[::]:7000", "[0::0]:7000", "localhost.a:7000", "unix-box:7000"]


@pytest.mark.parametrize(
    "options",
    [
        *({option: address} for option in ("listen", "client_listen") for address in PUBLIC),
        {"peers": ["a:7000"]},
        {"peers": ["a:7000"], "token": ""},
        {"peers": ["a:7000"], "tls": ENCRYPTED},
        {"client_listen": "127.0.0.1:7001", "tls": MUTUAL},
    ],
    ids=str,
)
def test_a_port_without_credentials_is_refused_unless_the_operator_allows_it(tmp_path, options):
    settings = Settings(**{"id": 0, "peers": ["127.0.0.1:7000"], "data": tmp_path, **options})

    with pytest.raises(UsageError, match=r"--token-file.*--allow-unauthenticated"):
        Server(Node(settings, transport=None))  # it would bind only in `start`

    check_ports_are_protected(replace(settings, token="secret"))
    check_ports_are_protected(replace(settings, allow_unauthenticated=True))


@pytest.mark.parametrize(
    "options",
    [
        *({"listen": address} for address in ("127.0.0.2:1", "[::1]:1", "localhost:1", "unix:/run/kvraft")),
        {"listen": "127.0.0.1:1", "client_listen": "127.0.0.1:2", "tls": ENCRYPTED},
        {"tls": MUTUAL},
    ],
    ids=str,
)
def test_loopback_addresses_and_ports_that_ask_for_certificates_need_no_token(tmp_path, options):
    check_ports_are_protected(Settings(0, ["a:7000"], tmp_path, **options))


def test_only_a_port_that_a_program_listens_on_is_a_wrong_setting(monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()) as outgoing:
        assert type(why_not(f"127.0.0.1:{server.getsockname()[1]}")) is UsageError
        assert type(why_not(f"127.0.0.1:{outgoing.getsockname()[1]}")) is NotYet
    assert "does not have that address" in str(error := why_not("203.0.113.1:7000"))
    assert type(error) is NotYet

    def unknown(*arguments, **options):
        raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")

    monkeypatch.setattr(socket, "getaddrinfo", unknown)
    assert "the name kv-a does not resolve" in str(error := why_not("kv-a:7000"))
    assert type(error) is NotYet


@pytest.mark.slow
def test_the_exit_code_says_whether_a_restart_can_help(local, tmp_path):
    cluster = local(1, token="secret")
    (tmp_path / "file").touch()
    free, new = ("--peers", cluster.spare_address()), ("--data", tmp_path / "new")
    for options, code, message in [
        (("--peers", "203.0.113.1:7000", *new), 1, "does not have that address"),
        ((*free, *new, "--client-listen", "203.0.113.1:7000"), 1, "does not have that address"),
        ((*free, *new, "--metrics-port", "9100", "--metrics-host", "203.0.113.1"), 1, "cannot show metrics"),
        (("--peers", cluster.peers[0], "--data", cluster.folder / "0"), 1, "runs already, or is still stopping"),
        ((*free, "--data", tmp_path / "file" / "data"), 2, "--data must name a directory"),
        (("--join", cluster.peers[0], *new), 2, "a token is needed"),
    ]:
        done = kvraft_process("serve", "--id", "0", "--allow-unauthenticated", *map(str, options))
        assert (done.returncode, message in done.stderr) == (code, True), done.stderr


@pytest.mark.slow
def test_clients_at_their_limit_do_not_lock_out_a_restarted_node(local):
    cluster = local(0, limits=Limits(connections=4), allow_unauthenticated=True)
    cluster.peers, ports = ([cluster.spare_address() for _ in range(2)] for _ in range(2))
    for number in range(2):
        cluster.start(number, client_listen=ports[number].replace("127.0.0.1", "0.0.0.0" if number else "127.0.0.1"))
    leader, (follower,) = cluster.leader(), cluster.followers()
    with contextlib.ExitStack() as stack:
        # Each knows only the follower, which must not send it to the leader's port for peers.
        for _ in range(4):
            with_hint = stack.enter_context(Client([ports[follower]], timeout=60))
            assert with_hint.get("k")[2] is Err.NO_KEY
            assert with_hint._client._route.target == ports[leader]
        with Client([ports[leader]]) as late, pytest.raises(Unavailable):
            late.status(ports[leader])
        cluster.stop(follower)
        cluster.start(follower)
        eventually(lambda: cluster.node(follower).transport.is_connected(leader))
        with cluster.client() as operator:
            assert operator.status(cluster.peers[leader], timeout=30).id == leader
