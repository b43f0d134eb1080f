"""Jepsen's histories: each completion gets its meaning."""

from __future__ import annotations

import gzip
import io
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.histories.any_history import read_any
from tester.histories.jepsen import JepsenOptions, understand
from tester.porcupine.models.ready_models import RegisterInput, RegisterOutput, StringKvInput, StringKvOutput
from tester.porcupine.operation_timeline import Operation

DATA = Path(__file__).parent / "data"


def read(data: bytes, model: str = "cas-register", **reading):
    found = understand(read_any(io.BytesIO(data)), model, JepsenOptions(**reading))
    return found.operations, found.time_unit


def jepsen(*lines: str, model: str = "cas-register") -> list[Operation]:
    return read("\n".join(lines).encode(), model, failed_cas_compared=True)[0]


def gzipped(data: bytes, times: int) -> bytes:
    for _ in range(times):
        data = gzip.compress(data)
    return data


@pytest.mark.parametrize("times", [2, 20])
def test_a_history_may_be_compressed_several_times(times):
    data = (DATA / "jepsen-history.edn").read_bytes()
    assert read_any(io.BytesIO(gzipped(data, times))) == read_any(io.BytesIO(data))


def test_a_history_that_was_compressed_too_often_is_refused():
    with pytest.raises(UsageError, match="more than 20 times"):
        read(gzipped(b"{}", 21))


def test_a_log_in_porcupines_style_is_read():
    operations, time_unit = read((DATA / "jepsen-register.log").read_bytes(), failed_cas_compared=True)
    assert time_unit == ""
    assert operations == [
        Operation(0, RegisterInput("read"), 0, RegisterOutput(None), 1),
        Operation(1, RegisterInput("write", 3), 2, RegisterOutput(), 4),
        Operation(2, RegisterInput("cas", 4, 3), 3, RegisterOutput(ok=True), 5),
        Operation(0, RegisterInput("cas", 1, 0), 6, RegisterOutput(ok=False), 7),
        Operation(1, RegisterInput("write", 2), 8),  # :info: it may have happened
        Operation(4, RegisterInput("read"), 12, RegisterOutput(4), 13),
        Operation(2, RegisterInput("cas", 0, 2), 14),
        Operation(0, RegisterInput("read"), 15, RegisterOutput(2), 16),
        Operation(0, RegisterInput("read"), 20, RegisterOutput(0), 21),
    ]


def test_a_history_in_edn_is_read_with_its_times():
    operations, time_unit = read((DATA / "jepsen-history.edn").read_bytes())
    assert time_unit == "ns"
    assert operations == [
        Operation(0, RegisterInput("write", 1), 1000),
        Operation(1, RegisterInput("read"), 1200, RegisterOutput(1), 1600),
    ]


def test_a_store_of_strings_is_read():
    operations, _ = read((DATA / "jepsen-strings.edn").read_bytes(), "string-kv")
    assert operations == [
        Operation(0, StringKvInput("append", "x", "a"), 0, StringKvOutput(), 2),
        Operation(1, StringKvInput("get", "x"), 1, StringKvOutput(""), 3),
        Operation(1, StringKvInput("put", "y", '"quoted"\n'), 4, StringKvOutput(), 5),
        Operation(0, StringKvInput("get", "x"), 6, StringKvOutput("a"), 7),
    ]


LOG_LINES = {
    "jepsen.util -": "INFO  jepsen.util - 3\t:invoke\t:write\t5",
    "with spaces": "INFO  jepsen.util - 3 :invoke :write 5 :hint 0",
    "a newer log": "2018-06-04 13:49:29,705{GMT}\tINFO\t[jepsen worker 2] jepsen.util: 3\t:invoke\t:write\t5",
    "history.txt": "3\t:invoke\t:write\t5",
}


@pytest.mark.parametrize("line", LOG_LINES.values(), ids=LOG_LINES.keys())
def test_the_ways_to_write_a_log_line(line):
    assert jepsen("", line) == [Operation(3, RegisterInput("write", 5), 0)]


