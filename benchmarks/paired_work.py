"""The work that `against_commit.py` has two trees do: `paired_work.py WORK FOLDER SEED` prints [CPU seconds, result].

This file is the same for both. The lab that it imports is that of the tree in PYTHONPATH.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import importlib
import inspect
import io
import json
import os
import re
import runpy
import sqlite3
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest
from tester.histories import jepsen
from tester.histories.any_history import read_any
from tester.mapreduce_cluster import MapReduceCluster
from tester.raft_cluster import RaftCluster
from tester.service_cluster import KVCluster, ReplicatedKVCluster, RSMCluster
from tester.shard_cluster import ShardCluster

import labrpc
from benchmarks.__main__ import rpc_seconds
from raft import LogEntry
from tester.porcupine import check_operations
from tester.run import Options, Run

JepsenOptions = getattr(jepsen, "JepsenOptions", None) or jepsen.Reading  # as older commits call it

TESTS = Path(__file__).parent.parent / "tests" / "harness" / "tester"
CLUSTERS = {
    "mapreduce_cluster": MapReduceCluster,
    "raft_cluster": RaftCluster,
    "kv_cluster": KVCluster,
    "rsm_cluster": RSMCluster,
    "replicated_kv_cluster": ReplicatedKVCluster,
    "shard_cluster": ShardCluster,
}
"""Those of version 0.1.0, which has no table of them."""
with contextlib.suppress(ModuleNotFoundError):
    CLUSTERS = {name: kind.cls for name, kind in importlib.import_module("tester.cluster_table").CLUSTERS.items()}
GRADED = ("test_re_election", "test_fail_agree", "test_figure8", "test_snapshot_install")
"""A test of each of 2A to 2D."""

Measured = tuple[float, Any]


def _timed(work: Callable[[], Any], times: int = 1) -> Measured:
    began = time.process_time()
    results = [work() for _ in range(times)]
    return time.process_time() - began, results[-1]


def _earlier_tests(folder: Path, files: str) -> Iterator[tuple[str, list[str]]]:
    """Yields the name of each file of graded tests in the earlier tree, with the names of its tests."""
    for path in sorted((folder / "old" / "tests" / "labs").glob(files)):
        yield path.name, re.findall(r"^def (test_\w+)", path.read_text("utf-8"), re.MULTILINE)


def _run_tests(folder: Path, files: str, options: Options) -> int:
    """Runs the graded tests that the earlier tree has, as this tree has them."""
    modules = ((runpy.run_path(f"tests/labs/{file}"), names) for file, names in _earlier_tests(folder, files))
    tests = [module[name] for module, names in modules for name in names]
    for test in tests:
        with contextlib.closing(Run(1, options)) as run, contextlib.suppress(pytest.skip.Exception):
            wanted = inspect.signature(test).parameters
            test(*(run if name == "lab_run" else functools.partial(CLUSTERS[name], run) for name in wanted))
    return len(tests)


def reference(folder: Path) -> Measured:
    """All graded tests on the reference under pytest, one seed."""
    tests = [f"tests/labs/{file}::{name}" for file, names in _earlier_tests(folder, "test_*.py") for name in names]
    command = [sys.executable, "-m", "pytest", "-q", "-n0", f"--seed={sys.argv[3]}", "-pno:cacheprovider", *tests]
    subprocess.run([*command, "--collect-only"], check=True, capture_output=True)  # pytest compiles the tests only once
    began = os.times()
    done = subprocess.run(command, check=False, stdout=subprocess.PIPE, text=True)
    ended = os.times()
    if done.returncode:
        raise SystemExit(done.stdout)
    seconds = ended.children_user + ended.children_system - began.children_user - began.children_system
    return seconds, re.findall(r"\d+ (?:passed|skipped)", done.stdout.splitlines()[-1])


def thread_a_call(folder: Path) -> Measured:
    """2A to 2D on a Raft with a thread a call."""
    options = Options(solution=folder / "class" / "a-thread-a-call")
    return _timed(lambda: _run_tests(folder, "test_2*.py", options))


def rpc(folder: Path) -> Measured:
    """No-op RPCs."""
    return _timed(lambda: rpc_seconds("threads"), 5)[0], None


def encoding(folder: Path) -> Measured:
    """Encoding 300 log entries with a message in each, 1,000 times."""
    put = labrpc.message(dataclasses.make_dataclass("Put", ["key", "value", "version"]))
    entries = [LogEntry(1, put("key", f"value {number}", number)) for number in range(300)]
    seconds, data = _timed(lambda: labrpc.encode(entries), 1000)
    return seconds, labrpc.decode(data) == entries


def _generated(kind: str, **options: Any) -> tuple[Any, Any]:
    generator = runpy.run_path(str(TESTS / "porcupine" / "generated_histories.py"))
    return generator["MODELS"][kind](), generator["simulate"](kind, seed=1, **options)


def _reading(form: str) -> Measured:
    forms = runpy.run_path(str(TESTS / "judge" / "histories" / "written_forms.py"))
    data = forms["written"](form, forms["events_of"](_generated("cas", operations=290, values=5)[1]))
    reading = JepsenOptions(failed_cas_compared=True)
    return _timed(lambda: len(jepsen.understand(read_any(io.BytesIO(data)), "cas-register", reading).operations), 100)


def reading_edn(folder: Path) -> Measured:
    """Reading a history of 28 kB in EDN, 100 times."""
    return _reading("a vector after a comment")


def reading_log(folder: Path) -> Measured:
    """Reading the same history from Jepsen's log, 100 times."""
    return _reading("log of 2014")


