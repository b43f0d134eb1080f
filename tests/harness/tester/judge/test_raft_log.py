"""The rules about logs and commitment: each catches its violation, and none accuses a correct Raft."""

from __future__ import annotations

import contextlib
from typing import Any

import pytest

from labrpc.wire.codec import Record
from tester.judge.commitment import ON_A_MAJORITY, OWN_TERM
from tester.judge.following import KEEPS_ACKNOWLEDGED, TELLS_ITS_TERM
from tester.judge.log_matching import ONE_ENTRY, SAME_PREFIX
from tester.judge.saved_first import ENTRIES_SAVED
from tests.harness.tester.judge.log_wire import LogWire as Wire
from tests.harness.tester.judge.twins import nearly_breaks
from tests.harness.tester.judge.wire import OTHER_FIELDS
from tests.harness.verdicts import breaks


def test_two_entries_at_one_index_of_one_term_are_named():
    wire = Wire()
    wire.append(0, 3, (0, 0), (3, "a"))
    with breaks(ONE_ENTRY, 1, 0, term=3, index=1):
        wire.append(1, 4, (0, 0), (3, "b"), (4, "c"))


def rejected(wire: Wire, *, delivered: bool = True, term: int = 3) -> None:
    """Server 1 acknowledges index 5 in term 3, and then rejects an append that follows index 5."""
    first = wire.append(0, 3, (4, 3), (3, "a"), target=1)
    if not delivered:
        second = wire.append(0, term, (5, 3), target=1)
        wire.deliver(second)
    wire.accept(first, 1, 3)
    if delivered:
        second = wire.append(0, term, (5, 3), target=1)
        wire.deliver(second)
    wire.send(1, 0, "append_entries", second, term=term, success=False)


def test_a_follower_that_has_lost_what_it_acknowledged_is_named():
    with breaks(KEEPS_ACKNOWLEDGED, 1, term=3, index=5):
        rejected(Wire())


def test_a_follower_may_reject_what_came_before_it_had_the_entries():
    rejected(Wire(), delivered=False)
    with breaks(KEEPS_ACKNOWLEDGED, 1, term=3, index=5):
        rejected(Wire(), delivered=True)


@pytest.mark.slow
@nearly_breaks(KEEPS_ACKNOWLEDGED)
def test_in_another_term_a_follower_may_have_lost_what_it_acknowledged():
    rejected(Wire(), term=4)


@pytest.mark.parametrize("is_on_disk", [True, False])
def test_the_refusal_of_an_overtaken_request_convicts_only_if_the_disk_lacks_the_entry(is_on_disk):
    wire = Wire()
    wire.holders = {1} if is_on_disk else set()
    wire.replicate(0, 3, (0, 0), (3, "a"), to=[1])
    late = wire.append(0, 3, (1, 3), (3, "b"), target=1)
    wire.replicate(0, 3, (1, 3), (3, "b"), to=[1])
    with contextlib.nullcontext() if is_on_disk else breaks(KEEPS_ACKNOWLEDGED, 1, term=3, index=1):
        wire.refuse(late, 1, 3)


def test_a_leader_that_sends_two_entries_as_one_index_is_named_and_not_its_follower():
    wire = Wire()
    wire.replicate(0, 3, (0, 0), (1, "a"), (3, "b"), to=[1])
    with breaks(ONE_ENTRY, 0, term=3, index=1):
        wire.append(0, 3, (0, 0), (3, "b"), target=1)


def test_logs_that_agree_at_an_entry_but_not_before_it_are_named():
    wire = Wire()
    wire.append(0, 3, (4, 2), (3, "a"))
    with breaks(SAME_PREFIX, 1, 0, term=3, index=5):
        wire.append(1, 4, (4, 1), (3, "a"))


