"""The text beside a statement repeats its condition with the recorded values, or says what the statement produced."""

from __future__ import annotations

import pytest

from labrpc.base.project import Project
from tester.clusters.own_cluster import ClassCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.report.causes.code_facts import CodeFacts
from tester.report.causes.dependencies import Dependencies
from tester.report.causes.outcomes import outcome_of
from tester.report.compose.second_run import second_run

OUTCOME_BY_STATEMENT = {
    "if term > self.term:": "true: 3 > 2",
    "if term + 1 <= len(self.log):": "false: 3 + 1 <= 3",
    "if self.vote is None or self.vote > 5:": "true: None is None or …",
    "if self.is_killed and term > 1 or term == 3:": "true: False and … or 3 == 3",
    "if 5 < term < self.term:": "false: 5 < 3 < …",
    "if self.ticket() < self.ticket():": "true: 1 < 2",
    "if (term, 1) >= (self.term, len(self.log)):": "true: (3, 1) >= (2, 3)",
    "if self.role != Role.LEADER:": "true: FOLLOWER != LEADER",
    "if not self.log:": "false: not [7, 8, 9]",
    "if term in self.ids:": f"false: 3 in {[10**12] * 5}",
    "if not self.is_killed:": "true",
    "if self.vote is None:": "true",
    "if self.mu and term:": "true: mu and 3",
    "is_newer = term < self.term": "False: 3 < 2",
    "is_newer = is_newer or term > 2": "True: False or 3 > 2",
    "count = self.vote or self.log.count(7)": "1: None or 1",
    "if self.log.index(9) < term:": "true: 2 < 3",
    "newest = term if term > self.term else self.term": "3: … if 3 > 2 else …",
    "first, last = self.log[0], self.log[-1]": "first=7, last=9",
    "self.term = newest": "3",
    "self.term += 1": "4",
    "self.term, self.vote = 5, self.vote": "term = 5",
    "self.role = Role.LEADER": "",
    "self.is_killed = True": "",
    "self.log = self.log[:1]": "3 items → 1",
    "self.log.append(term)": "log[1] = 3",
    "self.matches[term - 2] = 0": "matches[1] = 0",
    "note = Note('a, count=0, b', is_late=False)": "text='a, count=0, b', count=0, is_late=False, data=b''",
    "same_note = note": "Note(text='a, count=0, b', count=0, is_late=False, data=b'')",
    "empty_note = Note()": "text='', count=0, is_late=False, data=b''",
    "if self.choice in [NOBODY, term]:": "true: NOBODY in [NOBODY, 3]",
    "if term not in {self.term, 4}:": "true: 3 not in {5, 4}",
    "self.choice = self.choice if term > 9 else ANYBODY": "ANYBODY: … if 3 > 9 else …",
    "self.next_index |= {1: term}": "next_index[1] = 3",
    "voters = {1}": "{1}",
    "voters |= {term}": "{1, 3}",
    "head, *tail = self.matches": "head=4, tail=[0]",
    "count = self.ticket() or self.never_returns()": "3: 3 or …",
    "threading.Timer(0, self.wait_in_a_condition).start()": "",
    "time.sleep(0.1)": "",
    "answer = Reply(self.term, term >= self.term)": "term=5, success=False: 3 >= 5",
    "return Reply(self.term, False)": "term=5, success=False",
}

SERVER = """
import enum
import threading
import time
from dataclasses import dataclass
from labrpc import rpc

NOBODY, ANYBODY = sentinel("NOBODY"), sentinel("ANYBODY")

class Role(enum.Enum):
    FOLLOWER = 1
    LEADER = 2

@dataclass
class Reply:
    term: int
    success: bool

@dataclass
class Note:
    text: str = ""
    count: int = 0
    is_late: bool = False
    data: bytes = b""

class Client:
    def __init__(self, servers):
        self.server = servers[0]

    def ask(self):
        self.server.call("Server.handle", 3)

class Server:
    def __init__(self):
        self.term, self.vote, self.role, self.is_killed = 2, None, Role.FOLLOWER, False
        self.ids = [10**12] * 5
        self.choice, self.next_index = NOBODY, frozendict({0: 1, 1: 1})
        self.log, self.matches, self.tickets, self.branches, self.mu = [7, 8, 9], [4, 4], 0, 0, threading.Lock()

    def ticket(self):
        self.tickets += 1
        return self.tickets

    def never_returns(self):
        threading.Event().wait()

    def wait_in_a_condition(self):
        if self.term > 1 and not self.never_returns():
            self.branches += 1

    @rpc
    def handle(self, term):
"""
for statement in OUTCOME_BY_STATEMENT:
    SERVER += f"        {statement}\n"
    if statement.endswith(":"):
        SERVER += "            self.branches += 1\n"


class OneRequest:
    name = "test_one_request"

    def attempt(self, run):
        return AssertionError(ClassCluster(run, "handler:Server", 1).client("handler:Client").ask())


@pytest.fixture(scope="module")
def step_by_statement(tmp_path_factory):
    file = tmp_path_factory.mktemp("outcomes") / "handler.py"
    file.write_text(SERVER)
    with attempt(OneRequest(), Run(1, Options(project=Project((("handler", str(file)),))))) as made:
        recorder = second_run(made).recorder
    graph = Dependencies(recorder.trails, CodeFacts(recorder.recording.sources, {}))
    steps = [step for host in graph.incarnations for thread in host.turns for step in host.of_thread(thread)]
    return {SERVER.splitlines()[step.code.node.lineno - 1].strip(): step for step in steps}


@pytest.mark.parametrize(("statement", "outcome"), OUTCOME_BY_STATEMENT.items())
def test_a_statement_has_its_recorded_values(step_by_statement, statement, outcome):
    assert outcome_of(step_by_statement[statement], {}) == outcome


def test_an_operand_that_is_still_running_is_not_shown_as_skipped(step_by_statement):
    step = step_by_statement["if self.term > 1 and not self.never_returns():"]

    assert outcome_of(step, {}) == "5 > 1 and (not self.never_returns())"


def test_only_a_brief_outcome_names_a_long_container(step_by_statement):
    step = step_by_statement["if term in self.ids:"]

    assert outcome_of(step, {}, is_brief=True) == "false: 3 in ids"


@pytest.mark.parametrize(
    ("statement", "outcome"),
    [
        ("note = Note('a, count=0, b', is_late=False)", "text='a, count=0, b', is_late=False"),
        ("same_note = note", "Note(text='a, count=0, b')"),
        ("empty_note = Note()", "text='', count=0, is_late=False, data=b''"),
    ],
    ids=["a passed field stays", "made elsewhere", "only defaults"],
)
def test_a_brief_outcome_omits_the_fields_that_have_their_default_value(step_by_statement, statement, outcome):
    assert outcome_of(step_by_statement[statement], {}, is_brief=True) == outcome
