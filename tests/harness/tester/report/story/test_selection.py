"""A story has the events that led to its failure, and folds the others. These runs are made up, and not recorded."""

from __future__ import annotations

import msgspec

from labrpc.base.code_rules import CALLS_RETURN, NO_DEADLOCK, THREADS_SURVIVE
from labrpc.base.verdict import ASSERTION
from labrpc.wire.journal import Booted, Delivered, Stopped
from tester.clusters.clerks import RIGHT_RESULT
from tester.judge.applied_commands import SAME_COMMAND
from tester.judge.data_races import NO_RACE
from tester.judge.elections import MAJORITY, ONE_LEADER, ONE_VOTE
from tester.judge.graded_rules import OWN_RESULT
from tester.judge.progress import APPLIED_IN_TIME, LEADER_IN_TIME
from tester.report.causes.chain import ChainLine, Link, Write
from tester.report.causes.find_causes import Causes
from tester.report.story.events import Kind, Story
from tests.harness.journals import MS
from tests.harness.tester.report.clues.test_claims import APPEND, VOTE, append, vote
from tests.harness.tester.report.story.made_up_runs import MadeUpRun, told

LINE = ChainLine("raft/raft.py:7", "self.votes += 1")


def link(host: str, at_ms: int, **fields) -> Link:
    return Link(host, at_ms * MS, "Raft.ask", 0, "", (LINE,), decided_at=at_ms * MS)._replace(**fields)


def double_vote() -> tuple[MadeUpRun, list[int]]:
    run = MadeUpRun()
    run.elect("0", "1", 1)
    first = run.last - 5
    run.heartbeats("0", "1", 1, 10)
    run.ask_for_vote("2", "1", 1)
    return run, [first, run.last - 1]


def test_replies_bring_their_requests_and_the_time_between_is_folded():
    run, events = double_vote()

    story = run.story(ONE_VOTE.broken("", 1, term=1, events=events))

    assert told(story) == [
        "0 asks for votes, term 1",
        "0>1 vote? term 1",
        "1>0 yes, term 1",
        "1.0 s with 11 heartbeats",
        "2 asks for votes, term 1",
        "2>1 vote? term 1",
        "x 1>2 yes, term 1",
    ]
    assert story.lanes[0].host == "1"
    assert story.events[-1].shapes == {}, "without a recording, no role is known"


def test_a_story_ends_with_its_failure_even_if_the_run_goes_on():
    run, events = double_vote()
    run.ask_for_vote("2", "0", 2)

    story = run.story(ONE_VOTE.broken("", 1, term=1, events=events), None, [run.last])

    assert story.events[-1].is_failure


def test_a_quick_vote_that_arrives_in_the_next_election_is_drawn_where_it_arrives():
    run = MadeUpRun()
    request = run.send("0", "1", VOTE, **vote(1))
    reply = run.send("1", "0", VOTE, request, term=1, vote_granted=True)
    arrival = run.events.pop()
    run.ask_for_vote("0", "2", 2)
    run.add(type(arrival), reply)
    counted = run.last
    run.replicate("0", "2", 2, 0)

    lines = told(run.story(MAJORITY.broken("", 0, term=2, events=[counted, run.last - 3])))

    [old_vote] = (number for number, line in enumerate(lines) if line.startswith("1>0 yes, term 1 (sent at"))
    assert lines.index("0 asks for votes, term 2") < old_vote


def test_a_deadlock_is_told_by_the_requests_that_never_end():
    run = MadeUpRun()
    run.elect("1", "0", 1)
    run.heartbeats("1", "0", 1, 5)
    run.send("0", "2", VOTE, **vote(2))
    run.send("2", "0", VOTE, **vote(2) | {"candidate_id": 2})

    lines = told(run.story(NO_DEADLOCK.broken("", 0)))

    assert [line for line in lines if ">" in line] == ["0>2 vote? term 2", "2>0 vote? term 2"]
    assert lines[-2:] == ["server 0 leaves 1 request unanswered", "x 0 a thread is blocked"]


