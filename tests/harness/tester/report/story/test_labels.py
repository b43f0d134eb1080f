"""The label of an arrow has the fields that decide what its message means."""

from __future__ import annotations

import pytest

from labrpc.wire.codec import Record
from tester.report.story.labels import Detail, label
from tester.trace.message_text import returned_text
from tester.trace.raft_exchanges import INSTALL
from tester.trace.run_elements import Message
from tests.harness.tester.report.clues.test_claims import APPEND, VOTE, append, vote
from tests.harness.tester.report.clues.test_relevance import snapshot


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
        ("KV.decide", {"txid": 10**15, "key": "k", "commit": True}, Detail(), "decide('k'), commit=True, txid=1000…"),
        ("KV.get", {"key": "k", "txn": Record("Txn", {"id": 7, "first": "a"})}, Detail(), "get('k'), txn=(7, 'a')"),
        ("KV.install", {"shard": 1, "number": 2, "state": {"k": 1}}, Detail(), "install(shard 1, number 2)"),
        (APPEND, {**append(2, 0), "round": 4, "probes": False}, Detail(), "heartbeat, round=4"),
        (INSTALL, {**snapshot(2, 9), "offset": 0, "done": False}, Detail(), "snapshot up to 9, done=False"),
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


REQUESTS = {VOTE: vote(2), APPEND: append(2, 0), INSTALL: snapshot(2, 9)}
SHARED_REPLY = {"err": "OK", "value": "", "version": 0, "lock": None, "committed": False}


@pytest.mark.parametrize(
    ("method", "fields", "expected"),
    [
        (INSTALL, {"term": 1}, "ok, term 1"),
        (INSTALL, {"term": 3}, "refused, term 3"),
        (INSTALL, {"term": 2, "success": False}, "refused"),
        (APPEND, {"term": 2, "success": True, "last_index": 7, "conflict_index": 0}, "ok, last_index=7"),
        (APPEND, {"term": 2, "success": False, "conflict_term": -1, "conflict_index": 3}, "refused, conflict_index=3"),
        (APPEND, {"term": 2, "matches": False}, "reply, matches=False"),
        (VOTE, {"term": 2, "vote_granted": True, "valid": False}, "yes, term 2, valid=False"),
        (VOTE, {"term": 2, "vote_granted": False, "valid": False}, "no, term 2"),
        (VOTE, {"term": 2, "granted": True}, "reply, granted=True"),
        ("KV.decide", SHARED_REPLY, "OK, committed=False"),
        ("KV.decide", {**SHARED_REPLY, "err": "WRONG_LEADER"}, "WRONG_LEADER"),
        ("KV.prepare", {**SHARED_REPLY, "lock": (7, "a")}, "OK, lock=(7, 'a')"),
        ("KV.finish", SHARED_REPLY, "OK"),
        ("KV.get", SHARED_REPLY, "'', version 0"),
        ("KV.put", {"err": "WRONG_LEADER", "leader": 0}, "WRONG_LEADER, leader=0"),
    ],
)
def test_a_reply_shows_the_fields_that_decide_and_no_default_values(method, fields, expected):
    assert label(message(method, fields, reply_to=1), message(method, REQUESTS.get(method, {}))) == expected


@pytest.mark.parametrize(("asker", "expected"), [("w0", "Task(number=0)"), ("c0", "Task(number=0, file='', maps=0)")])
def test_only_a_workers_task_loses_its_unset_fields(asker, expected):
    task = Record("Task", {"number": 0, "file": "", "maps": 0})

    assert label(Message(2, 1, "0", asker, "Coordinator.ask", 0, 0, task), None) == expected


@pytest.mark.parametrize(("method", "text"), [("put", "None"), ("commit", "None"), ("submit", "'None'")])
def test_a_result_that_only_the_host_has_made_a_string_gets_no_quotes(method, text):
    assert returned_text(method, "None", 40) == text
