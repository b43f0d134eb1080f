"""A session names the code that spins or is stuck, and halts instead of simulating an endless loop."""

from __future__ import annotations

import contextlib
import linecache
import re
import shutil
import textwrap

import pytest

from labrpc.errors import UsageError
from tester.clusters.run import Options, Run
from tester.commands.play.saved_test import step
from tester.commands.play.server import PlayServer, _Order
from tester.commands.play.session import Session, new_cluster
from tester.commands.play.view import view_of
from tests.harness.conftest import ROOT

pytestmark = pytest.mark.slow

RAFT = """\
import threading
import time

from labrpc import rpc
from raft.messages import *

class Raft:
    def __init__(self, peers, me, persister, apply_ch):
        self.mu = threading.Lock()
        self.count = 0

    @rpc
    def request_vote(self, args: RequestVoteArgs) -> RequestVoteReply:
        return RequestVoteReply(0, False)

    def kill(self):
        pass

    def start(self, command):
        threading.Thread(target=self.work).start()
        threading.Thread(target=self.lock).start()
        return 1, 1, False

    def lock(self):
        with self.mu:  # waiter
            pass

    def work(self):
"""


@pytest.fixture
def submit_to(tmp_path):
    """Returns a session of one server, on which a submitted command has started a thread with the body `work`."""
    with contextlib.ExitStack() as stack:

        def begin(work):
            (tmp_path / "raft").mkdir()
            shutil.copy(ROOT / "raft" / "messages.py", tmp_path / "raft")
            (tmp_path / "raft" / "__init__.py").write_text(RAFT + textwrap.indent(work, " " * 8))
            session = Session(Run(1, Options(solution=tmp_path)), new_cluster("", 1, 1))
            stack.callback(session.close)
            session.act(step("submit", 0, "a"))
            return session

        yield begin


def cited_lines(session):
    source = (session.run.options.solution / "raft" / "__init__.py").read_text().splitlines()
    return [source[int(number) - 1].strip() for number in re.findall(r"\.py:(\d+)", " ".join(session.troubles))]


SPINS_IN_A_TASK = """\
import asyncio
async def poll():
    while self.count == 0:
        await asyncio.sleep(0)
asyncio.run(poll())
"""


@pytest.mark.parametrize(
    ("work", "line", "halts"),
    [
        ("while self.count == 0:\n    self.kill()", "while self.count == 0:", True),
        ("while True:\n    time.sleep(0)", "while True:", True),
        (SPINS_IN_A_TASK, "while self.count == 0:", True),
        ("with self.mu:\n    time.sleep(9)", "time.sleep(9)", False),
        ("self.mu.acquire()", "with self.mu:  # waiter", False),
    ],
    ids=["spins around a call", "sleeps for 0 s", "spins in a task", "sleeps with a lock", "forgets a lock"],
)
def test_a_stuck_thread_is_named_with_its_line(submit_to, work, line, halts):
    session = submit_to(work)

    session.advance(0.05)

    assert line in cited_lines(session)
    assert (session.is_halted, session.verdict) == (halts, None)


def test_a_thread_that_waits_between_its_turns_is_not_named(submit_to):
    session = submit_to("while True:\n    with self.mu:\n        self.count += 1\n    time.sleep(0.001)")
    assert session.advance(0.05)
    assert session.troubles == []


def test_a_long_computation_can_run_on_to_its_end(submit_to):
    session = submit_to("end = time.monotonic() + 0.005\nwhile time.monotonic() < end:\n    pass")
    assert not session.advance(0.05)
    with pytest.raises(UsageError):
        session.act(step("heal"))

    session.run_on()

    assert (session.is_halted, session.troubles, session.now) == (False, [], 51_100_000)


def test_going_back_from_a_halt_ends_before_it(submit_to):
    session = submit_to("while True:\n    pass")
    session.advance(0.05)

    session.go_back(session.now / 1e9)

    assert not session.is_halted


def test_a_test_that_is_saved_at_a_halt_waits_long_enough_for_the_judge(submit_to, tmp_path):
    session = submit_to("while True:\n    pass")
    session.advance(0.05)
    server = PlayServer(session, tmp_path)

    with server._http:
        server._answer(_Order("save", name="loop"))

    waits = re.findall(r"wait\(([\d.]+)\)", (tmp_path / "test_loop.py").read_text())
    assert sum(map(float, waits)) > 1.1


def test_after_a_reload_verdicts_quote_the_new_source(submit_to, tmp_path):
    session, source = submit_to("pass"), tmp_path / "raft" / "__init__.py"
    assert linecache.getline(str(source), 1) == "import threading\n"
    source.write_text(f"# edited\n{source.read_text()}")

    session.reload()

    assert linecache.getline(str(source), 1) == "# edited\n"


def test_steps_without_effect_are_named_and_hide_no_warning(submit_to):
    session = submit_to("import queue\nfull = queue.Queue(1)\nwith self.mu:\n    full.put(1)\n    full.put(2)")
    session.advance(0.01)
    [warning] = view_of(session)["clues"]

    session.act(step("fire_timer", 0))
    for _ in range(3):
        session.act(step("restart", 0))

    view = view_of(session)
    assert view["clues"] == [warning]
    assert len(view["setbacks"]) == 5, "the submit, the timer and the restarts"
