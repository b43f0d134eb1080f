"""A command ends with 0 only if what was asked for holds, and fails only if it does not."""

from __future__ import annotations

import json
from unittest import mock

import pytest

from kvraft.rpc import Err
from kvraft.service import Client, Unavailable
from kvraft.service import kvraft_pb2 as pb
from kvraft.service.process import cluster as cluster_command
from kvraft.service.process.options import Access
from kvraft.service.process.survey import Survey
from tests.harness.kvraft.conftest import kvraft
from tests.harness.verdicts import golden
from tests.harness.waiting import eventually

PEERS = ["a:1", "b:1", "c:1"]


def status(number: int, leader: int | None = 0, *, hears: tuple[int, ...] = (0, 1, 2), **fields):
    """What a node of three says."""
    members = pb.Members(members=[pb.Member(id=peer, address=PEERS[peer], is_voter=True) for peer in range(3)])
    peers = [pb.PeerStatus(id=peer, address=PEERS[peer], is_connected=peer in hears) for peer in range(3)]
    role, address = "leader" if number == leader else "follower", "" if leader is None else PEERS[leader]
    return pb.StatusResponse(
        id=number, role=role, leader=address, peers=peers, **{"term": 2, "members": members, **fields}
    )


def client_of(answers):
    def ask(address, timeout):
        if address not in answers:
            raise Unavailable(f"{address} does not answer")
        return answers[address]

    return mock.MagicMock(status=ask)


@pytest.mark.parametrize(
    ("answers", "is_served"),
    [
        ({"b:1": status(1), "a:1": status(0)}, True),
        ({"a:2": status(0)}, True),
        ({"a:1": status(0, hears=(0,))}, False),
        ({"a:1": status(0, hears=(0,)), "a:2": status(0, hears=(0,))}, False),
        ({"a:1": status(0, hears=(0,)), "b:1": status(1, None), "c:1": status(2, None)}, False),
        ({"a:1": status(0, term=1, hears=(0,)), "b:1": status(1, 1), "c:1": status(2, 1)}, True),
        ({"a:1": status(0), "b:1": status(1, cluster="other")}, False),
    ],
    ids=[
        "one is down",
        "only the leader can be reached",
        "the leader is alone",
        "one node at two addresses",
        "all answer, and the leader is cut off",
        "a deposed leader",
        "two clusters",
    ],
)
def test_whether_clients_are_served(answers, is_served):
    assert (not Survey(client_of(answers), list(answers), 1.0).problem) == is_served


def status_command(monkeypatch, client):
    client.__enter__.return_value = client
    monkeypatch.setattr("kvraft.service.process.options.Access.connect", lambda *options: client)
    return kvraft("status", "--nodes", ",".join(PEERS))


@pytest.mark.slow
def test_status_reports_broken_links_and_a_leader_that_only_the_operator_cannot_reach(monkeypatch):
    cases = {
        "all is well": [status(0), status(1), status(2)],
        "a follower can call nobody": [status(0), status(1), status(2, hears=(2,))],
        "nobody can call the leader": [status(0), status(1, hears=(1, 2)), status(2, hears=(1, 2))],
        "a follower is down": [status(0, hears=(0, 1)), status(1, hears=(0, 1))],
        "only the leader reaches a follower": [status(0), status(1, hears=(0, 1))],
        "the operator is cut off from the leader": [status(1), status(2)],
        "the operator reaches a deposed leader": [status(1, 1, term=1, hears=(1,)), status(2, hears=(0, 2))],
        "the leader has just stopped": [status(1, hears=(1, 2)), status(2, hears=(1, 2))],
    }
    text = ""
    for case, answers in cases.items():
        done = status_command(monkeypatch, client_of({PEERS[answer.id]: answer for answer in answers}))
        rows = "".join(f"{line.rstrip()}\n" for line in done.stdout.splitlines())
        text += f"# {case}: exit code {done.returncode}\n{rows}{done.stderr}\n"
    golden(text)


def test_followers_are_asked_again_after_their_leader_has_timed_out():
    answers = {"b:1": [status(1), status(1, 1, term=3)], "c:1": [status(2), status(2, 1, term=3)]}

    def ask(address, timeout):
        if address not in answers:
            raise Unavailable(f"{address} does not answer")
        return answers[address].pop(0)

    survey = Survey(mock.Mock(status=ask), PEERS, 1.0)

    assert (survey.leader.id, survey.silent_leader, survey.problem) == (1, None, "")


