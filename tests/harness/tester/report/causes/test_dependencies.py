"""The dependence graph against values that carry their own history."""

from __future__ import annotations

import random

import pytest

from labrpc.base.project import Project
from tester.clusters.own_cluster import ClassCluster
from tester.clusters.run import Options, Plan, Run, Stretch
from tester.report.causes.code_facts import CodeFacts
from tester.report.causes.dependencies import Dependencies, Edge, Question

HEAD = """\
from dataclasses import dataclass
from labrpc import message, rpc

@message
@dataclass
class Pair:
    left: int
    right: int

class Box:
    pass

class Server:
    def __init__(self, peers):
        self.peers = peers

    @rpc
    def swap(self, pair: Pair) -> Pair:
        return Pair(pair.right, pair.left)

    def act(self):
        one, other, table = Box(), Box(), {}
"""
VARIABLES = ["a", "b", "self.x", "one.value", "other.value", "table['k']", "table['m']"]
OF_VALUES = Edge.LOCAL, Edge.RESULT, Edge.FIELD, Edge.MESSAGE


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
def test_a_slice_has_exactly_the_statements_that_its_value_comes_from(tmp_path, seed):
    """Each statement sets a bit of its own, so the result itself names the statements that have reached it."""
    draw, lines, marked = random.Random(seed), HEAD.splitlines(), set()
    for number, target in enumerate([*VARIABLES, *draw.choices(VARIABLES, k=20)]):
        value = "0"
        if number >= len(VARIABLES):
            lines += (f"        {name} = {draw.choice(VARIABLES)}" for name in "pq")
            lines += ["        pair = Pair(p, q)", "        reply = self.peers[1].call('Server.swap', pair)"]
            value = draw.choice(["p", "p | q", "pair.right", "reply.left", "reply.right | q"])
        marked.add(len(lines) + 1)
        lines.append(f"        {target} = {value} | {1 << len(lines) + 1}")
    (tmp_path / "flows.py").write_text("\n".join([*lines, f"        return str({target})\n"]))
    options = Options(project=Project((("flows", str(tmp_path / "flows.py")),)))
    run = Run(1, options, plan=Plan(records_code=Stretch()))
    result = int(ClassCluster(run, "flows:Server", 2).server(0).act())
    run.discard()

    recording = run.code_recorder.recording
    graph = Dependencies(run.code_recorder.trails, CodeFacts(recording.sources))
    found = [Question(graph.step_of(recording.origins[max(recording.origins)]))]
    for question in found:
        found += [it for edge in OF_VALUES for it in graph.of(question).get(edge, ()) if it not in found]
    assert {it.step.code.node.lineno for it in found} & marked == {line for line in marked if result >> line & 1}


CLOSURES = """\
import threading

class Server:
    def spawn(self, target):
        thread = threading.Thread(target=target)
        thread.start()
        thread.join()

    def prepare(self, given):
        wanted = given + 1  # source
        unused = 2
        def inner():
            self.result = wanted
        self.stored = inner
        {use}

    def act(self):
        first = 1  # source
        self.prepare(first)
        {later}
        return self.result
"""


@pytest.mark.parametrize(
    ("use", "later"),
    [("inner()", "pass"), ("self.spawn(inner)", "pass"), ("pass", "self.stored()")],
    ids=["called", "on a thread", "stored"],
)
def test_a_value_is_followed_through_a_closure(tmp_path, use, later):
    source = CLOSURES.format(use=use, later=later)
    (tmp_path / "closures.py").write_text(source)
    options = Options(project=Project((("closures", str(tmp_path / "closures.py")),)))
    run = Run(1, options, plan=Plan(records_code=Stretch()))
    assert ClassCluster(run, "closures:Server", 1).server(0).act() == 2
    run.discard()

    recording = run.code_recorder.recording
    graph = Dependencies(run.code_recorder.trails, CodeFacts(recording.sources))
    found = [Question(graph.step_of(recording.origins[max(recording.origins)]))]
    for question in found:
        answers = (answer for edge in (*OF_VALUES, Edge.CLOSURE) for answer in graph.of(question).get(edge, ()))
        found += [answer for answer in answers if answer not in found]
    lines = {source.splitlines()[question.step.code.node.lineno - 1] for question in found}
    assert (sum("# source" in line for line in lines), any("unused" in line for line in lines)) == (2, False)


STREAM = """\
import socket

class Server:
    def read(self, skipped, size):
        peer, _ = socket.create_server(("", 80)).accept()
        peer.recv(skipped, socket.MSG_WAITALL)
        return peer.recv(size, socket.MSG_WAITALL)

    def write(self):
        self.peer = socket.create_connection(("0", 80))
"""


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_bytes_from_a_socket_depend_on_exactly_the_statements_that_wrote_them(tmp_path, seed):
    """Each statement sends its own line number."""
    draw, lines = random.Random(seed), STREAM.splitlines()
    for _ in range(20):
        lines.append(f"        self.peer.sendall({bytes([len(lines) + 1]) * draw.randint(1, 3)})")
    (tmp_path / "flows.py").write_text("\n".join(lines))
    options = Options(project=Project((("flows", str(tmp_path / "flows.py")),)))
    run = Run(seed, options, plan=Plan(records_code=Stretch()))
    cluster = ClassCluster(run, "flows:Server", 2)
    cluster.spawn(lambda: (cluster.sleep(1), cluster.server(1).write()))
    result = cluster.server(0).read(draw.randint(1, 10), draw.randint(1, 10))
    run.discard()

    recording = run.code_recorder.recording
    graph = Dependencies(run.code_recorder.trails, CodeFacts(recording.sources))
    [returned] = (each for each in recording.origins.values() if each.host == "0")
    assert {it.step.code.node.lineno for it in graph.of(Question(graph.step_of(returned)))[Edge.MESSAGE]} == {*result}
