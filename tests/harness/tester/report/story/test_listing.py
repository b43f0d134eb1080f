"""The listings of `tester timeline`: the words of each event, and which events are listed."""

from __future__ import annotations

import xml.etree.ElementTree as ElementTree
from typing import Any

import pytest
from rich.cells import cell_len

from labrpc.analysis.recording.recording import ServerState
from labrpc.base.verdict import ASSERTION
from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import (
    Annotated,
    AnnotationEnded,
    Applied,
    Booted,
    Controlled,
    Delivered,
    Dropped,
    Faulted,
    Printed,
    Reported,
    Returned,
    Saved,
    Saving,
    Sent,
    Stopped,
)
from tester.clusters.kv_traffic import run_traffic
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Run
from tester.clusters.service_cluster import ReplicatedKVCluster
from tester.report.drawings.sequence_diagram import listing_lines
from tester.report.story.events import Kind, Shape
from tester.report.story.listing import LAST_EVENTS, listing_of
from tester.trace.journal_reader import read
from tests.harness.journals import MS
from tests.harness.tester.report.story.made_up_runs import told
from tests.harness.verdicts import golden
from tests.tools.terminal_svg import svg


def booted(*hosts: str) -> list[Any]:
    return [Booted(0, host, 1, 0, 0) for host in hosts]


def sent(at: int, number: int, source: str, target: str, method: str, reply_to: int = 0, **fields: Any) -> Sent:
    if method == "append_entries" and not reply_to:
        fields["prev_log_term"] = 1
    return Sent(at, number, reply_to, source, 1, target, f"Raft.{method}", encode(Record("Message", fields)))


def applied(at: int, host: str, index: int, command: Any) -> Applied:
    message = Record("ApplyMsg", {"command_valid": True, "command": command, "command_index": index})
    return Applied(at, host, encode(message))


def story(events: list[Any], **options: Any) -> list[str]:
    return told(listing_of(read(events), **options))


def drawn(events: Any, *, width: int = 80, **options: Any) -> list[str]:
    return [line.plain for line in listing_lines(listing_of(read(events), **options), width)]


REFUSAL = sent(0, 91, "2", "1", "request_vote", 90, term=0, vote_granted=False)
"""A message of Raft that changes nothing."""
ENTRY = Record("LogEntry", {"term": 3, "command": "x"})
ELECTION = [
    *booted("0", "1", "2"),
    sent(10, 1, "0", "1", "request_vote", term=3, candidate_id=0),
    sent(10, 2, "0", "2", "request_vote", term=3, candidate_id=0),
    Delivered(20, 1),
    sent(21, 3, "1", "0", "request_vote", 1, term=3, vote_granted=True),
    Delivered(30, 3),
    sent(31, 4, "0", "1", "append_entries", term=3, prev_log_index=0, entries=[]),
    sent(31, 5, "0", "2", "append_entries", term=3, prev_log_index=0, entries=[]),
    Delivered(40, 5),
    sent(131, 6, "0", "1", "append_entries", term=3, prev_log_index=0, entries=[]),
]
MANY = [*ELECTION, *(Printed(1_000 + number, "1", "main", f"line {number}") for number in range(500))]


# ------------------------------------------------------------------ the words of events


def test_an_election_reads_as_a_story():
    golden("\n".join(story(ELECTION)))


def test_all_of_it_has_what_is_routine_too():
    golden("\n".join(story(ELECTION, full=True)))


