"""The exemptions of the rules about votes and terms. Most tests have one case that shows that the rule applies."""

from __future__ import annotations

import pytest

from labrpc.storage.persister import Contents
from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Faulted, Sent
from tester.judge.answers import NEWER_TERM, VOTE_STAYS, Answers
from tester.judge.elections import MAJORITY, ONE_VOTE, TRUE_ROLE, Elections
from tester.judge.log_matching import TERMS_RISE
from tester.judge.saved_first import OWN_VOTE_SAVED, TERM_SAVED, VOTE_SAVED, TermsSaved, VotesSaved
from tester.judge.up_to_date import OFFERS_ITS_LOG, UP_TO_DATE, UpToDate
from tests.harness.tester.judge.listing_wire import ListingWire
from tests.harness.tester.judge.wire import MS

OTHER_SHAPE = {"candidate_id": "server 0"}
"""Makes a vote request differ from the paper's."""

# ------------------------------------------------------------------ elections


def test_a_leader_may_take_a_command_before_it_has_sent_anything():
    wire = ListingWire(Elections)
    wire.check.on_start("0", 5, 1)
    assert wire.broken == []

    wire.entries(1, 2, 6, (0, 0))
    wire.check.on_start("0", 6, 2)
    assert TRUE_ROLE in wire.broken


@pytest.mark.parametrize(
    ("asked", "answered", "broken"),
    [
        pytest.param({}, {"vote_granted": False}, [MAJORITY], id="the paper's fields"),
        pytest.param(OTHER_SHAPE, {"vote_granted": False}, [], id="another request"),
        pytest.param({}, {"agrees": True}, [], id="another reply"),
        pytest.param({"pre_vote": "no"}, {"vote_granted": True}, [], id="a vote that looks like a pre-vote"),
    ],
)
def test_votes_are_counted_only_if_the_judge_can_read_them(asked, answered, broken):
    wire = ListingWire(Elections, servers=3)
    wire.reply(wire.ask_vote(0, 1, 5, **asked), term=5, **answered)
    wire.entries(0, 1, 5, (0, 0))
    assert wire.broken == broken


def own_rpc(method, asked, answered):
    return lambda wire: wire.reply(wire.send(0, 1, method, **asked), **answered)


@pytest.mark.parametrize(
    ("exchange", "is_counted"),
    [
        pytest.param(own_rpc("pre_vote", {"term": 5}, {"term": 5, "ok": True}), True, id="a pre-vote"),
        pytest.param(lambda wire: wire.votes(1, 0, 5, pre_vote=True), True, id="a pre-vote with a flag"),
        pytest.param(own_rpc("poll", {"term": 5}, {"term": 4, "ok": True}), True, id="a reply of an older term"),
        pytest.param(lambda wire: wire.send(1, 2, "hello", term=5), True, id="a message to another server"),
        pytest.param(own_rpc("poll", {"term": 5}, {"term": 5, "ok": True}), False, id="a reply of its term"),
        pytest.param(own_rpc("poll", {}, {"ok": True}), False, id="a reply without a term"),
        pytest.param(lambda wire: wire.send(1, 0, "elect", term=5), False, id="a request of its term"),
    ],
)
def test_only_a_message_that_could_carry_a_vote_ends_the_count(exchange, is_counted):
    wire = ListingWire(Elections, servers=3)
    wire.ask_vote(0, 2, 5)
    exchange(wire)
    wire.entries(0, 1, 5, (0, 0))
    assert wire.broken == ([MAJORITY] if is_counted else [])
    assert (MAJORITY.name in wire.group.reason_by_skipped_rule) != is_counted


@pytest.mark.parametrize(
    ("flag", "broken"), [("pre_vote", []), ("is_pre_vote", []), ("prevote", []), ("urgent", [ONE_VOTE])]
)
def test_a_server_may_grant_two_pre_votes_in_one_term(flag, broken):
    wire = ListingWire(Elections)
    for candidate in (0, 1):
        wire.votes(2, candidate, 5, **{flag: True})
    assert wire.broken == broken


