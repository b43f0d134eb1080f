"""A time limit and Ctrl-C end a run, whatever its program waits in or catches."""

from __future__ import annotations

import signal
import subprocess
import sys
import threading
import time

import pytest

from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Options, Run
from tester.engine import interrupts

pytestmark = pytest.mark.slow

PATIENCE_S = 20

WAITS = f"""
import itertools, queue, time

def wait():
    queue.Queue().get(timeout={PATIENCE_S})

def spin():
    end = time.monotonic() + {PATIENCE_S}
    while time.monotonic() < end:
        pass

def catch_all():
    for _ in range(5):
        try:
            wait()
        except BaseException:
            pass

def after(function):
    try:
        function(100)
    finally:
        catch_all()

def stay_in_c():
    sum(itertools.repeat(0))
"""

NODE = """
import sqlite3, threading, time
import real_waits

class Node:
    def do(self, name):
        getattr(real_waits, name)()

    def query(self):
        endless = "with recursive n(i) as (select 1 union all select i + 1 from n limit 1e9) select max(i) from n"
        sqlite3.connect("a.db").execute(endless)

    def linger(self):
        threading.Thread(target=real_waits.after, args=[time.sleep]).start()
        time.sleep(1)
"""

CASES = {
    "a real wait": ("threads", lambda cluster: cluster.server(0).do("wait")),
    "a loop": ("threads", lambda cluster: cluster.server(0).do("spin")),
    "all is caught": ("threads", lambda cluster: cluster.server(0).do("catch_all")),
    "a query": ("threads", lambda cluster: cluster.server(0).query()),
    "a crash": ("threads", lambda cluster: (cluster.server(0).linger(), cluster.crash(0), cluster.sleep(1))),
    "the test": ("threads", lambda cluster: time.sleep(PATIENCE_S)),
    "a process": ("processes", lambda cluster: cluster.server(0).do("catch_all")),
}


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    root = tmp_path_factory.mktemp("stuck")
    (root / "real_waits.py").write_text(WAITS)
    (root / "stuck_node.py").write_text(NODE)
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(root)
        yield root


@pytest.mark.parametrize("error", [interrupts.TookTooLong, KeyboardInterrupt])
@pytest.mark.parametrize("case", CASES)
def test_a_stuck_run_is_ended(case, error, root, monkeypatch):
    monkeypatch.setattr(interrupts, "_INSIST_S", 0.1)
    servers, get_stuck = CASES[case]
    run = Run(1, Options(servers=servers))
    number = signal.SIGINT if error is KeyboardInterrupt else signal.SIGPROF
    try:
        with pytest.raises(error), interrupts.deferred(run), interrupts.limits(cpu_s=600):
            cluster = OwnCluster(run, "stuck_node:Node", 1, settings=ProjectSettings(root, imports=("real_waits",)))
            cluster.sleep(1)
            began = time.monotonic()
            threading.Timer(0.1, signal.pthread_kill, [threading.get_ident(), number]).start()
            get_stuck(cluster)
    finally:
        run.discard()

    assert time.monotonic() - began < PATIENCE_S / 2


def test_pytest_exits_with_the_stack_if_no_handler_can_run(root):
    (root / "test_stuck.py").write_text(
        "import real_waits\nfrom tester.engine import interrupts\ninterrupts._EXIT_AFTER_S = 0.1\n"
        "def test_it(lab_run):\n    real_waits.stay_in_c()\n"
    )
    command = [sys.executable, "-m", "pytest", "-n0", "--timeout=2"]

    ended = subprocess.run(command, cwd=root, capture_output=True, text=True, timeout=60, check=False)

    assert ended.returncode == 1
    assert "in stay_in_c" in ended.stderr
