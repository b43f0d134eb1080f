"""Every call of a client ends by its deadline, with an answer or with an error that names the cause."""

from __future__ import annotations

import asyncio
import math
import queue
import subprocess
import sys
import threading
from types import SimpleNamespace

import pytest

from kvraft.service import AsyncClient, Client, Unavailable
from kvraft.service.client import connections
from kvraft.service.client.background_loop import background_loop
from labrpc.errors import UsageError
from tests.harness.kvraft.conftest import environment

PROGRAM = """
import asyncio, atexit, os, signal, sys
from kvraft.service import AsyncClient, Client

nodes = sys.argv[1:]

async def get():
    async with AsyncClient(nodes, timeout=60) as client:
        return await client.get("k")

def attempt(call):
    signal.alarm(90)
    try:
        print("answer", call(), flush=True)
    except Exception as error:
        print(type(error).__name__, error, flush=True)

def fork(call):
    if not os.fork():
        attempt(call)
        sys.exit()
    assert os.wait()[1] == 0
"""
USED = "client = Client(nodes, timeout=60); client.get('k')"
USED_ASYNC = """
async def create():
    client = AsyncClient(nodes, timeout=60)
    await client.get("k")
    return client

loop = asyncio.new_event_loop()
client = loop.run_until_complete(create())
"""
FORKED = "UsageError this process was forked"


def output_of(program, nodes, **variables):
    command = [sys.executable, "-c", PROGRAM + program, *nodes]
    done = subprocess.run(command, capture_output=True, text=True, env=environment() | variables, timeout=200)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    ("program", "printed"),
    [
        (f"{USED}; fork(lambda: Client(nodes))", FORKED),
        (f"{USED}; client.close(); fork(lambda: Client(nodes, timeout=60).get('k'))", "answer ('', 0"),
        (f"{USED}; fork(lambda: client.get('k'))", FORKED),
        (f"{USED}; fork(lambda: client.put_later('k', '', 0))", FORKED),
        (f"{USED}; fork(lambda: next(client.watch('k')))", FORKED),
        (f"{USED}; fork(lambda: asyncio.run(get()))", FORKED),
        *(
            (f"{USED_ASYNC}fork(lambda: asyncio.run({call})); loop.run_until_complete(client.close())", FORKED)
            for call in ("client.status(nodes[0])", "client.change_members()")
        ),
        (f"{USED}; fork(client.close); client.get('k')", "answer None"),
        ("Client(nodes); fork(lambda: Client(nodes, timeout=60).get('k'))", "answer ('', 0"),
        ("asyncio.run(get()); fork(lambda: asyncio.run(get()))", "answer ('', 0"),
        (f"atexit.register(attempt, lambda: client.get('k')); {USED}", "UsageError the clients' event loop has stop"),
        (f"atexit.register(attempt, lambda: client.close()); {USED}", "answer None"),
    ],
)
def test_a_call_after_a_fork_or_at_the_exit_ends(local, program, printed):
    output = output_of(program, local(1).peers)
    assert output.startswith(printed), output


@pytest.mark.slow
@pytest.mark.parametrize("fork_support", ["1", "0"], ids=["default", "without-fork-handlers"])
def test_children_are_answered_after_failed_and_closed_connections(local, unused_address, fork_support):
    program = "for _ in range(10): asyncio.run(get()); fork(lambda: asyncio.run(get()))"

    output = output_of(program, [unused_address(), *local(1).peers], GRPC_ENABLE_FORK_SUPPORT=fork_support)

    assert output.count("answer ('', 0") == 10, output


KEEPS = """
kept = []
def keep(call):
    try:
        call()
    except Exception as error:
        kept.append(error)
        print(type(error).__name__, flush=True)

async def give_up(node):
    async with AsyncClient([node]) as client:
        await asyncio.wait_for(client.change_members(), 0.2)

down = nodes.pop()
with Client([down], timeout=0.1) as client:
    keep(lambda: client.status(down, timeout=0.1))
    keep(lambda: client.get("k"))
    keep(lambda: client.change_members(remove=1))
    keep(lambda: next(client.watch("k", timeout=0.1)))
keep(lambda: asyncio.run(give_up(down)))
with Client(nodes, timeout=60) as client:
    keep(lambda: next(client.watch("")))
    keep(lambda: client.change_members(remove=7))
    keep(lambda: client.backup("/"))
    client.put("watched", "v", 0)
    unread = client.watch("watched")
    next(unread)
import kvraft.service.client.forks as forks
forks.LONGEST_WAIT_SECONDS = 30
fork(lambda: asyncio.run(get()))
"""


