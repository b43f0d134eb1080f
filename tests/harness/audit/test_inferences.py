"""The trace against the truth: what reports show of correct designs is true, and the audit finds what is not."""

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
from tester.judge.convergence import Convergence
from tester.report.failures.evidence import Evidence
from tests.harness.audit import inferences, sentences
from tests.harness.audit.failures import failure_of
from tests.harness.audit.recorded_fields import LAYOUTS, RecordedFields
from tests.harness.audit.sentences import Sentence
from tests.harness.audit.whole_report import audit
from tests.harness.conftest import ROOT
from tests.harness.solutions import changed_reference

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
def passing_run(solution: Path | None, test: str, seed: int) -> Iterator[Evidence]:
    with contextlib.closing(Run(seed, Options(solution=solution), plan=Plan(records_code=Stretch()))) as run:
        error = graded_test(test).attempt(run)
        assert error is None, error
        yield Evidence(run, None, test, recorder=run.code_recorder)


@pytest.mark.exhaustive(but=SAMPLE)
@pytest.mark.slow
@pytest.mark.parametrize("design", DESIGNS)
def test_what_is_shown_of_a_correct_design_is_true_and_mostly_up_to_date(design, tmp_path, monkeypatch):
    if design == FLAG:  # this rule waits for a leader of the highest term in any message, even in a pre-vote
        monkeypatch.setattr(Convergence, "lack", lambda *_: None)
    solution, layout, looks = plant(design, tmp_path), LAYOUTS[DESIGNS[design]], Counter[str]()

    for seed, test in enumerate(TESTS):
        with passing_run(solution, test, seed) as evidence:
            assert RecordedFields(evidence.recording).layout == layout
            assert inferences.problems_of(evidence, looks, is_correct=True)[:3] == []

    known = [name for name in ("term", "vote", "role", "commit", "entries") if getattr(layout, name)]
    for name in (*known, "term at a start"):
        assert looks[f"inference: {name}, by fields"], name
    for name in {*known, *(["applied"] if layout.applied else [])} - {"vote"}:
        assert looks[f"up to date: {name}"] > 0.85 * looks["up to date: messages"], (name, looks)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("elements", "attribute", "comparison"),
    [
        ("roles", "term", "term, by messages"),
        ("roles", "term", "role, by fields"),
        ("roles", "term", "leads"),
        ("progress", "commit_index", "commit, by messages"),
        ("progress", "commit_index", "commits index"),
        ("progress", "applied_index", "applied, by messages"),
        ("progress", "last_index", "last index, by messages"),
        ("log_edits", "first", "entries, by fields"),
        ("log_edits", "snapshot_index", "snapshot, by messages"),
    ],
)
def test_the_audit_finds_a_trace_that_is_one_too_high(elements, attribute, comparison):
    with passing_run(None, "test_basic_agree", 1) as evidence:
        for element in getattr(evidence.trace, elements):
            setattr(element, attribute, getattr(element, attribute) + 1)
        problems = inferences.problems_of(evidence, Counter(), is_correct=True)

    assert any(f"({comparison})" in problem for problem in problems)


@pytest.mark.slow
def test_a_follower_that_commits_too_little_is_not_said_to_know_more(tmp_path):
    solution = changed_reference(tmp_path, "args.leader_commit", "min(args.leader_commit, 1)")

    with failure_of(solution, "test_basic_agree", 1) as failure:
        (finding,) = failure.report.causes.findings
        append, reply = (failure.events[number - 1] for number in finding.events)
        problems = audit(failure).problems
        put_back = Sentence("finding", f"server {reply.source} knows that index 2 is committed", (), failure)
        true = Sentence("finding", f"server {reply.source} knows that index 1 is committed", (), failure)

        assert finding.text == f"server {reply.source} was told that index 2 is committed, but its commit_index is 1"
        assert reply.reply_to == append.message
        assert not [problem for problem in problems if "inference" in problem or " finding" in problem]
        assert list(sentences.problems_of(put_back, Counter()))
        assert not list(sentences.problems_of(true, Counter()))
