"""Recording the code under test: which fields it finds, where they were set, and that the run stays the same."""

from __future__ import annotations

import textwrap

import pytest

from labrpc.analysis.recording.plain_values import PlainValues
from labrpc.analysis.recording.recording import Recording
from labrpc.wire.journal import Applied, Saving, Sent
from tester.clusters.cluster import Cluster
from tester.clusters.run import Options, Plan, Run, Stretch
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.trace.source_lines import SourceLines
from tests.harness.conftest import PROGRAMS, SNIPPET

SERVER = """
import heapq
from collections import defaultdict, deque
from dataclasses import dataclass, replace

@dataclass
class Task:
    state: str = "idle"

@dataclass(frozen=True)
class State:
    term: int = 0

class Loud:
    __slots__ = ("size",)
    def __init__(self):
        self.size = 1
    def __repr__(self):
        raise AssertionError("the recording has run my code")
    __eq__ = __repr__
    __hash__ = object.__hash__

class Server:
    def __init__(self, peers, me, persister):
        self.number, self.items, self.table, self.members = 0, [1], {"a": 1}, set()
        self.tasks, self.lists, self.queue = [Task(), Task()], defaultdict(list), deque()
        self.state, self.loud = State(), Loud()

    def act(self):
%s
"""


@pytest.fixture
def changes(tmp_path):
    """(field, value, items, the statement) of each change that the statements make."""

    def run(statements, begin=0):
        (tmp_path / "raft").mkdir()
        (tmp_path / "raft" / "__init__.py").write_text(SERVER % textwrap.indent(statements, " " * 8))
        plan = Plan(records_code=Stretch(begin=begin))
        with Cluster(Run(1, Options(solution=tmp_path, programs=PROGRAMS), plan=plan), 1, program=SNIPPET) as cluster:
            cluster.start_all()
            cluster.sleep(1)
            cluster.server(0).call("act")
            recording = cluster.run.code_recorder.recording
        source = SourceLines(recording.sources)
        later = (each for each in recording.changes if each.origin.at >= 1e9)
        return [(it.field, it.value, it.items, source[(*it.origin.stack, "")[0]].text) for it in later]

    return run


@pytest.mark.parametrize(
    ("statement", "field", "value", "items"),
    [
        ("self.number += 2", "Server.number", "2", ""),
        ("self.items.append(5)", "Server.items", "[1, 5]", "items[1] = 5"),
        ("self.items = self.items + [7]", "Server.items", "[1, 7]", "items[1] = 7"),
        ("del self.table['a']", "Server.table", "{}", "table['a'] is removed"),
        ("return self.table.pop('a')", "Server.table", "{}", "table['a'] is removed"),
        ("self.members.add(3)", "Server.members", "{3}", "members: 3 is added"),
        ("self.queue.appendleft(3)", "Server.queue", "[3]", "queue[0] = 3"),
        ("heapq.heappush(self.items, 0)", "Server.items", "[0, 1]", "items[0] = 0, items[1] = 1"),
        ("self.lists['k'].append(1)", "Server.lists", "{'k': [1]}", "lists['k'] = [1]"),
        ("self.state = replace(self.state, term=4)", "State.term", "4", ""),
        ("self.loud.size = 2", "Loud.size", "2", ""),
        ("self.new = [Loud()]", "Server.new", "[Loud(size=1)]", ""),
        ("del self.number", "Server.number", None, ""),
    ],
)
def test_a_write_is_one_change_of_its_field(changes, statement, field, value, items):
    assert changes(statement) == [(field, value, items, statement)]


def test_a_write_through_a_local_name_is_found(changes):
    [(field, _, items, statement)] = changes("task = self.tasks[1]\ntask.state = 'done'")
    assert (field, items, statement) == ("Server.tasks", "tasks[1].state = 'done'", "task.state = 'done'")


def test_what_has_left_the_state_or_stays_equal_is_no_change(changes):
    found = changes("task = self.tasks.pop()\ntask.state = 'done'\nself.number = 0\nself.table = {'a': 1}")
    assert [each[2] for each in found] == ["tasks[1] is removed"]


def test_a_cycle_is_shown_and_followed_only_so_far(changes):
    [(_, value, _, _)] = changes("self.items.append(self.items)")
    assert "…" in value
    assert len(value) < 400


def test_a_recording_covers_the_moments_at_both_its_ends():
    recording = Recording(begin=5, end=9)
    assert [at for at in range(12) if recording.covers(at)] == [5, 6, 7, 8, 9]


def test_a_recording_that_begins_late_has_the_older_fields_too(changes):
    found = changes("self.number = 3", begin=500_000_000)
    assert ("Server.table", "{'a': 1}", "", "") in found
    assert found[-1] == ("Server.number", "3", "", "self.number = 3")


@pytest.mark.slow
@pytest.mark.parametrize("test", ["test_snapshot_storm", "test_word_count"])
def test_the_run_stays_the_same_and_its_events_have_lines(test):
    with (
        attempt(graded_test(test), Run(1)) as plain,
        attempt(plain.test, Run(1, plan=Plan(records_code=Stretch()))) as made,
    ):
        assert (made.error, made.run.journal_hash) == (None, plain.run.journal_hash)
        assert plain.run.code_recorder is None
        origins = made.run.code_recorder.recording.origins
        events = list(enumerate(made.run.clusters[0].journal, 1))
    of_the_code = [
        (order, event.source if type(event) is Sent else event.host)
        for order, event in events
        if type(event) is Saving or (type(event) is Sent and not event.reply_to)
    ]
    assert len(of_the_code) > 20
    assert [origins[order].host for order, _ in of_the_code] == [host for _, host in of_the_code]
    assert any(order in origins for order, event in events if type(event) is Applied) == (test != "test_word_count")


@pytest.mark.parametrize(
    ("value", "text"),
    [(([[1]], True), "(<1 item>, True)"), ((object(), False), "(…, False)"), (([], [], []), "<3 items>")],
    ids=["a list and a flag", "no data", "no pair"],
)
def test_both_parts_of_a_pair_are_shown(value, text):
    assert PlainValues([]).brief(value) == text


@pytest.mark.parametrize("value", [(), (7,), (7, 8), [(7,)]], ids=repr)
def test_a_tuple_is_written_as_in_python(value):
    assert PlainValues([]).text(value) == repr(value)