def _checking(kind: str, times: int, **options: Any) -> Measured:
    model, history = _generated(kind, operations=100_000, **options)
    return _timed(lambda: check_operations(model, history, timeout=600).value, times)


def checking_kv(folder: Path) -> Measured:
    """Checking 100,000 operations on a versioned key, 20 times."""
    return _checking("kv", 20, clients=15)


def checking_register(folder: Path) -> Measured:
    """Checking 100,000 operations on a register with 5 values, 3 times."""
    return _checking("cas", 3, values=5)


def writes(folder: Path) -> Measured:
    """wall time of 10,000 puts: 3 nodes, 50 clients"""
    with TemporaryDirectory() as out:
        command = [sys.executable, "-m", "kvraft", "bench", "--nodes=3", "--clients=50", "--seconds=30"]
        subprocess.run([*command, f"--json={out}/result"], check=True, capture_output=True)
        series = json.loads(Path(out, "result").read_bytes())["series"]
    # One tree starts sooner, and the other has the CPU alone at its end. So only the middle seconds count.
    middle = [each["done"] for each in series if 8 <= each["second"] < 22]
    return 10_000 * len(middle) / sum(middle), None


def grading(folder: Path) -> Measured:
    """Grading six Rafts, of which one spins and one votes twice: a test of each of 2A to 2D, 20 seeds."""
    from tester.grade import course_rules

    from tester.cli import app

    of_part = course_rules.graded_here
    course_rules.graded_here = lambda part: [test for test in of_part(part) if test.name in GRADED]
    with TemporaryDirectory() as out:
        options = ["--parts=2A,2B,2C,2D", "--runs=20", "--hidden-seed=the same for both", "-n1", f"--out={out}"]
        app(["grade", str(folder / "class"), *options], standalone_mode=False)
        with contextlib.closing(sqlite3.connect(Path(out, "grades.sqlite"))) as stored:
            query = "SELECT name, sum(cpu_s) FROM outcomes JOIN submissions USING (digest, part) GROUP BY name"
            seconds = dict(stored.execute(query))
        print(f"CPU seconds in {Path.cwd()}: {seconds}", file=sys.stderr)
        results = json.loads(Path(out, "class.json").read_bytes())["submissions"]
    return sum(seconds.values()), {name: [test["score"] for test in each["tests"]] for name, each in results.items()}


WORKS = {
    work.__name__: work
    for work in (
        reference,
        thread_a_call,
        rpc,
        encoding,
        reading_edn,
        reading_log,
        checking_kv,
        checking_register,
        writes,
        grading,
    )
}

if __name__ == "__main__":
    print(json.dumps(WORKS[sys.argv[1]](Path(sys.argv[2]))))
