"""The verdict chooses among clues, breaches and races: by its rule, its hosts and keys, and its time."""

from __future__ import annotations

import importlib
import pkgutil

import pytest

import tester.report.clues
from labrpc.base.code_rules import CALLS_RETURN, FIGURE_2
from labrpc.base.verdict import Verdict
from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Applied, Booted, Controlled, Reported, Returned, Saving
from labrpc.wire.races import Access, Race
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Run
from tester.judge.applied_commands import IN_ORDER, SAME_COMMAND
from tester.judge.election_timers import TIMER_RESET
from tester.judge.elections import ONE_VOTE
from tester.judge.linearizability import LINEARIZABLE
from tester.judge.progress import APPLIED_IN_TIME, LEADER_IN_TIME
from tester.judge.up_to_date import OFFERS_ITS_LOG
from tester.report.case import Case
from tester.report.clues.answering import refusal_forgotten
from tester.report.clues.breaches import breach_clues
from tester.report.clues.clue import Clue, Finder, explains
from tester.report.clues.find_clues import FINDERS, clues_of
from tester.report.clues.relevance import Relevance
from tester.report.clues.sharding import what_it_keeps_asking
from tester.report.compose.evidence import Evidence
from tester.report.compose.relevant_races import relevant_races
from tester.report.compose.report import Report
from tester.report.compose.report_text import report_text
from tester.trace.journal_reader import read
from tests.harness.tester.report.clues.test_claims import APPEND, VOTE, Story, append, vote

INSTALL = "Raft.install_snapshot"


def snapshot(term: int, index: int) -> dict[str, object]:
    return {"term": term, "last_included_index": index, "last_included_term": term, "data": b"state"}


def apply(story: Story, server: str, index: int) -> None:
    story.add(
        Applied, server, encode(Record("ApplyMsg", {"command_valid": True, "command": "x", "command_index": index}))
    )


def refuse_behind_the_snapshot(story: Story, server: str) -> int:
    """Returns the event number of the refusal."""
    story.rpc("0", server, APPEND, append(1, 0, 1, 1), term=1, success=True)
    apply(story, server, 2)
    story.add(Saving, server, 1, 10, 5, 0)
    story.rpc("0", server, APPEND, append(1, 0, 1, 1), term=1, success=False)
    return len(story.events) - 1


def wait(story: Story, ms: int) -> None:
    story.now_ms += ms
    story.add(Controlled, "0", story.now_ms, "get_state", encode(()))


def shown(story: Story, verdict: Verdict) -> list[int]:
    """Returns the most telling event of each clue."""
    return [clue.orders[0] for clue in clues_of(Case(read(story.events), verdict), "raft")]


def judged(story: Story, verdict: Verdict) -> Case:
    return Case(read(story.events), verdict)


def test_every_finder_declares_its_rules_and_is_used():
    package = tester.report.clues
    modules = (
        importlib.import_module(f"{package.__name__}.{found.name}") for found in pkgutil.iter_modules(package.__path__)
    )
    declared = {value for module in modules for value in vars(module).values() if isinstance(value, Finder)}
    assert declared == {find for finders in FINDERS.values() for find in finders}
    with pytest.raises(ValueError, match="explains no rule"):
        explains()


def test_a_correct_refusal_is_no_clue_to_a_timer_that_snapshots_do_not_reset():
    story = Story()
    refusal = refuse_behind_the_snapshot(story, "1")
    wait(story, 12_000)
    assert shown(story, APPLIED_IN_TIME.broken(""))[0] == refusal
    story.rpc("0", "1", INSTALL, snapshot(1, 2), term=1)
    arrival = len(story.events) - 2
    story.send("1", "2", VOTE, **vote(2, last_index=2))
    assert shown(story, TIMER_RESET.broken("", "1", events=[len(story.events)], leader="0")) == [arrival]


def test_a_rule_of_a_course_gets_no_clue():
    story = Story()
    refuse_behind_the_snapshot(story, "1")
    assert shown(story, APPLIED_IN_TIME.broken(""))
    assert not shown(story, Verdict("of-a-course", ""))