@pytest.mark.parametrize(
    ("event", "expected"),
    [
        (Stopped(5, "1", 1, "crash"), "1 crashes"),
        (Stopped(5, "1", 1, "shutdown"), "1 is shut down"),
        (Booted(5, "1", 2, 0, 0), "1 restarts"),
        (Faulted(5, "partition", "0 | 1 2"), "partition 0 | 1 2"),
        (Faulted(5, "disconnect", "1"), "1 disconnected"),
        (Printed(5, "1", "main", "hello"), "1 » hello"),
        (Annotated(5, "1", "vote", "granted"), "1 [vote] granted"),
        (Reported(5, "1", "died", "thread x died", "", ""), "1 thread x died"),
        (applied(5, "1", 7, "y"), "1 applies 7: y"),
        (
            sent(5, 9, "1", "2", "install_snapshot", last_included_index=4, term=1),
            "1>2 snapshot up to 4, term 1 (sent)",
        ),
        (
            sent(5, 9, "1", "2", "append_entries", term=1, prev_log_index=3, entries=[ENTRY] * 2),
            "1>2 append 4–5 (of term 3), term 1 (sent)",
        ),
    ],
    ids=lambda value: value.split()[-1] if isinstance(value, str) else "",
)
def test_every_kind_of_event_has_its_words(event, expected):
    assert story([*booted("0", "1", "2"), event])[-1] == expected


def test_who_stands_though_a_leader_was_heard_is_told_for_how_long_it_was_not():
    append = sent(200_000_000, 7, "0", "2", "append_entries", term=3, prev_log_index=0, entries=[])
    stands = sent(290_000_000, 8, "2", "0", "request_vote", term=4, candidate_id=2)
    events = [*ELECTION[:7], append, Delivered(210_000_000, 7), stands]
    golden(story(events)[-2])
    again = sent(600_000_000, 9, "2", "0", "request_vote", term=5, candidate_id=2)
    assert story([*events, again])[-2] == "2 asks for votes, term 5"


def test_a_vote_request_that_is_sent_late_makes_no_candidate_of_a_leader_or_of_who_follows_it():
    follows = sent(60, 20, "1", "0", "append_entries", 4, term=3, success=True)
    late = [sent(70, 21, "0", "2", "request_vote", term=3), sent(80, 22, "1", "2", "request_vote", term=3)]
    events = [*ELECTION[:10], Delivered(50, 4), follows, *late]
    roles = [event.text for event in listing_of(read(events)).events if event.kind == Kind.ROLE]
    assert roles == ["asks for votes, term 3", "acts as leader, term 3"]


def test_an_interval_has_a_row_where_it_begins_and_one_where_it_ends():
    events = [
        *booted("0"),
        Annotated(100_000_000, "0", "election", "term 3", 1, lasts=True),
        AnnotationEnded(350_000_000, "0", 1),
    ]
    golden("\n".join(story(events)))


def test_saves_are_routine():
    events = [*booted("0"), Saving(5, "0", 1, 80, -1, 7), Saved(6, "0", 1)]
    assert story(events) == []
    golden("\n".join(story(events, full=True)[1:]))


def test_a_client_is_told_by_whom():
    events = [
        *booted("0", "c0"),
        Controlled(10, "c0", 1, "get", encode(("x",))),
        Sent(11, 1, 0, "c0", 1, "0", "KV.get", encode(Record("GetArgs", {"key": "x"}))),
        Delivered(12, 1),
        Sent(13, 2, 1, "0", 1, "c0", "KV.get", encode(Record("GetReply", {"value": "1"}))),
        Delivered(14, 2),
        Returned(15, "c0", 1, encode(("1", 1, "OK"))),
        Controlled(200, "c0", 2, "put", encode(("x", "2", 1))),
    ]
    golden("\n".join(story(events)))
    assert [lane.standing for lane in listing_of(read(events)).lanes] == ["", ""], (
        "where there is no Raft, there are no roles"
    )


def test_what_follows_at_once_is_one_row():
    events = [
        *booted("0", "1", "2"),
        *(applied(5, "1", index, index * 10) for index in (3, 4, 5)),
        *(sent(6, n, "0", str(n), "append_entries", term=1, prev_log_index=0, entries=[ENTRY]) for n in (1, 2)),
        applied(7, "1", 7, 70),
    ]
    golden("\n".join(drawn(events)))


def test_two_votes_are_two_rows():
    votes = [
        sent(4, 1, "0", "1", "request_vote", term=3),
        sent(4, 2, "2", "1", "request_vote", term=3),
        sent(5, 3, "1", "0", "request_vote", 1, term=3, vote_granted=True),
        sent(5, 4, "1", "2", "request_vote", 2, term=3, vote_granted=True),
    ]
    golden("\n".join(story([*booted("0", "1", "2"), *votes])[-2:]))