@pytest.mark.parametrize("changed", range(3))
def test_an_entry_that_its_leader_changed_is_named_among_those_it_sends_again(changed: int):
    entries = [(3, "a"), (3, "b"), (3, "c")]
    wire = Wire()
    wire.append(0, 3, (4, 2), *entries)
    wire.append(0, 3, (4, 2), *entries, target=8)
    entries[changed] = (3, "z")
    with breaks(ONE_ENTRY, 0, term=3):
        wire.append(0, 3, (4, 2), *entries, (3, "d"))


def test_entries_sent_again_after_another_entry_are_named():
    wire = Wire()
    wire.append(0, 3, (4, 2), (3, "a"), (3, "b"))
    with breaks(SAME_PREFIX, 0, term=3, index=5):
        wire.append(0, 3, (4, 1), (3, "a"), (3, "b"))


def test_applying_what_no_majority_has_is_named_with_time():
    wire = Wire()
    wire.replicate(0, 1, (0, 0), (1, "a"), to=[1])
    with breaks(ON_A_MAJORITY, 0, index=1):
        wire.apply(0, 1)


def test_of_two_answers_to_a_duplicated_append_only_the_first_to_arrive_counts():
    wire = Wire()
    wire.replicate(0, 1, (0, 0), (1, "a"), to=[1, 2])
    request = wire.append(0, 1, (1, 1), (1, "b"), target=1)
    wire.replicate(0, 1, (1, 1), (1, "b"), to=[2])
    rejection = wire.send(1, 0, "append_entries", request, term=1, success=False)
    wire.deliver(rejection)
    wire.accept(request, 1, 1)
    with breaks(ON_A_MAJORITY, 0, index=2):
        wire.apply(0, 2)


def test_figure_8_an_older_entry_committed_by_counting_is_named():
    wire = Wire()
    wire.replicate(0, 2, (1, 1), (2, "b"), to=[1])  # (a): index 2, term 2, on servers 0 and 1
    wire.replicate(0, 4, (1, 1), (2, "b"), to=[1, 2])  # (c): server 0 leads term 4 and brings it to a majority
    with breaks(OWN_TERM, 0, index=2):
        wire.apply(0, 2, "b")


@nearly_breaks(OWN_TERM, ON_A_MAJORITY)
def test_figure_8_with_an_entry_of_its_own_term_it_may_be_applied():
    wire = Wire()
    wire.replicate(0, 2, (1, 1), (2, "b"), to=[1])
    wire.replicate(0, 4, (1, 1), (2, "b"), (4, "c"), to=[1, 2])  # (e)
    wire.apply(0, 2)
    wire.apply(0, 3)
    wire.apply(4, 2)


def test_acknowledged_entries_that_are_not_durable_are_named():
    wire = Wire(saved=False)
    with breaks(ENTRIES_SAVED, 1, term=1, index=1):
        wire.replicate(0, 1, (0, 0), (1, "a"), to=[1])


def test_who_is_asked_for_entries_may_have_compacted_what_its_snapshot_covers():
    wire = Wire()
    wire.replicate(0, 1, (0, 0), *[(1, n) for n in range(5)], to=[1, 2])
    wire.apply_snapshot(1, 5)
    wire.replicate(0, 1, (5, 1), (1, "b"), to=[1])
    assert wire.compacted == 5


def test_heartbeats_are_not_probed_and_appends_ever_more_rarely():
    wire = Wire()
    for index in range(100):
        wire.replicate(0, 1, (index, min(index, 1)), (1, index), to=[1])
        wire.accept(wire.append(0, 1, (index + 1, 1)), 1, 1)
    assert wire.probed == 7


def late_and_repeated_replies(wire: Wire) -> None:
    requests = [wire.append(0, 1, (0, 0), (1, "a"), target=f) for f in (1, 2, 1, 2)]
    for request, follower in zip(requests, (1, 2, 1, 2), strict=True):
        wire.accept(request, follower, 1)
    wire.apply(0, 1)


