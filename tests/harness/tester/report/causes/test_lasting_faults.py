"""A report names the faults that are still in force, and the one that keeps a call waiting. The runs are made up."""

from __future__ import annotations

import pytest

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.wire.codec import encode
from labrpc.wire.journal import Booted, Controlled, Faulted, Stopped
from tester.judge.elections import ONE_VOTE
from tester.report.case import Case
from tester.report.causes.lasting_faults import obstacle
from tester.report.drawings.pictures.picture import Scene
from tester.report.story.events import Shape
from tester.report.story.listing import listing_of
from tester.trace import faults as fault_table
from tester.trace.faults import Blocks, Fault
from tester.trace.journal_reader import read
from tests.harness.journals import MS, sent
from tests.harness.tester.report.story.made_up_runs import told
from tests.harness.verdicts import golden


def faults(*texts, at_ms=100):
    return [Faulted(at_ms * MS, *text.split(" ", 1)) for text in texts]


def run_with(events):
    """A run in which clerk 0 waits for server 1, and the test waits for a `submit` call on server 2."""
    return read(
        [
            *(Booted(0, host, 1, 0, 0) for host in ("0", "1", "2", "c0")),
            sent(1, 1, "1", "0", "Raft.append_entries", term=1),
            *events,
            Controlled(300 * MS, "c0", 1, "get", encode(("k",))),
            Controlled(300 * MS, "2", 2, "submit", encode(("x",))),
            sent(301, 2, "c0", "1", "KV.get", key="k"),
        ],
        end=5000 * MS,
    )


@pytest.mark.parametrize(
    ("host", "events"),
    [
        ("c0", faults("disconnect 1")),
        ("c0", faults("cut 1->c0")),
        ("c0", faults("pause 1")),
        ("c0", [Stopped(100 * MS, "1", 1, "crash")]),
        ("c0", faults("partition 1 | 0 2 c0")),
        ("c0", faults("partition 1 c0 | 0 2")),
        ("2", [*faults("disconnect 0"), *faults("cut 2->1", at_ms=200)]),
    ],
    ids=["disconnected", "replies", "paused", "down", "other side", "minority", "a call on a server"],
)
def test_the_fault_that_cuts_off_the_awaited_server_is_named(host, events):
    golden(obstacle(Case(run_with(events), CALLS_RETURN.broken("", host))))
    assert not obstacle(Case(run_with(events), ONE_VOTE.broken("", host))), "no wait breaks a safety rule"
    assert not obstacle(Case(run_with(events), CALLS_RETURN.broken("", "0"))), "the verdict is about another host"


@pytest.mark.parametrize(
    "events",
    [faults("disconnect 0"), faults("disconnect 1", "connect 1"), faults("partition 0 | 1 2"), faults("cut 2->c0")],
    ids=["a follower", "over", "majority", "another server's replies"],
)
def test_a_fault_that_is_not_in_the_way_is_no_obstacle(events):
    assert not obstacle(Case(run_with(events), CALLS_RETURN.broken("", "c0")))


def test_a_listing_of_a_later_time_begins_with_the_faults_in_force():
    cuts = [f"cut {server}->{clerk}" for server in "01" for clerk in ("c0", "c1")]
    crashes = [Stopped(200 * MS, server, 1, "crash") for server in "012"]
    restart = Booted(250 * MS, "2", 2, 0, 0)
    trace = run_with([*faults(*cuts, "cut 2->0", "disconnect 0", "disconnect 2", "connect 0"), *crashes, restart])

    story = listing_of(trace, start=300 * MS)

    golden("\n".join(line for line in told(story) if "still in force" in line))
    assert [lane.host for lane in story.lanes if lane.shape == Shape.DOWN] == ["1"]
    assert not any("still in force" in line for line in told(listing_of(trace)))


@pytest.mark.parametrize(
    ("blocks", "detail", "cause", "label"),
    [
        (Blocks.HOST, "1", "the test has kept server 1 jammed", "jammed"),
        (Blocks.LINK, "1->c0", "the test has been dropping all messages from server 1 to clerk 0", "link cut"),
        (Blocks.SIDES, "1 | 0 2 c0", "a partition has separated server 1 from clerk 0", "partitioned"),
        (Blocks.NOTHING, "1", "", ""),
    ],
)
def test_a_new_kind_of_fault_reaches_the_reports_by_declaring_what_it_blocks(monkeypatch, blocks, detail, cause, label):
    jam = Fault("jam", "the test jams {0}", blocks=blocks, has_hosts=True, ended_by=("heal",), band="jammed")
    monkeypatch.setitem(fault_table._BY_KIND, "jam", jam)
    trace = run_with(faults(f"jam {detail}"))
    verdict = CALLS_RETURN.broken("", "c0")

    assert obstacle(Case(trace, verdict)).partition("0.100 s ")[2] == cause
    assert Scene(trace, verdict).standing("1", trace.end) == label
    assert jam.is_in_stories == bool(cause)
