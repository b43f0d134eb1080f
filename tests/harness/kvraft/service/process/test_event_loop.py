"""The event loop and the gRPC settings of the service's processes."""

from __future__ import annotations

import subprocess
import sys

import pytest

from kvraft.service.grpc_environment import grpc_environment
from tests.harness.kvraft.conftest import environment

pytestmark = pytest.mark.slow

SERVES = """
import grpc.aio
from kvraft.service.process.event_loop import run

async def main():
    server = grpc.aio.server()
    server.add_insecure_port("127.0.0.1:0")
    await server.start()
    await server.stop(0)
    print("served")

run(main())
"""


def test_grpc_knows_all_that_it_is_told():
    variables = {**grpc_environment(), "GRPC_VERBOSITY": "ERROR"}
    done = subprocess.run([sys.executable, "-c", SERVES], capture_output=True, text=True, check=True, env=variables)
    assert (done.stdout, done.stderr) == ("served\n", ""), "a newer gRPC names its experiments differently"


LOSES_ITS_NODE = """
import asyncio, os, sys
from kvraft.service import Client
from tests.harness.kvraft.service.client.pretender import pretender
from tests.harness.waiting import eventually

asked = []
with pretender(lambda _: asked.append(1) or asyncio.Event().wait()) as node:
    client = Client([node], timeout=60)
    client.get_later("a")
    eventually(lambda: asked)
    stream = eventually(lambda: client._client._dispatcher._stream)
eventually(lambda: stream.is_over)
client.close()
print(os.environ.get("GRPC_VERBOSITY"))
"""


@pytest.mark.weekly
@pytest.mark.parametrize("verbosity", [None, "INFO"])
def test_grpc_prints_its_notes_only_for_a_program_that_asks_for_them(verbosity):
    variables = environment() | ({"GRPC_VERBOSITY": verbosity} if verbosity else {})

    done = subprocess.run([sys.executable, "-c", LOSES_ITS_NODE], capture_output=True, text=True, env=variables)

    assert (done.stdout, bool(done.stderr)) == (f"{verbosity}\n", bool(verbosity)), done.stderr