@pytest.mark.slow
def test_errors_and_watches_that_a_program_keeps_do_not_prevent_a_fork(local, unused_address):
    *errors, child = output_of(KEEPS, [*local(1).peers, unused_address()]).splitlines()

    assert errors == [*["Unavailable"] * 4, "TimeoutError", "Refused", "Refused", "UsageError"]
    assert child.startswith("answer ('', 0")


@pytest.mark.parametrize(
    ("module", "function"), [("gevent.monkey", "is_module_patched"), ("eventlet.patcher", "is_monkey_patched")]
)
def test_green_threads_are_refused_by_name(unused_address, monkeypatch, module, function):
    nodes, patched = [unused_address()], set()
    monkeypatch.setitem(sys.modules, module, SimpleNamespace(**{function: patched.__contains__}))

    async def create():
        return AsyncClient(nodes)

    Client(nodes).close()  # importing the library does no harm
    patched.add("threading" if "gevent" in module else "thread")
    for attempt in (lambda: Client(nodes), lambda: asyncio.run(create())):
        with pytest.raises(UsageError, match=f"^{module.partition('.')[0]} has replaced Python's threads"):
            attempt()


@pytest.mark.slow
def test_a_timeout_names_the_fork_only_in_the_child(local, unused_address):
    program = f"""
def time_out():
    with Client([{unused_address()!r}], timeout=0.1) as client:
        attempt(lambda: client.get("k"))
        attempt(lambda: client.status({unused_address()!r}))
        attempt(client.change_members)
        attempt(lambda: next(client.watch("k", timeout=0.1)))

asyncio.run(get())
fork(time_out)
time_out()
"""
    errors = [line for line in output_of(program, local(1).peers).splitlines() if line.startswith("Unavailable")]

    assert ["was forked" in error and '"spawn"' in error for error in errors] == [True] * 4 + [False] * 4, errors


def test_a_call_ends_even_if_grpc_misses_its_deadline(monkeypatch):
    monkeypatch.setattr(connections, "LATE_DEADLINE_SECONDS", 0)
    stub = SimpleNamespace(Status=lambda request, timeout, metadata: asyncio.Event().wait())

    with pytest.raises(TimeoutError):
        asyncio.run(connections.unary(stub, "Status", None, 0.01, ()))


def test_a_callback_that_waits_for_the_loop_is_refused(unused_address):
    errors = queue.SimpleQueue()

    def call():
        try:
            client.get("k")
        except UsageError as error:
            errors.put(error)

    with Client([unused_address()]) as client:
        background_loop().submit(call, ())
        assert "use put_later or get_later" in str(errors.get(timeout=60))


def test_a_blocked_loop_does_not_keep_a_thread_past_its_deadline(unused_address, monkeypatch):
    monkeypatch.setattr("kvraft.service.client.background_loop.GRACE_SECONDS", 0)
    monkeypatch.setattr("kvraft.service.client.background_loop.LONGEST_SLEEP_SECONDS", 0.01)
    released = threading.Event()
    with Client([unused_address()]) as client:
        background_loop().submit(released.wait, (60,))
        try:
            with pytest.raises(Unavailable, match="event loop is blocked"):
                client.get("k", timeout=0.01)
        finally:
            released.set()  # closing the client needs the loop


def test_what_would_never_end_is_refused(unused_address):
    nodes = [unused_address()]

    async def create():
        return AsyncClient(nodes)

    with pytest.raises(UsageError, match="another event loop"):
        asyncio.run(asyncio.run(create()).get("k"))
    with pytest.raises(UsageError, match="the token may have only printable"):
        Client(nodes, token="secret\n")
    with pytest.raises(UsageError, match="not nan"):
        Client(nodes, timeout=math.nan)
    with Client(nodes) as client:
        for call in (client.get, client.status, lambda key, timeout: next(client.watch(key, timeout=timeout))):
            with pytest.raises(UsageError, match="not nan"):
                call("k", timeout=math.nan)
