"""`hash()` of strings in server code: as in Python, each process has its own, and yet a run can be repeated."""

from __future__ import annotations

import pytest

HASHES = """
    import enum

    class Color(enum.Enum):
        RED = 1

    class Server:
        def __init__(self, ends, me, persister):
            pass
        def hashes(self):
            return [hash(value) for value in ("x", b"x", ("x", 1), frozenset({"x"}), Color.RED)]
        def numbers(self):
            return [hash(7), hash((7, 2.5)), hash(True)]
        def equal(self):
            return hash("x" + "y") == hash("xy") and {("a", "b"): 1}["a", "b"] == 1
"""


@pytest.mark.slow
def test_each_incarnation_of_each_server_has_hashes_of_its_own(lab, world):
    cluster = lab(HASHES, world=world)
    seen = [cluster.server(0).call("hashes"), cluster.server(1).call("hashes")]
    cluster.crash(0)
    cluster.start(0)
    seen.append(cluster.server(0).call("hashes"))
    for hashes in zip(*seen, strict=True):
        assert len(set(hashes)) == 3


def test_a_repeated_run_has_the_same_hashes(lab, world):
    first, again = (lab(HASHES, servers=1, world=each).server(0).call("hashes") for each in ("threads", world))
    assert first == again


def test_equal_values_have_equal_hashes_and_numbers_the_same_everywhere(lab):
    cluster = lab(HASHES)
    assert cluster.server(0).call("equal")
    assert cluster.server(0).call("numbers") == cluster.server(1).call("numbers") == [hash(7), hash((7, 2.5)), 1]