def a_commit_learnt_from_an_earlier_leader(wire: Wire) -> None:
    wire.replicate(0, 1, (0, 0), (1, "a"), to=[1, 2])
    wire.apply(0, 1)
    wire.append(3, 2, (1, 1))  # a new leader that has nothing of its own term yet
    wire.apply(3, 1)


def acknowledgements_by_snapshot(wire: Wire) -> None:
    wire.replicate(0, 1, (0, 0), *[(1, n) for n in range(5)], to=[1])
    request = wire.send(0, 2, "install_snapshot", term=1, last_included_index=5, last_included_term=1, data=b"")
    wire.send(2, 0, "install_snapshot", request, term=1)
    wire.apply_snapshot(2, 5)
    wire.apply(0, 5)


def arrives(wire: Wire, followers: list[int], *entries: tuple[int, Any]) -> None:
    """The leader of term 1 sends entries from index 1 on, which reach `followers`; no reply of the paper's says so."""
    for follower in followers:
        wire.deliver(wire.append(0, 1, (0, 0), *entries, target=follower))


def replies_that_say_more_than_was_asked(wire: Wire) -> None:
    arrives(wire, [1, 2], *[(1, n) for n in range(5)])
    for follower in (1, 2):
        wire.accept(wire.append(0, 1, (2, 1), target=follower), follower, 1, match_index=5)
    wire.holders = {0, 1, 2}
    wire.apply(0, 5)


def acknowledgements_in_messages_of_their_own(wire: Wire) -> None:
    arrives(wire, [1, 2], (1, "a"))
    for follower in (1, 2):
        wire.send(follower, 0, "stored", term=1, index=1)
    wire.holders = {0, 1, 2}
    wire.apply(0, 1)


def a_leader_that_saves_later_than_its_followers(wire: Wire) -> None:
    arrives(wire, [1, 2, 3], (1, "a"))
    wire.holders = {1, 2, 3}
    wire.apply(0, 1)


def replies_that_accept_a_part(wire: Wire) -> None:
    for follower in (1, 2):
        request = wire.append(0, 1, (0, 0), *[(1, n) for n in range(5)], target=follower)
        wire.accept(request, follower, 1, stored=3)
    wire.saved = False  # who is asked for all five lacks some
    wire.accept(wire.append(0, 1, (0, 0), *[(1, n) for n in range(5)], target=3), 3, 1, stored=3)


@pytest.mark.parametrize("has_disks", [True, False], ids=["with disks", "nothing saved"])
@pytest.mark.parametrize("early", [True, False], ids=["before the refusal", "after the refusal"])
@nearly_breaks(ON_A_MAJORITY)
def test_the_second_copy_of_a_refused_append_may_be_taken(has_disks, early):
    wire = Wire(has_disks=has_disks)
    wire.replicate(0, 1, (1, 1), (1, "b"), to=[2])
    request = wire.deliver(wire.append(0, 1, (1, 1), (1, "b"), target=1))
    if early:
        wire.deliver(request)
    wire.deliver(wire.send(1, 0, "append_entries", request, term=1, success=False))
    if not early:
        wire.deliver(request)
    wire.deliver(wire.append(3, 2, (0, 0), target=1))
    wire.holders = {0, 1, 2} if has_disks else set()
    wire.apply(0, 2)


def refused_by_one_of_a_majority(wire: Wire) -> Wire:
    wire.replicate(0, 1, (1, 1), (1, "b"), to=[2])
    wire.refuse(wire.append(0, 1, (1, 1), (1, "b"), target=1), 1, 1)
    return wire


@nearly_breaks(ON_A_MAJORITY)
def test_a_server_may_keep_entries_that_it_has_refused():
    wire = refused_by_one_of_a_majority(Wire())
    wire.holders = {0, 1, 2}
    wire.apply(0, 2)


