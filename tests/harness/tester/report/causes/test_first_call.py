"""The verdict chooses the first call of a report and the rows that its timeline keeps."""

from __future__ import annotations

import contextlib
from dataclasses import replace

import pytest

from labrpc.base.project import Project
from tester.clusters.own_cluster import ClassCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.second_run import second_run
from tests.harness.audit import calls
from tests.harness.audit.checks import Audit
from tests.harness.audit.failures import CATCHES, Failure, failure_of
from tests.harness.solutions import changed_reference, plant_mutant
from tests.harness.tester.report.story.made_up_runs import told

pytestmark = pytest.mark.slow


@pytest.fixture
def failure(tmp_path):
    """A function that returns the failure of a mutant."""
    with contextlib.ExitStack() as stack:
        yield lambda name: stack.enter_context(failure_of(plant_mutant(name, tmp_path / name), *CATCHES[name]))


@pytest.mark.parametrize(
    ("mutant", "function", "row"),
    [
        ("frozen-shard-answers-gets", "_get", "if shard.status is Status.LACKING:"),
        ("op-ids-repeat-after-restart", "RSM.submit", "op = Op((self.me, self.submitted), req)"),
    ],
    ids=["frozen shard", "repeated ids"],
)
def test_the_call_behind_the_verdicts_event_is_first_and_in_the_timeline(failure, mutant, function, row):
    report = failure(mutant).report
    first = report.causes.chain[0]
    assert (first.function.partition("(")[0], first.event) == (function, report.verdict.blamed_event)
    assert row in [line.text.strip() for line in first.lines]
    assert first.event in [event.order for event in report.story.events]


def test_a_message_of_a_deposed_leader_leads_to_the_call_that_made_it(failure):
    report = failure("request-made-after-the-lock").report
    stepping_down, *others = report.causes.chain
    assert any(line.text.strip().startswith("self.role = ") for line in stepping_down.lines)
    assert (report.verdict.hosts[0], report.verdict.blamed_event) in [(call.host, call.event) for call in others]


def test_the_timeline_keeps_both_events_that_contradict_each_other(failure):
    found = failure("late-snapshot-goes-back")
    earlier, later = found.report.verdict.events
    orders = [event.order for event in found.report.story.events]
    assert orders.index(earlier) < orders.index(later)


def test_the_audit_refutes_a_heading_of_another_call(failure):
    found = failure("double-vote")
    link = found.report.causes.chain[0]

    def problems(link):
        report = replace(found.report, causes=found.report.causes._replace(chain=[link]))
        calls.examine(Failure(found.evidence, report), audit := Audit())
        return audit.problems

    assert not problems(link)
    assert problems(link._replace(function="Raft.start"))
    assert problems(link._replace(text="handles a request"))  # its event is a reply that leaves this server


SHOP = """\
class Server:
    def __init__(self):
        self.stock = 3

    def take(self, count):
        self.stock -= count
        if self.stock < 0:
            return "too many"
        return "fine"

    def sell(self, count):
        needed = count * 2
        if needed > self.stock:
            self.take(needed)
"""


class Sale:
    """A test whose verdict is about the second of three calls."""

    name = "test_sale"

    def attempt(self, run):
        cluster = ClassCluster(run, "shop:Server", 1)
        cluster.server(0).sell(1)
        cluster.server(0).sell(2)
        examined = cluster.latest_call()
        cluster.server(0).sell(0)
        try:
            with cluster.examining(examined):
                raise AssertionError("sold too much")
        except AssertionError as error:
            return error


def report_of(test, module, source, folder):
    (folder / f"{module}.py").write_text(source)
    with attempt(test, Run(1, Options(project=Project(((module, str(folder / f"{module}.py")),))))) as made:
        return Report.of(Evidence(made.run, made.error, test.name, recorder=second_run(made).recorder))


def test_a_plain_assert_leads_to_its_own_call_and_not_to_the_latest(tmp_path):
    first = report_of(Sale(), "shop", SHOP, tmp_path).causes.chain[0]
    assert (first.function, first.text) == ("Server.sell(count=2)", "returns")