def test_a_number_is_never_taken_from_the_place_of_an_address():
    client = client_of({"a:2": status(0, hears=(0, 2)), "c:2": status(2)})
    rows = Survey(client, ["b:2", "c:2", "a:2"], 1.0).rows
    assert [(row.id, row.address, row.status is not None) for row in rows] == [
        (0, "a:2", True),
        (1, "b:1", False),
        (2, "c:2", True),
    ]
    assert [row.id for row in Survey(client, ["b:2"], 1.0).rows] == [None]


@pytest.mark.slow
def test_status_and_transfer_need_only_one_address_and_tell_of_a_dead_node(local):
    cluster = local()
    leader, (alive, dead) = cluster.leader(), cluster.followers()
    nodes = ("--nodes", cluster.peers[alive])
    cluster.stop(dead, graceful=False)
    done = eventually(lambda: (done := kvraft("status", "--json", *nodes)).returncode == 0 and done)
    lines = list(map(json.loads, done.stdout.splitlines()))
    assert {line["id"]: "error" in line for line in lines} == {leader: False, alive: False, dead: True}
    done = kvraft("transfer", str(dead), "--timeout", "0.2", *nodes)
    assert (done.returncode, done.stdout) == (1, "")
    assert kvraft("transfer", "7", *nodes).returncode == 1
    for _ in range(2):
        assert kvraft("transfer", str(alive), "--timeout", "60", *nodes).returncode == 0
        assert cluster.leader() == alive


@pytest.mark.slow
def test_a_transfer_that_is_begun_and_not_completed_fails(monkeypatch):
    client = client_of({address: status(number) for number, address in enumerate(PEERS)})
    client.__enter__.return_value = client
    monkeypatch.setattr("kvraft.service.process.options.Access.connect", lambda *options: client)
    done = kvraft("transfer", "1", "--timeout", "0.3", "--nodes", "a:1")
    assert (done.returncode, done.stdout) == (1, "")


@pytest.mark.parametrize(
    ("options", "found", "printed"),
    [
        ((), ("mine", 2), "OK, version 2"),
        ((), ("other", 2), "OK, version 3"),
        ((), ("other", 3), "MAYBE"),
        (("--version", "1"), ("mine", 2), "MAYBE"),
        (("--version", "1"), ("other", 2), "VERSION"),
    ],
)
def test_a_put_whose_answer_was_lost_finds_out_what_it_can(monkeypatch, options, found, printed):
    reads = [*([] if options else [("old", 1)]), found, found]
    monkeypatch.setattr(Client, "get", mock.Mock(side_effect=[(*read, Err.OK) for read in reads]))
    monkeypatch.setattr(Client, "put", mock.Mock(side_effect=[Err.MAYBE, Err.OK]))
    done = kvraft("put", "k", "mine", *options, "--nodes", "127.0.0.1:1")
    assert (done.stdout, done.returncode) == (f"{printed}\n", 0 if "OK" in printed else 3)


@pytest.mark.parametrize(
    ("running", "stopped", "answers", "code"),
    [(None, 0, True, 0), (None, 1, True, 1), (None, -9, True, 1), (0, 0, False, 1), (None, 0, False, 1)],
    ids=["well", "fails as it stops", "had to be killed", "all have ended", "never serves"],
)
def test_the_exit_code_of_a_cluster(monkeypatch, tmp_path, running, stopped, answers, code):
    processes = mock.MagicMock()
    processes().__enter__.return_value = [mock.Mock(poll=lambda: stopped if processes().__exit__.called else running)]
    client = mock.MagicMock()
    client().__enter__.return_value = mock.Mock(status=mock.Mock(side_effect=None if answers else Unavailable))
    client().__enter__().status.return_value = status(0)
    for name, value in (("node_processes", processes), ("Client", client), ("START_SECONDS", 0.0)):
        monkeypatch.setattr(cluster_command, name, value)
    (tmp_path / "node-0.log").touch()
    assert cluster_command.run_cluster(1, tmp_path, Access(), seconds=0) == code
