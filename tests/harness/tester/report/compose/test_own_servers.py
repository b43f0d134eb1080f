"""A report on a user's own server tells all that may have caused the failure, and guesses nothing."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from labrpc.machine.libraries import finder
from labrpc.wire.journal import Faulted
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.second_run import second_run
from tester.report.story.events import ARROWS, Kind
from tests.harness.tester.report.compose.ticket_roll import Roll

KIOSK = """\
import socket, socketserver, time

class Server:
    def serve(self, args="--port 80"):
        words = args.split()
        if len(words) != 2:
            raise ValueError(args)
        port = int(words[1])
        listener = socket.create_server(("", port))
        while True:
            with listener.accept()[0] as peer:
                peer.sendall(b"welcome")
                while request := peer.recv(9):
                    answer = b"1" if request == b"take" else b"fine"
                    peer.sendall(answer)

    def main(self, args="--port 80"):
        if not args:
            return
        socketserver.TCPServer(("", 80), Handler).serve_forever()

    def echo_slowly_at_first(self):
        listener = socket.create_server(("", 80))
        for delay in 1.5, 0:
            with listener.accept()[0] as peer:
                request = peer.recv(9)
                time.sleep(delay)
                peer.sendall(request)

    def write(self, *names):
        for name in names:
            open(name, "w").close()

    def serve_after_an_import(self):
        self.load()
        self.serve()

    def load(self):
        import msgspec

class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        self.request.sendall(b"welcome")
        self.request.recv(9)
        self.request.sendall(b"1")

class Client:
    def take(self, *requests):
        answers = {}
        with socket.create_connection(("0", 80)) as peer:
            peer.recv(9)
            for request in requests:
                peer.sendall(request.encode())
                answers[request] = peer.recv(9)
        return int(answers["take"])

    def retry(self):
        for request in b"1", b"2":
            with socket.create_connection(("0", 80), timeout=1) as peer:
                peer.sendall(request)
                try:
                    return int(peer.recv(9))
                except TimeoutError:
                    continue
"""


@pytest.fixture
def report_of(tmp_path, monkeypatch):
    """A function that returns the report of `script`, which fails on a cluster with a server of `KIOSK`."""
    (tmp_path / "kiosk.py").write_text(KIOSK)
    monkeypatch.syspath_prepend(tmp_path)

    def report(script, *, records=True):
        def play(run):
            with pytest.raises(AssertionError) as caught:
                script(OwnCluster(run, "kiosk:Server", 1, settings=ProjectSettings(tmp_path), power_loss=True))
            return caught.value

        with attempt(SimpleNamespace(name="test_kiosk", attempt=play), Run(1, Options())) as made:
            recorder = second_run(made, records=records).recorder
            return Report.of(Evidence(made.run, made.error, "test_kiosk", recorder=recorder))

    return report


def two_tickets(*requests, pause=1.0, program="serve"):
    def script(cluster):
        cluster.spawn(getattr(cluster.server(0), program))
        cluster.sleep(0.1)
        first, second = cluster.client("kiosk:Client"), cluster.client("kiosk:Client")
        task = cluster.spawn(first.take, *requests)
        cluster.sleep(pause)
        second.take(*requests)
        task.join()
        cluster.assert_linearizable(Roll)

    return script


def asserted_ticket(*requests, program="serve"):
    def script(cluster):
        cluster.spawn(getattr(cluster.server(0), program))
        cluster.sleep(0.1)
        assert cluster.client("kiosk:Client").take(*requests) == 2

    return script


@pytest.mark.slow
@pytest.mark.parametrize(("pause", "marked_clerks"), [(0, {"c0", "c1"}), (1, {"c1"})], ids=["overlapping", "in turn"])
def test_each_result_that_may_be_wrong_is_marked(report_of, pause, marked_clerks):
    story = report_of(two_tickets("take", pause=pause)).story

    assert {event.host for event in story.events if event.is_failure} == marked_clerks


@pytest.mark.parametrize("script", [two_tickets, asserted_ticket])
def test_a_session_has_all_its_exchanges_and_the_code_behind_each_answer(report_of, script):
    report = report_of(script("hello", "take", "quit"))

    labels = [event.text.strip("'") for event in report.story.events if event.kind in ARROWS and "'" in event.text]
    assert labels[-7:] == ["welcome", "hello", "fine", "take", "1", "quit", "fine"]
    answers = [line.outcome for call in report.causes.brief_chain for line in call.lines if line.site == "kiosk.py:14"]
    assert [answer.partition(":")[0] for answer in answers] == ["b'fine'", "b'1'", "b'fine'"]


@pytest.mark.slow
@pytest.mark.parametrize("requests", [["take"], ["take", "take"]], ids=["once", "repeated"])
def test_the_only_request_has_the_code_that_answered_it_without_the_servers_start(report_of, requests):
    call = report_of(two_tickets(*requests)).causes.brief_chain[0]

    line_numbers = [int(line.site.removeprefix("kiosk.py:")) for line in call.lines]
    assert 14 in line_numbers
    assert min(line_numbers) >= 10


@pytest.mark.slow
def test_a_handler_that_runs_in_the_main_thread_has_its_own_name(report_of):
    calls = report_of(two_tickets("take", program="main")).causes.brief_chain

    assert [call.name for call in calls if call.host == "0"] == ["handle"]


@pytest.mark.slow
def test_opening_a_connection_is_no_request(report_of):
    story = report_of(two_tickets("take")).story

    assert [event.text for event in story.events if event.kind == Kind.FOLD] == ["1.0 s without other requests"]


@pytest.mark.parametrize("later_calls", [0, 9])
@pytest.mark.parametrize("records", [True, False])
def test_all_losses_of_a_power_failure_are_told(report_of, records, later_calls):
    losses = []

    def script(cluster):
        cluster.server(0).write("a", "b", "c")
        cluster.crash(0)
        cluster.start(0)
        losses[:] = (event.detail for event in cluster.journal if type(event) is Faulted and event.kind == "power loss")
        for _ in range(later_calls):
            cluster.sleep(0.01)
            cluster.server(0).write()
        assert cluster.files(0)

    story = report_of(script, records=records).story

    assert len(losses) == 3
    rows = [f"server 0 loses power, and {loss.removeprefix('0 ')}" for loss in losses]
    assert [event.text for event in story.events if event.kind == Kind.FAULT][-5:] == ["crashes", *rows, "restarts"]


def test_an_answer_for_which_the_client_no_longer_waits_does_not_hide_the_code(report_of):
    def script(cluster):
        cluster.spawn(cluster.server(0).echo_slowly_at_first)
        cluster.sleep(0.1)
        assert cluster.client("kiosk:Client").retry() == 1

    assert "echo_slowly_at_first" in [call.name for call in report_of(script).causes.brief_chain]


def test_a_warning_about_native_code_does_not_bring_its_import_into_the_report(report_of, monkeypatch):
    monkeypatch.setattr(finder, "_ONLY_COMPUTE", ())  # msgspec then gets the warning

    report = report_of(asserted_ticket("take", program="serve_after_an_import"))

    assert "native" in {note.topic for note in report.trace.notes}
    assert report.causes.chain
    assert [line for call in report.causes.chain for line in call.lines if "import" in line.text] == []
