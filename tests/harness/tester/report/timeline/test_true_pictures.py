"""A picture agrees with its verdict, and is about the same server and the same attempt. The runs here are made up."""

from __future__ import annotations

import re

import pytest

from labrpc.base.code_rules import ENDS_AFTER_KILL, THREADS_SURVIVE
from labrpc.wire.codec import encode
from labrpc.wire.journal import Booted, Returned, Saved, Saving, Stopped
from tester.judge.answers import NEWER_TERM
from tester.judge.commitment import ON_A_MAJORITY
from tester.judge.election_timers import TIMER_RESET
from tester.judge.elections import ONE_LEADER
from tester.judge.following import KEEPS_ACKNOWLEDGED
from tester.judge.linearizability import LINEARIZABLE
from tester.judge.progress import LEADER_IN_TIME
from tester.judge.recoverable import RECOVERABLE
from tester.judge.saved_first import TERM_SAVED
from tester.judge.trace.journal_reader import read
from tester.report.causes.named_events import answerers, last_interruption
from tester.report.timeline.pictures.choice import picture_of
from tester.report.timeline.pictures.log_rows import LACKING, log_rows
from tester.report.timeline.pictures.picture import Scene
from tests.harness.tester.report.clues.test_claims import APPEND, VOTE, Story, append, vote


def drawn(story, verdict):
    return " ".join(word for line in picture_of(read(story.events), verdict).lines for word in line.plain.split())


def save(story, server, number, size):
    story.add(Saving, server, number, size, -1, 0)


def restart(story, server):
    """Returns the event of the restart."""
    story.add(Stopped, server, 1, "crash")
    story.add(Booted, server, 2, 10, 0)
    return len(story.events)


@pytest.mark.parametrize(
    ("rule", "title"),
    [
        (LEADER_IN_TIME, "The elections"),
        (TIMER_RESET, "The elections"),
        (THREADS_SURVIVE, None),
        (ENDS_AFTER_KILL, None),
        (ONE_LEADER, None),
        (NEWER_TERM, None),
    ],
    ids=lambda value: getattr(value, "name", ""),
)
def test_only_a_verdict_about_elections_over_time_has_the_strips(rule, title):
    story = Story()
    story.rpc("0", "1", VOTE, vote(1), term=1, vote_granted=False)
    picture = picture_of(read(story.events), rule.broken("", "0", term=1))
    assert (picture and picture.title) == title


@pytest.mark.parametrize("has_begun_another", [False, True])
def test_the_save_that_a_verdict_probed_is_complete(has_begun_another):
    story = Story()
    save(story, "0", 1, 11)
    if has_begun_another:
        save(story, "0", 2, 22)
    story.add(Saved, "0", 1)
    text = drawn(story, RECOVERABLE.broken("", "0", events=[len(story.events)], lost="vote"))
    assert re.search(r"\(11 bytes\).*was complete", text)


def test_a_term_that_was_lost_in_a_crash_is_not_explained_by_a_later_save():
    story = Story()
    save(story, "0", 1, 11)
    booted = restart(story, "0")
    save(story, "0", 2, 22)
    story.add(Saved, "0", 2)
    story.send("0", "1", VOTE, **vote(1))
    text = drawn(story, TERM_SAVED.broken("", "0", term=2, events=[booted, len(story.events)]))
    assert re.search(r"\(11 bytes\).*still under way", text)


def test_an_entry_that_a_follower_lacks_is_not_drawn_as_present():
    story = Story()
    story.rpc("0", "1", APPEND, append(1, 0, 1, 1, 1), term=1, success=True)
    rows = log_rows(Scene(read(story.events), KEEPS_ACKNOWLEDGED.broken("", "1", index=2)))
    assert [row.terms for row in rows if row.server == "1"] == [[0, 1, LACKING, 0]]


def test_an_entry_that_a_reply_may_have_acknowledged_is_not_drawn_as_missing():
    story = Story()
    story.rpc("0", "1", APPEND, append(1, 0, 1, 1), term=1, success=True, follower=1)
    rows = log_rows(Scene(read(story.events), ON_A_MAJORITY.broken("", "0", index=2)))
    assert [row.last_index for row in rows] == [2, 2, 0]


@pytest.mark.parametrize("terms", [(1, 7), (1, 2, 3, 4, 5, 6, 7), (1, 6, 11, 16)], ids=str)
def test_neighbouring_terms_differ_in_colour_and_none_is_red(terms):
    story = Story()
    story.rpc("0", "1", APPEND, append(terms[-1], 0, *terms), term=terms[-1], success=True)
    line = picture_of(read(story.events), ON_A_MAJORITY.broken("", "0", index=1)).lines[1]
    colours = [span.style for span in line.spans if " on " in span.style]
    assert len(colours) == len(terms)
    assert all(colours[number] != colours[number - 1] for number in range(len(colours)))
    assert not any("red" in colour for colour in colours)


def get(story, clerk, *answers):
    """Adds a get that receives `answers`, each a (server, err). Returns the events of its call and its return."""
    number = story.begin(clerk, "get")
    began = len(story.events)
    for server, err in answers:
        story.rpc(clerk, server, "KV.get", {"key": "lock"}, value="", version=0, err=err)
    story.add(Returned, clerk, number, encode(None))
    return began, len(story.events)


@pytest.mark.parametrize("afterwards", [[], [("1", "WRONG_LEADER")]], ids=["alone", "before a refusal"])
def test_the_restart_is_that_of_the_server_which_gave_the_wrong_result(afterwards):
    story = Story()
    correct = get(story, "c0", ("1", "OK"))
    blamed = restart(story, "2")
    restart(story, "1")
    wrong = get(story, "c1", ("2", "NO_KEY"), *afterwards)
    verdict = LINEARIZABLE.broken("", "c1", "c0", "1", "2", events=[*correct, *wrong], event=wrong[1])
    trace = read(story.events)
    assert re.findall(r"server (\d) +\^", drawn(story, verdict)) == ["2"]
    assert (answerers(trace, verdict), last_interruption(trace, verdict)) == ({"2"}, [blamed])


@pytest.mark.parametrize("crashes", [False, True])
def test_the_call_of_a_crashed_clerk_does_not_hang(crashes):
    story = Story()
    story.begin("c0", "commit")
    story.send("c0", "0", "KV.prepare", key="lock")
    if crashes:
        story.add(Stopped, "c0", 1, "crash")
    story.now_ms += 3000
    save(story, "0", 1, 11)
    text = drawn(story, LINEARIZABLE.broken("", "c0"))
    assert ("crash" in text, "has not returned" in text, "sends nothing" in text) == (crashes, not crashes, not crashes)


@pytest.mark.parametrize(("blamed_event", "words"), [(7, "is still running"), (9, "is sent the answer NO_KEY")])
def test_a_call_whose_answer_is_the_verdict_is_shown_with_that_answer(blamed_event, words):
    story = Story()
    story.begin("c0", "get")
    story.rpc("c0", "0", "KV.get", {"key": "lock"}, value="", version=0, err="NO_KEY")
    assert words in drawn(story, LINEARIZABLE.broken("", "0", "c0", events=[blamed_event]))