@pytest.mark.parametrize("method", ["poll", "pre_vote"])
def test_an_election_without_the_papers_request_is_not_counted(method):
    wire = ListingWire(Elections, servers=3)
    own_rpc(method, {"term": 5}, {"term": 4, "ok": True})(wire)
    wire.entries(0, 1, 5, (0, 0))
    assert wire.broken == []


def test_pre_votes_do_not_replace_the_votes_of_a_raft_that_has_both():
    wire = ListingWire(Elections, servers=3)
    wire.ask_vote(2, 1, 4)
    own_rpc("pre_vote", {"term": 5}, {"term": 4, "ok": True})(wire)
    wire.entries(0, 1, 5, (0, 0))
    assert wire.broken == [MAJORITY]


@pytest.mark.parametrize("is_whole", [True, False])
def test_a_request_with_other_fields_may_announce_a_vote_and_is_no_candidacy(is_whole):
    wire = ListingWire(Elections)
    wire.votes(2, 4, 5)
    wire.send(
        2, 4, "request_vote", term=5, candidate_id=2, **{"last_log_index": 0, "last_log_term": 0} if is_whole else {}
    )
    assert wire.objects == is_whole


@pytest.mark.parametrize("has_voted", [True, False])
def test_a_request_in_a_term_that_it_was_told_is_suspect_only_after_a_vote(has_voted):
    wire = ListingWire(Elections)
    wire.votes(2, 4, 5, granted=has_voted)
    wire.ask_vote(2, 1, 5)
    assert wire.objects == has_voted


@pytest.mark.parametrize(("candidate", "broken"), [(3, [ONE_VOTE]), ("4", [])])
def test_a_vote_for_a_candidate_that_the_judge_cannot_read_is_no_second_vote(candidate, broken):
    wire = ListingWire(Elections)
    wire.votes(2, 4, 5)
    wire.votes(2, int(candidate), 5, candidate_id=candidate)
    assert wire.broken == broken


@pytest.mark.parametrize("has_voted", [True, False])
def test_a_first_vote_for_the_known_leader_gets_no_warning(has_voted):
    wire = ListingWire(Elections)
    wire.votes(2, 3, 5, granted=has_voted)
    for voter in (0, 1):
        wire.votes(voter, 4, 5)
    wire.takes(2, 4, 5, (0, 0))
    wire.votes(2, 4, 5)
    assert (wire.broken, len(wire.warnings)) == ([], has_voted)


def test_a_candidate_may_ask_itself_for_its_vote():
    wire = ListingWire(Elections, servers=3)
    wire.votes(1, 0, 5)
    wire.entries(0, 1, 5, (0, 0))
    wire.votes(0, 0, 5)
    assert not wire.objects


@pytest.mark.parametrize(("voters", "broken"), [((2, 3), [ONE_VOTE]), ((2, 3, 4), [])])
def test_who_has_voted_for_another_may_lead_by_the_votes_of_the_others_alone(voters, broken):
    wire = ListingWire(Elections)
    wire.votes(1, 0, 5)
    for voter in voters:
        wire.votes(voter, 1, 5)
    wire.entries(1, 2, 5, (0, 0))
    assert wire.broken == broken


def test_a_check_warns_once_in_a_run():
    wire = ListingWire(Elections)
    for text in ("first", "second"):
        wire.check.warn(text)
    assert wire.warnings == ["first"]


@pytest.mark.parametrize(
    ("prefix", "service", "has_leader"),
    [("2.", "Raft", True), ("3.", "Raft", False), ("2.", "KV", False)],
    ids=["its own", "another group", "another service"],
)
def test_a_group_is_judged_by_its_own_raft_messages_only(prefix, service, has_leader):
    wire = ListingWire()
    group = type(wire.group)(wire, wire, 3, "2")
    payload = encode(Record("Message", {"term": 5}))
    wire.observe(Sent(wire.now, 1, 0, f"{prefix}0", 1, f"{prefix}1", f"{service}.append_entries", payload))
    assert (bool(group.trace.leaders), group.trace.newest_term) == (has_leader, 5 if has_leader else 0)
    assert not group.trace.own_messages.involving("0")


