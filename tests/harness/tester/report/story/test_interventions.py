"""A story shows what the test did to its hosts and operations, even if the verdict names none of that."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import ASSERTION
from labrpc.wire.codec import Record
from labrpc.wire.journal import Booted, Delivered, Stopped
from tester.judge.commitment import ON_A_MAJORITY
from tester.judge.elections import ONE_VOTE
from tester.judge.linearizability import LINEARIZABLE
from tester.report.drawings.pictures.choice import picture_of
from tester.trace.journal_reader import read
from tests.harness.tester.report.clues.test_claims import APPEND, append
from tests.harness.tester.report.story.made_up_runs import MadeUpRun, told


def operation(run: MadeUpRun, name: str, server: str, result: object = None) -> int:
    """Adds an operation of a user's own client, and returns the event of its result."""
    call = run.call("c0", name)
    run.rpc("c0", server, f"Mirror.{name}", {}, done=True)
    run.returns("c0", call, result)
    return run.last


def restart(run: MadeUpRun, server: str, incarnation: int = 1) -> None:
    run.add(Stopped, server, incarnation, "crash")
    run.add(Booted, server, incarnation + 1, 0, 0)


def faults(story) -> list[str]:
    return [f"{event.host} {event.text}".strip() for event in story.events if event.kind == "fault"]


def test_the_first_message_that_is_lost_after_an_operation_comes_with_its_cut_link():
    run = MadeUpRun()
    run.fault("cut", "0->1")
    written = operation(run, "write", "0")
    for method in ("Mirror.replicate", "Mirror.ping"):
        run.lose("0", "1", method)
    stale = operation(run, "read", "1")

    story = run.story(LINEARIZABLE.broken("", "c0", events=[written, stale], event=stale))

    assert [event.text.partition("(")[0] for event in story.events if event.kind == "lost"] == ["replicate"]
    assert faults(story) == ["no message gets from server 0 to server 1"]


def test_an_operation_that_timed_out_is_in_the_story_and_in_the_picture():
    run = MadeUpRun()
    operation(run, "upload", "0", Record("RaisedTimeout", {"text": "slow"}))
    verdict = LINEARIZABLE.broken("", "c0", events=[operation(run, "download", "0")])

    assert "c0 upload() raises TimeoutError('slow')" in told(run.story(verdict))
    assert "upload()" in picture_of(read(run.events), verdict).lines[0].plain


def test_in_a_users_own_cluster_the_last_crash_is_told_even_if_its_server_has_no_other_event():
    run = MadeUpRun()
    operation(run, "write", "1")
    operation(run, "write", "2")
    restart(run, "1")
    restart(run, "2")

    story = run.story(ASSERTION.broken("", events=[operation(run, "read", "0")]))

    assert faults(story) == ["2 crashes", "2 restarts"]


def test_before_the_first_event_only_the_last_crash_of_the_accused_server_is_told():
    run = MadeUpRun()
    for server, incarnation in ("1", 1), ("1", 2), ("0", 1):
        restart(run, server, incarnation)
    run.ask_for_vote("0", "1", 1)

    assert faults(run.story(ONE_VOTE.broken("", 1, term=1, events=[run.last - 1]))) == ["1 crashes", "1 restarts"]


def test_the_last_pause_of_the_accused_server_is_told_even_if_it_is_over_before_the_first_event():
    run = MadeUpRun()
    for kind in ("pause", "resume") * 2:
        run.fault(kind, "1")
    run.ask_for_vote("0", "1", 1)

    assert faults(run.story(ONE_VOTE.broken("", 1, term=1, events=[run.last - 1]))) == ["1 paused", "1 resumed"]


@pytest.mark.parametrize(("accused", "is_told"), [("0", True), ("2", False)])
def test_a_held_reply_is_told_if_the_test_releases_it_to_a_suspect(accused, is_told):
    run = MadeUpRun()
    request = run.send("0", "1", APPEND, **append(1, 0))
    reply = run.send("1", "0", APPEND, request, term=1, success=True)
    run.events.pop()
    run.replicate("0", "2", 3, 0, 3)
    run.wait(100)
    run.fault("released message", "1->0 append_entries reply")
    run.add(Delivered, reply)
    run.apply(accused, 1)

    lines = told(run.story(ON_A_MAJORITY.broken("", accused, index=1, events=[run.last])))

    assert any(line.startswith("1>0 ok (sent at") for line in lines) == is_told
