"""Pre-votes and leases switch no situation off, and hide no unsafe mistake."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import Verdict
from tester.clusters.situations import logs, votes
from tester.judge.elections import MAJORITY
from tester.judge.saved_first import VOTE_SAVED
from tester.judge.up_to_date import UP_TO_DATE
from tests.harness.solutions import plant
from tests.harness.tester.clusters.test_aims import missed_aims
from tests.harness.tester.clusters.test_situations import RAFT_SCRIPTS, RAFTS, play
from tests.harness.verdicts import golden

pytestmark = pytest.mark.slow

RENAMED = ('"Raft.pre_vote"', '"Raft.poll"'), ("def pre_vote(", "def poll(")
ENTERS_THE_TERM = "if args.term > self.current_term:\n                self._enter_term_locked(args.term)\n            g"
IGNORES = "if time.monotonic() < self.heard_leader_at + 0.25: return RequestVoteReply(self.current_term, False)"
WITH_A_LEASE = ((ENTERS_THE_TERM, f"{IGNORES}\n            {ENTERS_THE_TERM}"),)
WITHOUT_PRE_VOTES = (("self._stand_locked(is_pre_vote=True)", "self._stand_locked(is_pre_vote=False)"),)

DESIGNS = {
    "an RPC": ("pre-vote", ()),
    "an RPC of another name": ("pre-vote", RENAMED),
    "a flag": ("pre-vote-as-a-flag", ()),
    "a flag and a lease": ("pre-vote-as-a-flag", WITH_A_LEASE),
    "only a lease": ("pre-vote", WITH_A_LEASE + WITHOUT_PRE_VOTES),
}
"""All of them have check-quorum."""

GRANTS = "grants = self._would_vote_locked(args.term, args.candidate_id, args.last_log_index, args.last_log_term)"
IS_FREE = "args.term == self.current_term and self.voted_for in (None, args.candidate_id)"
VOTE = '        """Fig. 2, RequestVote RPC, receiver implementation."""\n'

MISTAKES = {
    "logs are not compared in a known term": (
        logs.vote_after_a_refusal,
        UP_TO_DATE,
        (VOTE, f"{VOTE}        is_known = {IS_FREE}\n"),
        (GRANTS, f"{GRANTS} or is_known"),
    ),
    "the longer log gets the vote": (
        logs.outdated_candidates,
        UP_TO_DATE,
        (GRANTS, f"grants = {IS_FREE} and args.last_log_index >= self.log.last_index"),
    ),
    "votes of an earlier term count": (
        votes.old_votes,
        MAJORITY,
        (
            "            elif self.campaign is campaign and agrees:\n",
            "            elif agrees and self.campaign and self.campaign.is_pre_vote == campaign.is_pre_vote:\n"
            "                campaign = self.campaign\n",
        ),
    ),
    "the vote is not saved": (
        logs.vote_after_a_refusal.with_restarts(),
        VOTE_SAVED,
        ("args.candidate_id\n                self.is_saved = False\n", "args.candidate_id\n"),
    ),
}


def solution_with(folder, design, *edits):
    name, edits_of_design = DESIGNS[design]
    file = plant(RAFTS[name], folder) / "raft/raft.py"
    text = file.read_text(encoding="utf-8")
    for before, after in (*edits_of_design, *edits):
        assert text.count(before) == 1, before
        text = text.replace(before, after)
    file.write_text(text, encoding="utf-8")
    return folder


@pytest.mark.parametrize("design", DESIGNS)
def test_the_situations_miss_only_the_listed_aims(tmp_path, design):
    golden(missed_aims(RAFT_SCRIPTS, solution_with(tmp_path, design)))


@pytest.mark.parametrize("design", DESIGNS)
@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_mistake_about_votes_fails_with_every_seed(tmp_path, mistake, design):
    script, rule, *edits = MISTAKES[mistake]
    solution = solution_with(tmp_path, design, *edits)
    for seed in range(1, 5):
        with pytest.raises(AssertionError) as caught:
            play(script, seed, solution=solution)
        assert Verdict.of(caught.value).breaks(rule)
