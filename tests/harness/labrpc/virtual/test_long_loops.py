"""A long loop is judged by the steps that it runs, and never by a guess about what it does."""

from __future__ import annotations

import pytest

from labrpc.base.code_rules import NO_SPIN
from labrpc.errors import CodeFault
from labrpc.virtual import scheduler

pytestmark = pytest.mark.slow

SERVER = """
import array, io
class Server:
    done = 0
    def __init__(self, ends, me, persister):
        pass
    def seconds_for(self, count):
        began = time.monotonic()
        result = self.loop(count)
        return time.monotonic() - began, result
    def loop(self, count):
"""

LOOPS = {
    "an iterator on the stack": """
        parity = 0
        for byte in bytes(count):
            parity ^= byte
        return parity
    """,
    "a stream": """
        stream = io.BytesIO(bytes(count))
        while stream.read(1):
            pass
    """,
    "an array": """
        numbers = array.array("b", bytes(count))
        while numbers:
            numbers.pop()
    """,
    "a class attribute": """
        Server.done = 0
        while Server.done < count:
            Server.done += 1
    """,
    "a float beside a clock": """
        began, done = time.monotonic(), 0.0
        while done < count:
            done += 1
        return done, began
    """,
}


@pytest.mark.parametrize("loop", LOOPS.values(), ids=LOOPS)
def test_ten_times_as_many_iterations_take_ten_times_as_long(lab, loop):
    server = lab(SERVER + loop).server(0)

    short, _ = server.call("seconds_for", 50_000)
    long, _ = server.call("seconds_for", 500_000)

    assert long == pytest.approx(10 * short, rel=0.05)


WAITER = """
class Server:
    def __init__(self, ends, me, persister):
        self.ready = False
    def become_ready(self):
        time.sleep(0.002)
        self.ready = True
    def go(self):
        began, self.ready = time.monotonic(), False
        threading.Thread(target=self.become_ready).start()
        self.pause()
        return time.monotonic() - began
    def pause(self):
"""

WAITS_THAT_LOOK_LIKE_OUTPUT = {
    "a for loop": """
        for _ in range(10**9):
            if self.ready:
                break
    """,
    "a counter that is printed": """
        tries = 0
        while tries < 10**9 and not self.ready:
            tries += 1
        print(tries)
    """,
    "the clock": """
        now = time.monotonic()
        end = now + 0.002
        while now < end:
            now = max(now, time.monotonic())
    """,
}


@pytest.fixture
def low_spin_limit(monkeypatch):
    monkeypatch.setattr(scheduler, "SPIN_LIMIT_NS", 20_000_000)


@pytest.mark.usefixtures("low_spin_limit")
@pytest.mark.parametrize("wait", WAITS_THAT_LOOK_LIKE_OUTPUT.values(), ids=WAITS_THAT_LOOK_LIKE_OUTPUT)
def test_a_short_wait_in_an_untimed_statement_ends(lab, wait):
    server = lab(WAITER + wait).server(0)

    waits = [server.call("go") for _ in range(3)]

    assert all(0.002 <= seconds < 0.01 for seconds in waits)


ENDLESS_LOOPS = {
    "one untimed statement": """
        for number in range(10**12):
            last = number
        print(last)
    """,
    "many untimed statements": """
        while True:
            for number in range(1000):
                print(end="")
    """,
}


@pytest.mark.usefixtures("low_spin_limit")
@pytest.mark.parametrize("loop", ENDLESS_LOOPS.values(), ids=ENDLESS_LOOPS)
def test_endless_output_is_a_spin(lab, loop):
    server = lab(WAITER + loop).server(0)

    with pytest.raises(CodeFault) as raised:
        server.call("go")

    assert raised.value.verdict.breaks(NO_SPIN)