@pytest.mark.parametrize("has_disks", [True, False], ids=["with disks", "nothing saved"])
def test_refused_entries_that_no_disk_shows_do_not_count(has_disks):
    wire = refused_by_one_of_a_majority(Wire(has_disks=has_disks))
    wire.holders = {0, 2}
    with breaks(ON_A_MAJORITY, 0, index=2):
        wire.apply(0, 2)


def test_refused_entries_do_not_count_if_a_later_leader_may_have_brought_them():
    wire = refused_by_one_of_a_majority(Wire())
    wire.deliver(wire.append(2, 3, (1, 1), (1, "b"), target=1))
    wire.holders = {0, 1, 2}
    with breaks(ON_A_MAJORITY, 2, index=2):
        wire.apply(2, 2)


def test_without_disks_a_raft_with_fields_of_its_own_is_judged_by_what_has_reached_its_servers():
    wire = Wire(has_disks=False)
    for follower in (1, 2):
        wire.accept(wire.append(0, 1, (0, 0), (1, "a"), target=follower), follower, 1, answers=70 + follower)
    wire.apply(0, 1)
    wire.accept(wire.append(0, 1, (1, 1), (1, "b"), target=1), 1, 1, answers=73)
    with breaks(ON_A_MAJORITY, 0, index=2):
        wire.apply(0, 2, "b")


def test_without_disks_only_an_entry_of_an_older_term_is_explained_by_its_term():
    wire = Wire(has_disks=False)
    wire.accept(wire.append(0, 2, (0, 0), (2, "a"), target=1), 1, 2, answers=71)
    for follower in (1, 2):
        wire.accept(wire.append(0, 4, (0, 0), (2, "a"), target=follower), follower, 4, answers=72 + follower)
    with breaks(OWN_TERM, 0, index=1):
        wire.apply(0, 1, "a")


@pytest.mark.parametrize("has_disks", [True, False], ids=["with disks", "nothing saved"])
def test_figure_8_is_not_blamed_for_an_entry_that_the_leader_has_not_sent(has_disks):
    wire = Wire(has_disks=has_disks)
    wire.holders = {0, 1, 2}
    wire.append(3, 2, (0, 0), (2, "a"), target=1)
    wire.accept(wire.append(0, 4, (0, 0), target=1), 1, 4, answers=71)
    wire.accept(wire.append(0, 4, (0, 0), target=2), 2, 4, answers=72)
    with breaks(ON_A_MAJORITY, 0, index=1):
        wire.apply(0, 1, "new")


@pytest.mark.parametrize("term", [3, 5], ids=["of an older term", "of the leader's term"])
def test_a_majority_for_another_entry_at_the_index_is_not_figure_8(term):
    wire = Wire()
    wire.replicate(0, 4, (0, 0), (2, "a"), to=[1, 2])
    wire.replicate(4, 5, (0, 0), (term, "b"), to=[3])
    with breaks(ON_A_MAJORITY, 4, index=1):
        wire.apply(4, 1, "b")


def test_a_disk_with_another_entry_at_the_index_does_not_count():
    wire = Wire()
    term_by_server = {0: 4, 1: 4, 2: 2}
    wire.lacks_entry = lambda server, index, term, *_: term_by_server.get(server) != term
    wire.append(2, 2, (0, 0), (2, "a"))
    wire.accept(wire.append(0, 4, (0, 0), (4, "b"), target=1), 1, 4, answers=71)
    with breaks(ON_A_MAJORITY, 0, index=1):
        wire.apply(0, 1, "b")


def test_a_number_in_a_reply_is_no_acknowledgement():
    """Figure 8 again, in a Raft whose replies say which request they answer."""
    wire = Wire()
    wire.accept(wire.append(0, 2, (1, 1), (2, "b"), target=1), 1, 2, answers=71)
    for follower, number in ((1, 72), (2, 73)):
        wire.accept(wire.append(0, 4, (1, 1), (2, "b"), target=follower), follower, 4, answers=number)
    wire.holders = {0, 1, 2}
    with breaks(OWN_TERM, 0, index=2):
        wire.apply(0, 2, "b")


