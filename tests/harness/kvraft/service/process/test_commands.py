"""`kvraft` as users run it: commands, processes and signals. Histories stay linearizable while leaders are killed."""

from __future__ import annotations

import json
import os
import random
import signal
import subprocess
import sys
import threading
import time

import pytest

from kvraft.rpc import Err
from kvraft.service import Client, Unavailable
from tester.porcupine import CheckResult, KvInput, KvOutput, Operation, check_operations, kv_model
from tests.harness.kvraft.conftest import ROOT, environment, kvraft, processes_of
from tests.harness.kvraft.service.certificates import make_authority, make_certificate
from tests.harness.waiting import eventually

READS = ("index", "lease", "log")


def put_and_check(client: Client, nodes: list[str], value: str, version: int) -> None:
    """Puts `value` under "a". The answer must be OK, or MAYBE if a stall has caused an election among `nodes`."""

    def terms() -> list[int]:
        try:
            return [client.status(node, timeout=30).term for node in nodes]
        except Unavailable:  # a node is still starting
            return []

    before = min(eventually(terms))
    err = client.put("a", value, version, timeout=60)
    assert err is Err.OK or (err is Err.MAYBE and max(eventually(terms)) > before)
    assert client.get("a", timeout=60) == (value, version + 1, Err.OK)


@pytest.mark.slow
def test_histories_are_linearizable_while_leaders_are_killed(processes):
    cluster = processes(3, "--snapshot-bytes", "20000")
    history: list[Operation] = []
    over = threading.Event()

    def work(number: int) -> None:
        choice = random.Random(number)
        versions: dict[str, int] = {}
        with Client(cluster.peers, timeout=8) as client:
            while not over.is_set():
                key = f"key-{choice.randrange(4)}"
                if choice.random() < 0.5:
                    asked = KvInput("get", key)
                else:
                    value = f"{number}-{choice.getrandbits(40)}" + "x" * 100
                    asked = KvInput("put", key, value, versions.get(key, 0))
                began, output, ended = time.monotonic_ns(), None, None
                try:
                    if asked.op == "get":
                        value, version, err = client.get(key, reads=choice.choice(READS))
                        versions[key] = version
                        output = KvOutput(err.value, value, version)
                    else:
                        output = KvOutput(client.put(key, asked.value, asked.version).value)
                        versions[key] = asked.version + 1
                    ended = time.monotonic_ns()
                except Unavailable:
                    pass
                history.append(Operation((number, len(history)), asked, began, output, ended))

    with Client(cluster.peers) as client:
        client.put("ready", "", 0, timeout=30)
        workers = [threading.Thread(target=work, args=(number,)) for number in range(8)]
        for worker in workers:
            worker.start()
        for how in (signal.SIGKILL, signal.SIGSTOP, signal.SIGTERM, signal.SIGKILL):
            time.sleep(0.7)
            leader = cluster.leader(client)
            cluster.processes[leader].send_signal(how)
            if how is signal.SIGSTOP:  # it still thinks it leads when it continues
                time.sleep(1.2)
                cluster.processes[leader].send_signal(signal.SIGCONT)
            else:
                cluster.processes[leader].wait(60)
                cluster.start(leader)
            time.sleep(0.7)
        try:
            eventually(lambda: sum(each.output is not None for each in history) > 100)
        finally:
            over.set()
        for worker in workers:
            worker.join()
    assert check_operations(kv_model(), history) is CheckResult.OK
    answered = [each for each in history if each.output is not None]
    assert len(answered) > 100
    assert {each.output.err for each in answered} >= {"OK", "VERSION"}


