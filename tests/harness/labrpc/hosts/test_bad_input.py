"""Bad input and hostile servers: each gives one clear error with server, file and line, and leaves nothing behind."""

from __future__ import annotations

import os
import signal

import pytest

from labrpc.base.code_rules import (
    NO_MISUSE,
    NO_SPIN,
    PROCESS_WORKS,
    STARTS,
    THREADS_SURVIVE,
)
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault, UsageError
from tester.clusters.run import Options, parse_seed
from tests.harness.conftest import REACH, header_line
from tests.harness.labrpc.hosts.long_spin import SPIN
from tests.harness.labrpc.hosts.server_processes import is_running, wait_until_gone
from tests.harness.verdicts import assert_breaks, golden

BASE = """
class Server:
    def __init__(self, ends, me, persister):
        self.ends, self.me, self.persister = ends, me, persister

    @rpc
    def ping(self, args: Ping) -> Pong:
        return Pong(args.number)

"""


def error_of(lab, world: str, snippet: str, *, call: str = "go", step_wall_limit_s: float = 20.0) -> CodeFault:
    """The CodeFault that ends a run in which the test calls `call` on server 0."""
    cluster = lab(snippet, world=world, step_wall_limit_s=step_wall_limit_s)
    with pytest.raises(CodeFault) as caught:
        cluster.server(0).call(call)
        cluster.sleep(5)
    cluster.close()
    return caught.value


def line_of(snippet: str, text: str) -> str:
    lines = snippet.lstrip("\n").splitlines()
    return f"raft/__init__.py:{header_line(1 + next(n for n, line in enumerate(lines) if text in line))}"


CALLS = {
    "a lock in a message": (
        '    def go(self): self.ends[1].call("Server.ping", Ping(threading.Lock()))\n',
        "call of Server.ping: cannot encode Ping.number: a Lock belongs to its host; send plain data",
    ),
    "a lambda in a message": (
        '    def go(self): self.ends[1].call("Server.ping", Ping(lambda: 1))\n',
        "by its name; define it at the top of a module",
    ),
    "a forgotten @rpc": (
        '    def go(self): self.ends[1].call("Server.go", 1)\n',
        "Server.go is not an RPC handler; put @rpc",
    ),
    "unknown service": (
        '    def go(self): self.ends[1].call("Raft.ping", Ping(1))\n',
        "server 1 refused Raft.ping from server 0: it has no service Raft; it has Server",
    ),
    "a method without its service": (
        '    def go(self): self.ends[1].call("ping", Ping(1))\n',
        'refused ping from server 0: the name of a handler begins with its service, so call "Server.ping"',
    ),
    "unknown method": (
        '    def go(self): self.ends[1].call("Server.pong", Ping(1))\n',
        "server 1 refused Server.pong from server 0: it has no method Server.pong; it has Server.ping",
    ),
    "wrong argument type": (
        '    def go(self): self.ends[1].call("Server.ping", Pong(1))\n',
        "server 1 refused Server.ping from server 0: Server.ping takes Ping, not Pong",
    ),
    "a save that is no bytes": (
        '    def go(self): self.persister.save({"term": 1})\n',
        "raft_state must be bytes, not dict; use labrpc.encode",
    ),
    "open": ('    def go(self): open("/tmp/x")\n', "only the files that it has written"),
    "a late import": ("    def go(self): import subprocess\n", "server code may not import subprocess"),
}


@pytest.mark.parametrize("name", CALLS)
def test_misuse_names_server_file_and_line(lab, world, name):
    method, expected = CALLS[name]
    error = error_of(lab, world, BASE + method)
    verdict = Verdict.of(error)
    assert verdict.breaks(NO_MISUSE, THREADS_SURVIVE)
    assert (verdict.hosts, verdict.place) == (("0",), line_of(BASE + method, "def go"))
    assert expected in str(error)


def test_a_misuse_that_is_swallowed_still_fails_the_test(lab, world):
    method = """
    def go(self):
        try:
            self.ends[1].call("Server.ping", Pong(1))  # here
        except BaseException:
            pass
"""
    error = error_of(lab, world, BASE + method)
    assert "Server.ping takes Ping, not Pong" in str(error)
    assert_breaks(Verdict.of(error), NO_MISUSE, 0, place=line_of(BASE + method, "# here"))


