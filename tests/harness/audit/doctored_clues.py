"""Made-up runs in which raftlab finds a clue. The clue becomes false if two of the events change places."""

from __future__ import annotations

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.base.verdict import Verdict
from labrpc.wire.journal import Booted, Saved, Saving, Stopped
from tester.clusters.clerks import RIGHT_RESULT
from tester.judge.election_timers import TIMER_RESET
from tester.judge.elections import MAJORITY
from tester.judge.up_to_date import OFFERS_ITS_LOG
from tester.report.case import Case
from tester.report.clues.find_clues import clues_of
from tester.trace.journal_reader import read
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.doctored_verdicts import swapped
from tests.harness.audit.sentences import Sentence
from tests.harness.audit.whole_report import examine_sentence
from tests.harness.journals import sent
from tests.harness.tester.report.clues.test_claims import APPEND, VOTE, Story, append, vote
from tests.harness.tester.report.clues.test_relevance import INSTALL, apply, snapshot, wait

# Each function tells a story. It returns the verdict, and two events whose order makes the clue true.


def only_snapshots(story: Story) -> tuple[Verdict, int, int]:
    story.send("0", "1", APPEND, **append(1, 0))
    story.now_ms += 200
    story.send("0", "1", INSTALL, **snapshot(1, 2))
    return TIMER_RESET.broken("", "1", leader="0"), 7, 9


def late_vote(story: Story) -> tuple[Verdict, int, int]:
    story.rpc("0", "2", VOTE, vote(1), term=1, vote_granted=False)
    old = story.send("0", "1", VOTE, **vote(1))
    story.send("0", "2", VOTE, **vote(2))
    story.send("1", "0", VOTE, old, term=1, vote_granted=True)
    return MAJORITY.broken("", "0", term=2, votes=1), 12, 15


def forgetful(story: Story, *saves: tuple[int, bool]) -> Verdict:
    """Server 0 saves each (size, whether it becomes durable), and offers an empty log after its restart."""
    apply(story, "0", 1)
    for number, (size, is_durable) in enumerate(saves, 1):
        story.add(Saving, "0", number, size, -1, 0)
        if is_durable:
            story.add(Saved, "0", number)
    story.add(Stopped, "0", 1, "crash")
    story.add(Booted, "0", 2, 0, 0)
    story.send("0", "1", VOTE, **vote(2))
    return OFFERS_ITS_LOG.broken("", "0")


def small_last_save(story: Story) -> tuple[Verdict, int, int]:
    return forgetful(story, (100, False), (10, True)), 7, 8


def small_save_under_way(story: Story) -> tuple[Verdict, int, int]:
    return forgetful(story, (100, True), (10, False)), 9, 11


def refused_and_done(story: Story) -> tuple[Verdict, int, int]:
    story.send("0", "1", APPEND, **append(1, 0))
    put = story.send("c0", "0", "KV.put", key="k", value="v", version=0)
    apply(story, "0", 1)
    story.send("0", "c0", "KV.put", put, err="WRONG_LEADER")
    story.send("0", "1", APPEND, **append(1, 0))
    return RIGHT_RESULT.broken("", "c0", sent_again_after="WRONG_LEADER"), 9, 10


def unanswered(story: Story) -> tuple[Verdict, int, int]:
    story.events += [sent(1, 1, "c0", "0", "KV.get", key="a"), sent(2, 2, "c0", "0", "KV.get", key="b")]
    wait(story, 2000)
    return CALLS_RETURN.broken("", "c0"), 6, 7


STORIES = {
    Check.ONLY_SNAPSHOTS: only_snapshots,
    Check.LATE_VOTE: late_vote,
    Check.LAST_SAVE: small_last_save,
    Check.SAVE_UNDER_WAY: small_save_under_way,
    Check.REFUSED_AND_APPLIED: refused_and_done,
    Check.UNANSWERED_REQUEST: unanswered,
}
CHECKS = set(STORIES)


def examine(check: Check, audit: Audit, *, is_doctored: bool) -> None:
    story = Story()
    verdict, one, other = STORIES[check](story)
    [clue, *_] = clues_of(Case(read(story.events), verdict), "raft")
    sentence = Sentence(clue.text, clue.orders, story.events)
    if is_doctored:
        # That clue finds its request by the time, so the time must move with the request.
        sentence = swapped(sentence, one, other, moves_times=check is Check.UNANSWERED_REQUEST)
    examine_sentence(sentence, audit)
