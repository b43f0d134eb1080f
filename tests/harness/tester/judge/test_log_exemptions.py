"""The exemptions of the rules about logs. Most tests have one case that shows that the rule applies."""

from __future__ import annotations

import math

import pytest

from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Applied, Booted
from tester.judge.applied_commands import APPLY_MSG, IN_ORDER, SNAPSHOT_STATE, AppliedLogs
from tester.judge.commitment import COMMIT_AFTER_CHECK, ON_A_MAJORITY, OWN_TERM, Commitment
from tester.judge.following import (
    CONSISTENCY_CHECK,
    KEEPS_ACKNOWLEDGED,
    KEEPS_ITS_LOG,
    TELLS_ITS_TERM,
    Following,
)
from tester.judge.log_matching import ONE_ENTRY, LogMatching
from tester.judge.raft_check import RaftGroup
from tester.judge.saved_first import ENTRIES_SAVED, EntriesSaved
from tester.judge.up_to_date import UpToDate
from tester.trace.known_logs import LogEnd
from tests.harness.tester.judge.listing_wire import ListingWire
from tests.harness.tester.judge.wire import OTHER_FIELDS

# ------------------------------------------------------------------ saved entries


@pytest.mark.parametrize(("reply_term", "broken"), [(2, [ENTRIES_SAVED]), (0, [])])
def test_a_success_whose_term_is_unset_acknowledges_no_entries(reply_term, broken):
    wire = ListingWire(EntriesSaved)
    wire.saved = False
    wire.reply(wire.entries(0, 1, 2, (0, 0), 2), term=reply_term, success=True)
    assert wire.broken == broken


@pytest.mark.parametrize(("is_thorough", "term", "probes"), [(True, 2, 3), (True, 1, 2), (False, 2, 2)])
def test_only_a_thorough_check_probes_the_first_acknowledgement_of_each_term(is_thorough, term, probes):
    wire = ListingWire(EntriesSaved)
    wire.check.is_thorough = is_thorough
    for leaders_term in (1, 1, term):
        wire.takes(1, 0, leaders_term, (0, 0), leaders_term)
    assert wire.probed == probes


def test_a_server_holds_the_entries_that_it_may_have_compacted():
    wire = ListingWire(EntriesSaved)
    wire.entries(0, 1, 1, (0, 0), 1, 1)
    wire.compacts(1, 1)
    assert [wire.check.holds("1", index, 1) for index in (1, 2)] == [True, False]


def test_a_server_holds_every_entry_until_there_is_an_append_to_probe_with():
    wire = ListingWire(EntriesSaved)
    assert wire.check.holds("1", 1, 1)

    wire.entries(0, 2, 1, (0, 0))
    assert not wire.check.holds("1", 1, 1)


# ------------------------------------------------------------------ commitment


@pytest.mark.parametrize(
    ("prev", "commit", "sent", "index", "is_snapshot", "is_broken"),
    [
        pytest.param((3, 2), 3, (1, 2, 2), 2, False, True, id="its own entry"),
        pytest.param((3, 2), 3, (1, 2, 2), 2, True, False, id="a snapshot"),
        pytest.param((2, 2), 3, (1, 2, 2), 3, False, False, id="an entry after the previous index"),
        pytest.param((3, 2), 1, (1, 2, 2), 2, False, False, id="an entry that the append does not commit"),
        pytest.param((3, 2), 3, (1,), 2, False, False, id="the leader's entry there is unknown"),
        pytest.param((3, 2), 3, (1, 2, 2), 1, False, False, id="an entry that the leader has too"),
        pytest.param((4, 2), 3, (1, 2, 2), 2, False, False, id="its own previous entry is unknown"),
    ],
)
def test_an_apply_is_blamed_on_a_conflicting_append_only_if_that_explains_it(
    prev, commit, sent, index, is_snapshot, is_broken
):
    wire = ListingWire(Commitment)
    wire.takes(1, 0, 1, (0, 0), 1, 1, 1)
    wire.entries(2, 3, 3, (0, 0), *sent)
    wire.deliver(wire.entries(2, 1, 3, prev, leader_commit=commit))
    (wire.apply_snapshot if is_snapshot else wire.apply)(1, index)
    assert (COMMIT_AFTER_CHECK in wire.broken) == is_broken


