"""`kvraft bench`: its output, its files and its errors."""

from __future__ import annotations

import contextlib
import importlib
import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest import mock

import pytest

from kvraft.load import Load, Recorded, Result, Second
from kvraft.service.bench.report import _remarks
from tests.harness.kvraft.conftest import ROOT, environment, kvraft, kvraft_process, processes_of
from tests.harness.waiting import eventually

QUICK = ("--clients", "4", "--seconds", "0.5", "--warm-up", "0.2")

OPEN_LOOP = ("--rate", "100")
"""An open loop makes up for a stall. A closed loop counts nothing if a stall lasts from its warm-up to its end."""


def bench(cluster, *arguments, loop=OPEN_LOOP):
    return kvraft("bench", "--nodes-at", ",".join(cluster.peers), *QUICK, *loop, *arguments)


@pytest.mark.smoke("kvraft bench")
def test_a_load_on_a_cluster_that_runs_and_its_comparison(quick_disks, steady_clock, local, tmp_path):
    cluster = local()
    cluster.leader()
    old, new = tmp_path / "old.json", tmp_path / "new.json"
    done = bench(cluster, "--json", str(old), "--warm-up", "0", loop=())  # so the first puts count
    assert done.returncode == 0, done.stderr
    assert "op/s" in done.stderr
    for words in ("p99.9 ms", "put, corrected", "closed loop, 4 clients over 4 connections", "percentiles to 0.4%"):
        assert words in done.stdout
    written = json.loads(old.read_text())
    assert written["kinds"]["put"]["outcomes"]["OK"] > 0
    assert {"cores", "kernel", "python", "load_average"} <= set(written["facts"]["machine"])
    done = bench(cluster, "--json", str(new), "--read-share", "0.5")
    assert done.returncode == 0, done.stderr
    assert "warm-up" in done.stderr
    assert "open loop, 100 op/s" in done.stdout
    done = kvraft("bench", "compare", str(old), str(new))
    assert done.returncode == 0, done.stderr
    for words in ("only in one", "ratio", "what differs:", "read_share: 0.0 -> 0.5", "rate: None -> 100.0"):
        assert words in done.stdout
    done = kvraft("bench", "compare", str(old), str(old))
    assert "1.00" in done.stdout
    assert "the same settings and the same machine" in done.stdout


@pytest.mark.parametrize("late", [0, 70])
def test_a_backlog_is_reported_even_if_all_operations_began_in_the_end(late):
    second = Second(second=0, began_at=0.0, done=30, errors=0, p50=0.0, p99=0.0, largest=0.0, late=late)
    result = Result(load=Load(rate=100), addresses=(), elapsed=1.0, kinds={}, series=(second,))

    remarks = "\n".join(_remarks(result))

    assert (f"up to {late} operations were waiting" in remarks) is bool(late)


GETS = (*QUICK, *OPEN_LOOP, "--read-share", "1")  # a put may wait for a busy disk longer than this load lasts


@pytest.mark.slow
def test_the_memory_of_its_own_node_is_measured(tmp_path):
    file = tmp_path / "result.json"
    done = kvraft("bench", "--nodes", "1", *GETS, "--warm-up", "0", "--json", str(file))
    assert done.returncode == 0, done.stderr
    facts = json.loads(file.read_text())["facts"]
    assert facts["cluster"]["memory_bytes"] > 0
    assert "cpu_an_operation" not in facts["cluster"], "the nodes' share is not known"


@pytest.mark.weekly
def test_a_cluster_of_its_own(tmp_path):
    file = tmp_path / "result.json"
    done = kvraft("bench", "--nodes", "3", *GETS, "--data", str(tmp_path / "data"), "--json", str(file), "--plain")
    assert done.returncode == 0, done.stderr
    facts = json.loads(file.read_text())["facts"]
    assert facts["fsync"]["p50"] > 0
    assert facts["cluster"]["nodes"] == 3
    assert facts["cluster"]["cpu_an_operation"] > 0
    done = kvraft("bench", "--nodes", "3", *QUICK, "--data", str(tmp_path / "data"))
    assert (done.returncode, done.stdout) == (2, "")
    assert "is not empty" in done.stderr


@contextlib.contextmanager
def under_way(tmp_path: Path, *arguments: str) -> Iterator[subprocess.Popen[str]]:
    """Runs `kvraft bench`, with the nodes' data in `tmp_path`, and waits until the nodes run."""
    # Under nohup, SIGHUP is ignored in the tests and in all processes that they start.
    program = "import signal, kvraft.__main__\nsignal.signal(signal.SIGHUP, signal.SIG_DFL)\nkvraft.__main__.main()"
    command = [sys.executable, "-c", program, "bench", *QUICK, *arguments, "--data", str(tmp_path / "data")]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True, env=environment(), cwd=ROOT) as process:
        assert process.stderr is not None
        process.stderr.readline()
        yield process


@pytest.mark.weekly
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP], ids=["told to end", "its terminal is gone"])
def test_a_signal_ends_it_with_what_there_was_and_leaves_no_node(tmp_path, number):
    with under_way(tmp_path, "--nodes", "1", "--seconds", "60") as bench:
        bench.send_signal(number)
        said, _ = bench.communicate(timeout=30)
    assert bench.returncode == 130
    assert "ended early" in said
    assert processes_of(tmp_path) == []


@pytest.mark.parametrize(
    "name", sorted(path.stem for path in (ROOT / "benchmarks").glob("[a-z]*.py") if path.stem != "pysyncobj_node")
)
def test_no_benchmark_lacks_what_it_imports(name, monkeypatch):
    monkeypatch.syspath_prepend(ROOT)
    importlib.import_module(f"benchmarks.{name}")