def test_a_later_clue_is_shown_if_the_first_is_about_another_server():
    story = Story()
    offers = []
    for server in "21":
        apply(story, server, 2)
        story.send(server, "0", VOTE, **vote(2, last_index=1))
        offers.append([len(story.events) - 1])
    assert [shown(story, OFFERS_ITS_LOG.broken("", server)) for server in "21"] == offers


@pytest.mark.parametrize(
    ("appliers", "index", "wait_ms", "is_admitted"),
    [("01", 3, 10_000, False), ("0", 3, 10_000, True), ("01", 2, 10_000, True), ("01", 3, 1000, True)],
    ids=["both went on", "the follower is stuck", "only an old entry", "within the verdict's time"],
)
def test_a_fact_is_made_good_if_its_servers_apply_a_new_entry(appliers, index, wait_ms, is_admitted):
    story = Story()
    clue = Clue("", (refuse_behind_the_snapshot(story, "1"),), ("1", "0"))
    for server in appliers:
        apply(story, server, index)
    wait(story, wait_ms)
    assert Relevance(judged(story, APPLIED_IN_TIME.broken(""))).admits(clue) == is_admitted
    assert Relevance(judged(story, SAME_COMMAND.broken(""))).admits(clue), "a breach of safety may show late"


@pytest.mark.parametrize("verdict", [LEADER_IN_TIME.broken(""), APPLIED_IN_TIME.broken("")], ids=lambda made: made.rule)
@pytest.mark.parametrize("is_elected", [False, True])
def test_a_refused_vote_is_made_good_by_the_next_leader(verdict, is_elected):
    story = Story()
    story.rpc("0", "1", VOTE, vote(1), term=1, vote_granted=False)
    if is_elected:
        story.send("2", "0", APPEND, **append(2, 0))
    wait(story, 5000)
    assert bool(shown(story, verdict)) != is_elected


def test_a_fact_after_the_breach_of_safety_is_left_out():
    story = Story()
    story.send("0", "1", APPEND, **append(1, 0))
    clue = Clue("", (7,), ("1",))
    assert [Relevance(judged(story, SAME_COMMAND.broken("", "1", events=[at]))).admits(clue) for at in (6, 7)] == [
        False,
        True,
    ]
    assert Relevance(judged(story, APPLIED_IN_TIME.broken("", "1", events=[6]))).admits(clue), "the wait went on"


def sharded() -> Story:
    """Two groups, each with a leader and two followers. The clerk's latest operation is at group 2."""
    story = Story()
    story.events = [Booted(0, host, 1, 0, 0) for host in ("1.0", "1.1", "1.2", "2.0", "2.1", "2.2", "c0")]
    for group in "12":
        story.send(f"{group}.0", f"{group}.1", APPEND, **append(1, 0))
        story.begin("c0", "get")
        story.send("c0", f"{group}.0", "KV.get", key=f"key {group}")
    return story


@pytest.mark.parametrize(
    ("verdict", "hosts"),
    [
        (LEADER_IN_TIME.broken(""), "1.0 1.1 1.2 2.0 2.1 2.2 c0"),
        (LEADER_IN_TIME.broken("", group="1"), "1.0 1.1 1.2"),
        (SAME_COMMAND.broken("", "1.1"), "1.0 1.1"),
        (ONE_VOTE.broken("", "1.1", "1.2"), "1.1"),
        (CALLS_RETURN.broken("", "c0"), "2.0 2.1 2.2 c0"),
    ],
    ids=["nobody", "a group", "a victim and its leader", "a local rule", "a clerk and whom it calls"],
)
def test_whom_a_verdict_concerns(verdict, hosts):
    run = judged(sharded(), verdict)
    assert list(filter(Relevance(run).concerns, [*run.servers, "c0"])) == hosts.split()