def test_a_lost_message_is_told_with_its_reason_but_a_closed_link_loses_them_routinely():
    events = [*ELECTION[:5], Dropped(15, 1, "1 is disconnected"), Dropped(16, 2, "lost")]

    def lost(**options: Any) -> list[str]:
        return [event.text for event in listing_of(read(events), **options).events if event.kind == Kind.LOST]

    assert lost(full=True) == ["vote? term 3 (1 is disconnected)", "vote? term 3"]
    assert lost() == ["vote? term 3"]


def test_a_blocked_message_of_another_service_is_listed_and_a_retransmission_only_if_it_arrives():
    events = [Sent(number, number, 0, "0", 1, "1", "Shop.buy", encode((number,))) for number in (1, 2, 3)]
    trace = read([*events, Dropped(4, 1, "cut while in flight"), Dropped(5, 2, "lost"), Delivered(6, 3)])
    trace.messages[2].is_retransmitted = trace.messages[3].is_retransmitted = True

    first, second, third = told(listing_of(trace, full=True))

    assert first == "0>1 buy(1) (the link was cut while it was in flight)"
    assert (second, third) == ("0>1 buy(2) (retransmitted by TCP)", "0>1 buy(3) (retransmitted by TCP)")
    assert told(listing_of(trace)) == [first, third]


def test_a_vote_that_comes_when_its_election_is_over_says_so():
    newer = sent(25, 7, "0", "1", "request_vote", term=4, candidate_id=0)
    *_, last = story([*ELECTION[:7], newer, Delivered(30, 3)])
    assert last == "1>0 yes, term 3 (to vote? term 3; arrives after a message of term 4) (sent at 0.000 s)"


def test_an_append_that_comes_twice_is_told_where_it_comes_again():
    append = sent(40, 7, "0", "1", "append_entries", term=3, prev_log_index=3, entries=[ENTRY] * 2)
    golden("\n".join(story([*ELECTION[:7], append, Delivered(50, 7), Delivered(90, 7)])[-2:]))


def test_a_client_s_lost_messages_are_told():
    put = Sent(10, 1, 0, "c0", 1, "0", "KV.put", encode(Record("PutArgs", {"key": "k"})))
    answer = Sent(20, 2, 1, "0", 1, "c0", "KV.put", encode(Record("PutReply", {"err": "OK"})))

    def arrows(*events: Any) -> list[tuple[Kind, str]]:
        return [(event.kind, event.text) for event in listing_of(read([*booted("0"), put, *events])).events]

    assert arrows(Dropped(15, 1, "lost")) == [(Kind.LOST, "put('k')")]
    assert arrows(Delivered(15, 1), answer, Dropped(25, 2, "lost")) == [(Kind.MESSAGE, "put('k')"), (Kind.LOST, "OK")]


@pytest.mark.parametrize("terms", [(2, 9, 9, 10), (2, 9, 9, 10, [1], 11)], ids=["few", "many"])
def test_entries_of_older_terms_are_told_in_the_order_of_the_log(terms):
    entries = [Record("LogEntry", {"term": term, "command": 0}) for term in terms]
    append = sent(20, 9, "1", "2", "append_entries", term=11, prev_log_index=3, entries=entries)
    golden(story([*booted("1", "2"), append])[-1])


def test_a_reply_in_another_term_than_its_request_shows_both_terms():
    entries = [Record("LogEntry", {"term": 1, "command": 0})] * 4
    events = [
        sent(20, 1, "2", "0", "append_entries", term=1, prev_log_index=1, entries=entries),
        sent(21, 2, "0", "2", "append_entries", 1, term=3, success=False),
        sent(22, 3, "2", "0", "request_vote", term=2),
        sent(23, 4, "0", "2", "request_vote", 3, term=3, vote_granted=False),
    ]
    golden("\n".join(story([*booted("0", "2"), *events])))


