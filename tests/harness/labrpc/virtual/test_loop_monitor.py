"""The line that blocks an event loop, or spins in it, is named. Correct uses of asyncio get no warning."""

from __future__ import annotations

import pytest

from labrpc.errors import CodeFault
from labrpc.wire.journal import Reported
from tests.harness.conftest import FixedDisturbance, header_line

pytestmark = pytest.mark.slow

SERVER = """
import asyncio, concurrent.futures, logging
from labrpc import host_loop
class Server:
    async def slip(self):
        {}
    def __init__(self, peers, me, persister):
        self.peers, self.persister, self.lock, self.queue = peers, persister, threading.Lock(), queue.Queue(1)
        self.queue.put(0)
    @rpc
    def ping(self, args):
        return args
    def nap(self):
        time.sleep(0.1)
    def hold(self, work):
        def run():
            for _ in range(20):
                with self.lock:
                    work()
        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        while not self.lock.locked() and thread.is_alive():
            time.sleep(0)
        return thread
    async def tick(self):
        while True:
            await asyncio.sleep(0.001)
    def on_host_loop(self):
        asyncio.run_coroutine_threadsafe(self.tick(), host_loop())
        asyncio.run_coroutine_threadsafe(self.slip(), host_loop()).result()
    def on_own_loop(self):
        asyncio.run(self.slip())
        time.sleep(0.1)
"""
SITE = f"raft/__init__.py:{header_line(5)}"

WAITS = [
    "time.sleep(0.01)",
    "self.peers[0].call('Server.ping', 1)",
    "self.nap()",
    "threading.Event().wait(0.1)",
    "threading.Semaphore(0).acquire(timeout=0.1)",
    "with (changed := threading.Condition()): changed.wait(0.1)",
    "threading.Timer(0.1, self.queue.get).start(); self.queue.put(1)",
    "items = queue.SimpleQueue(); threading.Timer(0.1, items.put, [1]).start(); items.get()",
    "self.hold(self.nap).join()",
    "self.hold(self.nap); self.lock.acquire(timeout=0.05)",
    "self.hold(lambda: (time.sleep(0), time.sleep(0.01))); self.lock.acquire(); self.lock.release()",
    "concurrent.futures.ThreadPoolExecutor(1).submit(self.nap).result()",
    "asyncio.get_running_loop().call_soon(lambda: self.nap()); await asyncio.sleep(0.2)",
]
CORRECT = [
    "await asyncio.sleep(0.1)",
    "await asyncio.to_thread(self.nap)",
    "await self.peers[0].acall('Server.ping', 1)",
    "self.persister.save_async(b'a'); self.persister.save(b'b')",
    "self.hold(lambda: time.sleep(0)); self.lock.acquire(); self.lock.release()",
    "self.queue.get(); self.queue.put(1); logging.warning('put')",
    "for _ in range(1000): await asyncio.sleep(0)",
]


def reports(lab, statement, method="on_host_loop", **options):
    cluster = lab(SERVER.format(statement), 1, **options)
    cluster.server(0).call(method)
    return [(each.kind, each.site) for each in cluster.journal if type(each) is Reported]


@pytest.mark.parametrize("loop", ["on_host_loop", "on_own_loop"])
@pytest.mark.parametrize("statement", WAITS)
def test_a_blocking_wait_is_named(lab, statement, loop):
    assert reports(lab, statement, loop) == [("blocked-loop", SITE)]


@pytest.mark.parametrize("mode", [{"world": "processes", "sandbox": True}, {"clock": "real"}], ids=str)
@pytest.mark.parametrize("statement", WAITS[:2])
def test_it_is_named_in_other_modes(lab, statement, mode):
    assert reports(lab, statement, **mode) == [("blocked-loop", SITE)]


@pytest.mark.parametrize("statement", CORRECT)
def test_a_correct_coroutine_gets_no_warning(lab, statement):
    assert reports(lab, statement, disturbance=FixedDisturbance(5, 1_000_000, 5_000_000)) == []


@pytest.mark.parametrize(
    "statement",
    [
        "while True: await asyncio.sleep(0)",
        "while True: await asyncio.create_task(asyncio.sleep(0))",
        "while True: await asyncio.gather()",
        "while True: pass",
        "again = lambda: host_loop().call_soon(again); again(); await asyncio.sleep(9)",
    ],
)
def test_a_spin_is_named_beside_a_busy_task_that_sleeps(lab, monkeypatch, statement):
    monkeypatch.setattr("labrpc.virtual.scheduler.SPIN_LIMIT_NS", 5_000_000)
    with pytest.raises(CodeFault) as raised:
        reports(lab, statement)
    assert (raised.value.verdict.rule, raised.value.verdict.place) == ("no-spin", SITE)


def test_a_spin_that_ends_is_a_warning(lab):
    assert reports(lab, "for _ in range(11_000): await asyncio.sleep(0)") == [("spinning-task", SITE)]