@pytest.mark.parametrize(
    ("terms", "holders", "broken"),
    [((1, 1), {0, 1, 2}, []), ((1,), {0, 1, 2}, [OWN_TERM]), ((1, 1), {0, 1}, [OWN_TERM])],
    ids=["every server has it", "it has not reached one", "one has not kept it"],
)
def test_an_entry_of_an_older_term_is_committed_once_every_server_has_it(terms, holders, broken):
    wire = ListingWire(Commitment, servers=3)
    wire.holders = holders
    wire.takes(1, 0, 3, (0, 0), 1, 1)
    wire.takes(2, 0, 3, (0, 0), *terms)
    wire.apply(0, 2)
    assert wire.broken == broken


@pytest.mark.parametrize(("terms", "broken"), [((1,), []), ((), [ON_A_MAJORITY])], ids=["the entry", "a heartbeat"])
def test_a_follower_that_refuses_may_have_kept_only_what_has_reached_it(terms, broken):
    wire = ListingWire(Commitment, servers=3)
    wire.holders = {0, 1}
    wire.entries(0, 2, 1, (0, 0), 1)
    wire.refuse(wire.entries(0, 1, 1, (0, 0), *terms), 1, 1)
    wire.apply(0, 1)
    assert wire.broken == broken


@pytest.mark.parametrize(("waiver", "broken"), [("", [ON_A_MAJORITY]), ("costs points from part 2C on", [])])
def test_disks_do_not_refute_a_commit_before_entries_must_be_saved(waiver, broken):
    wire = ListingWire(Commitment, servers=3)
    wire.waiver = lambda rule: waiver if rule is ENTRIES_SAVED else ""
    wire.deliver(wire.entries(0, 1, 1, (0, 0), 1))
    wire.apply(1, 1)
    assert wire.broken == broken


@pytest.mark.parametrize(
    ("last", "is_acknowledged"),
    [((1, 2), True), ((1, 1), False), ((7, 2), False), ((1, 2, 0), False)],
    ids=["the last entry", "an earlier entry", "no entry", "three numbers"],
)
def test_a_success_that_names_its_last_entry_acknowledges_it(last, is_acknowledged):
    wire = ListingWire(Commitment, servers=3)
    wire.reply(wire.entries(0, 1, 1, (0, 0), 1, 1), term=1, success=True, last=last)
    wire.apply(0, 2)
    assert wire.broken == ([] if is_acknowledged else [ON_A_MAJORITY])


@pytest.mark.parametrize(
    "fields",
    [
        {"prev_log_index": None},
        {"prev_log_term": None},
        {"entries": b"packed"},
        {"entries": [(1, "x")]},
        {"entries": [Record("LogEntry", {"epoch": 1, "command": "x"})]},
    ],
    ids=["no previous index", "no previous term", "packed entries", "plain entries", "entries without a term"],
)
def test_commitment_is_not_judged_after_an_append_with_one_other_field(fields):
    wire = ListingWire(Commitment)
    wire.entries(0, 1, 1, (0, 0), 1)
    wire.entries(0, 2, 1, (1, 1), 1, **fields)
    wire.apply(0, 1)
    assert (wire.broken, wire.warnings) == ([], [OTHER_FIELDS])


# ------------------------------------------------------------------ following


EMPTY = {
    "append_entries": {"prev_log_index": 0, "prev_log_term": 0, "entries": []},
    "install_snapshot": {"last_included_index": 0},
}


@pytest.mark.parametrize(("method", "broken"), [("append_entries", [TELLS_ITS_TERM]), ("install_snapshot", [])])
def test_a_refused_snapshot_of_an_old_leader_is_not_judged_as_an_append_after_index_0(method, broken):
    wire = ListingWire(Following)
    wire.takes(1, 2, 3, (0, 0))
    request = wire.send(0, 1, method, term=2, **EMPTY[method])
    wire.reply(wire.deliver(request), term=2, success=False)
    assert wire.broken == broken


@pytest.mark.parametrize(("previous_term", "broken"), [(2, [KEEPS_ACKNOWLEDGED]), (1, [])])
def test_a_follower_may_refuse_an_append_that_contradicts_its_leaders_own_entries(previous_term, broken):
    wire = ListingWire(Following)
    wire.takes(1, 0, 2, (0, 0), 2)
    wire.refuse(wire.entries(0, 1, 2, (1, previous_term)), 1, 2)
    assert wire.broken == broken