def test_the_leader_is_killed_once_there_is_load(monkeypatch, capsys):
    """The first kill must wait until clients have begun. Otherwise there would be no gap to measure."""
    monkeypatch.syspath_prepend(ROOT)
    service_load = importlib.import_module("benchmarks.service_load")
    cluster = mock.Mock(peers=["a:1"])

    def load(load: Load, peers: list[str], *, record: Any, on_second: Any) -> None:
        for second in range(2):
            silence = 0.7 if cluster.kill.called else 0.0
            for answer in (0.1, 0.2, 0.3):
                record(Recorded(0, "put", "a", ("", 0), "OK", 0.0, second + silence + answer))
            on_second(mock.Mock(second=second))

    monkeypatch.setattr(service_load, "run", load)
    monkeypatch.setattr(service_load, "leader_of", mock.AsyncMock(return_value=0))
    monkeypatch.setattr(service_load.time, "sleep", mock.Mock())
    service_load.failover(cluster, 3)
    assert cluster.kill.call_count == cluster.start.call_count == 3
    assert "worst 1500 ms of 3" in capsys.readouterr().out


@pytest.mark.weekly
def test_a_node_that_ended_meanwhile_is_told_of(tmp_path):
    """With fewer followers a write takes less work, so the figures are not those of the cluster that was asked for."""
    with under_way(tmp_path, "--nodes", "3", "--seconds", "1.5") as bench:
        [node] = processes_of(tmp_path / "data" / "node-2")
        os.kill(node, signal.SIGKILL)
        said, _ = bench.communicate(timeout=30)
    assert "node 2 has ended: " in said
    assert bench.returncode == 1


@pytest.mark.slow
def test_a_good_file_is_not_replaced_by_a_worse_one(quick_disks, local, tmp_path):
    cluster, file = local(), tmp_path / "[old].json"
    file.write_text("a thesis")
    assert (bench(cluster, "--json", str(file)).returncode, file.read_text()) == (2, "a thesis")
    file.write_text("")
    cluster.leader()
    assert bench(cluster, "--json", str(file)).returncode == 0
    good = file.read_bytes()
    down = cluster.followers()[0]
    cluster.stop(down)
    eventually(lambda: not any(node.transport.is_connected(down) for node, _ in cluster.running.values()))
    done = bench(cluster, "--json", str(file))
    assert f"node {down} did not answer; so the figures are not those of 3 nodes" in done.stdout
    assert file.read_bytes() == good
    compared = kvraft("bench", "compare", str(file), f"{file}.partial").stdout
    assert f"[old].json.partial: node {down} did not answer" in compared


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "code", "message"),
    [
        (("--seconds", "0"), 2, "seconds must be more than 0"),
        (("--read-share", "1.5"), 2, "read_share must be in 0..1"),
        (("--nodes-at", "nowhere"), 2, "'nowhere' is no address"),
        (("--nodes-at", "127.0.0.1:1", "--data", "x"), 2, "for a cluster that is started here"),
        (("--nodes", "1", "--nodes-at", "127.0.0.1:1"), 2, "--nodes starts a cluster, --nodes-at names a running one"),
        (("--json", "/nowhere/x.json"), 2, "/nowhere is not a directory, so x.json cannot be written there"),
        (("--nodes", "1", "--node-option=--batches=0"), 1, "node 0 has ended: kvraft: snapshot_bytes and batches"),
    ],
    ids=["seconds", "share", "address", "data", "both", "json", "node"],
)
def test_what_cannot_be_is_refused_in_one_line(arguments, code, message):
    done = kvraft("bench", *arguments)
    assert (done.returncode, done.stdout) == (code, "")
    assert message in done.stderr
    assert len(done.stderr.splitlines()) == 1


@pytest.mark.slow
def test_the_store_that_the_environment_names_is_left_alone(local, monkeypatch):
    cluster = local(1)
    monkeypatch.setenv("KVRAFT_NODES", cluster.peers[0])

    done = kvraft_process("bench", *QUICK, "--node-option=--batches=0")

    assert "has ended: kvraft: snapshot_bytes and batches" in done.stderr, "it has started nodes of its own"
    assert not len(cluster.node(0).store)


@pytest.mark.slow
def test_a_cluster_that_is_not_there_is_told_in_one_line(unused_address):
    nobody = unused_address()
    done = kvraft_process("bench", "--nodes-at", nobody)
    assert (done.returncode, done.stdout) == (1, "")
    assert f"no cluster there: {nobody} does not answer" in done.stderr
    assert len(done.stderr.splitlines()) == 1


@pytest.mark.slow
def test_a_bad_token(quick_disks, local, tmp_path):
    cluster = local(token="s3cret")
    cluster.leader()
    (tmp_path / "token").write_text("other")
    done = bench(cluster, "--token-file", str(tmp_path / "token"))
    assert (done.returncode, done.stderr) == (1, "kvraft: the token is not this cluster's\n")
    (tmp_path / "token").write_text("s3cret")
    assert bench(cluster, "--token-file", str(tmp_path / "token")).returncode == 0


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (None, "cannot read"),
        ("words", "is not JSON"),
        ("[1]", "holds no result"),
        ('{"format": "kvraft load", "version": 2}', "format version 2 (expected 1)"),
        ('{"format": "kvraft load", "version": 1}', "damaged"),
        ("[" * 100_000, "is not JSON"),
    ],
    ids=["missing", "text", "other", "version", "damaged", "nested"],
)
def test_files_that_hold_no_result_are_refused(tmp_path, text, message):
    file = tmp_path / "file.json"
    if text is not None:
        file.write_text(text)
    done = kvraft("bench", "compare", str(file), str(file))
    assert (done.returncode, done.stdout) == (2, "")
    assert message in done.stderr
    assert str(file) in done.stderr
