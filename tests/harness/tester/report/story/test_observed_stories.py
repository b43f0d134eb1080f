"""A story shows a role only if it was observed, and an arrow's head only if the message was received."""

from __future__ import annotations

import msgspec

from labrpc.analysis.recording.recording import Recording, ServerState
from labrpc.base.verdict import ASSERTION
from labrpc.wire.journal import Delivered, Saved, Saving, Stopped
from tester.judge.progress import SAME_TERM
from tester.judge.saved_first import VOTE_SAVED
from tester.report.case import Case
from tester.report.causes.find_causes import Causes
from tester.report.drawings.diagram_layout import Layout
from tester.report.state.server_states import add_recording
from tester.report.story.events import Kind, Lane, Shape, Story
from tester.report.story.listing import listing_of
from tester.report.story.old_stories import without_guesses
from tester.report.story.selection import story_of
from tester.trace.journal_reader import read
from tests.harness.journals import MS
from tests.harness.tester.report.clues.test_claims import APPEND, VOTE, append, vote
from tests.harness.tester.report.story.made_up_runs import MadeUpRun, told
from tests.harness.tester.report.story.test_selection import link


class RecordedRun(MadeUpRun):
    def __init__(self):
        super().__init__()
        self.recording = Recording()
        self.named_events = []

    def becomes(self, server, role, term):
        self.wait(1)
        self.recording.states.append(ServerState(self.now_ms * MS, self.last, server, role, term))

    def named_heartbeat(self, term):
        self.send("0", "1", APPEND, **append(term, 0))
        self.named_events.append(self.last - 1)

    def recorded_story(self, causes=None):
        trace = read(self.events)
        add_recording(trace, self.recording)
        return story_of(Case(trace, ASSERTION.broken("", 0, events=self.named_events)), causes)


def test_a_leader_that_ignores_a_newer_term_keeps_its_lane():
    run = RecordedRun()
    run.becomes("0", "L", 1)
    run.named_heartbeat(1)
    run.send("2", "0", VOTE, **vote(2))
    run.named_heartbeat(1)

    story = run.recorded_story()

    assert story.lanes == [Lane("0", "leader, term 1", Shape.LEADER), Lane("1")]
    assert [event.shapes for event in story.events] == [{"0": Shape.LEADER}] * 2


def test_a_leader_that_is_elected_again_is_a_follower_in_between():
    run = RecordedRun()
    run.becomes("0", "L", 1)
    run.named_heartbeat(1)
    for role, term in ("F", 2), ("C", 3), ("L", 3):
        run.becomes("0", role, term)
    run.named_heartbeat(3)

    assert told(run.recorded_story())[1:-1] == ["0 follower, term 2", "0 leader, term 3"]


def test_a_follower_that_gets_a_numbered_append_has_a_row_for_its_new_term():
    run = RecordedRun()
    run.becomes("1", "F", 1)
    run.named_heartbeat(1)
    run.becomes("1", "F", 4)
    run.named_heartbeat(4)
    run.named_events.append(run.last)
    handler = link("1", run.now_ms, handled=run.last - 1, arrival=run.last)

    assert "1 follower, term 4" in told(run.recorded_story(Causes(brief_chain=[handler])))


def test_a_reply_whose_call_has_timed_out_and_a_message_on_its_way_have_no_heads():
    run = RecordedRun()
    request = run.send("0", "1", VOTE, **vote(1))
    run.send("1", "0", VOTE, request, term=1, vote_granted=True)
    run.named_events.append(run.last)
    run.recording.abandoned_requests.append(request)
    run.named_heartbeat(1)
    run.events.pop()

    assert [event.kind for event in run.recorded_story().events if event.target] == [Kind.MESSAGE, Kind.LOST, Kind.SENT]


def test_an_arrow_follows_a_pause_that_began_before_it_arrived():
    run = RecordedRun()
    request = run.send("1", "0", VOTE, **vote(1))
    run.events.pop()
    run.fault("pause", "0")
    run.add(Delivered, request)
    run.named_events.append(run.last)
    run.fault("resume", "0")
    run.named_heartbeat(1)

    kinds = [event.kind for event in run.recorded_story().events if event.kind != Kind.ROLE]

    assert kinds == [Kind.FAULT, Kind.LATE, Kind.FAULT, Kind.MESSAGE]


def test_one_lost_vote_request_does_not_make_a_fold_an_election():
    run = RecordedRun()
    run.named_heartbeat(1)
    run.heartbeats("0", "1", 1, 5)
    run.lose("2", "0", VOTE, **vote(2))
    run.named_heartbeat(1)

    assert "0.5 s with 5 heartbeats and 1 vote request" in told(run.recorded_story())


def test_both_lanes_end_if_two_servers_crash_in_one_row():
    run = MadeUpRun()
    for server in "01":
        run.add(Stopped, server, 1, "crash")

    layout = Layout(listing_of(read(run.events)), 3)

    assert [layout.shapes(row) for row in layout.rows()] == [[Shape.DOWN, Shape.DOWN]]


def test_servers_that_disagree_on_the_term_do_not_make_the_test_wait_for_a_leader():
    run = MadeUpRun()
    run.elect("0", "1", 1)

    assert told(run.story(SAME_TERM.broken("")))[-1] == "x the servers report different terms"


def test_the_last_save_before_a_probe_says_whether_it_was_complete():
    run = MadeUpRun()
    run.add(Saving, "1", 1, 11, -1, 0)
    run.ask_for_vote("0", "1", 1)
    assert "1 last save begins (11 bytes, unfinished)" in told(run.story(probed(run)))

    run.add(Saved, "1", 1)
    run.ask_for_vote("0", "1", 1)

    assert "1 last save (11 bytes)" in told(run.story(probed(run)))


def probed(run):
    return VOTE_SAVED.broken("", 1, events=[run.last - 1], probe="a request")


def test_a_story_of_version_0_8_keeps_its_rows_and_loses_its_guesses():
    run = RecordedRun()
    run.named_heartbeat(1)
    run.events.pop()
    row = {"at": run.events[-1].at, "order": run.last, "host": "0", "shapes": {"0": "leader"}}
    saved = {
        "lanes": [{"host": "0", "standing": "follower, term 0"}, {"host": "1"}],
        "events": [
            row | {"kind": "role", "text": "leader, term 1"},
            row | {"kind": "message", "text": "heartbeat", "target": "1", "call": 1, "is_failure": True},
        ],
    }

    story = without_guesses(msgspec.convert(saved, Story), read(run.events))

    assert told(story) == ["0 acts as leader, term 1", "[1] x 0>1 heartbeat"]
    assert story.lanes == [Lane("0"), Lane("1")]
    assert (story.events[1].kind, story.events[1].shapes) == (Kind.SENT, {})