def test_a_message_to_a_crashed_server_brings_the_crash():
    run = MadeUpRun()
    run.add(Stopped, "2", 1, "crash")
    run.wait(10)
    run.lose("0", "2", VOTE, **vote(1))

    assert told(run.story(ONE_VOTE.broken("", 0, term=1, events=[run.last - 1])))[0] == "2 crashes"


def test_a_story_is_plain_data():
    run, events = double_vote()
    story = run.story(ONE_VOTE.broken("", 1, term=1, events=events))

    assert msgspec.json.decode(msgspec.json.encode(story), type=Story) == story


def test_a_data_race_has_no_story():
    assert double_vote()[0].story(NO_RACE.broken("", 1)) == Story()


# ------------------------------------------------------------------ the shown calls


def test_a_reply_that_waited_is_drawn_where_it_arrived_and_numbered_where_it_was_handled():
    run = MadeUpRun()
    request = run.send("2", "0", VOTE, **vote(1))
    run.fault("pause", "2")
    run.send("0", "2", VOTE, request, term=1, vote_granted=True)
    arrival = run.last
    run.wait(1000)
    run.elect("0", "1", 2)
    run.fault("resume", "2")
    run.wait(5)
    handler = link("2", run.now_ms, handled=arrival - 1, arrival=arrival)
    handler = handler._replace(changes=(Write(handler.at + 1, LINE.site, "votes = 2"), Write(1, "other.py:1", "x = 1")))
    run.send("2", "1", APPEND, **append(2, 0))

    lines = told(run.story(ONE_LEADER.broken("", 2, 0, term=2, events=[run.last - 1]), Causes(brief_chain=[handler])))

    wanted = ["2 paused", "0>2 yes, term 1", "1>0 yes, term 2", "2 resumed", "[1] 2 handles yes, term 1", "2 votes = 2"]
    assert [line for line in lines if line in wanted] == wanted
    assert "2 x = 1" not in lines, "the report does not show that line"
    assert lines[-2:] == ["2 acts as leader, term 2", "x 2>1 heartbeat, term 2"]


def test_a_request_that_arrives_again_is_drawn_at_the_arrival_that_the_call_handles():
    run = MadeUpRun()
    run.elect("0", "1", 1)
    old = run.send("0", "1", APPEND, **append(1, 0))
    sending = run.last - 1
    run.replicate("0", "1", 1, 0, 1)
    run.add(Delivered, old)
    handler = link("1", run.now_ms, handled=sending, arrival=run.last)
    run.apply("1", 1)

    story = run.story(ASSERTION.broken("", 1, events=[run.last]), Causes(brief_chain=[handler]))

    [copy] = [event for event in story.events if event.call]
    assert (copy.kind, copy.at, copy.text) == (Kind.LATE, handler.at, "heartbeat, term 1 (copy from 0.009 s)")


def test_each_call_has_one_row_and_no_row_has_two_numbers():
    run, events = double_vote()
    same = link("1", run.now_ms, handled=events[1] - 2, arrival=events[1] - 1)
    calls = [link("0", 500), same, same, link("0", 600)]

    lines = told(run.story(ONE_VOTE.broken("", 1, term=1, events=events), Causes(brief_chain=calls)))

    assert [line for line in lines if line.startswith("[")] == [
        "[1] 0 runs ask()",
        "[4] 0 runs ask() again",
        "[2] 2>1 vote? term 1",
        "[3] 1 runs ask()",
    ]


def test_a_write_after_the_failure_is_not_told():
    run, events = double_vote()
    failed_ms = run.now_ms
    run.heartbeats("0", "1", 1, 2)
    early, late = (Write(at * MS, LINE.site, f"votes = {at}") for at in (500, failed_ms + 50))
    calls = [link("0", 500, changes=(early,)), link("0", failed_ms + 50, changes=(late,))]

    lines = told(run.story(ONE_VOTE.broken("", 1, term=1, events=events), Causes(brief_chain=calls)))

    assert [line for line in lines if "votes =" in line] == ["[1] 0 votes = 500"]