@pytest.mark.parametrize(("is_waived", "broken"), [(False, [KEEPS_ITS_LOG, KEEPS_ACKNOWLEDGED]), (True, [])])
def test_the_disk_of_a_server_that_need_not_save_its_entries_shows_no_cut(is_waived, broken):
    wire = ListingWire(Following)
    if is_waived:
        wire.waived[ENTRIES_SAVED.name] = ENTRIES_SAVED.broken("entries are not saved")
    wire.takes(1, 0, 2, (0, 0), 2, 2)
    wire.refuse(wire.entries(0, 1, 2, (2, 2)), 1, 2)
    assert wire.broken == broken


def test_refusals_are_probed_ever_more_rarely_and_those_of_compacted_entries_do_not_count():
    wire = ListingWire(Following)
    wire.takes(1, 0, 2, (0, 0), 2, 2)
    wire.compacts(1, 1)
    wire.refuse(wire.entries(0, 1, 2, (2, 1)), 1, 2)
    verdicts = []
    for _ in range(4):
        wire.refuse(wire.entries(0, 1, 2, (5, 2)), 1, 2)
        verdicts.append(len(wire.broken))
    assert verdicts == [1, 2, 2, 3]


@pytest.mark.parametrize(
    ("incarnation", "applied", "broken"),
    [(1, 0, [CONSISTENCY_CHECK]), (2, 0, []), (1, 2, [])],
    ids=["it has the old entry", "it has restarted", "it may have compacted it"],
)
def test_a_follower_may_accept_what_contradicts_an_entry_that_it_may_have_lost(incarnation, applied, broken):
    wire = ListingWire(Following)
    wire.has_disks = False
    wire.takes(1, 0, 1, (0, 0), 1, 1)
    if applied:
        wire.apply_snapshot(1, applied)
    wire.reply(wire.deliver(wire.entries(2, 1, 3, (2, 2), 3)), incarnation=incarnation, term=3, success=True)
    assert wire.broken == broken


def test_a_log_that_a_refused_append_may_have_cut_at_an_unknown_entry_is_unknown():
    wire = ListingWire(UpToDate)
    wire.takes(1, 0, 1, (4, 1), 1)
    assert wire.logs.ends["1"].last_index == 5

    wire.refuse(wire.entries(2, 1, 3, (4, 2)), 1, 3)
    assert wire.logs.ends["1"] == LogEnd()


def test_a_refused_append_beyond_the_known_log_does_not_lengthen_it():
    wire = ListingWire(UpToDate)
    wire.takes(1, 0, 1, (0, 0), 1)
    wire.entries(0, 2, 1, (1, 1), 1, 1)
    wire.refuse(wire.entries(2, 1, 3, (3, 1)), 1, 3)
    assert wire.logs.ends["1"].last_index == 1


def test_a_late_append_of_an_old_leader_does_not_hide_that_a_newer_one_may_have_cut_the_log():
    wire = ListingWire(UpToDate)
    wire.takes(1, 0, 1, (0, 0), 1, 1)
    late = wire.entries(0, 1, 1, (2, 1))
    wire.deliver(wire.entries(2, 1, 3, (1, 2)))
    wire.deliver(late)
    wire.votes(1, 3, 5)
    assert wire.broken == []


def test_a_late_short_append_does_not_lower_what_a_follower_has_received():
    wire = ListingWire(Commitment)
    wire.takes(1, 0, 1, (0, 0), 1, 1)
    wire.takes(1, 0, 1, (0, 0), 1)
    assert (wire.logs.terms[1].received, wire.logs.terms[1].match_index) == ({"1": 2}, {"1": 2})


def test_a_later_leader_does_not_lower_what_is_known_to_be_committed():
    wire = ListingWire(Commitment, servers=3)
    wire.takes(1, 0, 1, (0, 0), 1, 1)
    wire.takes(1, 2, 2, (0, 0), 2)
    assert (wire.logs.committed, wire.logs.on_majority) == (2, 2)


def test_disks_are_probed_with_an_append_and_never_with_a_snapshot():
    wire = ListingWire(Commitment)
    append = wire.entries(0, 1, 1, (0, 0))
    wire.install(0, 2, 1, 9)
    assert wire.logs.latest.message.number == append