BOOTS = {
    "handler with two arguments": (
        "class Server:\n    def __init__(self, *a): pass\n    @rpc\n    def ping(self, a: Ping, b: Ping) -> Pong: pass",
        "handler Server.ping takes 2 arguments",
    ),
    "socket": ("import socket; socket.socket\n", "server code may not import socket"),
    "labrpc's inside": ("import labrpc.virtual.host; labrpc\n", "server code may not import labrpc.virtual.host"),
    "a real disk": ("from labrpc import DiskPersister\n", "labrpc.DiskPersister is not for code on a host"),
    "a third party": ("import numpy; numpy.array\n", "server code may not import numpy"),
    "a module that is not there": ("import raft.nothing\n", "No module named 'raft.nothing'"),
    "a syntax error": ("class Server:\n    def\n", "SyntaxError"),
    "an import that raises": ("1 / 0\n", "ZeroDivisionError"),
}


@pytest.mark.parametrize("name", BOOTS)
def test_code_that_does_not_start_names_server_file_and_line(lab, world, name):
    snippet, expected = BOOTS[name]
    cluster = lab(snippet, world=world)
    with pytest.raises(CodeFault) as caught:
        cluster.sleep(1)
    verdict = Verdict.of(caught.value)
    assert_breaks(verdict, STARTS, 0)
    is_import_error = verdict.facts["type"] in ("ImportError", "ModuleNotFoundError", "SyntaxError")
    assert verdict.facts.get("is_import_error", False) is is_import_error
    assert expected in str(caught.value)
    assert "raft/__init__.py:" in str(caught.value)


def test_a_handler_that_raises_names_server_handler_file_and_line(lab, world):
    snippet = BASE.replace("return Pong(args.number)", "return Pong(args.number / 0)") + (
        '    def go(self): self.ends[1].call("Server.ping", Ping(1))\n'
    )
    error = error_of(lab, world, snippet)
    place = line_of(snippet, "/ 0")
    assert_breaks(Verdict.of(error), THREADS_SURVIVE, 1, thread="Server.ping", type="ZeroDivisionError", place=place)


@pytest.mark.slow
def test_a_handler_that_returns_the_wrong_type_is_named(lab, world):
    snippet = BASE.replace("return Pong(args.number)", "pass") + (
        '    def go(self): self.ends[1].call("Server.ping", Ping(1))\n'
    )
    error = error_of(lab, world, snippet)
    assert_breaks(Verdict.of(error), NO_MISUSE, 1)
    golden(str(error))


@pytest.mark.slow
def test_a_server_that_prints_without_end_is_stopped(lab, world):
    error = error_of(lab, world, BASE + '    def go(self):\n        while True: print("x" * 1000)\n')
    place = line_of(BASE + "    def go(self):\n        while True: print()", "while True")
    assert_breaks(Verdict.of(error), NO_SPIN, 0, place=place)
    golden(str(error))


def test_a_handler_cannot_swallow_ctrl_c(lab):
    cluster = lab(
        BASE
        + """
    def go(self):
        while True:
            try:
                self.me += 1
            except BaseException:
                pass
"""
    )
    cluster.spawn(lambda: cluster.server(0).call("go"))
    cluster.spawn(lambda: cluster.coordinator.interrupt(KeyboardInterrupt()))
    with pytest.raises(KeyboardInterrupt):
        cluster.sleep(5)


# ------------------------------------------------------------------ child processes


def children_of(cluster) -> list[int]:
    return [node.machine.pid for node in cluster.coordinator._nodes.values()]