# ------------------------------------------------------------------ the election restriction


@pytest.mark.parametrize(("granted", "broken"), [(True, [UP_TO_DATE]), (False, [])])
def test_a_server_may_refuse_a_candidate_whose_log_is_behind(granted, broken):
    wire = ListingWire(UpToDate)
    wire.takes(1, 0, 2, (0, 0), 2)
    wire.votes(1, 3, 5, granted=granted)
    assert wire.broken == broken


@pytest.mark.parametrize(
    ("index", "has_disks", "do_terms_fall"),
    [(3, True, True), (1, True, False), (3, False, False)],
    ids=["behind its last entry", "before its last entry", "no disk shows it"],
)
def test_an_offered_entry_of_an_older_term_may_only_understate_the_log(index, has_disks, do_terms_fall):
    wire = ListingWire(UpToDate)
    wire.holders, wire.has_disks = {1}, has_disks
    wire.takes(1, 0, 2, (0, 0), 1, 2)
    wire.ask_vote(1, 3, 5, last_log_index=index, last_log_term=1)
    assert wire.broken == ([TERMS_RISE, OFFERS_ITS_LOG] if do_terms_fall else [OFFERS_ITS_LOG])


@pytest.mark.parametrize(("method", "broken"), [("append_entries", [UP_TO_DATE]), ("install_snapshot", [])])
def test_the_reply_to_a_snapshot_does_not_show_that_the_voter_has_taken_it(method, broken):
    wire = ListingWire(UpToDate)
    last = {"prev_log_index": 8, "prev_log_term": 2, "entries": [Record("LogEntry", {"term": 2})]}
    last |= {"last_included_index": 9, "last_included_term": 2}
    wire.reply(wire.deliver(wire.send(0, 1, method, term=2, **last)), term=2)
    wire.votes(1, 3, 5)
    assert wire.broken == broken


# ------------------------------------------------------------------ saved terms


def restarted_leader(term_on_disk: int | None) -> ListingWire:
    """Server 1 has led term 5, and has restarted."""
    wire = ListingWire(TermsSaved)
    wire.entries(1, 0, 5, (0, 0))
    wire.term_on_disk = term_on_disk
    wire.restart(1)
    return wire


@pytest.mark.parametrize(("pre_vote", "broken"), [(False, [TERM_SAVED]), (True, [])])
def test_a_pre_vote_request_of_an_old_term_shows_no_lost_term(pre_vote, broken):
    wire = restarted_leader(None)
    wire.ask_vote(1, 0, 3, incarnation=2, pre_vote=pre_vote)
    assert wire.broken == broken


@pytest.mark.parametrize(
    ("pre_vote", "granted", "term_on_disk", "broken"),
    [
        pytest.param(False, True, None, [TERM_SAVED], id="a vote"),
        pytest.param(False, False, None, [], id="a refusal"),
        pytest.param(True, True, None, [], id="a pre-vote"),
        pytest.param(False, True, 5, [], id="the disk has the term"),
    ],
)
def test_only_a_vote_in_an_old_term_shows_a_lost_term_and_only_if_the_disk_cannot(
    pre_vote, granted, term_on_disk, broken
):
    wire = restarted_leader(term_on_disk)
    wire.answer_vote(wire.ask_vote(0, 1, 3, pre_vote=pre_vote), 1, 0, 3, granted, incarnation=2)
    assert (wire.broken, wire.warnings) == (broken, [])


