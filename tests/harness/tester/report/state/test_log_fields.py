"""A log is read from any usual container, and not at all while its offset is in doubt."""

from __future__ import annotations

from collections import deque
from types import SimpleNamespace

import pytest

from labrpc.analysis.recording import raft_samples
from labrpc.analysis.recording.plain_values import PlainValues
from labrpc.analysis.recording.raft_samples import RaftSampler
from labrpc.analysis.recording.recording import Log
from tester.report.state.logs import LogFields


def sampler_of(raft):
    """Returns a sampler that has seen `raft` start the command "b" at index 2."""
    sampler = RaftSampler("0", PlainValues(()))
    sampler.take(raft, 0, 0, is_calm=True)
    sampler.anchor(raft, "start", 2, "b")
    return sampler


def logs(sampler):
    return list(LogFields(sampler.anchors).logs(sampler.samples))


WHOLE = Log(1, ((1, 1), (3, 1)))


@pytest.mark.parametrize(
    "log",
    [
        [(1, "a"), (3, "b")],
        [None, (1, "a"), (3, "b")],
        deque([(0, None), (1, "a"), (3, "b")]),
        [{"Term": 1, "Command": "a"}, {"Term": 3, "Command": "b"}],
        {2: (3, "b"), 1: (1, "a")},
        SimpleNamespace(items=[SimpleNamespace(term=1, op="a"), SimpleNamespace(term=3, op="b")]),
    ],
    ids=["pairs", "None in front", "a dummy in a deque", "dicts", "by index", "nested objects"],
)
def test_the_log_is_the_container_that_holds_the_command(log):
    assert logs(sampler_of(SimpleNamespace(log=log, timers=[(5, "tick")]))) == [WHOLE]


def test_a_list_that_is_cut_before_its_offset_has_moved_is_not_read():
    raft = SimpleNamespace(log=[(1, "a"), (3, "b")], base=0)
    sampler = sampler_of(raft)

    del raft.log[0]
    sampler.take(raft, 1, 0, is_calm=False)
    raft.base = 1
    sampler.take(raft, 2, 0, is_calm=True)

    assert logs(sampler) == [WHOLE, None, Log(2, ((3, 1),))]


def test_after_a_snapshot_an_offset_with_an_unusual_name_needs_an_anchor():
    raft = SimpleNamespace(log=[(1, "a"), (3, "b")], x=0)
    sampler = sampler_of(raft)
    del raft.log[0]
    raft.x = 1
    sampler.has_snapshot = True
    sampler.take(raft, 1, 0, is_calm=True)
    assert logs(sampler) == [WHOLE, None]

    sampler.anchor(raft, "applied", 2, "b")

    assert logs(sampler) == [WHOLE, Log(2, ((3, 1),))]


def test_two_statements_that_contradict_each_other_give_no_log_until_a_third_decides():
    raft = SimpleNamespace(log=[(1, "a"), (3, "b")])
    sampler = sampler_of(raft)
    sampler.anchor(raft, "applied", 1, "b")
    assert logs(sampler) == [None]

    sampler.anchor(raft, "sent", 2, "b")

    assert logs(sampler) == [WHOLE]


def test_a_term_that_is_overwritten_in_place_is_seen():
    raft = SimpleNamespace(log=[[1, "a"], [3, "b"]])
    sampler = sampler_of(raft)

    raft.log[0][0] = 3
    sampler.take(raft, 1, 0, is_calm=True)

    assert logs(sampler) == [WHOLE, Log(1, ((3, 2),))]


def test_the_sampling_ends_once_a_growing_log_has_been_read_too_often(monkeypatch):
    monkeypatch.setattr(raft_samples, "_MOST_READ_ENTRIES", 10)
    raft, sampler = SimpleNamespace(log=[]), RaftSampler("0", PlainValues(()))

    for at in range(1, 10):
        raft.log.append((1, at))
        sampler.take(raft, at, at, is_calm=True)

    assert sampler.has_given_up
    assert [sample.at for sample in sampler.samples] == [1, 2, 3, 4]
