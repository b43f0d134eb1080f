"""A long verdict begins with a short statement, and its times have no more digits than they need."""

from __future__ import annotations

import re

import pytest

from tester.base.text import clauses
from tester.judge.linearizability import refutation_of
from tester.porcupine import KvInput, KvOutput, Operation, kv_model
from tests.harness.verdicts import golden


def stale_read(called_ns):
    put = Operation("c1", KvInput("put", "k", "a; b", 0), 3_063_136_060, KvOutput("OK"), 3_540_955_410)
    get = Operation("c0", KvInput("get", "k"), called_ns, KvOutput("NO_KEY"), 3_845_187_320)
    return refutation_of(kv_model(), [put, get]).why


def test_a_stale_read_is_named_first_and_each_operation_gets_a_line():
    statement, *evidence = clauses(stale_read(3_600_000_000))

    assert len(statement.split()) <= 10
    assert len(evidence) == 2
    golden("\n".join([statement, *evidence]))


@pytest.mark.parametrize(("called_ns", "places"), [(3_600_000_000, 3), (3_540_990_000, 5), (3_540_955_412, 9)])
def test_times_have_as_many_digits_as_tell_them_apart(called_ns, places):
    fractions = re.findall(r"3\.(\d+) s", stale_read(called_ns))

    assert len(set(fractions)) == 4
    assert {len(fraction) for fraction in fractions} == {places}


def test_a_call_at_the_instant_of_a_return_needs_no_more_digits():
    assert re.findall(r"3\.(\d+) s", stale_read(3_540_955_411)) == ["541", "845", "063", "541"]


@pytest.mark.parametrize("clause", ["(§5.4.1; Fig. 2)", "clerk 0's value 'a; b'", "the key '('", '"a; b"'])
def test_a_clause_does_not_end_within_brackets_or_quotes(clause):
    assert clauses(f"{clause}; {'x' * 120}") == [f"{clause};", f"  {'x' * 120}"]


def test_a_short_verdict_stays_on_one_line():
    assert clauses("one; two") == ["one; two"]