def test_a_condition_comes_with_the_line_that_computed_its_local(tmp_path):
    """A follower commits by the position in its list, which is too little after a snapshot."""
    before = "self._commit_locked(min(args.leader_commit, prev_log_index + len(entries)))"
    after = """limit = min(args.leader_commit, prev_log_index - log.last_included_index + len(entries))
        if limit > self.commit_index:
            self._commit_locked(limit)"""
    with failure_of(changed_reference(tmp_path, before, after), "test_snapshot_basic", 1) as found:
        rows = [line.text.strip() for link in found.report.causes.chain for line in link.lines]
    assert rows[rows.index("if limit > self.commit_index:") - 1] == after.splitlines()[0]


SHELF = """\
import socket

class Server:
    def __init__(self):
        self.value, self.cache = b"0", {}

    def serve(self):
        listener = socket.create_server(("", 80))
        while True:
            with listener.accept()[0] as peer:
                self.handle(peer, peer.recv(9))

    def handle(self, peer, request):
        if request == b"get":
            answer = self.cache.setdefault("value", self.value)
        else:
            answer = self.value = request
        peer.sendall(answer)

class Client:
    def ask(self, request):
        with socket.create_connection(("0", 80)) as peer:
            peer.sendall(request.encode())
            return peer.recv(9).decode()
"""


class Register:
    value = "0"

    def ask(self, request):
        self.value = self.value if request == "get" else request
        return self.value


class StaleRead:
    name = "test_stale_read"

    def attempt(self, run):
        cluster = ClassCluster(run, "shelf:Server", 1)
        cluster.spawn(cluster.server(0).serve)
        cluster.sleep(0.1)
        client = cluster.client("shelf:Client")
        for request in ("get", "1", "get", "2", "3"):
            client.ask(request)
        try:
            cluster.assert_linearizable(Register)
        except AssertionError as error:
            return error


def test_over_sockets_the_first_call_is_the_one_that_answered_the_stale_read(tmp_path):
    first = report_of(StaleRead(), "shelf", SHELF, tmp_path).causes.chain[0]
    assert first.host == "0"
    assert 'answer = self.cache.setdefault("value", self.value)' in [line.text.strip() for line in first.lines]


MEMORY = """\
import socket, threading
from labrpc import rpc

class Server:
    def __init__(self):
        self.value = "0"
        threading.Thread(target=self.serve, args=[socket.create_server(("", 80))], daemon=True).start()

    def serve(self, listener):
        while True:
            with listener.accept()[0] as peer:
                peer.sendall(self.ask(peer.recv(9).decode()).encode())

    @rpc
    def ask(self, request: str) -> str:
        if request != "get":
            self.value = request
        return self.value

class OverRpc:
    def __init__(self, servers):
        self.server = servers[0]

    def ask(self, request):
        return self.server.call("Server.ask", request)

class OverSockets:
    def ask(self, request):
        with socket.create_connection(("0", 80)) as peer:
            peer.sendall(request.encode())
            return peer.recv(9).decode()
"""


class LostWrite:
    """Server 0 loses a write in a restart. Server 1 is not used, and restarts later."""

    name = "test_lost_write"

    def __init__(self, client):
        self.client = client

    def attempt(self, run):
        cluster = ClassCluster(run, "memory:Server", 2)
        cluster.sleep(0.1)
        client = cluster.client(self.client)
        for request in "123":
            client.ask(request)
        for server in (0, 1):
            cluster.crash(server)
            cluster.start(server)
            cluster.sleep(1)
        for request in ("get", "4", "get"):
            client.ask(request)
        try:
            cluster.assert_linearizable(Register)
        except AssertionError as error:
            return error


@pytest.mark.parametrize("client", ["OverRpc", "OverSockets"])
def test_the_timeline_of_a_lost_write_has_the_restart_that_lost_it(tmp_path, client):
    report = report_of(LostWrite(f"memory:{client}"), "memory", MEMORY, tmp_path)
    timeline = told(report.story)
    assert "[2] 0 restarts" in timeline, timeline
    assert "1 restarts" not in timeline
