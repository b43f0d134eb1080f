"""A late thread that adds a vote of the next term to its own election is caught, however the votes are counted."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import Verdict
from tester.clusters.situations.races import straggling_candidate
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge.elections import MAJORITY, TRUE_ROLE
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB
from tests.harness.tester.clusters.test_situations import play

STARTS_THREADS = """\
        args = RequestVoteArgs(self.current_term, self.me, self.last_index(), self.log[-1].term)
        for i in range(len(self.peers)):
            if i != self.me:
                threading.Thread(target=self.ask_vote, args=(i, args), daemon=True).start()

    def ask_vote(self, peer: int, args: RequestVoteArgs) -> None:
"""
COUNTS = "self.votes += 1\n                if self.votes >"

IN_A_CLOSURE = """\
        votes = 1

        def count():
            nonlocal votes
            votes += 1
            return votes

        for i in set(range(len(self.peers))) - {self.me}:
            threading.Thread(target=self.ask_vote, args=(i, count), daemon=True).start()

    def ask_vote(self, peer, count):
        with self.mu:
            args = RequestVoteArgs(self.current_term, self.me, self.last_index(), self.log[-1].term)
"""
IN_A_DICT_WITHOUT_A_LOCK = """\
        self.votes_by_term = {**getattr(self, "votes_by_term", {}), self.current_term: 1}
        for i in set(range(len(self.peers))) - {self.me}:
            threading.Thread(target=self.ask_vote, args=(i, self.current_term), daemon=True).start()

    def ask_vote(self, peer, term):
        args = RequestVoteArgs(self.current_term, self.me, self.last_index(), self.log[-1].term)
"""
IN_AN_OBJECT_WITH_A_POOL = """\
        import concurrent.futures, types

        self.pool = getattr(self, "pool", None) or concurrent.futures.ThreadPoolExecutor(20)
        election = types.SimpleNamespace(voters={self.me})
        for i in set(range(len(self.peers))) - {self.me}:
            self.pool.submit(self.ask_vote, i, election)

    def ask_vote(self, peer, election):
        with self.mu:
            args = RequestVoteArgs(self.current_term, self.me, self.last_index(), self.log[-1].term)
"""

SPELLINGS = {
    "a closure": ("a-thread-a-call", (STARTS_THREADS, IN_A_CLOSURE), (COUNTS, "if count() >")),
    "a dict, and no lock": (
        "a-thread-a-call",
        (STARTS_THREADS, IN_A_DICT_WITHOUT_A_LOCK),
        (COUNTS, "self.votes_by_term[term] += 1\n                if self.votes_by_term[term] >"),
    ),
    "an object, and a pool": (
        "a-thread-a-call",
        (STARTS_THREADS, IN_AN_OBJECT_WITH_A_POOL),
        (COUNTS, "election.voters.add(peer)\n                if len(election.voters) >"),
    ),
    "a set, and retries": (
        "thread-a-peer",
        ("self._count_vote(args.term, self.me)", "self._count_vote(args.term, self.me, votes := set())"),
        ("self._ask_for_vote, peer, args)", "self._ask_for_vote, peer, votes)"),
        ("peer: int, args: RequestVoteArgs)", "peer, votes)"),
        (
            " or self.current_term != args.term:\n                    return\n            reply",
            ":\n                    return\n"
            "                args = RequestVoteArgs(self.current_term, self.me, self.log.last, self.log.last_term)\n"
            "            reply",
        ),
        ("self._count_vote(args.term, peer)", "self._count_vote(args.term, peer, votes)"),
        ("term: int, voter: int)", "term, voter, votes)"),
        ("self.votes.add(voter)\n            if len(self.votes)", "votes.add(voter)\n            if len(votes)"),
    ),
    "a campaign, after a pre-vote": (
        "pre-vote",
        (
            "if self.campaign is not campaign:",
            "if not self.campaign or (campaign.is_pre_vote and self.campaign is not campaign):",
        ),
        ("if len(campaign.supporters) <=", "if not self.campaign or len(campaign.supporters) <="),
        ("RequestVoteArgs(campaign.term,", "RequestVoteArgs(self.current_term,"),
        (
            "elif self.campaign is campaign and",
            "elif (self.campaign is campaign if campaign.is_pre_vote else request.term == self.current_term) and",
        ),
    ),
}
"""The design, and the changes that plant the mistake in it."""


@pytest.mark.slow
@pytest.mark.parametrize("spelling", SPELLINGS)
def test_the_late_vote_makes_a_false_leader_with_every_seed(tmp_path, spelling):
    design, *edits = SPELLINGS[spelling]
    changes = [Replacement("raft/raft.py", *edit) for edit in edits]
    solution = ChangedSolution("changed", ROOT, design, changes).write(tmp_path, without=NOT_OF_THE_LAB)
    for seed in range(1, 6):
        with pytest.raises(AssertionError) as caught:
            play(straggling_candidate, seed, solution=solution)
        verdict = Verdict.of(caught.value)
        assert verdict.breaks(MAJORITY, TRUE_ROLE)
        assert "2 of 5 votes" in str(caught.value)
