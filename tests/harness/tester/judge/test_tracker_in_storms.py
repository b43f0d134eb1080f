"""The tracker against the truth: in storms it never contradicts `get_state` or the servers' recorded fields.

Messages leave late, so the tracker may lag. But what it claims must have been true in that incarnation, and it must
mostly be up to date.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict, deque
from pathlib import Path

import pytest

from labrpc.analysis.recording.recording import Change
from labrpc.wire.journal import Controlled, Returned, Stopped
from tester.clusters.run import Options, Plan, Run, Stretch
from tester.clusters.storm.faults import FAULTS
from tester.engine.graded import graded_test
from tester.instructor import correct_designs
from tester.judge.convergence import Convergence
from tester.judge.trace.journal_reader import Reader
from tester.judge.trace.payload_decoding import value_of
from tests.harness.conftest import ROOT

FLAG = "pre-vote as a flag"
DESIGNS = "reference", "actor-partial", "many-locks", "preferred-leader", "pre-vote", FLAG
STORMS = "test_election_storm", "test_persist_storm", "test_snapshot_storm"

AS_A_FLAG = {
    "question = PreVoteArgs(campaign.term, self.me, last_index, last_term)": (
        "question = RequestVoteArgs(campaign.term, self.me, last_index, last_term, True)"
    ),
    '"Raft.pre_vote"': '"Raft.request_vote"',
    "args.next_term": "args.term",
    "return PreVoteReply(": "return RequestVoteReply(",
    'RequestVote RPC, receiver implementation."""\n': (
        '"""\n        if args.pre_vote:\n            return self.pre_vote(args)\n'
    ),
}


def plant(design: str, folder: Path) -> Path:
    name = "pre-vote" if design == FLAG else design
    solution = next(each for each in correct_designs.load_all(ROOT) if each.name == name).plant(ROOT, folder)
    if design == FLAG:
        raft, messages = solution / "raft/raft.py", solution / "raft/messages.py"
        for before, after in AS_A_FLAG.items():
            assert before in raft.read_text()
            raft.write_text(raft.read_text().replace(before, after))
        field = "    last_log_term: int\n"
        messages.write_text(messages.read_text().replace(field, f"{field}    pre_vote: bool = False\n"))
    return solution


class Truth:
    """The recorded fields of one incarnation, and the values that they have had."""

    def __init__(self) -> None:
        self.term, self.leads, self.base, self.length = -1, False, 0, 0
        self.terms: set[int] = set()
        self.led: set[int] = set()
        self.longest = 0

    def take(self, change: Change) -> None:
        field, value = change.field, change.value
        if field == "Raft.leadership" and value != "None":
            value = "leader"
        if value is None:
            return
        if field in ("Raft.current_term", "Actor.term", "Ballot.term"):
            self.term = int(value)
            self.terms.add(self.term)
        elif field.endswith(".role") or field == "Raft.leadership":
            self.leads = "leader" in value.lower()
            self.led |= {self.term} if self.leads else set()
        elif field in ("Log.base_index", "Log.last_included_index"):
            self.base = int(value)
        elif field in ("Log.entries", "Log._entries"):
            self.length = value.count("LogEntry(") + sum(map(int, re.findall(r"(\d+) more", value)))


def compare(run: Run) -> Counter[str]:
    """Asserts that there is no contradiction. Counts the comparisons, and those in which the tracker was exact."""
    reader, counts = Reader(), Counter[str]()
    trace = reader.trace_of("0")
    recording, pending = run.code_recorder.recording, defaultdict(deque)
    for change in recording.changes:
        pending[change.origin.host].append(change)
    truths: dict[str, Truth] = defaultdict(Truth)
    asked, restored = {}, {}
    for event in run.clusters[0].journal:
        for host, changes in pending.items():
            while changes and changes[0].field and changes[0].origin.at <= event.at:
                truths[host].take(changes.popleft())
        if type(event) is Stopped:
            while pending[event.host].popleft().field:
                pass
            truths.pop(event.host, None)
            restored.pop(event.host, None)
        elif type(event) is Controlled and event.name == "get_state":
            server = trace.servers[event.host]
            asked[event.control] = server.sent_term, (server.term, server.role == "L")  # before it can read the result
        elif type(event) is Returned and event.control in asked:
            (said, tracked), state = asked[event.control], tuple(value_of(event.payload))
            assert said <= state[0], event
            counts.update({"calls": 1, "get_state": tracked == state})
        reader.take(event)
        for name, truth in truths.items():
            server, last_index = trace.servers[name], len(trace.logs.whole[name].terms) - 1
            truth.longest = max(truth.longest, truth.base + truth.length)
            where = name, event, server, vars(truth)
            if server.is_up and server.sent_term < 0 and name not in restored:
                restored[name] = server.term if not server.received_term else None, last_index
            if not server.is_up or server.sent_term < 0:  # it may still be reading its disk
                continue
            first_term, first_length = restored.pop(name, (None, 0))
            assert {server.sent_term, first_term} <= {*truth.terms, None}, where
            assert server.role != "L" or server.term in truth.led, where
            assert max(last_index, first_length) <= truth.longest, where
            is_exact = server.term == truth.term and (server.role == "L") == truth.leads
            counts.update({"events": 1, "role": is_exact, "log": last_index == truth.base + truth.length})
            counts["restarts"] += bool(first_term)
    return counts


def storm(solution: Path, test: str, seed: int) -> Counter[str]:
    run = Run(seed, Options(solution=solution), plan=Plan(records_code=Stretch()))
    try:
        error = graded_test(test).attempt(run)
        assert error is None, error
        return compare(run)
    finally:
        run.close()


@pytest.mark.exhaustive
@pytest.mark.parametrize("design", DESIGNS)
def test_the_tracker_agrees_with_the_servers(design, tmp_path, monkeypatch):
    monkeypatch.delitem(FAULTS, "hurry")  # after a clock jump, the recording's times are not the journal's
    if design == FLAG:  # this rule waits for a leader of the highest term in any message, even in a pre-vote
        monkeypatch.setattr(Convergence, "lack", lambda *_: None)
    solution = plant(design, tmp_path)
    counts = sum((storm(solution, test, seed) for seed, test in enumerate(STORMS)), Counter[str]())
    assert counts["get_state"] > 0.85 * counts["calls"], counts
    assert counts["role"] > 0.85 * counts["events"], counts
    assert counts["log"] > 0.85 * counts["events"], counts
    assert counts["restarts"], counts