def test_the_time_before_a_call_that_comes_after_the_verdict_is_folded_truly():
    run, events = double_vote()
    run.heartbeats("0", "1", 1, 10)
    causes = Causes(brief_chain=[link("0", run.now_ms)])

    lines = told(run.story(ONE_VOTE.broken("", 1, term=1, events=events), causes))

    assert lines[-2:] == ["1.0 s with 10 heartbeats", "[1] 0 runs ask()"]


def test_the_call_that_raises_gives_its_number_to_the_exception():
    run, _ = double_vote()
    verdict = THREADS_SURVIVE.broken("", 1, place=LINE.site, type="KeyError")
    call = link("1", run.now_ms)._replace(failing_site=LINE.site)

    assert told(run.story(verdict, Causes(brief_chain=[call])))[-1] == "[1] x 1 raises KeyError"


# ------------------------------------------------------------------ what the failure contradicts


def test_a_wrong_command_comes_with_both_entries_of_its_index():
    run = MadeUpRun()
    run.elect("0", "1", 1)
    run.replicate("0", "1", 1, 0, 1)
    run.elect("2", "0", 2)
    run.replicate("2", "0", 2, 0, 2)
    run.apply("0", 1, "new")
    run.apply("1", 1, "old")

    lines = told(run.story(SAME_COMMAND.broken("", 1, 0, index=1, events=[run.last])))

    assert [line for line in lines if "app" in line] == [
        "0>1 append 1",
        "2>0 append 1",
        "0 applies 1: new",
        "x 1 applies 1: old",
    ]


def test_a_leader_that_lacks_an_applied_entry_comes_with_the_votes_that_elected_it():
    run = MadeUpRun()
    run.elect("0", "1", 1)
    run.replicate("0", "1", 1, 0, 1)
    run.apply("0", 1, "old")
    run.elect("2", "1", 2)
    run.replicate("2", "1", 2, 0, 2)
    run.apply("1", 1, "new")

    lines = told(run.story(SAME_COMMAND.broken("", 1, 0, index=1, events=[run.last])))

    assert [line for line in lines if "yes" in line] == ["1>2 yes, term 2"]


def test_a_wrong_result_comes_with_the_last_put_and_without_refused_attempts():
    run = MadeUpRun()
    for value in "ab":
        put = run.call("c0", "put", "k", value, 0)
        run.rpc("c0", "0", "KV.put", {"key": "k", "value": value, "version": 0}, err="OK")
        run.returns("c0", put, "OK")
    get = run.call("c1", "get", "k")
    run.rpc("c1", "2", "KV.get", {"key": "k"}, err="WRONG_LEADER")
    run.rpc("c1", "1", "KV.get", {"key": "k"}, value="a", version=1, err="OK")
    run.returns("c1", get, ("a", 1, "OK"))

    assert told(run.story(RIGHT_RESULT.broken("", "c1", events=[run.last]))) == [
        "c0>0 put('k', 'b', 0)",
        "0>c0 OK",
        "c1>1 get('k')",
        "1>c1 'a', version 1",
        "x c1 get('k') returns 'a', version 1",
    ]


def test_a_submit_comes_with_what_was_applied_and_with_the_new_leader():
    run = MadeUpRun()
    run.elect("0", "1", 1)
    submit = run.call("0", "submit", "dec")
    run.wait(100)
    run.elect("2", "1", 2)
    run.replicate("2", "0", 2, 0, 2)
    run.apply("0", 1, "inc")
    run.returns("0", submit, ("OK", 1))

    assert told(run.story(OWN_RESULT.broken("", 0, events=[run.last]))) == [
        "0 submit('dec') begins",
        "2 acts as leader, term 2",
        "0 receives term 2",
        "0 Raft delivers 1: inc",
        "x 0 submit('dec') returns ('OK', 1)",
    ]