@pytest.mark.parametrize(
    ("method", "success", "broken"),
    [("append_entries", True, [TERM_SAVED]), ("append_entries", False, []), ("install_snapshot", True, [])],
)
def test_only_an_accepted_append_of_an_old_term_shows_a_lost_term(method, success, broken):
    wire = restarted_leader(None)
    wire.reply(wire.send(0, 1, method, term=3), incarnation=2, term=3, success=success)
    assert wire.broken == broken


def test_a_disk_is_probed_once_for_each_restart_and_with_a_request():
    wire = restarted_leader(5)
    for _ in range(2):
        wire.answer_vote(wire.ask_vote(0, 1, 3), 1, 0, 0, granted=False, incarnation=2)
    assert [args.fields.get("candidate_id") for args in wire.term_probes] == [0]


def test_an_empty_disk_has_lost_the_term_without_a_probe():
    wire = ListingWire(TermsSaved)
    wire.entries(1, 0, 5, (0, 0))
    wire.contents = Contents(b"", b"")
    wire.restart(1)
    wire.answer_vote(wire.ask_vote(0, 1, 3), 1, 0, 3, granted=False, incarnation=2)
    assert (wire.broken, wire.term_probes) == ([TERM_SAVED], [])


@pytest.mark.parametrize(
    ("act", "next_term", "warns"),
    [
        pytest.param(lambda wire: wire.votes(1, 0, 7, granted=False), 5, True, id="it has answered in it"),
        pytest.param(lambda wire: wire.votes(1, 0, 7, granted=False), 7, False, id="it is in that term again"),
        pytest.param(lambda wire: wire.ask_vote(1, 0, 7), 5, False, id="it has only asked for votes"),
        pytest.param(lambda wire: wire.send(1, 0, "pre_vote", term=7), 5, False, id="a message of its own"),
    ],
)
def test_a_lost_term_gets_a_warning_only_if_the_server_goes_back_on_an_answer(act, next_term, warns):
    wire = ListingWire(TermsSaved)
    wire.votes(1, 0, 5)
    act(wire)
    wire.term_on_disk = 5
    wire.restart(1)
    wire.answer_vote(wire.ask_vote(2, 1, 4), 1, 2, next_term, granted=False, incarnation=2)
    assert (wire.broken, len(wire.warnings)) == ([], warns)


def votes_for_the_known_leader(wire: ListingWire) -> None:
    wire.takes(1, 0, 5, (0, 0))
    wire.votes(1, 0, 5)


VOTES = [
    pytest.param(lambda wire: wire.votes(1, 0, 5), True, id="a vote"),
    pytest.param(lambda wire: wire.votes(1, 0, 5, granted=False), False, id="a refusal"),
    pytest.param(lambda wire: wire.votes(1, 0, 5, pre_vote=True), False, id="a pre-vote"),
    pytest.param(lambda wire: wire.votes(1, 0, 5, **OTHER_SHAPE), False, id="another request"),
    pytest.param(votes_for_the_known_leader, False, id="a vote for the known leader"),
]


@pytest.mark.parametrize(("answer", "is_promise"), VOTES)
def test_only_a_vote_that_can_decide_an_election_promises_its_term(answer, is_promise):
    wire = ListingWire(TermsSaved)
    answer(wire)
    assert wire.group.trace.servers["1"].promised_term == (5 if is_promise else 0)


@pytest.mark.parametrize(
    ("answer", "promised"),
    [({"success": True}, 5), ({"success": False}, 0), ({"success": True, "taken": 1}, 0)],
    ids=["all", "none", "a part"],
)
def test_only_who_accepts_the_entry_of_a_term_promises_that_term(answer, promised):
    wire = ListingWire(TermsSaved)
    wire.reply(wire.entries(0, 1, 5, (0, 0), 4, 5), term=5, **answer)
    assert wire.group.trace.servers["1"].promised_term == promised


# ------------------------------------------------------------------ saved votes


