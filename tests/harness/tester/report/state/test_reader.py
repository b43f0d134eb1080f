"""The reader finds a Raft's state whatever its fields are called, and abstains if it cannot be sure."""

from __future__ import annotations

import re

import msgspec
import pytest

from labrpc.analysis.recording import raft_samples
from labrpc.analysis.recording.recording import NOT_LEADER, Recording, Variable
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Plan, Run, Stretch
from tester.instructor.samples import correct_designs
from tester.report.state.reader import read_states
from tester.report.state.server_states import ServerStates, add_recording
from tester.trace.journal_reader import read
from tester.trace.raft_run import RaftRun
from tests.harness.conftest import ROOT
from tests.harness.solutions import plant

pytestmark = pytest.mark.slow

DESIGNS = {design.name: design for design in correct_designs.load_all(ROOT)}
GO_NAMES = {
    "current_term": "currentTerm",
    "voted_for": "votedFor",
    "commit_index": "commitIndex",
    "last_applied": "lastApplied",
    "next_index": "nextIndex",
    "match_index": "matchIndex",
    "snap_index": "lastIncludedIndex",
    "FOLLOWER": "Follower",
    "CANDIDATE": "Candidate",
    "LEADER": "Leader",
}


def observed(folder, design="go-shaped", replacements=None):
    """Returns the trace and the recording of a run with snapshots, in which the leader crashes and restarts."""
    file = plant(DESIGNS[design], folder) / "raft" / "raft.py"
    for old, new in (replacements or {}).items():
        text, count = re.subn(rf"\b{old}(?!\w)", new, file.read_text())
        assert count
        file.write_text(text)
    run = Run(1, Options(solution=folder), plan=Plan(records_code=Stretch()))
    try:
        cluster = RaftCluster(run, 3, config={"snapshot_intervals": dict.fromkeys(range(3), 10)})
        for command in range(101, 113):
            cluster.one(command, 3, retry=True)
        leader = cluster.one_leader()
        cluster.crash(leader)
        cluster.one(113, 2, retry=True)
        cluster.start(leader)
        cluster.one(114, 3, retry=True)
        trace = read(cluster.journal)
        read_states(run.code_recorder, trace)
        add_recording(trace, run.code_recorder.recording)
        return trace, run.code_recorder.recording
    finally:
        run.close()


def history(trace, *variables):
    """Returns the values that the servers have had, in the order of their first appearance."""
    return list(dict.fromkeys(tuple(getattr(state, name) for name in ("host", *variables)) for state in trace.states))


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    return observed(tmp_path_factory.mktemp("original"))


@pytest.mark.parametrize(
    "design",
    ["go-shaped", "one-thread", "actor", "async", "many-locks", "pre-vote", "pure-step", "batching", "thread-a-peer"],
)
def test_correct_servers_end_with_the_state_that_their_leader_has_sent(design, tmp_path):
    trace, _ = observed(tmp_path, design)

    last_append = [append for append in RaftRun(trace).appends if append.entries][-1]
    for server in trace.servers:
        state = ServerStates(trace).at(server, trace.end)
        assert state.role in (["L"] if server == last_append.message.source else ["F", NOT_LEADER])
        assert (state.term, state.commit, state.log.last) == (last_append.term, 14, 14)
        assert state.log.first > 1
        assert state.log.terms[-3:] == [1, last_append.term, last_append.term]


@pytest.mark.parametrize(
    "replacements",
    [
        GO_NAMES,
        {"FOLLOWER": "A", "CANDIDATE": "B", "LEADER": "C"},
        {r"range\(3\)": '"follower", "candidate", "leader"', "state": "mode"},
        {"log": "diary", "snap_index": "x"},
    ],
    ids=["names of Go", "bare numbers", "a role with an unusual name", "a log with an unusual name"],
)
def test_other_names_give_the_same_states(replacements, original, tmp_path):
    trace, _ = observed(tmp_path, replacements=replacements)

    assert history(trace, "role", "term", "commit", "log") == history(original[0], "role", "term", "commit", "log")


@pytest.mark.parametrize(("limit", "value"), [("_MOST_SAMPLES", 30), ("_MOST_READ_ENTRIES", 300)])
def test_no_state_is_shown_if_a_server_was_not_observed_to_the_end(limit, value, monkeypatch, tmp_path):
    monkeypatch.setattr(raft_samples, limit, value)

    trace, recording = observed(tmp_path)

    assert not trace.states
    assert recording.attributes[Variable.TERM] == ["current_term"]


@pytest.mark.parametrize(
    ("variable", "name", "unknown"),
    [("commit", "commit_index", None), ("term", "current_term", None), ("role", "state", "")],
)
def test_a_field_with_the_usual_name_is_ignored_if_the_requests_contradict_it(variable, name, unknown, tmp_path):
    leftover = {name: "x", "self.me = me": f"self.me, self.{name} = me, 0"}

    trace, _ = observed(tmp_path, replacements=leftover)

    assert {getattr(state, variable) for state in trace.states} == {unknown}
    assert trace.states[-1].log.last == 14


def test_no_property_of_the_code_under_test_runs(original, tmp_path):
    trap = {r"def last\(self\):": "role = property(lambda self: 1 / 0)\n\n    def last(self):"}

    trace, _ = observed(tmp_path, replacements=trap)

    assert history(trace, "role", "term") == history(original[0], "role", "term")


def test_nothing_is_known_of_a_server_that_is_down(original):
    trace, _ = original
    [crash] = [note for note in trace.notes if note.kind == "crash"]

    before, after = (ServerStates(trace).at(crash.host, at) for at in (crash.at - 1, crash.at))

    assert (before.role, after.role, after.log) == ("L", "", None)


def test_a_saved_recording_has_the_states(original):
    trace, recording = original

    assert msgspec.msgpack.decode(msgspec.msgpack.encode(recording), type=Recording).states == trace.states
