"""The operations and locks that a verdict names: its story tells them, and folds the others."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from labrpc.base.verdict import ASSERTION
from labrpc.wire.codec import encode
from labrpc.wire.journal import Booted, Controlled, Delivered, Journal, Returned, Stopped
from tester.judge.clerk_rules import ClerkRules
from tester.judge.linearizability import refutation_of, time_of_failure
from tester.judge.shard_rules import NO_LOST_PUT
from tester.porcupine import KvInput, KvOutput, Operation, kv_model
from tester.report.case import Case
from tester.report.causes.lock_holds import holds_of
from tester.report.story.listing import listing_of
from tester.report.story.selection import story_of
from tester.trace.journal_reader import read
from tests.harness.journals import MS, sent
from tests.harness.tester.report.story.made_up_runs import told


def done(at_ms: int, took_ms: int, host: str, name: str, *args: Any, result: Any = None) -> list[Any]:
    """An operation that a client was asked for at `at_ms`, and its result."""
    number = at_ms * 10 + int(host[1:])
    call = Controlled(at_ms * MS, host, number, name, encode(args))
    return [call, Returned((at_ms + took_ms) * MS, host, number, encode(result))]


def run_of(*events: list[Any]) -> list[Any]:
    hosts = [Booted(0, host, 1, 0, 0) for host in ("0", "c0", "c1")]
    return [*hosts, *sorted((one for each in events for one in each), key=lambda event: event.at)]


def put(at_ms: int, number: int, clerk: str, value: str, version: int) -> list[Any]:
    """A put to lock l that a server answers with OK after 2 ms."""
    asked = sent(at_ms, number, clerk, "0", "KV.put", key="l", value=value, version=version)
    answer = sent(at_ms + 2, number + 1, "0", clerk, "KV.put", number, err="OK")
    return [asked, Delivered((at_ms + 1) * MS, number), answer, Delivered((at_ms + 3) * MS, number + 1)]


GETS = run_of(
    done(20, 10, "c1", "put", "k", "1", 1, result="OK"),
    *(done(at, 5, "c0", "get", "k", result=("0", 1, "OK")) for at in range(40, 900, 30)),
)
LOCKS = run_of(
    done(10, 10, "c1", "acquire", "l"),
    done(30, 10, "c1", "release", "l"),
    done(50, 10, "c0", "acquire", "l"),
    put(11, 1, "c1", "me", 0),
    put(31, 3, "c1", "", 1),
    put(51, 5, "c0", "you", 2),
    put(71, 7, "c1", "", 3),
    done(80, 10, "c1", "acquire", "l"),
)


def stale(events: list[Any]):
    """The verdict on a get at 610 ms that misses the put of version 2."""
    history = [
        Operation("c1", KvInput("put", "k", "0", 0), 1 * MS, KvOutput("OK"), 2 * MS),
        Operation("c1", KvInput("put", "k", "1", 1), 20 * MS, KvOutput("OK"), 30 * MS),
        Operation("c0", KvInput("get", "k"), 610 * MS, KvOutput("OK", "0", 1), 615 * MS),
    ]
    return refutation_of(kv_model(), history).verdict(read(events))


def test_the_operations_that_a_verdict_names_are_told_and_the_others_folded():
    story = story_of(Case(read(GETS), stale(GETS)))
    assert told(story) == [
        "c1 put('k', '1', 1) returns OK",
        "0.6 s later",
        "x c0 get('k') returns '0', version 1",
    ]
    assert story.events[-1].at == 615 * MS


def test_the_failure_was_when_the_operation_returned_that_has_no_place():
    assert (time_of_failure(stale(GETS)), stale(GETS).hosts) == (615 * MS, ("c0", "c1"))
    assert time_of_failure(ASSERTION.broken("returned at 0.615")) is None


def test_a_lock_s_holder_and_who_wrote_over_it_are_told():
    journal = Journal()
    rules = ClerkRules(SimpleNamespace(journal=journal))
    journal.listeners.append(rules.observe)
    for event in LOCKS:
        journal.append(event)
    story = story_of(Case(read(LOCKS), rules.lock_taken("", "c0", "l", "c1")))
    assert [line.removeprefix("x ") for line in told(story) if "acquire" in line or "'', 3" in line] == [
        "c0 acquire('l') returns",
        "c1>0 put('l', '', 3)",
        "c1 acquire('l') returns",
    ]


def test_a_second_lock_object_of_the_holder_is_blamed_for_its_own_acquire():
    first = done(10, 10, "c0", "acquire", "l"), put(11, 1, "c0", "me", 0)
    events = run_of(*first, done(30, 5, "c0", "acquire_with_another", "l"))
    journal = Journal()
    for event in events:
        journal.append(event)

    verdict = ClerkRules(SimpleNamespace(journal=journal)).lock_taken("", "c0", "l", "c0")

    rows = [line for line in told(story_of(Case(read(events), verdict))) if "acquire" in line]
    assert rows == ["c0 acquire('l') returns", "x c0 acquire('l') returns"]


def test_a_listing_says_who_holds_a_lock():
    assert [line for line in told(listing_of(read(LOCKS))) if "acquire" in line] == [
        "c1 acquire('l') returns (holds the lock for 0.010 s)",
        "c0 acquire('l') returns (holds the lock from now on)",
        "c1 acquire('l') returns (holds the lock from now on, while c0 holds it)",
    ]


def test_the_answer_of_a_group_that_a_verdict_blames_is_shown_and_marked():
    """It never reaches the clerk, so no row of an operation tells it."""

    def get(at_ms, number, clerk, server, err):
        asked = sent(at_ms, number, clerk, server, "KV.get", key="k")
        answer = sent(at_ms + 2, number + 1, server, clerk, "KV.get", number, value="", version=0, err=err)
        return [asked, Delivered((at_ms + 1) * MS, number), answer]

    run = run_of(
        [Booted(0, server, 1, 0, 0) for server in ("1.0", "2.0")],
        get(10, 1, "c1", "2.0", "WRONG_GROUP"),
        get(20, 3, "c1", "2.0", "NO_KEY"),
        get(21, 5, "c0", "2.0", "OK"),
        get(22, 7, "c1", "1.0", "OK"),
    )
    verdict = NO_LOST_PUT.broken("", "2.0", "c1", events=[read(run).messages[4].order])

    for story in story_of(Case(read(run), verdict)), listing_of(read(run), verdict=verdict):
        [marked] = [event for event in story.events if event.is_failure]
        assert (marked.at, marked.hosts, marked.text) == (22 * MS, ("2.0", "c1"), "NO_KEY (sent)")


def test_a_lock_is_held_from_the_return_of_acquire_to_the_call_of_release():
    first, second, third = holds_of(read([*LOCKS, Stopped(120 * MS, "c0", 1, "crash")]))
    assert (first.clerk, first.start, first.end, first.released, first.shared) == ("c1", 20 * MS, 30 * MS, True, None)
    assert (second.clerk, second.start, second.end, second.released) == ("c0", 60 * MS, 120 * MS, False)
    assert (third.clerk, third.others) == ("c1", ("c0",))
    assert second.shared == third.shared == (90 * MS, 120 * MS)


def test_operations_that_are_not_in_the_run_have_no_events():
    assert stale(run_of()).events == ()
