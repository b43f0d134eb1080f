"""A picture agrees with its verdict, and is about the same server and the same attempt. The runs here are made up."""

from __future__ import annotations

import re

import pytest

from labrpc.analysis.recording.recording import Log, ServerState
from labrpc.base.code_rules import ENDS_AFTER_KILL, THREADS_SURVIVE
from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Booted, Returned, Stopped
from tester.clusters.clerks import RIGHT_RESULT
from tester.judge.commitment import ON_A_MAJORITY
from tester.judge.elections import ONE_LEADER
from tester.judge.following import KEEPS_ACKNOWLEDGED
from tester.judge.linearizability import LINEARIZABLE
from tester.judge.progress import LEADER_IN_TIME
from tester.report.causes.named_events import answerers
from tester.report.drawings.pictures.choice import picture_of
from tester.report.drawings.pictures.log_rows import LACKING, observed_rows, rows_by_messages
from tester.report.drawings.pictures.picture import Scene
from tester.trace.journal_reader import read
from tester.trace.run_elements import Call
from tests.harness.tester.report.clues.test_claims import APPEND, Story, append


def drawn(story, verdict):
    return " ".join(word for line in picture_of(read(story.events), verdict).lines for word in line.plain.split())


def restart(story, server):
    """Returns the event of the restart."""
    story.add(Stopped, server, 1, "crash")
    story.add(Booted, server, 2, 10, 0)
    return len(story.events)


def replicated():
    """Returns a run in which server 1 has acknowledged three entries of term 1."""
    story = Story()
    story.rpc("0", "1", APPEND, append(1, 0, 1, 1, 1), term=1, success=True)
    return read(story.events)


def holding(at, count):
    return ServerState(at, 0, "1", "F", 1, 0, Log(1, ((1, count),)))


@pytest.mark.parametrize(
    "rule", [LEADER_IN_TIME, THREADS_SURVIVE, ENDS_AFTER_KILL, ONE_LEADER], ids=lambda rule: rule.name
)
def test_a_verdict_that_is_not_about_logs_has_no_picture_of_them(rule):
    assert picture_of(replicated(), rule.broken("", "0", term=1)) is None


def test_entries_that_a_follower_has_lost_are_drawn_only_in_its_earlier_log():
    trace = replicated()
    trace.states = [holding(1, 3), holding(2, 1)]
    rows = observed_rows(Scene(trace, KEEPS_ACKNOWLEDGED.broken("", "1", index=3)))
    assert [row.terms for row in rows if row.server == "1"] == [{1: 1, 2: 1, 3: 1}, {1: 1, 2: LACKING, 3: LACKING}]


def test_the_logs_are_those_of_the_failure_and_not_of_the_end_of_the_run():
    trace = replicated()
    trace.states = [holding(1, 1), holding(3, 3)]
    rows = observed_rows(Scene(trace, ON_A_MAJORITY.broken("", "0", index=3), moment=2))
    assert [row.last_index for row in rows if row.server == "1"] == [1]


def test_without_a_recording_the_picture_says_that_it_shows_acknowledgements():
    picture = picture_of(replicated(), KEEPS_ACKNOWLEDGED.broken("", "1", index=3))
    assert "acknowledged" in picture.title
    assert picture.lines[2].plain.split()[:5] == ["server", "1", "1", "1", "1"]


def test_an_entry_that_a_reply_may_have_acknowledged_is_not_drawn_as_missing():
    story = Story()
    story.rpc("0", "1", APPEND, append(1, 0, 1, 1), term=1, success=True, follower=1)
    rows = rows_by_messages(Scene(read(story.events), ON_A_MAJORITY.broken("", "0", index=2)))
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
    restart(story, "2")
    restart(story, "1")
    wrong = get(story, "c1", ("2", "NO_KEY"), *afterwards)
    verdict = LINEARIZABLE.broken("", "c1", "c0", "1", "2", events=[*correct, *wrong], event=wrong[1])
    trace = read(story.events)
    assert re.findall(r"server (\d) answers", drawn(story, verdict)) == ["1", "2"]
    assert answerers(trace, verdict) == {"2"}


@pytest.mark.parametrize("crashes", [False, True])
def test_the_call_of_a_crashed_clerk_does_not_hang(crashes):
    story = Story()
    story.begin("c0", "commit")
    began = len(story.events)
    story.send("c0", "0", "KV.prepare", key="lock")
    if crashes:
        story.add(Stopped, "c0", 1, "crash")
    text = drawn(story, LINEARIZABLE.broken("", "c0", events=[began]))
    assert ("crash" in text, "has not returned" in text) == (crashes, not crashes)


def test_only_a_history_that_is_not_linearizable_has_a_picture_of_its_operations():
    story = Story()
    events = get(story, "c0", ("1", "OK"))
    trace = read(story.events)

    assert picture_of(trace, LINEARIZABLE.broken("", "c0", events=events)) is not None
    assert picture_of(trace, RIGHT_RESULT.broken("", "c0", events=events)) is None


def test_an_answer_is_drawn_where_the_server_gave_it():
    story = Story()
    events = [*get(story, "c0", ("1", "NO_KEY")), *get(story, "c1", ("1", "OK"))]
    trace = read(story.events)
    trace.calls[0].end_order = trace.events + 2
    _, first_reply, _, second_reply = trace.messages.values()
    first_reply.order = second_reply.order + 1  # the request that was sent first is answered last

    lines = [line.plain for line in picture_of(trace, LINEARIZABLE.broken("", "c0", events=events)).lines]

    first_column, second_column = (line.index("•") for line in lines if "answers" in line)
    assert first_column > second_column


@pytest.mark.parametrize(
    ("result", "words"),
    [
        (Record("RaisedTimeout", {"text": "slow"}), "TimeoutError('slow')"),
        (Record("RaisedNoEffect", {"text": "full"}), "NoEffect('full')"),
    ],
)
def test_an_operation_that_has_raised_shows_its_exception(result, words):
    trace = read(Story().events)
    trace.calls.append(Call("c0", 1, "upload", (), start=0, end=0, result=result, order=1))
    picture = picture_of(trace, LINEARIZABLE.broken("", "c0", events=[1]))
    assert words in picture.lines[0].plain
