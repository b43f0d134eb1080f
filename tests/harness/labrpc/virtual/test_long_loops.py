"""A loop's virtual time depends only on the steps that it runs, even if no variable shows its progress."""

from __future__ import annotations

import pytest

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
