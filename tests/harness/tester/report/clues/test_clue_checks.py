"""The audit's checks accept the clues of made-up runs, and refute them if the events come in another order."""

from __future__ import annotations

from collections import Counter
from types import SimpleNamespace
from typing import Any

import pytest

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.base.verdict import Verdict
from labrpc.wire.journal import Booted, Saved, Saving, Stopped
from tester.clusters.clerks import RIGHT_RESULT
from tester.judge.election_timers import TIMER_RESET
from tester.judge.elections import MAJORITY
from tester.judge.trace.journal_reader import read
from tester.judge.up_to_date import OFFERS_ITS_LOG
from tester.report.clues.clue import Clue
from tester.report.clues.find_clues import find_clues
from tests.harness.audit import clue_checks, sentences  # noqa: F401 (importing it registers the checks)
from tests.harness.journals import sent
from tests.harness.tester.report.clues.test_claims import APPEND, VOTE, Story, append, vote
from tests.harness.tester.report.clues.test_relevance import INSTALL, apply, snapshot, wait


def problems(events: list[Any], verdict: Verdict, clue: Clue, looks: Counter[str] | None = None) -> list[str]:
    failure: Any = SimpleNamespace(events=events, report=SimpleNamespace(verdict=verdict))
    sentence = sentences.Sentence("clue", clue.text, clue.orders, failure)
    return list(sentences.problems_of(sentence, Counter() if looks is None else looks))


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


@pytest.mark.parametrize(
    "tell", [only_snapshots, late_vote, small_last_save, small_save_under_way, refused_and_done, unanswered]
)
def test_a_check_accepts_its_clue_and_refutes_it_in_another_order(tell):
    story, looks = Story(), Counter[str]()
    verdict, one, other = tell(story)
    [clue, *_] = find_clues(read(story.events), verdict, "raft")
    assert problems(story.events, verdict, clue, looks) == []
    assert len(looks) > 1, "a check of its own has looked, besides that of all clues"

    events, moved = list(story.events), {one: other, other: one}
    events[one - 1], events[other - 1] = events[other - 1], events[one - 1]
    if tell is only_snapshots:  # its claim is about times
        events[one - 1].at, events[other - 1].at = events[other - 1].at, events[one - 1].at
    assert problems(events, verdict, Clue(clue.text, tuple(moved.get(order, order) for order in clue.orders)))


@pytest.mark.parametrize(
    ("clue", "count"),
    [
        (Clue("it sent at 0.001 s", (6,)), 0),
        (Clue("it sent"), 1),
        (Clue("it sent at 0.002 s", (6,)), 1),
        (Clue("it arrived at 0.002 s", (7,)), 1),
        (Clue("it never sent", (6,)), 1),
    ],
    ids=["true", "no event", "another time", "later than the verdict", "a word of order without a check"],
)
def test_what_is_checked_of_every_clue(clue, count):
    story = Story()
    story.send("0", "1", APPEND, **append(1, 0))
    assert len(problems(story.events, MAJORITY.broken("", "0", events=[6]), clue)) == count
