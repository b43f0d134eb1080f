"""Reports claim only what the run shows. Each run here fits a mistake's pattern, but has another explanation."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from typing import Any

import pytest

from labrpc.base.code_rules import CALLS_RETURN, THREADS_SURVIVE
from labrpc.base.verdict import Verdict
from labrpc.simulation.rpcs import replies_during
from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Applied, Booted, Controlled, Delivered, Returned, Saving, Stopped
from tester.judge.applied_commands import IN_ORDER
from tester.judge.clerk_rules import CERTAIN_VERSION
from tester.judge.commitment import ON_A_MAJORITY
from tester.judge.elections import ONE_VOTE
from tester.judge.following import KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tester.judge.graded_rules import STEADY_TERM
from tester.report.case import Case
from tester.report.clues import (
    answering,
    committing,
    dying,
    electing,
    leading,
    locking,
    refusing,
    restarting,
    voting,
    waiting,
)
from tester.report.clues.clue import Finder
from tester.report.subjects.shard import Shard
from tester.report.subjects.subject import ServiceCase
from tester.report.subjects.traffic import exchanges_in
from tester.trace.journal_reader import read
from tests.harness.conftest import ROOT
from tests.harness.journals import MS, journal_of, sent
from tests.harness.verdicts import golden


class Story:
    """A made-up run of three servers and two clerks. Each event takes a millisecond."""

    def __init__(self) -> None:
        self.events: list[Any] = [Booted(0, host, 1, 0, 0) for host in ("0", "1", "2", "c0", "c1")]
        self.now_ms = 0

    def add(self, kind: Any, *fields: Any) -> int:
        self.now_ms += 1
        self.events.append(kind(self.now_ms * MS, *fields))
        return self.now_ms

    def send(self, source: str, target: str, method: str, reply_to: int = 0, **fields: Any) -> int:
        """Sends and delivers a message, and returns its number."""
        self.now_ms += 1
        number = self.now_ms
        self.events.append(sent(self.now_ms, number, source, target, method, reply_to, **fields))
        self.add(Delivered, number)
        return number

    def rpc(self, source: str, target: str, method: str, request: dict[str, Any], **reply: Any) -> None:
        self.send(target, source, method, self.send(source, target, method, **request), **reply)

    def begin(self, clerk: str, name: str) -> int:
        return self.add(Controlled, clerk, self.now_ms + 1, name, encode(("lock",)))

    def lock_call(self, clerk: str, name: str, *steps: str) -> None:
        """A call whose steps are `get VALUE`, with the answer, and `put VALUE`."""
        number = self.begin(clerk, name)
        for version, (op, value) in enumerate(map(str.split, steps)):
            if op == "get":
                self.rpc(clerk, "0", "KV.get", {"key": "lock"}, value=value, version=version, err="OK")
            else:
                self.rpc(clerk, "0", "KV.put", {"key": "lock", "value": value, "version": version}, err="OK")
        self.add(Returned, clerk, number, encode(None))

    def clues(self, finder: Finder, verdict: Verdict | None = None) -> list[str]:
        return [clue.text for clue in finder.search(Case(read(self.events), verdict or CALLS_RETURN.broken("", "c0")))]


VOTE, APPEND = "Raft.request_vote", "Raft.append_entries"


def vote(term: int, last_index: int = 0) -> dict[str, Any]:
    return {"term": term, "candidate_id": 0, "last_log_index": last_index, "last_log_term": min(last_index, 1)}


def append(term: int, previous: int, *terms: int) -> dict[str, Any]:
    entries = [Record("Entry", {"term": entry_term, "command": "x"}) for entry_term in terms]
    return {"term": term, "prev_log_index": previous, "prev_log_term": 0, "entries": entries, "leader_commit": 0}


@pytest.mark.parametrize("lost_answer", ["OK", None])
def test_the_forgotten_attempt_is_the_one_that_may_have_been_executed(lost_answer):
    story, put = Story(), {"key": "lock", "value": "v", "version": 0}
    call = story.begin("c0", "put")
    story.rpc("c0", "0", "KV.put", put, err="WRONG_LEADER")
    request = story.send("c0", "1", "KV.put", **put)
    if lost_answer:
        story.events.append(sent(story.now_ms, 99, "1", "c0", "KV.put", request, err=lost_answer))
    story.rpc("c0", "2", "KV.put", put, err="VERSION")
    story.add(Returned, "c0", call, encode("VERSION"))
    [clue] = story.clues(answering.refusal_forgotten, CERTAIN_VERSION.broken("", "c0", is_refused=True))
    assert "attempt at server 1" in clue
    golden(clue)


def test_a_leader_of_the_candidates_own_term_is_not_taken_for_the_previous_one():
    story = Story()
    story.send("1", "0", APPEND, **append(0, 0))
    story.now_ms += 2000
    story.send("0", "1", VOTE, **vote(0))
    assert story.clues(electing.pause_between_heartbeats, STEADY_TERM.broken("", "0")) == []


def test_the_request_without_an_answer_is_named():
    story = Story()
    story.begin("c0", "get")
    story.rpc("c0", "0", "KV.get", {"key": "a"}, value="13", version=1, err="OK")
    story.send("c0", "0", "KV.get", key="b")
    story.now_ms += 2000
    story.send("0", "1", APPEND, **append(1, 0))
    golden("\n".join(story.clues(waiting.what_a_clerk_hears)))


def test_the_refusals_of_many_followers_do_not_hide_the_leaders_silence():
    story = Story()
    story.begin("c0", "get")
    for _ in range(2):
        for follower in "0123":
            story.rpc("c0", follower, "KV.get", {"key": "a"}, err="WRONG_LEADER")
        story.send("c0", "4", "KV.get", key="a")
    golden("\n".join(story.clues(waiting.what_a_clerk_hears)))


def test_the_requests_that_are_not_listed_are_counted():
    story = Story()
    story.lock_call("c0", "acquire", "get a", "get b", "get c", "get d", "get e")
    golden("\n".join(story.clues(waiting.what_a_clerk_hears)))


@pytest.mark.parametrize(("call", "text"), [("start", "applies 1: x"), ("submit", "Raft delivers 1: x")])
def test_a_students_service_is_not_said_to_apply_what_is_only_in_its_queue(call, text):
    story = Story()
    story.begin("0", call)
    story.add(Applied, "0", encode(Record("ApplyMsg", {"command_valid": True, "command": "x", "command_index": 1})))
    assert read(story.events).notes[-1].text == text


def test_a_candidate_with_enough_votes_is_not_called_a_leader():
    story = Story()
    story.rpc("0", "1", VOTE, vote(1), term=1, vote_granted=True)
    story.now_ms += 500
    story.send("0", "1", VOTE, **vote(2))
    [clue] = story.clues(electing.late_first_heartbeat)
    golden(clue)


def test_the_requests_of_a_call_that_has_returned_are_not_counted():
    story = Story()
    story.lock_call("c0", "get", "get earlier")
    story.begin("c0", "get")
    story.rpc("c0", "0", "KV.get", {"key": "a"}, value="later", version=1, err="OK")
    [clue] = story.clues(waiting.what_a_clerk_hears)
    assert ("earlier" in clue, "later" in clue) == (False, True)


@pytest.mark.parametrize(("seen", "clues"), [("free", 0), ("first", 1)])
def test_the_mark_of_a_free_lock_is_not_a_holders(seen, clues):
    story = Story()
    story.lock_call("c0", "acquire", "put first")
    story.lock_call("c0", "release", "put free")
    story.lock_call("c1", "acquire", f"get {seen}", "put second")
    assert len(story.clues(locking.lock_taken_wrongly)) == clues


@pytest.mark.parametrize(("mark", "clues"), [("second", 0), ("first", 1)])
def test_two_clerks_that_create_a_free_lock_have_no_common_mark(mark, clues):
    story = Story()
    story.lock_call("c0", "acquire", "put free", "put first")
    story.lock_call("c1", "acquire", "put free", f"put {mark}")
    assert len(story.clues(locking.same_name_in_two_clerks)) == clues


@pytest.mark.parametrize(("thread", "clues"), [("applier", 0), (VOTE, 0), (APPEND, 1)])
def test_a_request_is_named_only_for_the_death_of_its_kind_of_handler(thread, clues):
    story = Story()
    story.rpc("2", "0", APPEND, append(2, 0), term=2, success=True)
    story.send("1", "0", APPEND, **append(1, 0))
    assert len(story.clues(dying.before_the_death, THREADS_SURVIVE.broken("", "0", thread=thread))) == clues


@pytest.mark.parametrize("is_handled", [False, True], ids=["it waits for the lock", "it is answered"])
def test_a_newer_term_counts_once_the_voter_has_used_it(is_handled):
    story = Story()
    story.rpc("1", "0", VOTE, vote(1), term=1, vote_granted=True)
    newer = story.send("1", "0", VOTE, **vote(2))
    if is_handled:
        story.send("0", "1", VOTE, newer, term=2, vote_granted=True)
    story.rpc("2", "0", VOTE, vote(1), term=1, vote_granted=True)
    assert len(story.clues(voting.between_two_votes, ONE_VOTE.broken("", "0", term=1))) == is_handled


def test_an_entry_sent_under_an_old_index_is_not_called_overwritten():
    story = Story()
    story.rpc("0", "1", VOTE, vote(2, last_index=5), term=2, vote_granted=True)
    story.send("0", "1", APPEND, **append(2, 2, 2))
    golden("\n".join(story.clues(leading.own_term_at_an_old_index)))


def test_one_vote_is_not_called_an_election():
    story = Story()
    story.rpc("0", "1", VOTE, vote(2), term=2, vote_granted=True)
    verdict = ON_A_MAJORITY.broken("", "0", index=1, acknowledged=0)
    golden("\n".join(story.clues(committing.committed_too_early, verdict)))


@pytest.mark.parametrize(("terms", "clues"), [((2,), 0), ((), 1)], ids=["a conflict before it", "a heartbeat"])
def test_an_entry_may_be_deleted_by_a_message_that_ends_before_it(terms, clues):
    story = Story()
    story.send("0", "1", APPEND, **append(1, 0, 1, 1, 1))
    story.rpc("2", "0", APPEND, append(2, 0, *terms), term=2, success=True)
    assert len(story.clues(refusing.lost_own_entries, KEEPS_ITS_LOG.broken("", "0", index=3))) == clues


@pytest.mark.parametrize("applies", ["before", "after"])
def test_a_restart_is_named_only_if_it_follows_what_was_applied(applies):
    story = Story()
    applied = Applied, "0", encode(Record("ApplyMsg", {"command_valid": True, "command": "x", "command_index": 1}))
    if applies == "before":
        story.add(*applied)
    story.add(Stopped, "0", 1, "crash")
    story.add(Booted, "0", 2, 0, 0)
    if applies == "after":
        story.add(*applied)
    story.send("0", "1", VOTE, **vote(2))
    golden("\n".join(story.clues(restarting.forgot_what_it_had_applied)))


def test_the_replies_to_a_clerk_are_counted_from_its_call_on():
    story = Story()
    story.rpc("c0", "0", "KV.get", {"key": "a"}, err="OK")
    call = story.begin("c0", "get")
    for clerk in ("c0", "c1", "c0"):
        story.rpc(clerk, "0", "KV.get", {"key": "a"}, err="WRONG_GROUP")
    story.events.pop()  # the last reply is lost
    assert replies_during(journal_of(story.events), call) == 1


@pytest.mark.parametrize(("snapshot_size", "clues"), [(-1, 0), (0, 0), (5, 1)], ids=["None", "empty", "real"])
def test_only_a_save_with_some_bytes_of_snapshot_has_saved_one(snapshot_size, clues):
    story = Story()
    story.add(Applied, "1", encode(Record("ApplyMsg", {"command_valid": True, "command": "x", "command_index": 1})))
    story.add(Saving, "1", 1, 10, snapshot_size, 0)
    story.rpc("0", "1", APPEND, append(1, 0, 1), term=1, success=True)
    assert len(story.clues(refusing.conflict_kept, KEEPS_ACKNOWLEDGED.broken("", "1", term=1, index=2))) == clues


def test_the_index_of_a_snapshot_that_only_the_service_has_read_is_not_guessed():
    story = Story()
    story.add(Stopped, "0", 1, "crash")
    story.add(Booted, "0", 2, 10, 50)
    story.add(Applied, "0", encode(Record("ApplyMsg", {"command_valid": True, "command": "x", "command_index": 9})))
    [clue] = story.clues(restarting.first_command_after_restart, IN_ORDER.broken("", "0", index=9, expected=7))
    golden(clue)


def test_a_server_is_not_said_to_be_silent_if_its_answer_is_lost():
    story = Story()
    story.begin("c0", "get")
    story.rpc("c0", "0", "KV.get", {"key": "a"}, value="13", version=1, err="OK")
    story.events.pop()
    [clue] = story.clues(waiting.what_a_clerk_hears)
    golden(clue)


def test_a_commit_index_that_went_to_another_server_is_not_denied():
    story = Story()
    story.send("0", "2", APPEND, **append(1, 1) | {"leader_commit": 1})
    story.add(Stopped, "1", 1, "crash")
    story.add(Booted, "1", 2, 10, 0)
    story.add(Applied, "1", encode(Record("ApplyMsg", {"command_valid": True, "command": "x", "command_index": 1})))
    [clue] = story.clues(restarting.applied_too_early, ON_A_MAJORITY.broken("", "1", index=1))
    golden(clue)


def test_a_granted_vote_is_not_called_the_latest_if_the_voter_has_voted_for_itself_since():
    story = Story()
    story.rpc("0", "1", VOTE, vote(1), term=1, vote_granted=True)
    story.send("1", "2", VOTE, **vote(2))
    story.rpc("0", "1", VOTE, vote(3), term=3, vote_granted=False)
    [clue] = story.clues(electing.refused_without_reason)
    golden(clue)


def test_a_slow_start_is_not_said_to_return_when_it_was_called():
    story = Story()
    call = story.begin("0", "start")
    story.now_ms += 500
    story.add(Returned, "0", call, encode((1, 1, True)))
    for _ in range(5):
        story.rpc("0", "1", APPEND, append(1, 0), term=1, success=True)
    [clue] = story.clues(committing.never_sent)
    golden(clue)


def test_a_mark_from_the_clerks_own_earlier_acquire_is_not_called_another_clerks():
    story = Story()
    story.lock_call("c0", "acquire", "put first")
    story.lock_call("c0", "acquire", "get first", "put second")
    [clue] = story.clues(locking.lock_taken_wrongly)
    golden(clue)


def test_an_install_without_an_answer_is_not_said_to_have_had_no_effect():
    story = Story()
    story.rpc("k0", "1.0", "KV.freeze", {"shard": 7, "number": 2}, err="OK")
    story.send("k0", "2.0", "KV.install", shard=7, number=2)
    story.begin("c0", "get")
    trace = read(story.events)
    case = ServiceCase(trace, CALLS_RETURN.broken("", "c0"), exchanges_in(trace, trace.events), trace.calls, None)
    golden(Shard(case, 7).clue().text)


def questions_in(source: str) -> Iterator[str]:
    """Yields the strings that ask a question, other than docstrings."""
    nodes = list(ast.walk(ast.parse(source)))
    docstrings = {id(node.value) for node in nodes if isinstance(node, ast.Expr)}
    for node in nodes:
        is_text = isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in docstrings
        if is_text and re.search(r"\w \w+\)?\?(\)| |$)", node.value):
            yield node.value


@pytest.mark.slow
@pytest.mark.parametrize(
    "folder", ["tester/report/clues", "tester/report/causes/comparisons", "tester/clusters", "tester/judge"]
)
def test_no_guess_is_put_as_a_question(folder):
    assert list(questions_in('text = f"{why}: does it go back? (§5.3)"'))
    sources = (file.read_text(encoding="utf-8") for file in (ROOT / folder).glob("*.py"))
    assert [text for source in sources for text in questions_in(source)] == []
