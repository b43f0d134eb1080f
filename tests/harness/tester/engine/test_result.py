"""One result of a run: what it says of an attempt, and that any verdict can be sent and stored."""

import msgspec
import pytest

from labrpc.base.verdict import ASSERTION
from tester.clusters.run import Run
from tester.engine.attempt import attempt
from tester.engine.result import Result, storable


def result_of(error):
    class Ends:
        name = "test_x"

        def attempt(self, run):
            return error

    with attempt(Ends(), Run(1)) as made:
        return Result.of(made)


def test_only_a_failed_assertion_is_a_verdict():
    verdict = ASSERTION.broken("no", 1, term=2, place="a.py:3", key="k")

    passed, failed, crashed = map(result_of, (None, verdict.error(), KeyError("k")))

    assert (passed.verdict, passed.fault) == (None, "")
    assert (failed.verdict, failed.fault) == (verdict, "")
    assert (crashed.verdict, crashed.fault) == (None, "KeyError: 'k'\n")


@pytest.mark.parametrize("codec", [msgspec.json, msgspec.msgpack], ids=["json", "msgpack"])
@pytest.mark.parametrize(
    "value",
    [1 << 64, 10**5000, "\ud800", "x" * 100_000, b"x", [1]],
    ids=["big", "huge", "surrogate", "long", "bytes", "list"],
)
def test_any_value_from_the_code_under_test_can_be_sent_and_stored(codec, value):
    result = result_of(ASSERTION.broken("no \udc80", term=value, index=value, key=value).error())

    data = codec.encode(result)

    assert codec.decode(data, type=Result) == result
    assert len(data) < 2_000


def test_a_path_is_left_out_of_every_field():
    verdict = ASSERTION.broken("at /a/b/raft.py", place="/a/b/raft.py:1", file="/a/b/raft.py")

    assert storable(verdict, unnamed="/a/b/") == ASSERTION.broken("at raft.py", place="raft.py:1", file="raft.py")
