"""A clue is about the verdict's own server, entry and variable. The runs here are made up."""

from __future__ import annotations

import pytest

from labrpc.base.code_rules import FIGURE_2, THREADS_SURVIVE
from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Applied, Booted, Stopped
from labrpc.wire.races import Access, Race
from tester.judge.applied_commands import IN_ORDER, SAME_COMMAND
from tester.judge.elections import ONE_VOTE
from tester.judge.following import KEEPS_ACKNOWLEDGED
from tester.judge.progress import LEADER_IN_TIME
from tester.judge.recoverable import RECOVERABLE
from tester.judge.saved_first import VOTE_SAVED
from tester.report.causes.chain import ChainLine, Link
from tester.report.causes.find_causes import Causes
from tester.report.causes.influence import Influence
from tester.report.clues.breaches import can_explain
from tester.report.clues.clue import Clue
from tester.report.clues.refusing import conflict_kept
from tester.report.clues.relevance import Relevance
from tester.report.compose.relevant_races import relevant_races
from tester.report.compose.remarks import relevant_remarks
from tester.trace.journal_reader import read
from tester.trace.snapshot_sources import SnapshotSource
from tests.harness.tester.report.clues.test_claims import APPEND, Story, append
from tests.harness.tester.report.clues.test_relevance import INSTALL, apply, judged, snapshot


@pytest.mark.parametrize(("hosts", "is_admitted"), [("10", True), ("01", True), ("0", True), ("20", False)])
def test_what_another_follower_did_to_the_leader_is_no_clue(hosts, is_admitted):
    story = Story()
    story.rpc("0", "1", APPEND, append(1, 0), term=1, success=True)
    relevance = Relevance(judged(story, KEEPS_ACKNOWLEDGED.broken("", "1")))
    assert relevance.admits(Clue("", (1,), tuple(hosts))) == is_admitted


@pytest.mark.parametrize(("host", "is_admitted"), [("1", True), ("0", False)])
def test_what_the_leader_did_is_no_clue_to_a_followers_save(host, is_admitted):
    story = Story()
    story.rpc("0", "1", APPEND, append(1, 0), term=1, success=True)
    relevance = Relevance(judged(story, RECOVERABLE.broken("", "1", lost="vote")))
    assert relevance.admits(Clue("", (1,), (host,))) == is_admitted


@pytest.mark.parametrize(("index", "clues"), [(1, 1), (2, 0)])
def test_a_conflict_is_a_clue_only_at_the_entry_that_is_lacking(index, clues):
    story = Story()
    story.rpc("0", "1", APPEND, append(1, 0, 1), term=1, success=True)
    story.rpc("2", "1", APPEND, append(2, 0, 2, 2), term=2, success=True)
    assert len(story.clues(conflict_kept, KEEPS_ACKNOWLEDGED.broken("", "1", term=2, index=index))) == clues


def test_a_conflict_that_an_earlier_request_has_resolved_is_not_blamed_on_a_later_one():
    story = Story()
    story.rpc("0", "1", APPEND, append(1, 0, 1), term=1, success=True)
    first, second = (story.send("2", "1", APPEND, **append(2, 0, 2)) for _ in range(2))
    arrival = story.events.pop()
    story.send("1", "2", APPEND, first, term=2, success=True)
    story.add(type(arrival), second)
    story.send("1", "2", APPEND, second, term=2, success=True)
    assert len(story.clues(conflict_kept, KEEPS_ACKNOWLEDGED.broken("", "1", term=2, index=1))) == 1


@pytest.mark.parametrize(
    ("verdict", "explains"),
    [
        (ONE_VOTE.broken(""), True),
        (RECOVERABLE.broken("", lost="vote"), True),
        (RECOVERABLE.broken("", lost="entries"), False),
        (SAME_COMMAND.broken(""), False),
    ],
    ids=["two votes", "a lost vote", "lost entries", "different commands"],
)
def test_a_cleared_vote_explains_only_failures_of_elections(verdict, explains):
    assert can_explain(FIGURE_2.broken("", "1", variable="voted_for"), verdict) == explains


SENDS = Link("0", 0, "Raft.send", 0, "", (ChainLine("raft/raft.py:20", "term = self.log[previous].term"),))
BEATS = Link("0", 0, "Raft.beat", 0, "", (ChainLine("raft/raft.py:10", "while self.state == LEADER:"),))


