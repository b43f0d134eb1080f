"""The dependence graph against values that carry their own history."""

from __future__ import annotations

import random

import pytest

from labrpc.base.verdict import RULES
from labrpc.hosts.code.project import Project
from tester.clusters.own_cluster import ClassCluster
from tester.clusters.run import Options, Plan, Run, Stretch
from tester.report.causes import starting_points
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


def test_the_starting_points_name_only_rules_that_exist():
    assert {*starting_points._ABOUT, *starting_points._OF_ONE_SERVER} <= RULES.keys()
