"""A report shows the line that answered a request, whichever loop of the standard library has called the server."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.second_run import second_run
from tests.harness.tester.report.compose.ticket_roll import Roll

pytestmark = pytest.mark.slow

FAULTY_LINE = "ticket = taken % 2"

ANSWER = f"""\
taken = 0

def answer(request):
    global taken
    if request != "take":
        return "fine"
    taken += 1
    {FAULTY_LINE}
    return str(ticket)

class Client:
    def take(self, *requests):
        answers = dict(zip(requests, ask(requests)))
        return int(answers["take"])
"""

HTTP_CLIENT = """
import http.client

def ask(requests):
    connection = http.client.HTTPConnection("0")
    for request in requests:
        connection.request("GET", f"/{request}")
        yield connection.getresponse().read()
"""

LINE_CLIENT = """
import socket

def ask(requests):
    with socket.create_connection(("0", 80)) as peer:
        for request in requests:
            peer.sendall(f"{request}\\n".encode())
            yield peer.recv(9)
"""

HTTP_SERVER = """
import http.server

class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/{version}"

    def do_GET(self):
        body = answer(self.path[1:]).encode()
        self.send_response(200)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

class Server:
    def serve(self):
        http.server.{server}(("", 80), Handler).serve_forever()
"""

SOCKETSERVER = """
import socketserver

class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            self.wfile.write(answer(line.decode().strip()).encode())

class Server:
    def serve(self):
        socketserver.TCPServer(("", 80), Handler).serve_forever()
"""

STREAMS = """
import asyncio

async def handle(reader, writer):
    while line := await reader.readline():
        writer.write(answer(line.decode().strip()).encode())
        await writer.drain()

async def main():
    server = await asyncio.start_server(handle, "0.0.0.0", 80)
    await server.serve_forever()

class Server:
    def serve(self):
        asyncio.run(main())
"""

WSGIREF = """
import wsgiref.simple_server

def application(environ, start_response):
    start_response("200 OK", [])
    return [answer(environ["PATH_INFO"][1:]).encode()]

class Server:
    def serve(self):
        wsgiref.simple_server.make_server("", 80, application).serve_forever()
"""

XMLRPC = """
import xmlrpc.client, xmlrpc.server

def ask(requests):
    return map(xmlrpc.client.ServerProxy("http://0").answer, requests)

class Server:
    def serve(self):
        server = xmlrpc.server.SimpleXMLRPCServer(("", 80))
        server.register_function(answer)
        server.serve_forever()
"""

PROGRAMS = {
    "http.server": HTTP_SERVER.format(version="1.0", server="HTTPServer") + HTTP_CLIENT,
    "http.server with threads": HTTP_SERVER.format(version="1.1", server="ThreadingHTTPServer") + HTTP_CLIENT,
    "socketserver": SOCKETSERVER + LINE_CLIENT,
    "asyncio": STREAMS + LINE_CLIENT,
    "wsgiref": WSGIREF + HTTP_CLIENT,
    "xmlrpc": XMLRPC,
}


@pytest.fixture
def calls_of(tmp_path, monkeypatch):
    """A function that returns the calls of the default report, after a client has made `requests` twice."""

    def calls(program, requests):
        (tmp_path / "counter.py").write_text(program)
        monkeypatch.syspath_prepend(tmp_path)

        def play(run):
            cluster = OwnCluster(run, "counter:Server", 1, settings=ProjectSettings(tmp_path))
            cluster.spawn(cluster.server(0).serve)
            cluster.sleep(0.1)
            client = cluster.client("counter:Client")
            assert [client.take(*requests) for _ in range(2)] == [1, 0]
            with pytest.raises(AssertionError, match="not linearizable") as caught:
                cluster.assert_linearizable(Roll)
            return caught.value

        with attempt(SimpleNamespace(name="test_counter", attempt=play), Run(1, Options())) as made:
            evidence = Evidence(made.run, made.error, "test_counter", recorder=second_run(made).recorder)
            return Report.of(evidence).causes.brief_chain

    return calls


@pytest.mark.parametrize("requests", [["take"], ["hello", "take", "quit"]], ids=["one request", "a session"])
@pytest.mark.parametrize("program", PROGRAMS.values(), ids=PROGRAMS)
def test_the_default_report_shows_the_line_that_computed_the_wrong_answer(calls_of, program, requests):
    calls = calls_of(ANSWER + program, requests)

    [call] = [call for call in calls if FAULTY_LINE in [line.text.strip() for line in call.lines]]
    assert (FAULTY_LINE, "0") in [(line.text.strip(), line.outcome) for line in call.lines]
    assert call.text == "sends data to clerk 0"
    assert call.name != "serve"


def test_an_answer_that_the_library_gives_on_its_own_is_not_ascribed_to_an_earlier_handler(calls_of):
    asks_for_a_missing_method = """
def ask(requests):
    server = xmlrpc.client.ServerProxy("http://0")
    yield server.answer("take")
    try:
        server.missing()
    except xmlrpc.client.Fault:
        yield "refused"
"""
    calls = calls_of(ANSWER + XMLRPC + asks_for_a_missing_method, ["take", "missing"])

    assert [call.name for call in calls if call.host == "0"] == ["serve", "answer"]