@pytest.mark.parametrize(
    "causes",
    [Causes(raised=SENDS, brief_chain=[BEATS]), Causes(brief_chain=[SENDS, BEATS])],
    ids=["an exception", "a decision"],
)
@pytest.mark.parametrize(
    ("variable", "unlocked", "is_clue"),
    [
        ("state", Access("raft/raft.py", 10, "Raft.beat", False), False),
        ("state", Access("raft/raft.py", 30, "Raft.kill", True), False),
        ("log", Access("raft/raft.py", 30, "Raft.apply", False), False),
        ("log", Access("raft/raft.py", 30, "Raft.start", True), True),
        ("log", Access("raft/raft.py", 20, "Raft.send", False), True),
    ],
    ids=["a guard elsewhere", "a write of another variable", "a read elsewhere", "a write elsewhere", "its own read"],
)
def test_a_race_is_a_clue_only_if_the_failure_depends_directly_on_its_access(causes, variable, unlocked, is_clue):
    race = Race(f"Raft.{variable}", unlocked, Access("raft/raft.py", 40, "Raft.follow", True, ("Raft.mu",)), host="0")

    def is_a_clue_if_it_depends_on(host, site):
        dependent = causes._replace(influences=[Influence(host, frozenset({site}))])
        return bool(relevant_remarks(THREADS_SURVIVE.broken("", "0"), dependent, [race], ()))

    assert is_a_clue_if_it_depends_on("0", unlocked.site) == is_clue
    assert not is_a_clue_if_it_depends_on("1", unlocked.site)
    assert not is_a_clue_if_it_depends_on("0", race.second.site)


@pytest.mark.parametrize("event", [0, 7])
def test_a_read_without_the_lock_in_a_later_call_is_a_clue_if_that_call_has_acted(event):
    unlocked = Access("raft/raft.py", 10, "Raft.beat", False)
    race = Race("Raft.state", unlocked, Access("raft/raft.py", 40, "", True, ("mu",)), host="0")
    influences = [Influence("0", frozenset({unlocked.site}))]
    causes = Causes(brief_chain=[SENDS, BEATS._replace(event=event)], influences=influences)
    assert bool(relevant_remarks(ONE_VOTE.broken("", "0"), causes, [race], ())) == bool(event)


@pytest.mark.parametrize(
    ("saved_bytes", "sent_index", "data", "source"),
    [
        (9, None, b"own", SnapshotSource.DISK),
        (9, 5, b"state", SnapshotSource.LEADER),
        (0, 5, b"state", SnapshotSource.LEADER),
        (9, 5, b"own", SnapshotSource.UNKNOWN),
        (9, 6, b"state", SnapshotSource.UNKNOWN),
        (0, None, b"state", SnapshotSource.UNKNOWN),
    ],
)
def test_a_snapshot_comes_from_the_leader_or_the_disk_of_this_incarnation(saved_bytes, sent_index, data, source):
    story = Story()
    story.send("0", "1", INSTALL, **snapshot(1, 5))
    story.add(Stopped, "1", 1, "crash")
    story.add(Booted, "1", 2, 10, saved_bytes)
    if sent_index:
        story.send("0", "1", INSTALL, **snapshot(1, sent_index))
    story.add(Applied, "1", encode(Record("ApplyMsg", {"snapshot_valid": True, "snapshot": data, "snapshot_index": 5})))
    assert read(story.events).notes[-1].snapshot_source is source


def test_a_snapshot_after_a_command_may_not_be_the_one_from_the_disk():
    story = Story()
    story.add(Booted, "1", 2, 10, 9)
    apply(story, "1", 6)
    story.add(Applied, "1", encode(Record("ApplyMsg", {"snapshot_valid": True, "snapshot": b"s", "snapshot_index": 6})))
    assert read(story.events).notes[-1].snapshot_source is SnapshotSource.UNKNOWN


@pytest.mark.parametrize(("later_ms", "is_admitted"), [(10, True), (7000, False)])
def test_a_fact_is_no_clue_to_a_wrong_index_if_the_server_has_long_gone_on_in_order(later_ms, is_admitted):
    story = Story()
    story.rpc("0", "1", APPEND, append(1, 0, 1), term=1, success=True)
    apply(story, "1", 1)
    story.now_ms += later_ms
    apply(story, "1", 3)
    relevance = Relevance(judged(story, IN_ORDER.broken("", "1")))
    assert relevance.admits(Clue("", (1,), ("1",))) == is_admitted


def test_a_race_on_a_timer_is_no_clue_to_a_breach_of_safety():
    tick = Access("raft/raft.py", 10, "Raft.ticker", True)
    reset = Access("raft/raft.py", 40, "Raft.postpone_election", True, ("mu",))
    races = [Race("Raft.election_elapsed", tick, reset, host="0")]

    assert relevant_races(judged(Story(), LEADER_IN_TIME.broken("", "0")), races, 0) == races
    assert relevant_races(judged(Story(), VOTE_SAVED.broken("", "0")), races, 0) == []