@pytest.mark.parametrize(("answer", "is_promise"), VOTES)
def test_only_a_vote_that_can_decide_an_election_must_be_saved(answer, is_promise):
    wire = ListingWire(VotesSaved)
    wire.rival = 3
    answer(wire)
    assert wire.broken == ([VOTE_SAVED] if is_promise else [])


@pytest.mark.parametrize(
    ("term", "fields", "broken"),
    [(5, {}, [OWN_VOTE_SAVED]), (6, {}, []), (5, {"pre_vote": True}, []), (5, OTHER_SHAPE, [])],
    ids=["its election", "a later election", "a pre-vote", "another request"],
)
def test_a_leaders_own_vote_is_probed_only_with_the_request_of_its_election(term, fields, broken):
    wire = ListingWire(VotesSaved)
    wire.rival = 3
    wire.ask_vote(0, 1, term, **fields)
    wire.entries(0, 1, 5, (0, 0))
    assert wire.broken == broken


def test_a_leaders_own_vote_is_probed_only_at_its_first_append():
    wire = ListingWire(VotesSaved)
    wire.rival = 3
    wire.ask_vote(0, 1, 5)
    for target in (1, 2):
        wire.entries(0, target, 5, (0, 0))
    assert wire.broken == [OWN_VOTE_SAVED]


@pytest.mark.parametrize("fields", [{"granted": False}, {"pre_vote": True}], ids=["a refusal", "a pre-vote"])
def test_only_real_votes_let_a_leader_do_without_its_own(fields):
    wire = ListingWire(VotesSaved, servers=3)
    wire.votes(1, 0, 5, **fields)
    wire.deliver(wire.count)
    wire.votes(2, 0, 5)
    wire.deliver(wire.count)
    wire.rival = 1
    wire.entries(0, 1, 5, (0, 0))
    assert wire.broken == [OWN_VOTE_SAVED]


# ------------------------------------------------------------------ answers


@pytest.mark.parametrize(("has_pending_save", "broken"), [(False, [NEWER_TERM]), (True, [])])
def test_a_reply_with_an_old_term_is_not_judged_by_a_disk_that_is_still_saving(has_pending_save, broken):
    wire = ListingWire(Answers)
    wire.term_on_disk, wire.has_pending_save = 5, has_pending_save
    wire.reply(wire.deliver(wire.entries(0, 1, 6, (0, 0), 6)), term=5, success=True)
    assert wire.broken == broken


@pytest.mark.parametrize(
    ("fields", "reply_term", "fault", "broken"),
    [
        pytest.param({}, 6, "partition", [VOTE_STAYS], id="a plain refusal"),
        pytest.param({"is_trial": True}, 6, "partition", [], id="the request has a flag of its own"),
        pytest.param({}, 0, "partition", [], id="the reply's term is unset"),
        pytest.param({}, 6, "hurry", [], id="its timer may have fired early"),
    ],
)
def test_a_prompt_refusal_takes_a_vote_back_only_if_it_surely_is_about_the_same_term(fields, reply_term, fault, broken):
    wire = ListingWire(Answers)
    wire.observe(Faulted(wire.now, fault, "1"))
    wire.votes(1, 0, 6)
    wire.reply(wire.deliver(wire.ask_vote(0, 1, 6, **fields)), term=reply_term, vote_granted=False)
    assert wire.broken == broken


@pytest.mark.parametrize(("arrives_early", "broken"), [(False, [VOTE_STAYS]), (True, [])])
def test_a_request_that_arrived_before_a_refusal_does_not_show_the_term_after_it(arrives_early, broken):
    wire = ListingWire(Answers)
    wire.votes(1, 0, 6)
    wire.now += 300 * MS
    other = wire.ask_vote(2, 1, 6)
    if arrives_early:
        wire.deliver(other)
    wire.votes(1, 0, 6, granted=False)
    wire.now += MS
    if not arrives_early:
        wire.deliver(other)
    wire.reply(other, term=6, vote_granted=False)
    assert wire.broken == broken