@nearly_breaks(ON_A_MAJORITY)
def test_what_a_leader_has_sent_stays_known_while_it_repairs_another_log():
    wire = Wire()
    wire.holders = {0, 1, 2}
    for follower in (1, 2):
        wire.accept(wire.append(0, 1, (7, 1), (1, "h"), target=follower), follower, 1, answers=71 + follower)
    wire.append(0, 1, (0, 0), (1, "a"), target=3)
    wire.apply(0, 8)


def test_a_server_that_hides_its_newer_term_is_named():
    wire = Wire()
    wire.accept(wire.deliver(wire.append(2, 2, (0, 0), target=1)), 1, 2)
    with breaks(TELLS_ITS_TERM, 1, term=1):
        wire.refuse(wire.append(0, 1, (0, 0), target=1), 1, 1)


@pytest.mark.slow
@pytest.mark.parametrize("previous", [(0, 0), (1, 1)], ids=["at index 0", "after what it has acknowledged"])
@pytest.mark.parametrize("first", ["older", "newer"], ids=["the older arrives first", "the newer arrives first"])
@nearly_breaks(KEEPS_ACKNOWLEDGED, TELLS_ITS_TERM)
def test_a_server_that_enters_a_newer_term_while_it_answers_may_refuse_in_the_old_one(previous, first):
    wire = Wire()
    wire.holders = {1}
    wire.accept(wire.deliver(wire.append(0, 1, (0, 0), (1, "a"), target=1)), 1, 1)
    appends = {"older": wire.append(0, 1, previous, target=1), "newer": wire.append(2, 2, (1, 1), target=1)}
    for name in sorted(appends, key=lambda name: name != first):
        wire.deliver(appends[name])

    wire.accept(appends["newer"], 1, 2)
    wire.answer_append(appends["older"], 1, 0, term=1, success=False)


def test_who_applies_what_few_disks_have_is_named():
    wire = Wire()
    arrives(wire, [1, 2], (1, "a"))
    wire.accept(wire.append(0, 1, (0, 0), (1, "a"), target=1), 1, 1, answers=71)
    wire.holders = {0, 1}
    with breaks(ON_A_MAJORITY, 0, index=1):
        wire.apply(0, 1, "a")


def a_late_answer_about_entries_that_a_newer_leader_has_replaced(wire: Wire) -> None:
    request = wire.append(0, 1, (0, 0), (1, "a"), target=1)
    newer = wire.append(2, 2, (0, 0), (2, "b"), target=1)
    wire.deliver(newer)
    wire.saved = False
    wire.accept(request, 1, 1)


def an_append_that_was_duplicated_and_rejected_before_it_was_accepted(wire: Wire) -> None:
    """The second copy arrived after the entries that it follows, and the replies overtook each other."""
    wire.replicate(0, 1, (0, 0), (1, "a"), to=[1, 2])
    request = wire.append(0, 1, (1, 1), (1, "b"), target=2)
    wire.replicate(0, 1, (1, 1), (1, "b"), to=[1])
    wire.send(2, 0, "append_entries", request, term=1, success=False)
    wire.accept(request, 2, 1)
    wire.apply(0, 2)


def test_entries_may_be_a_tuple():
    wire = Wire()
    entry = Record("LogEntry", {"term": 1, "command": "a"})
    wire.send(0, 1, "append_entries", term=1, prev_log_index=0, prev_log_term=0, entries=(entry,))
    with breaks(ON_A_MAJORITY, 0, index=1):
        wire.apply(0, 1)


def test_who_sends_other_messages_is_told_that_nobody_judges_them():
    wire = Wire()
    messages_of_another_shape(wire)
    assert wire.warnings == [OTHER_FIELDS]


def messages_of_another_shape(wire: Wire) -> None:
    wire.append(0, 1, (0, 0), (1, "a"))
    wire.send(0, 1, "append_entries", term=1, batch=[])
    wire.apply(0, 7)