def test_a_clue_about_a_key_must_be_about_the_verdicts():
    story = sharded()
    relevance = Relevance(judged(story, LINEARIZABLE.broken("", "c0", events=[len(story.events)])))
    assert relevance.admits(Clue("", (1,), ("1.0",), "key 2"))
    assert not relevance.admits(Clue("", (1,), ("2.0",), "key 1"))


def test_the_latest_breach_that_fits_the_verdict_is_its_clue():
    story = Story()
    for variable, host in ("last_applied", "1"), ("voted_for", "1"), ("voted_for", "1"), ("voted_for", "2"):
        story.add(Reported, host, "breach", f"{variable} changed", f"{variable}.py:1", "")
    warned = [FIGURE_2.broken("", place=f"{name}.py:1", variable=name) for name in ("last_applied", "voted_for")]
    verdicts = ONE_VOTE.broken("", "1"), IN_ORDER.broken("", "1"), TIMER_RESET.broken("", "1")
    found = (breach_clues(judged(story, verdict), story.events, warned) for verdict in verdicts)
    assert [[clue.orders for clue in clues] for clues in found] == [[(8,)], [(6,)], []]


def test_a_vote_that_was_cleared_in_an_earlier_term_is_no_clue():
    story, warned = Story(), [FIGURE_2.broken("", place="raft.py:1", variable="voted_for")]
    for term in (1, 2):
        story.send("0", "1", APPEND, **append(term, 0))
        story.add(Reported, "1", "breach", "voted_for changed", "raft.py:1", "")
    [clue] = breach_clues(judged(story, ONE_VOTE.broken("", "1", term=2)), story.events, warned)
    assert clue.orders == (len(story.events),)


def test_a_race_is_shown_only_if_it_was_seen_on_the_verdicts_host_before_the_failure():
    access = Access("raft.py", 1, "Raft.vote", True)
    sightings = (("2", 1),), (("2", 1), ("1", 9)), (("2", 1), ("1", 5))
    races = [Race("Raft.log", access, access, host="2", seen=seen) for seen in sightings]
    assert relevant_races(judged(Story(), ONE_VOTE.broken("", "1")), races, 5) == races[2:]


@pytest.mark.parametrize(
    ("host", "lines"), [("1", ["clue: data race on Raft.log"]), ("2", ["`pytest --race` shows 1 data race"])]
)
def test_a_race_that_is_not_shown_is_counted(host, lines):
    run, access = Run(1), Access("raft.py", 1, "Raft.vote", True)
    with RaftCluster(run, 3):
        evidence = Evidence(run, ONE_VOTE.broken("it voted twice", "1").error(), "test")
        report = Report.of(evidence, races=[Race("Raft.log", access, access, host=host)])
    shown_lines = [line for line in report_text(report, place="").splitlines() if "data race" in line]
    assert [line.partition(": no lock")[0] for line in shown_lines] == lines


def test_the_clue_about_a_forgotten_attempt_is_about_the_put_that_the_verdict_names():
    story, ends = Story(), []
    for clerk in ("c1", "c0", "c0", "c0"):
        call = story.add(Controlled, clerk, story.now_ms + 1, "put", encode(("k", "v", 1)))
        for error in ("WRONG_LEADER", "VERSION"):
            story.rpc(clerk, "0", "KV.put", {"key": "k", "value": "v", "version": 1}, err=error)
        story.add(Returned, clerk, call, encode("VERSION"))
        ends.append(len(story.events))
    verdict = LINEARIZABLE.broken("", "c0", events=[ends[2]], is_refused=True)
    assert [clue.orders[1] for clue in refusal_forgotten(judged(story, verdict))] == [ends[2]]


@pytest.mark.parametrize(("error", "is_mentioned"), [("WRONG_GROUP", True), ("LOCKED", False)])
def test_the_configuration_is_mentioned_only_if_the_shard_may_have_moved(error, is_mentioned):
    story = Story()
    story.rpc("c0", "1.0", "KV.get", {"key": "k"}, err=error)
    [text] = story.clues(what_it_keeps_asking)
    assert ("configuration" in text) == is_mentioned
