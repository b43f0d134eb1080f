"""The label of an arrow has the fields that decide what its message means."""

from __future__ import annotations

import pytest

from labrpc.wire.codec import Record
from tester.judge.trace.run_elements import Message
from tester.report.story.labels import Detail, label
from tests.harness.tester.report.clues.test_claims import APPEND, VOTE, append, vote


def message(method: str, fields: dict, reply_to: int = 0) -> Message:
    return Message(2, reply_to, "0", "1", method, 0, 0, Record("Fields", fields))


@pytest.mark.parametrize(
    ("method", "fields", "detail", "expected"),
    [
        (VOTE, vote(3), Detail(), "vote? term 3"),
        (VOTE, vote(3), Detail(log=True), "vote? term 3, empty log"),
        (APPEND, append(2, 0), Detail(), "heartbeat"),
        (APPEND, append(2, 0), Detail(term=True, log=True), "heartbeat, term 2, prev 0"),
        (APPEND, append(2, 4, 2, 2), Detail(), "append 5–6"),
        (APPEND, append(3, 4, 1, 3), Detail(), "append 5–6 (of terms 1, 3)"),
        ("KV.finish", {"key": "k", "commits": False}, Detail(), "finish('k'), commits=False"),
    ],
)
def test_the_label_of_a_request(method, fields, detail, expected):
    assert label(message(method, fields), None, detail) == expected


@pytest.mark.parametrize(
    ("granted", "term", "expected"),
    [(True, 3, "yes, term 3"), (True, 4, "yes to term 3, in term 4"), (False, 5, "no, term 5")],
)
def test_a_vote_names_the_term_that_it_counts_for(granted, term, expected):
    reply = message(VOTE, {"term": term, "vote_granted": granted}, reply_to=1)

    assert label(reply, message(VOTE, vote(3))) == expected
