"""The sentences here are those that earlier releases wrote. They stay as they are when verdicts are reworded."""

from __future__ import annotations

import time

import pytest

from labrpc.base.code_rules import CALLS_RETURN, IS_IMPLEMENTED, NO_SPIN, STARTS
from tester.judge.old_verdicts import OLD, read_old_verdict


@pytest.mark.parametrize(
    ("text", "hosts", "term", "index", "facts"),
    [
        ("server 1 voted for 0 and for 2 in term 3 (§5.2: at most one vote per term) at 3.214 s", ("1",), 3, None, {}),
        ("servers 1 and 6 both lead term 2", ("1", "6"), 2, None, {}),
        ("server 0 applied 12 at index 1, where server 2 had applied 11", ("0", "2"), None, 1, {}),
        ("server 2.1: thread KV.get died: KeyError: 'k'", ("2.1",), None, None, {}),
        ("in group 2, servers 0 and 1 both lead term 4", ("2.0", "2.1"), 4, None, {"group": "2"}),
        ("group 1 answered the freeze of shard 7 under number 4 with OLD", (), None, None, {"shard": 7}),
        (
            "the history is not linearizable: client c0's get('k') -> '0' (called at 0.61, returned at 0.615) needs",
            (), None, None, {"returned_ns": 615_000_000},
        ),
    ],
)  # fmt: skip
def test_an_old_sentence_gives_what_timelines_mark(text, hosts, term, index, facts):
    found = read_old_verdict(text)
    assert (found.rule, found.text) == (OLD.name, text)
    assert (found.hosts, found.term, found.index, found.facts) == (hosts, term, index, facts)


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


@pytest.mark.parametrize(
    ("one", "other", "alike"),
    [
        ("server 1 voted for 6 and for 0 in term 2", "server 3 voted for 1 and for 2 in term 9 at 7.1 s", False),
        ("server 1 voted for 6 and for 0 at 0.8 s", "server 3 voted for 1 and for 2 at 7.1 s", True),
        ("server 1 voted for 6 and for 0 at 0.8 s", "server 1 voted for 1 and for 0 at 0.8 s", False),
        ("two lead (§5.2: at most one)", "two lead (§5.3: at most one)", False),
        ("thread t died at raft/raft.py:21", "thread t died at raft/raft.py:22", False),
        ("put('k', version 3) returned OK", "put('kk', version 14) returned OK", True),
        ("no leader among servers 0 and 1 yet", "no leader among servers 0 and 1 and 4 yet", True),
        ("the history is not linearizable: x", "the history is not linearizable: y", True),
        ("started 1, applied [1, 2]", "started 2, applied [3]", True),
    ],
)
def test_old_failures_are_of_one_kind_whatever_the_numbers_but_not_whoever_plays_which_part(one, other, alike):
    assert (read_old_verdict(one).kind == read_old_verdict(other).kind) is alike


@pytest.mark.parametrize("word", ["x", "9", "a.", "term 9"])
def test_a_very_long_word_is_read_quickly(word):
    def seconds_for(repeats):
        began = time.thread_time()
        read_old_verdict("server " + word * repeats)
        return time.thread_time() - began

    in_pieces = sum(seconds_for(1000) for _ in range(100))  # in quadratic time, the whole takes 100 times as long
    assert seconds_for(100_000) < max(2, 10 * in_pieces)