@pytest.mark.parametrize(("terms", "last_index"), [((1,), 5), ((), 0)], ids=["entries", "a heartbeat"])
def test_only_entries_show_where_their_senders_log_ends(terms, last_index):
    wire = ListingWire(UpToDate)
    wire.entries(0, 1, 1, (4, 1), *terms)
    assert wire.logs.ends["0"].last_index == last_index


def test_a_leader_that_backs_up_is_not_held_to_the_terms_of_other_indices():
    wire = ListingWire(LogMatching)
    wire.entries(0, 1, 3, (2, 2), 3, 3)
    wire.entries(0, 1, 3, (1, 1), 2, 3, 3)
    assert [wire.logs.term_at(3, index) for index in (2, 3, 4)] == [2, 3, 3]


# ------------------------------------------------------------------ log matching


@pytest.mark.parametrize(("command", "broken"), [(["put", 2], [ONE_ENTRY]), (["put", 1], [])])
def test_entries_with_equal_commands_may_differ_in_a_field_of_their_own(command, broken):
    wire = ListingWire(LogMatching)
    for replicas, sent in enumerate((["put", 1], command)):
        entry = Record("LogEntry", {"term": 1, "command": sent, "replicas": replicas})
        wire.entries(0, 1, 1, (0, 0), entries=[entry])
    assert wire.broken == broken


def test_a_command_that_is_not_equal_to_itself_is_one_entry():
    wire = ListingWire(LogMatching)
    wire.append(0, 1, (0, 0), (1, math.nan))
    assert (len(wire.logs.news), wire.broken) == (1, [])


# ------------------------------------------------------------------ applied commands


@pytest.mark.parametrize(
    ("message", "broken"),
    [
        pytest.param(Record("ApplyMsg", {"command_valid": False}), [], id="nothing is valid"),
        pytest.param(Record("ApplyMsg", {"command_valid": True}), [APPLY_MSG], id="a command without an index"),
        pytest.param(Record("ApplyMsg", {"snapshot_valid": True}), [APPLY_MSG], id="a snapshot without an index"),
        pytest.param("x", [APPLY_MSG], id="no message"),
    ],
)
def test_a_server_may_apply_a_message_in_which_nothing_is_valid(message, broken):
    wire = ListingWire(AppliedLogs)
    for _ in range(2):
        wire.observe(Applied(wire.now, "0", encode(message)))
    assert (wire.broken, wire.check.void) == (2 * broken, [] if broken else ["0"])


@pytest.mark.parametrize(("is_opaque", "broken"), [(False, [IN_ORDER]), (True, [])])
def test_only_an_opaque_snapshot_need_not_be_applied_after_a_restart(is_opaque, broken):
    wire = ListingWire(AppliedLogs, opaque_snapshots=is_opaque)
    wire.apply(0, 1)
    wire.restart(0, snapshot_size=50)
    wire.apply(0, 2)
    assert wire.broken == broken


@pytest.mark.parametrize(
    ("content", "broken"),
    [
        ((2, ["a", "b"]), []),
        ((2, "ab"), [SNAPSHOT_STATE]),
        ((1, ["a", "b"]), [SNAPSHOT_STATE]),
        ((2, ["a"]), [SNAPSHOT_STATE]),
    ],
    ids=["both", "no list", "another index", "too few"],
)
def test_a_snapshot_has_its_index_and_as_many_commands(content, broken):
    wire = ListingWire(AppliedLogs)
    wire.applies(0, snapshot_valid=True, snapshot=encode(content), snapshot_index=2)
    assert wire.broken == broken


@pytest.mark.parametrize(("group", "broken"), [("2", [IN_ORDER]), ("3", [])])
def test_a_group_is_not_judged_by_what_another_group_applies(group, broken):
    wire = ListingWire()
    wire.group = RaftGroup(wire, wire, 3, "2")
    wire.judge(AppliedLogs)
    wire.observe(Booted(wire.now, f"{group}.0", 1, 0, 0))
    wire.applies(f"{group}.0", command_valid=True, command="x", command_index=5)
    assert (wire.broken, list(wire.group.trace.servers)) == (broken, ["0"] if broken else [])