def rejections_and_newer_terms(wire: Wire) -> None:
    wire.saved = False
    request = wire.append(0, 1, (5, 1), (1, "a"), target=1)
    wire.send(1, 0, "append_entries", request, term=1, success=False, conflict_index=3)
    wire.send(2, 0, "append_entries", wire.append(0, 1, (5, 1), (1, "a")), term=4, success=False)


@pytest.mark.slow
@pytest.mark.parametrize(
    "behaviour",
    [
        late_and_repeated_replies,
        a_commit_learnt_from_an_earlier_leader,
        acknowledgements_by_snapshot,
        replies_that_say_more_than_was_asked,
        acknowledgements_in_messages_of_their_own,
        a_leader_that_saves_later_than_its_followers,
        replies_that_accept_a_part,
        a_late_answer_about_entries_that_a_newer_leader_has_replaced,
        an_append_that_was_duplicated_and_rejected_before_it_was_accepted,
        messages_of_another_shape,
        rejections_and_newer_terms,
    ],
    ids=lambda behaviour: behaviour.__name__,
)
@nearly_breaks(ON_A_MAJORITY, ENTRIES_SAVED)
def test_what_a_correct_raft_may_do_breaks_no_rule(behaviour):
    behaviour(Wire())


def test_a_single_server_is_not_judged_by_acknowledgements():
    alone, one_of_two = Wire(servers=1), Wire(servers=2)
    for wire in (alone, one_of_two):
        wire.append(0, 1, (0, 0), (1, "a"))
    alone.apply(0, 1)
    with breaks(ON_A_MAJORITY, 0, index=1):
        one_of_two.apply(0, 1)


# ------------------------------------------------------------------ what the judge knows of logs


def test_the_best_log_is_the_one_with_the_newest_last_entry():
    wire = Wire()
    assert wire.logs.best_log([0, 1, 2]) is None
    wire.replicate(0, 3, (0, 0), (1, "a"), (1, "b"), (3, "c"), to=[1])
    assert wire.logs.best_log([1, 2]) == 1
    assert wire.logs.best_log([0, 1, 2]) is None, "0 and 1 have the same log"
    wire.replicate(2, 4, (1, 1), (4, "d"), to=[3])
    assert wire.logs.best_log([0, 1, 2]) == 2, "a newer entry beats a longer log (§5.4.1)"


@pytest.mark.parametrize("nothing", [0, -1, None, [], ""])
@nearly_breaks(ON_A_MAJORITY)
def test_a_field_for_refusals_leaves_a_success_an_acknowledgement(nothing):
    wire = Wire()
    for follower in (1, 2):
        wire.accept(wire.append(0, 1, (0, 0), (1, "a"), target=follower), follower, 1, conflict_index=nothing)
    wire.apply(0, 1, "a")


# ------------------------------------------------------------------ what keeps an entry from being applied


def test_a_leader_that_does_not_learn_from_refusals_is_named():
    wire = Wire()
    wire.replicate(0, 1, (0, 0), *[(1, n) for n in range(3)], to=[1])
    for _ in range(10):
        assert wire.following.refused_in_a_row("2") is None
        wire.refuse(wire.append(0, 1, (3, 1), target=2), 2, 1)
    assert wire.following.refused_in_a_row("2") == ("0", 3, 10)
    wire.replicate(0, 1, (0, 0), (1, 0), to=[2])
    assert wire.following.refused_in_a_row("2") is None


@nearly_breaks(ON_A_MAJORITY)
def test_a_refused_append_that_arrives_again_may_have_been_taken():
    wire = Wire(3, has_disks=False)
    request = wire.append(0, 1, (0, 0), (1, "a"), target=1)
    wire.deliver(wire.answer_append(wire.deliver(request), 1, 0, 2, success=False))
    wire.deliver(request)
    wire.apply(0, 1, "a")
