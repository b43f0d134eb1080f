"""Fails a test after one request to a server of a few lines, and returns the report."""

from __future__ import annotations

import textwrap

from tester.clusters.own_cluster import ClassCluster
from tests.harness.tester.report.causes.test_first_call import report_of

_MODULE = """\
import contextlib, queue, threading
from dataclasses import dataclass
from labrpc import message, rpc

@message
@dataclass
class Ask:
    term: int
    is_late: bool = False

@dataclass
class Other:
    term: int

class Client:
    def __init__(self, servers):
        self.server = servers[0]

    def ask(self):
        return self.server.call("Server.handle", Ask(3))

{definitions}

class Server:
    def __init__(self):
        self.term, self.log, self.saves, self.mu = 2, [7, 8], 0, threading.Lock()

    def persist(self):
        self.saves += 1

    def HandleLikeGo(self):
        return Ask(self.term)

    @property
    def ticket(self):
        self.saves += 1
        return self.saves

    @rpc
    def handle(self, args):
{body}
        return self.term
"""


class _OneRequest:
    name = "test_one_request"

    def attempt(self, run):
        return AssertionError(ClassCluster(run, "handler:Server", 1).client("handler:Client").ask())


def report_after(body, folder, definitions=""):
    """`body` is the beginning of the server's handler, which gets `Ask(term=3)` as `args`."""
    source = _MODULE.format(body=textwrap.indent(textwrap.dedent(body), " " * 8), definitions=definitions)
    return report_of(_OneRequest(), "handler", source, folder)