def test_a_reply_names_its_request_unless_that_is_the_last_one_above_it():
    events = [
        *(sent(n, n, "0", "1", "append_entries", term=3, prev_log_index=n, entries=[ENTRY]) for n in (1, 2)),
        *(sent(5, 2 + n, "1", "0", "append_entries", n, term=3, success=False) for n in (1, 2)),
    ]
    assert story(events)[-2:] == ["1>0 refused, term 3 (to append 2) (sent)", "1>0 refused, term 3 (sent)"]


def test_a_second_vote_is_one_for_the_same_term_of_the_request_whatever_term_the_replies_have():
    events = booted("0", "1", "2")
    for number, (candidate, term) in enumerate([("1", 1), ("2", 2), ("1", 2)], 1):
        events.append(sent(20 * number, 2 * number, candidate, "0", "request_vote", term=term))
        events.append(
            sent(21 * number, 2 * number + 1, "0", candidate, "request_vote", 2 * number, term=0, vote_granted=True)
        )
    assert ["has voted for" in line for line in story(events) if line.startswith("0>")] == [False, False, True]


def test_a_pre_vote_does_not_look_like_a_vote():
    ask = sent(1, 1, "0", "1", "request_vote", term=3, pre_vote=True)
    answer = sent(2, 2, "1", "0", "request_vote", 1, term=2, vote_granted=True)
    assert story([ask, answer]) == ["0>1 pre-vote? term 3 (sent)", "1>0 yes to a pre-vote, term 3 (sent)"]


# ------------------------------------------------------------------ lanes


def test_servers_that_are_down_or_paused_are_marked():
    events = [*booted("0", "1", "2"), REFUSAL, Faulted(1, "pause", "0"), Stopped(2, "1", 1, "crash")]
    assert listing_of(read(events)).events[-1].shapes == {"0": Shape.PAUSED, "1": Shape.DOWN}


def test_where_nobody_sends_a_message_of_raft_there_are_no_roles():
    events = [*booted("0", "1"), Faulted(1, "disconnect", "0"), Stopped(2, "1", 1, "crash"), Booted(3, "1", 2, 0, 0)]
    assert [span.role for span in read([*events, REFUSAL]).roles if span.lane == "1"] == ["F", "-", "F"]
    assert [span.role for span in read(events).roles if span.lane == "1"] == ["", "-", ""]
    assert [event.shapes for event in listing_of(read(events)).events[-2:]] == [{"1": Shape.DOWN}, {}]


def test_a_partition_is_told_where_it_begins_and_where_it_ends():
    events = [*booted("0", "1"), Faulted(1, "partition", "0 | 1"), Stopped(2, "0", 1, "crash"), Faulted(3, "heal", "")]
    assert story(events) == ["partition 0 | 1", "0 crashes", "ended: partition 0 | 1"]


# ------------------------------------------------------------------ which events are listed


def test_only_what_a_server_did_or_was_sent_and_faults():
    events = [*ELECTION, Faulted(200, "partition", "0 | 1 2"), Faulted(201, "disconnect", "0")]
    golden("\n".join(story(events, hosts=["1"])))
    golden("\n".join(story(events, hosts=["2"], full=True)[1:3]))


def test_only_what_happened_in_a_time():
    golden("\n".join(story(ELECTION, start=20, end=30)))


def test_where_nothing_is_worth_a_row_the_listing_is_empty():
    assert story(booted("0", "1")) == []


def test_by_default_the_end_is_listed_after_the_faults_in_force_and_the_lanes_say_who_is_the_leader():
    applies = (applied(1_000 + number, "0", 500 - number, 0) for number in range(500))
    events = [*ELECTION, Faulted(200, "disconnect", "2"), *applies]
    trace = read(events)
    trace.states = [ServerState(10, 3, "0", "C", 3), ServerState(30, 8, "0", "L", 3)]

    listing = listing_of(trace, most=LAST_EVENTS)

    fault, fold, *last = told(listing)
    hidden = len(story(events)) - LAST_EVENTS
    assert (fault, fold) == ("2 disconnected (still in force)", f"{hidden} earlier events")
    assert (len(last), last[-1]) == (LAST_EVENTS, "0 applies 1: 0")
    assert listing.lanes[0].standing == "leader, term 3"
    assert len(story(events, full=True)) > 500