@pytest.mark.smoke("kvraft get", "kvraft put", "kvraft watch", "kvraft status", "kvraft transfer")
def test_commands_and_their_exit_codes(local):
    cluster = local()
    nodes = ("--nodes", ",".join(cluster.peers))
    done = kvraft("put", "a", "1", *nodes)
    assert (done.returncode, done.stdout) == (0, "OK, version 1\n")
    done = kvraft("put", "a", "2", "--version", "7", *nodes)
    assert (done.returncode, done.stdout) == (3, "VERSION\n")
    done = kvraft("get", "a", *nodes)
    assert (done.returncode, done.stdout, done.stderr) == (0, "1\n", "version 1\n")
    done = kvraft("get", "nowhere", "--json", *nodes)
    assert done.returncode == 3
    assert json.loads(done.stdout) == {"key": "nowhere", "value": "", "version": 0, "err": "NO_KEY"}
    done = kvraft("watch", "a", "--count", "1", "--json", *nodes)
    assert json.loads(done.stdout) == {"key": "a", "value": "1", "version": 1, "is_change": False}
    successor = cluster.followers()[0]
    done = kvraft("status", *nodes)
    assert done.returncode == 0
    assert done.stdout.count("follower") == 2
    assert "\x1b" not in done.stdout
    nodes = (
        "--nodes",
        ",".join([cluster.peers[successor], *cluster.peers[:successor], *cluster.peers[successor + 1 :]]),
    )
    done = kvraft("transfer", str(successor), "--timeout", "60", *nodes)
    assert done.returncode == 0
    assert done.stdout.endswith(f"hands over to node {successor}\n")
    assert cluster.leader() == successor
    for number in cluster.followers():
        cluster.stop(number, graceful=False)
    done = kvraft("status", *nodes)
    assert done.returncode == 1
    assert done.stdout.count("does not answer") == 2


@pytest.mark.slow
def test_commands_that_cannot_be_done(unused_address):
    nobody = unused_address()
    done = kvraft("get", "a", "--nodes", nobody, "--timeout", "0.5")
    assert done.returncode == 1
    assert done.stderr.startswith(f"kvraft: no answer in time: {nobody}")
    for arguments, text in (
        (("get", "a", "--nodes", "nonsense"), "'nonsense' is no address"),
        (("serve", "--id", "0", "--peers", "a:1", "--data", "x", "--election", "1"), "write SHORTEST-LONGEST"),
        (("serve", "--id", "0", "--peers", "a:1", "--data", "x", "--dial", "1"), "write ID=host:port"),
        (("serve", "--id", "0", "--peers", "a:1", "--data", "x", "--tls-cert", "y"), "needs both"),
    ):
        done = kvraft(*arguments)
        assert done.returncode == 2
        assert text in done.stderr


@pytest.mark.slow
def test_ctrl_c_ends_a_watch_in_order(local):
    cluster = local(1)
    with cluster.client() as client:
        client.put("a", "1", 0)
    command = [sys.executable, "-m", "kvraft", "watch", "a", "--nodes", cluster.peers[0]]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=environment(), cwd=ROOT
    ) as watch:
        assert watch.stdout is not None
        assert watch.stdout.readline() == "a = 1 (version 1)\n"
        watch.send_signal(signal.SIGINT)
        assert watch.communicate(timeout=60) == ("", "")
        assert watch.returncode == 130


INTERRUPTED = """
import random, signal, sys
from kvraft.service import Client, Unavailable

def wait_for_change():
    next(client.watch("a"))

def get():
    client.get("a")

random.seed(1)
with Client(sys.argv[1:]) as client:
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    for wait in 150 * [wait_for_change, get]:
        try:
            signal.setitimer(signal.ITIMER_REAL, random.uniform(1e-6, 6e-4))
            wait()
        except KeyboardInterrupt:
            pass
    try:
        client.get("a", timeout=0.1)
    except Unavailable:
        print("the client still works")
"""


@pytest.mark.slow
@pytest.mark.skipif(os.name != "posix", reason="signals")
def test_ctrl_c_ends_a_wait_at_whatever_moment_it_comes(unused_address):
    command = [sys.executable, "-W", "always", "-c", INTERRUPTED, unused_address()]
    done = subprocess.run(command, capture_output=True, text=True, env=environment(), cwd=ROOT, check=False)
    assert (done.returncode, done.stdout, done.stderr) == (0, "the client still works\n", "")


@pytest.mark.slow
def test_sigterm_ends_a_node_in_order(processes):
    cluster = processes(3)
    with Client(cluster.peers) as client:
        client.put("a", "1", 0, timeout=30)
        leader = cluster.leader(client)
        cluster.processes[leader].send_signal(signal.SIGTERM)
        assert cluster.processes[leader].wait(60) == 0
        assert "has stopped" in cluster.log(leader)
        assert "Traceback" not in cluster.log(leader)
        put_and_check(client, [node for node in cluster.peers if node != cluster.peers[leader]], "2", 1)


