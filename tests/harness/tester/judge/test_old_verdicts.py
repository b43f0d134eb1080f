"""The sentences here are those that earlier releases wrote. They stay as they are when verdicts are reworded."""

from __future__ import annotations

import time

import pytest

from labrpc.base.code_rules import CALLS_RETURN, IS_IMPLEMENTED, NO_SPIN, STARTS
from tester.judge.old_verdicts import OLD, read_old_verdict


@pytest.mark.parametrize(
    ("text", "rule", "facts"),
    [
        ("server 0: it did not start: SyntaxError: invalid syntax", STARTS, {"is_import_error": True}),
        ("server 0: it did not start: KeyError: 'x' at raft/raft.py:3", STARTS, {}),
        ("Raft.__init__ is not implemented yet (raft/raft.py:3)", IS_IMPLEMENTED, {}),
        ("server 0 did not answer get_state() within 10 s: its constructor has not returned: it is at raft/raft.py:3",
         CALLS_RETURN, {"in_constructor": True}),
        ("server 0: thread MainThread used 1.0 s of CPU without blocking once", NO_SPIN, {"in_constructor": True}),
        ("server 0: thread ticker used 1.0 s of CPU without blocking once", OLD, {}),
    ],
)  # fmt: skip
def test_an_old_sentence_gives_what_gradings_decide_by(text, rule, facts):
    found = read_old_verdict(text)
    assert (found.rule, found.facts) == (rule.name, facts)


@pytest.mark.slow
@pytest.mark.parametrize("word", ["x", "9", "a.", "term 9"])
def test_a_very_long_word_is_read_quickly(word):
    def seconds_for(repeats):
        began = time.thread_time()
        read_old_verdict("server " + word * repeats)
        return time.thread_time() - began

    in_pieces = sum(seconds_for(1000) for _ in range(100))  # in quadratic time, the whole takes 100 times as long
    assert seconds_for(100_000) < max(2, 10 * in_pieces)


@pytest.mark.parametrize(
    ("text", "hosts", "term"),
    [
        ("server 1 voted for 0 and for 2 in term 3 (§5.2: at most one vote per term) at 3.214 s", ("1",), 3),
        ("server 2.1: thread KV.get died: KeyError: 'k'", ("2.1",), None),
        ("the history is not linearizable", (), None),
    ],
)
def test_an_old_sentence_is_kept_and_gives_its_server_and_term(text, hosts, term):
    found = read_old_verdict(text)
    assert (found.rule, found.text, found.hosts, found.term) == (OLD.name, text, hosts, term)


def test_old_failures_are_of_one_kind_if_they_differ_only_in_numbers():
    first, second, other = map(read_old_verdict, ("server 1 died", "server 23 died", "server 1 hung"))
    assert first.kind == second.kind != other.kind
