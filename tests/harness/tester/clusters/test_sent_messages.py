"""`Cluster.on_message`: a test sees decoded messages, and can end the run at one."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import Rule, Verdict
from labrpc.errors import UsageError
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run

pytestmark = pytest.mark.slow

SILENCE = Rule("silence", "No server sends anything.")


def cluster_of_three() -> RaftCluster:
    return RaftCluster(Run(1, Options()), 3)


def test_requests_and_replies_are_decoded():
    with cluster_of_three() as cluster:
        seen = []
        cluster.on_message(seen.append)
        cluster.one_leader()
        events = list(cluster.journal)
    request, reply = seen[0], next(message for message in seen if message.reply_to == seen[0].number)
    assert (request.method, request.is_request, request.body.term) == ("Raft.request_vote", True, 1)
    assert (reply.method, reply.is_request, reply.body.vote_granted) == (request.method, False, True)
    assert (reply.source, reply.target) == (request.target, request.source)
    assert (events[reply.event - 1].message, events[reply.event - 1].at / 1e9) == (reply.number, reply.at)


def test_a_check_cannot_change_the_run_through_a_message():
    def digest(check) -> str:
        with cluster_of_three() as cluster:
            if check:
                cluster.on_message(check)
            cluster.one("x", servers=3)
            return cluster.journal.digest()

    assert digest(lambda message: message.body.fields.clear()) == digest(None)


def test_a_broken_rule_ends_the_run_at_its_message():
    seen = []

    def check(message):
        seen.append(message)
        raise SILENCE.failed("it spoke", message.source, events=[message.event])

    with cluster_of_three() as cluster:
        cluster.on_message(check)
        with pytest.raises(AssertionError) as caught:
            cluster.sleep(5)
        verdict, first = Verdict.of(caught.value), seen[0]
        assert (verdict.rule, verdict.hosts, verdict.events) == ("silence", (first.source,), (first.event,))
        assert cluster.now == first.at


@pytest.mark.parametrize(
    ("check", "error"),
    [
        (lambda message: message.body.colour, AssertionError),
        (lambda message: message.colour, AttributeError),
        (lambda message: pytest.fail("no"), pytest.fail.Exception),
        (None, UsageError),
    ],
    ids=["a missing field", "a mistake of the test", "pytest.fail", "no function"],
)
def test_an_error_in_a_check_reaches_the_test(check, error):
    with cluster_of_three() as cluster, pytest.raises(error):
        cluster.on_message(check)
        cluster.sleep(5)