def test_times_that_do_not_grow_give_way_to_the_order_of_the_lines():
    (operation,) = jepsen(
        "{:process 0, :type :invoke, :f :write, :value 1, :time 5}",
        "{:process 0, :type :ok, :f :write, :value 1, :time 5}",
    )
    assert (operation.call_time, operation.return_time) == (0, 1)


FAILURES = {
    "of a write": ("0 :invoke :write 1", "0 :fail :write 1"),
    "of a read": ("0 :invoke :read nil", "0 :fail :read :timed-out"),
    "of a cas that timed out": ("0 :invoke :cas [1 2]", "0 :fail :cas :timed-out"),
    "of a cas that says why": ("0 :invoke :cas [1 2]", "0 :fail :cas [1 2] :not-found"),
    "of a cas that says why, in EDN": (
        "{:process 0, :type :invoke, :f :cas, :value [1 2]}",
        "{:process 0, :type :fail, :f :cas, :value [1 2], :error :not-found}",
    ),
    "unknown, of a read": ("0 :invoke :read nil", "0 :info :read nil"),
    "none, of a read": ("0 :invoke :read nil",),
}


@pytest.mark.parametrize("lines", FAILURES.values(), ids=FAILURES.keys())
def test_what_did_not_happen_or_says_nothing_is_left_out(lines):
    assert jepsen(*lines) == []


def test_a_failed_cas_has_a_result_even_after_a_hint():
    (operation,) = jepsen("0 :invoke :cas [1 2] :hint 0", "0 :fail :cas [1 2] :hint 4")
    assert operation.output == RegisterOutput(ok=False)


MISTAKES = {
    "two tests": (["0 :invoke :read nil", "INFO jepsen.core Running test:"], "line 2: a second test begins here"),
    "a line that is cut": (["0 :invoke :read nil", "0 :ok :read"], "line 2: it lacks a value"),
    "not a map": (["; a history", "[1]"], "line 2: 1 is not an operation"),
    "no type": (["{:process 0, :f :read}"], "line 1: an operation without :type"),
    "unknown type": (
        ["{:process 0, :type :begin, :f :read}"],
        "line 1: unknown type :begin; it must be one of :invoke, :ok",
    ),
    "no name": (["0 :invoke"], "line 1: it lacks an operation"),
    "unknown operation": (
        ["0 :invoke :enqueue 3"],
        "line 1: :enqueue is not an operation of cas-register, which has :read",
    ),
    "half a cas": (["0 :invoke :cas [3]"], "line 1: :cas of [3]; it needs [expected new]"),
    "a cas of nothing": (["0 :invoke :cas nil"], "line 1: :cas of nil; it needs [expected new]"),
    "another value": (["0 :invoke :write 1", "0 :ok :write 2"], "line 1: :write of 1 ends as :ok with 2"),
    "ok and false": (["0 :invoke :cas [1 2]", "0 :ok :cas false"], "line 1: :cas of [1 2] ends as :ok with false"),
    "another key": (["0 :invoke :read [1 nil]", "0 :ok :read [2 0]"], "line 1: :read of key 1 ends with key 2"),
    "list-append": (
        ["0 :invoke :txn [[:append 1 2]]"],
        "line 1: transactions that append to lists are checked by Elle",
    ),
    "a huge integer": (['{"value": %s}' % ("9" * 5000)], "line 1: an integer of 5000 digits; at most 4300 are read"),
    "two calls at once": (
        ["0 :invoke :read nil", "0 :invoke :read nil"],
        "line 2: process 0 calls :read, but its :read",
    ),
    "a result without a call": (["0 :ok :read 1"], "line 1: :ok of process 0, which has nothing pending"),
    "another result": (["0 :invoke :read nil", "0 :ok :write 1"], "line 2: :ok of :write, but process 0 called :read"),
}


@pytest.mark.parametrize(("lines", "message"), MISTAKES.values(), ids=MISTAKES.keys())
def test_a_mistake_is_named_by_its_line(lines, message):
    with pytest.raises(UsageError) as caught:
        jepsen(*lines)
    assert str(caught.value).startswith(message)