@pytest.mark.slow
def test_printed_lines_do_not_take_the_place_of_events():
    chatter = (Printed(100 + number, str(number % 3), "main", f"line {number}") for number in range(5_000))
    shown = story([*ELECTION[:8], *chatter, *ELECTION[8:], Printed(9_000, "1", "main", "the end")], most=LAST_EVENTS)
    assert {"1>0 yes, term 3", "0 acts as leader, term 3"} <= set(shown)
    assert shown[-1] == "1 » the end"
    assert len([line for line in shown if "»" in line]) == 12


def test_only_the_first_and_the_last_violation_of_a_server_are_worth_a_row():
    events = [Reported(number * MS, "0", "breach", f"fall {number}", "", "") for number in range(9)]
    assert story(events) == ["0 fall 0", "0 fall 8"]
    assert len(story(events, full=True)) == 9


def test_what_the_verdict_names_is_listed_though_it_is_routine_and_the_blamed_event_is_marked():
    verdict = ASSERTION.broken("", 1, term=3, events=[len(ELECTION) - 1])  # the arrival of a heartbeat
    assert [line for line in story(ELECTION, verdict=verdict) if "heartbeat" in line] == [
        "x 0>2 heartbeat, term 3, prev 0, commit 0"
    ]


# ------------------------------------------------------------------ real runs, and long ones


@pytest.mark.slow
@pytest.mark.parametrize("width", [40, 80, 120])
def test_it_fits_the_terminal_and_needs_no_colour(width):
    run = Run(3)
    cluster = RaftCluster(run, 7)
    cluster.one_leader()
    cluster.disconnect(0, 1, 2)
    cluster.one_leader()
    end, whole = drawn(cluster.journal, width=width, most=LAST_EVENTS), drawn(cluster.journal, width=width, full=True)
    run.close()
    for line in (*end, *whole):
        assert cell_len(line) <= width, line
        assert "\x1b" not in line
    assert any("leader," in line for line in end)


@pytest.mark.slow
def test_a_service_under_faults_is_drawn_whole_and_in_part():
    run = Run(5)
    cluster = ReplicatedKVCluster(run, 3, reliable=False, max_raft_state=1000)
    run_traffic(cluster, clients=2, partitions=True, crashes=True)
    trace = read(cluster.journal)
    run.close()
    events = listing_of(trace, full=True).events
    assert [event.at for event in events] == sorted(event.at for event in events)
    assert {"c0", "0", ""} <= {event.host for event in events}
    assert len(listing_of(trace, most=LAST_EVENTS).events) <= 60
    assert len(list(listing_lines(listing_of(trace, full=True), 100))) > 200


def test_a_long_run_is_read_at_its_end_with_the_roles_it_has_there():
    trace = read(MANY, last=50)
    trace.states = [ServerState(20, 6, "1", "F", 3)]
    assert trace.left_out >= 400
    assert trace.events == len(MANY)
    assert len(trace.notes) <= 100
    assert not trace.messages
    assert "are left out" in trace.what_is_left_out
    assert [(lane.host, lane.standing) for lane in listing_of(trace).lanes] == [("1", "follower, term 3")]
    assert read(MANY).what_is_left_out == ""


# ------------------------------------------------------------------ as a picture


def test_a_picture_has_each_text_at_its_place_and_loads_nothing():
    picture = svg(listing_lines(listing_of(read(ELECTION)), 80), width=80, title="a < b")
    root = ElementTree.fromstring(picture)
    texts = {text.text: float(text.get("x") or 0) for text in root.iter("{http://www.w3.org/2000/svg}text")}
    column = drawn(ELECTION)[0].index("server 1")
    assert texts["server 1"] == pytest.approx(12 + column * 7.8, abs=0.1)
    assert any("acts as leader, term 3" in text for text in texts)
    assert "a &lt; b" in picture
    assert picture.count("http") == 1, "the name of the format alone"
