"""The trace against the truth: what reports show of correct designs is true."""

from __future__ import annotations

import contextlib
import random
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest

from tester.clusters.run import Options, Plan, Run, Stretch
from tester.engine.graded import graded_test
from tester.instructor import correct_designs
from tester.report.failures.evidence import Evidence
from tests.harness.audit import inferences
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.recorded_fields import LAYOUTS, RecordedFields
from tests.harness.conftest import ROOT

FLAG = "pre-vote as a flag"
SHARED_LAYOUTS = {
    "a-thread-a-call": [
        "checked-requests", "entries-with-indices", "habits-from-go", "late-vote-requests", "lease", "plain-repair",
        "poll-and-broadcast", "refuses-outdated", "saves-its-commit-index", "term-saved-late", "timer-with-a-lock",
        "unset-terms", "vote-for-the-leader", "waits-for-the-heartbeat",
    ],
    "actor": ["actor-numbered", "actor-own-ack", "actor-pair", "actor-partial"],
    "async": ["async-that-blocks", "coroutines"],
    "batching": ["thread-a-peer"],
    "pre-vote": ["preferred-leader", FLAG],
}  # fmt: skip
DESIGNS = {design: layout for layout in LAYOUTS for design in (layout, *SHARED_LAYOUTS.get(layout, ()))}
"""A correct design -> the layout of its fields."""
TESTS = "test_election_storm", "test_persist_storm", "test_snapshot_storm", "test_persist_basic"
SAMPLE = random.Random("audit").sample(sorted(DESIGNS), 4)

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


@contextlib.contextmanager
def passing_run(solution: Path, test: str, seed: int) -> Iterator[Evidence]:
    with contextlib.closing(Run(seed, Options(solution=solution), plan=Plan(records_code=Stretch()))) as run:
        error = graded_test(test).attempt(run)
        assert error is None, error
        yield Evidence(run, None, test, recorder=run.code_recorder)


@pytest.mark.exhaustive(but=SAMPLE)
@pytest.mark.parametrize("design", DESIGNS)
def test_what_is_shown_of_a_correct_design_is_true_and_mostly_up_to_date(design, tmp_path):
    solution, layout = plant(design, tmp_path), LAYOUTS[DESIGNS[design]]
    audit, up_to_date = Audit(), Counter[str]()

    for seed, test in enumerate(TESTS):
        with passing_run(solution, test, seed) as evidence:
            assert RecordedFields(evidence.recording).layout == layout
            up_to_date += inferences.examine(evidence, audit, is_correct=True)
            assert audit.problems[:3] == []

    known = [name for name in ("term", "vote", "role", "commit", "entries") if getattr(layout, name)]
    assert {Check.TERM_AT_A_START, *(Check[f"{name.upper()}_BY_FIELDS"] for name in known)} <= set(audit.looks)
    for name in {*known, *(["applied"] if layout.applied else [])} - {"vote"}:
        assert up_to_date[name] > 0.85 * up_to_date["messages"], (name, up_to_date)