HOSTILE = {
    # Python's own objects lead to everything in the process. A child must survive whatever a submission does with them.
    "exits": ("real('posix')._exit(7)", "its process died (exit status 7)"),
    "is killed": ("real('posix').kill(real('posix').getpid(), 9)", "its process died (killed by SIGKILL)"),
    "crashes in C": ("real('posix').kill(real('posix').getpid(), 11)", "its process died (killed by SIGSEGV)"),
    "writes garbage": (
        "[real('posix').write(fd, b'\\x00\\x00\\x00\\x03abc') for fd in sockets()]",
        "an invalid frame",
    ),
    "claims a huge frame": (
        "[real('posix').write(fd, b'\\xff\\xff\\xff\\xff') for fd in sockets()]",
        "a frame of 4294967295 bytes",
    ),
    "closes its connection": (
        "[each.shutdown(1) for each in real('gc').get_objects() if type(each).__name__ == 'socket']; "
        "real('time').sleep(60)",
        "its process closed its connection to the test but did not end",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", HOSTILE)
def test_a_child_process_that_fails_is_named_and_leaves_nothing_behind(lab, name):
    statement, expected = HOSTILE[name]
    cluster = lab(REACH + BASE + f"    def go(self): {statement}\n", world="processes")
    pids = children_of(cluster)
    with pytest.raises(CodeFault) as caught:
        cluster.server(0).call("go")
        cluster.sleep(1)
    cluster.close()
    assert_breaks(Verdict.of(caught.value), PROCESS_WORKS, 0)
    assert expected in str(caught.value)
    wait_until_gone(pids)


@pytest.mark.slow
def test_a_child_that_hangs_in_c_code_is_named_with_its_line(lab):
    snippet = "import re\n" + BASE + '    def go(self): re.match("(a+)+$", "a" * 50 + "b")\n'
    cluster = lab(snippet, world="processes", step_wall_limit_s=3.0)
    pids = children_of(cluster)
    with pytest.raises(CodeFault) as caught:
        cluster.server(0).call("go")
    cluster.close()
    assert_breaks(Verdict.of(caught.value), PROCESS_WORKS, 0, place=line_of(snippet, "re.match"))
    golden(str(caught.value))
    wait_until_gone(pids)


@pytest.mark.slow
def test_a_failed_run_leaves_the_next_one_unharmed(lab):
    broken = lab(REACH + BASE + "    def go(self): real('posix')._exit(7)\n", world="processes")
    with pytest.raises(CodeFault):
        broken.server(0).call("go")
    healthy = lab(BASE + "    def go(self): return 1\n", world="processes")
    assert healthy.server(0).call("go") == 1


@pytest.mark.slow
def test_children_end_when_the_judge_is_killed(tmp_path):
    import subprocess
    import sys
    import time

    script = (
        "import sys, time\n"
        "from tester.clusters.run import Run, Options\n"
        "from tester.clusters.raft_cluster import RaftCluster\n"
        "cluster = RaftCluster(Run(1, Options(servers='processes')), 3)\n"
        "print(*[node.machine.pid for node in cluster.coordinator._nodes.values()], flush=True)\n"
        "time.sleep(600)\n"
    )
    judge = subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE, text=True)
    assert judge.stdout is not None
    pids = [int(word) for word in judge.stdout.readline().split()]
    assert len(pids) == 3
    assert all(is_running(pid) for pid in pids)
    os.kill(judge.pid, signal.SIGKILL)
    judge.wait()
    judge.stdout.close()
    time.sleep(0.05)
    wait_until_gone(pids)


# ------------------------------------------------------------------ options


@pytest.mark.parametrize("text", ["x", "", "1.5", "-1", "0xg"])
def test_a_seed_that_is_no_number_is_refused(text):
    with pytest.raises(UsageError, match="--seed"):
        parse_seed(text)


@pytest.mark.parametrize(("text", "seed"), [("0", 0), ("12", 12), ("0x1F", 31)])
def test_seeds_are_decimal_or_hexadecimal(text, seed):
    assert parse_seed(text) == seed


def test_a_solution_that_is_nowhere_is_refused(tmp_path):
    with pytest.raises(UsageError, match="is not a folder"):
        Options(solution=tmp_path / "nowhere")


def test_a_solution_without_packages_is_refused(tmp_path):
    with pytest.raises(UsageError, match="none of the packages raft/, kvraft/"):
        Options(solution=tmp_path).bundle()


@pytest.mark.parametrize("where", ["start", "handler", "control"])
def test_sys_exit_is_reported_with_its_line(lab, world, where):
    exits = "sys.exit(3)"
    snippet = f"""
import sys
class Server:
    def __init__(self, ends, me, persister):
        self.ends = ends
        {exits if where == "start" else "pass"}
    @rpc
    def ping(self, args: Ping) -> Pong:
        {exits if where == "handler" else "return Pong(1)"}
    def go(self):
        {exits if where == "control" else 'self.ends[1].call("Server.ping", Ping(1))'}
"""
    error = error_of(lab, world, snippet)
    assert "SystemExit: 3" in str(error)
    assert (Verdict.of(error).facts["type"], Verdict.of(error).place) == ("SystemExit", line_of(snippet, exits))


@pytest.mark.slow
def test_a_module_that_spins_while_it_is_imported_is_reported(lab, world):
    cluster = lab(REACH + SPIN + "class Server: pass\n", world=world)
    with pytest.raises(CodeFault) as caught:
        cluster.sleep(10)
    assert_breaks(Verdict.of(caught.value), NO_SPIN, in_constructor=True)
