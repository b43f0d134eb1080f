"""Which events of a journal are moments, and who is told of them."""

from __future__ import annotations

import pytest

from labrpc.wire.journal import Applied, Booted, Faulted, Journal, Saving
from tester.clusters.storm.moments import MOMENTS, Moments
from tests.harness.journals import sent


def request(source="0", target="1", method="Raft.append_entries"):
    return sent(0, 1, source, target, method)


def reply(source="1", target="0", method="Raft.append_entries", **fields):
    return sent(0, 2, source, target, method, reply_to=1, **fields)


def moments_of(event, before=()):
    """kind -> (host, peer) of the moments that `event` is, after the events `before`."""
    journal, told = Journal(), {}
    moments = Moments(journal)
    for each in before:
        journal.append(each)
    for kind in MOMENTS:
        moments.wait(kind, 0, lambda moment, kind=kind: told.update({kind: (moment.host, moment.peer)}))
    journal.append(event)
    return told


@pytest.mark.parametrize(
    ("event", "kinds"),
    [
        (Saving(0, "2", 1, 10, -1, 0), ["save"]),
        (Saving(0, "2", 1, 10, 5, 0), ["save", "snapshot"]),
        (Applied(0, "2", b""), ["apply"]),
        (Booted(0, "2", 2, 0, 0), ["start"]),
        (Faulted(0, "connect", "2"), ["start"]),
        (Faulted(0, "resume", "2"), ["start"]),
        (Faulted(0, "disconnect", "2"), []),
    ],
    ids=["save", "snapshot", "apply", "boot", "connect", "resume", "disconnect"],
)
def test_events_of_a_host_are_its_moments(event, kinds):
    assert moments_of(event) == dict.fromkeys(kinds, ("2", ""))


def test_a_request_is_a_turn_if_its_sender_has_last_called_another_method():
    vote = request(method="Raft.request_vote")
    assert moments_of(request(), [vote]) == {"request": ("0", "1"), "turn": ("0", "1")}
    between = [reply("0", "2"), request("1", "2", "Raft.request_vote")]
    assert moments_of(request(), [vote, request(target="2"), *between]) == {"request": ("0", "1")}


@pytest.mark.parametrize(
    ("fields", "is_new"),
    [({"success": True, "term": 2}, False), ({"success": False}, True), ({"success": True, "err": "NO_KEY"}, True)],
    ids=["number", "flag", "error"],
)
def test_an_answer_is_new_if_a_flag_or_its_error_differs(fields, is_new):
    told = moments_of(reply(**fields), [reply(success=True, term=1)])
    assert told == dict.fromkeys(["answer", "new answer"] if is_new else ["answer"], ("1", "0"))


def test_a_client_has_a_moment_when_the_outcome_changes_whoever_answers():
    refused = [reply("0", "c0", "Store.put", err="WRONG_LEADER")]
    assert "client" not in moments_of(reply("1", "c0", "Store.get", err="WRONG_LEADER"), refused)
    assert moments_of(reply("1", "c0", "Store.put", err="OK"), refused)["client"] == ("c0", "1")


def test_each_waiter_lets_its_moments_pass_and_is_told_once_unless_it_is_cancelled():
    journal, told = Journal(), []
    moments = Moments(journal)
    for skipped in (2, 0, 4):
        moments.wait("apply", skipped, lambda moment, skipped=skipped: told.append((skipped, moment.host)))
    for host in "0123":
        journal.append(Applied(0, host, b""))
    moments.cancel()
    journal.append(Applied(0, "4", b""))
    assert told == [(0, "0"), (2, "2")]


def test_the_busiest_server_of_a_group_has_sent_most_of_its_latest_requests():
    journal = Journal()
    moments = Moments(journal)
    assert moments.busiest("1") == ""
    old_leader, new_leader, candidate = request("1.0", "1.1"), request("1.1", "1.2"), request("1.2", "1.0")
    others = [reply("1.2", "1.1"), request("c0", "1.2"), request("2.0", "2.1")]
    for event in [*[old_leader] * 50, *[new_leader] * 10, candidate, *others * 20]:
        journal.append(event)
    assert [moments.busiest(group) for group in ("1", "2", "")] == ["1.1", "2.0", ""]
