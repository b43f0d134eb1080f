"""Runs fitting parts of CPython's own tests of `socket`, `selectors` and `asyncio` on a host."""

import contextlib
import sys
from pathlib import Path

import pytest

from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Options, Run

HERE = Path(__file__).parent
pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the lists are for Linux")

SUITES = [
    ("test_socket", "GeneralModuleTests|TestExceptions|InheritanceTest|NonblockConstantTest|CreateServer.*"),
    ("test_socket", "Basic(TCP|UDP|SocketPair)Test2?|TCPCloserTest|NonBlockingTCPTests|(TCP|UDP)TimeoutTest"),
    ("test_socket", ".*FileObjectClassTestCase|NetworkConnection.*|BufferIOTest|ContextManagersTest"),
    ("test_socket", "(Sendmsg|Recvmsg|RecvmsgInto)(TCP|UDP)Test"),
    ("test_selectors", "(Default|Select|Poll|Epoll)SelectorTestCase"),
    *(
        (f"test_asyncio.test_{name}", ".*")
        for name in (
            "buffered_proto",
            "context",
            "events",
            "futures",
            "locks",
            "queues",
            "server",
            "sock_lowlevel",
            "streams",
            "taskgroups",
            "threads",
            "timeouts",
            "waitfor",
        )
    ),
]
"""(module, a pattern for its classes)"""

LEFT_OUT = {
    "it names hosts outside the cluster": "idna|host_resolution|getnameinfo|Getaddrinfo|sethostname",
    "no TLS": "ssl|tls",
    "no IPv6": "[iI][pP]v6|dual_?stack|flowinfo",
    "no network interfaces or locales": "InvalidInterface|localized_error",
    "no named pipes": "test_(read|write)_fifo",
    "no timeouts of the type Decimal": "testDefaultTimeout",
    "no named Unix sockets": "unix|test_socket_fileno$",
    "no signals, terminals or child processes": "signal|[iI]nterrupt|_pty|[sS]ubprocess|new_process|from_pipe_reader",
    "no limits of resources": "above_fd_setsize",
    "no ancillary data": "BadCmsg|ExcessCmsg",
    "no database of services": "GetServBy",
    "no limits of C's integers": "(backlog|Shutdown)_overflow|setsockopt_errors",
    "no warnings from Python's code in C": "dealloc_warn|complete_nesting|future_iter_throw",
    "it counts references": "CloseSocketDestroy|refcycles|test_socket_type",
    "it reads the name of a class in C": "name_closed_socketio",
    "it needs the main thread": "test_get_event_loop(_calls_set_event_loop|_returns_running_loop2)?$",
    "its mock of a loop spins in library code, which is not preempted": "FutureTests.test_wrap_future",
}
"""A reason -> a pattern for the cases that it applies to."""


@pytest.mark.parametrize(("module", "classes"), SUITES)
def test_cpython_cases_pass_on_a_host(monkeypatch, tmp_path, module, classes):
    monkeypatch.syspath_prepend(HERE)
    monkeypatch.chdir(tmp_path)
    with contextlib.closing(Run(1, Options())) as run:
        cluster = OwnCluster(run, "cpython_cases:Cases", 1, settings=ProjectSettings(HERE), time_limit=3600)
        arguments = f"test.{module}", classes, "|".join(LEFT_OUT.values())
        passed, skipped, left_out, failures = cluster.server(0).call("run", *arguments)
    print(f"{module}: {passed} passed, {skipped} skip themselves, {left_out} left out")
    if failures:
        pytest.fail("\n".join(failures), pytrace=False)
    assert passed