@pytest.mark.smoke("kvraft cluster", "kvraft serve")
@pytest.mark.skipif(os.name != "posix", reason="signals")
def test_a_cluster_in_one_command(tmp_path, patient_clients):
    command = [sys.executable, "-m", "kvraft", "cluster", "--nodes", "3", "--data", str(tmp_path / "data")]
    process = subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment(), cwd=ROOT
    )
    try:
        nodes = process.stdout.readline().strip().removeprefix("export KVRAFT_NODES=").split(",")
        assert len([path for path in (tmp_path / "data").glob("node-*") if path.is_dir()]) == 3, "from the beginning"
        with Client(nodes) as client:
            client.get("a", timeout=60)  # waits for the first election
            put_and_check(client, nodes, "1", 0)
        assert len(processes_of(tmp_path)) == 4
        lines = []
        while not any("leader" in line for line in lines):
            lines.append(process.stdout.readline())
        process.send_signal(signal.SIGINT)
        assert process.wait(60) == 0
    finally:
        process.kill()
        process.wait()
        process.stdout.close()
    assert not processes_of(tmp_path), "its nodes have ended with it"
    done = kvraft("cluster", "--nodes", "5", "--data", str(tmp_path / "data"))
    assert done.returncode == 2
    assert "holds a cluster of 3 nodes, not of 5" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("is_exported", [True, False], ids=["exported", "options"])
def test_a_cluster_in_one_command_uses_the_token_and_certificates(tmp_path, monkeypatch, is_exported):
    (tmp_path / "token").write_text("secret\n")
    authority = make_authority(tmp_path)
    certificate, key = make_certificate(authority, "node")
    files = {"token-file": tmp_path / "token", "tls-ca": authority, "tls-cert": certificate, "tls-key": key}
    options = []
    for name, path in files.items():
        if is_exported:
            monkeypatch.setenv(f"KVRAFT_{name.upper().replace('-', '_')}", str(path))
        else:
            options += [f"--{name}", str(path)]
    done = kvraft("cluster", "--nodes", "1", "--seconds", "0", *options)
    assert done.returncode == 0, done.stderr
    assert "leader" in done.stdout


@pytest.mark.slow
def test_a_cluster_that_is_told_to_end_as_it_begins_leaves_no_node(tmp_path):
    command = [sys.executable, "-m", "kvraft", "cluster", "--nodes", "5", "--data", str(tmp_path / "data")]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, env=environment(), cwd=ROOT) as process:
        eventually((tmp_path / "data" / "node-0.log").exists, 30)
        process.terminate()
        assert process.wait(60) == 0
    assert processes_of(tmp_path) == []


@pytest.mark.slow
def test_a_cluster_that_is_killed_leaves_no_node_either(tmp_path):
    command = [sys.executable, "-m", "kvraft", "cluster", "--nodes", "3", "--data", str(tmp_path / "data")]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, env=environment(), cwd=ROOT) as process:
        eventually(lambda: len(processes_of(tmp_path)) == 4, 30)
        process.kill()
    eventually(lambda: not processes_of(tmp_path), 30)


@pytest.mark.slow
@pytest.mark.parametrize("command", ["serve", "init", "cluster", "get", "put", "watch", "status", "transfer"])
def test_help_says_what_a_command_does(command):
    result = kvraft(command, "--help")
    assert result.returncode == 0
    assert len(result.stdout) > 200


def test_help_lists_every_command_and_a_misspelt_one_is_refused():
    listed = kvraft("--help").stdout
    assert all(f" {name} " in listed for name in ("serve", "member", "backup", "restore", "bench", "scenario"))
    assert kvraft("sevre").returncode == 2


@pytest.mark.slow
def test_a_node_imports_nothing_that_only_other_commands_need():
    program = "import sys, kvraft.service.cli; kvraft.service.cli.make_app('serve'); print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, cwd=ROOT, check=True)
    assert not {"rich", "tester", "kvraft.service.bench", "kvraft.load", "kvraft.service.scenarios"} & set(
        done.stdout.split()
    )


@pytest.mark.slow
def test_a_node_paused_for_long_comes_back(processes):
    cluster = processes(3)
    with Client(cluster.peers) as client:
        client.put("a", "1", 0, timeout=30)
        leader = cluster.leader(client)
        cluster.processes[leader].send_signal(signal.SIGSTOP)
        assert client.put("a", "2", 1, timeout=60) in (Err.OK, Err.MAYBE)
        cluster.processes[leader].send_signal(signal.SIGCONT)
        node = cluster.peers[leader]
        eventually(lambda: client.status(node, timeout=30).role == "follower")
        put_and_check(client, cluster.peers, "3", 2)
        eventually(lambda: (seen := client.status(node, timeout=30)).applied_index == seen.commit_index)