def test_a_plain_assertion_is_told_by_the_last_events():
    run = MadeUpRun()
    run.rpc("c0", "0", "Shop.buy", {"item": "hat"}, sold=True)

    story = run.story(ASSERTION.broken(""))

    assert [event.hosts for event in story.events] == [("c0", "0"), ("0", "c0"), ()]
    assert story.events[-1].is_failure


# ------------------------------------------------------------------ faults


def test_only_the_faults_of_the_hosts_that_matter_are_told():
    run = MadeUpRun()
    run.ask_for_vote("0", "1", 1)
    first = run.last - 1
    for kind, detail in ("pause", "0"), ("resume", "0"), ("lag", "1->2 1 s"), ("disconnect", "c0"):
        run.fault(kind, detail)
    run.add(Stopped, "1", 1, "crash")
    run.add(Booted, "1", 2, 0, 0)
    run.ask_for_vote("2", "1", 1)

    story = run.story(ONE_VOTE.broken("", 1, term=1, events=[first, run.last - 1]))

    assert [(event.host, event.text) for event in story.events if event.kind == Kind.FAULT] == [
        ("1", "crashes"),
        ("1", "restarts"),
    ]


def test_a_partition_that_replaces_another_is_one_event():
    run = MadeUpRun()
    run.fault("partition", "1 | 0 2")
    run.apply("1", 1)
    first = run.last
    run.fault("partition", "0 | 1 | 2")
    run.apply("1", 1)

    story = run.story(ASSERTION.broken("", 1, events=[first, run.last]))

    faults = [event.text for event in story.events if event.kind == Kind.FAULT]
    assert faults == ["partition 1 | 0 2", "partition 0 | 1 | 2"]


# ------------------------------------------------------------------ nothing happens


def test_of_many_futile_elections_one_is_told():
    run = MadeUpRun()
    for term in range(1, 11):
        run.wait(300)
        run.ask_for_vote("0", "1", term, granted=False)

    assert told(run.story(LEADER_IN_TIME.broken(""))) == [
        "0 asks for votes, term 9",
        "0>1 vote? term 9",
        "1>0 no, term 9",
        "vote requests in 10 terms since 0.301 s; no server acts as their leader",
        "x the test stops waiting for a leader",
    ]


def test_of_many_refusals_one_is_told_and_the_healthy_follower_is_left_out():
    run = MadeUpRun()
    run.elect("0", "1", 1)
    run.apply("1", 1)
    for _ in range(20):
        run.heartbeats("0", "1", 1, 1)
        run.heartbeats("0", "2", 1, 1, success=False)

    assert told(run.story(APPLIED_IN_TIME.broken("", index=1))) == [
        "0>2 heartbeat, term 1, prev 0, commit 0",
        "2>0 refused, term 1",
        "server 0 sends 20 such requests to server 2 from 0.214 s on",
        "x the test stops waiting for index 1",
    ]


def test_a_leader_that_ignores_a_follower_is_told_by_its_silence():
    run = MadeUpRun()
    run.elect("0", "1", 1)
    run.apply("1", 1)
    run.replicate("0", "2", 1, 0)
    run.heartbeats("0", "1", 1, 20)

    assert "server 0 sends server 2 nothing after 0.010 s" in told(run.story(APPLIED_IN_TIME.broken("", index=1)))


def test_a_clerk_that_never_returns_is_told_by_one_attempt_of_each_kind():
    run = MadeUpRun()
    run.call("c0", "get", "k")
    begin = run.last
    for _ in range(20):
        run.wait(100)
        run.lose("c0", "0", "KV.get", key="k")
        run.rpc("c0", "1", "KV.get", {"key": "k"}, err="WRONG_LEADER")

    story = run.story(CALLS_RETURN.broken("", "c0", events=[begin]))

    arrows = [(event.kind, event.target) for event in story.events if event.target]
    assert arrows == [(Kind.LOST, "0"), (Kind.MESSAGE, "1"), (Kind.MESSAGE, "c0")]
    assert told(story)[-2:] == ["clerk 0 sends 40 such requests from 0.102 s on", "x c0 get('k') has not returned"]
