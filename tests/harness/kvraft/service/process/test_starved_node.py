"""A node serves and exits although its standard error is blocked, or its clients want all of its descriptors."""

from __future__ import annotations

import contextlib
import os
import resource
import socket
import subprocess
import sys
from collections.abc import Iterator

import pytest

from kvraft.rpc import Err
from kvraft.service import Client
from kvraft.service.process.queued_stderr import MOST_MESSAGES
from tests.harness.kvraft.conftest import environment, found_store
from tests.harness.skips import NotApplicable
from tests.harness.waiting import eventually

pytestmark = pytest.mark.slow

PATIENCE = 60

SIGTERM_DURING_A_HUNG_FSYNC = """
import os, signal, time
def fsync(handle):
    os.kill(os.getpid(), signal.SIGTERM)
    time.sleep(600)
os.fsync = fsync
"""


@pytest.fixture
def full_pipe() -> Iterator[tuple[int, int]]:
    """The reading and the writing end of a pipe that is filled with newlines."""
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(writer, b"\n")
    os.set_blocking(writer, True)
    yield reader, writer
    os.close(reader)
    os.close(writer)


@pytest.fixture
def start(tmp_path, unused_address, patient_clients):
    """A function that runs `prelude` and then a single node. It returns the process, a client and the address."""
    with contextlib.ExitStack() as stack:

        def start_node(*options, prelude="", stderr, will_serve=True):
            address = unused_address()
            command = [
                sys.executable,
                "-c",
                f"{prelude}\nfrom kvraft.__main__ import main\nmain()",
                "serve",
                "--id",
                "0",
            ]
            command += ["--peers", address, "--data", str(tmp_path / "data"), *options]
            process = stack.enter_context(subprocess.Popen(command, stderr=stderr, env=environment()))
            stack.callback(process.kill)
            if will_serve:
                found_store(address)
            return process, stack.enter_context(Client([address], timeout=PATIENCE)), address

        yield start_node


def test_a_node_with_a_closed_stderr_serves_and_obeys_sigterm(start):
    process, client, _ = start(prelude="import os, sys; os.close(2); sys.stderr = sys.__stderr__ = None", stderr=None)

    assert client.put("k", "v", 0) is Err.OK
    process.terminate()

    assert process.wait(PATIENCE) == 0


def test_a_node_with_a_blocked_stderr_serves_and_obeys_sigterm(start, full_pipe):
    process, client, _ = start("--verbose", stderr=full_pipe[1])

    assert client.put("k", "v", 0) is Err.OK
    process.terminate()

    assert process.wait(PATIENCE) == 0


@pytest.mark.parametrize(
    ("options", "prelude", "code"),
    [
        (["--election", "1"], "", 2),
        (["--disk-timeout", "0.3"], SIGTERM_DURING_A_HUNG_FSYNC, 1),
        ([], "from kvraft.service.process import commands; commands.serve_as_process = None", 1),
    ],
    ids=["a wrong setting", "a hung disk", "a traceback"],
)
def test_a_node_with_a_blocked_stderr_exits_when_it_fails(start, full_pipe, options, prelude, code):
    process, _, _ = start(*options, prelude=prelude, stderr=full_pipe[1], will_serve=False)

    assert process.wait(PATIENCE) == code


FLOOD = """
import sys
from kvraft.service.process.queued_stderr import MOST_MESSAGES, queue_stderr
queue_stderr()
for number in range(2 * MOST_MESSAGES):
    print(number, file=sys.stderr)
print("all are sent", flush=True)
sys.stdin.read()
"""


def test_messages_wait_in_order_and_those_that_do_not_fit_are_counted(full_pipe):
    reader, writer = full_pipe
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": writer}
    with subprocess.Popen([sys.executable, "-c", FLOOD], env=environment(), **pipes) as process:
        process.stdout.readline()
        with open(reader, closefd=False) as stream:
            lines = (line for line in stream if line.strip())
            first, notice = next(lines), next(lines)
            dropped = int(notice.split()[2].replace(",", ""))
            numbers = [int(first), *(int(next(lines)) for _ in range(2 * MOST_MESSAGES - dropped - 1))]

    assert numbers[:MOST_MESSAGES] == list(range(MOST_MESSAGES))
    assert len(numbers) <= MOST_MESSAGES + 1


def test_connections_leave_a_node_the_descriptors_for_its_files(start, tmp_path, unused_port):
    metrics_port = unused_port()
    options = "--snapshot-bytes", "500", "--metrics-port", str(metrics_port)
    prelude = "import resource; resource.setrlimit(resource.RLIMIT_NOFILE, (150, 150))"
    with (tmp_path / "messages").open("w") as messages:
        process, client, address = start(*options, prelude=prelude, stderr=messages)
    client.put("first", "v", 0)
    host, _, port = address.rpartition(":")

    with contextlib.ExitStack() as stack:
        for _ in range(100):
            stack.enter_context(socket.create_connection(("127.0.0.1", metrics_port), PATIENCE))
        for _ in range(200):
            connection = stack.enter_context(socket.create_connection((host, int(port)), PATIENCE))
        with contextlib.suppress(ConnectionError):
            connection.recv(1)  # the node has now accepted or refused them all
        assert client.put("large", "v" * 1000, 0) is Err.OK
        eventually(lambda: list(tmp_path.glob("data/raft/snapshot-*[0-9]")))

    assert process.poll() is None
    assert "--max-connections is lowered from 2000 to 78" in (tmp_path / "messages").read_text()


@pytest.mark.skipif(sys.platform != "linux", reason=NotApplicable("only Linux changes the limits of another process"))
def test_a_node_without_any_descriptor_postpones_its_snapshot_and_stops_in_good_order(start, tmp_path):
    messages = tmp_path / "messages"
    with messages.open("w") as stderr:
        process, client, _ = start("--snapshot-bytes", "500", stderr=stderr)
    client.put("first", "v", 0)
    usual, hard = resource.prlimit(process.pid, resource.RLIMIT_NOFILE)

    resource.prlimit(process.pid, resource.RLIMIT_NOFILE, (3, hard))
    assert client.put("large", "v" * 1000, 0) is Err.OK
    eventually(lambda: "a snapshot is postponed" in messages.read_text())
    assert client.put("later", "v", 0) is Err.OK
    resource.prlimit(process.pid, resource.RLIMIT_NOFILE, (usual, hard))
    eventually(lambda: list(tmp_path.glob("data/raft/snapshot-*[0-9]")))
    resource.prlimit(process.pid, resource.RLIMIT_NOFILE, (3, hard))
    process.terminate()

    assert process.wait(PATIENCE) == 0
    assert "Traceback" not in messages.read_text()
