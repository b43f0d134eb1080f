"""Which appends a server must refuse, and what it may cut off its log."""

from __future__ import annotations

import pytest

from tester.judge.commitment import COMMIT_AFTER_CHECK
from tester.judge.following import CONSISTENCY_CHECK, KEEPS_ITS_LOG
from tests.harness.tester.judge.log_wire import LogWire as Wire
from tests.harness.tester.judge.twins import nearly_breaks
from tests.harness.verdicts import breaks, golden


def test_who_cuts_its_log_when_it_refuses_an_append_is_named():
    """It has indices 1 to 3. A new leader, whose log is longer, begins with what follows index 5."""
    wire = Wire()
    wire.replicate(0, 1, (0, 0), *[(1, n) for n in range(3)], to=[1])
    with breaks(KEEPS_ITS_LOG, 1, index=3):
        wire.refuse(wire.append(2, 2, (5, 1), target=1), 1, 2)


def test_who_cuts_more_than_the_entry_that_conflicts_is_named():
    wire = Wire()
    wire.replicate(0, 1, (0, 0), *[(1, n) for n in range(3)], to=[1])
    with breaks(KEEPS_ITS_LOG, 1, index=2):
        wire.refuse(wire.append(2, 4, (3, 3), target=1), 1, 4)


def keeps_its_log(wire: Wire) -> None:
    wire.holders = {1}
    wire.refuse(wire.append(2, 2, (5, 1), target=1), 1, 2)
    assert wire.asked_for == (3, 1)


def cuts_the_entry_that_conflicts_when_it_refuses(wire: Wire) -> None:
    """Fig. 2 cuts when entries come. To do so at once is as good: the leader has another entry there."""
    wire.holders = {1}
    wire.refuse(wire.append(2, 4, (3, 3), target=1), 1, 4)
    assert wire.asked_for == (2, 1)
    wire.refuse(wire.append(2, 4, (9, 3), target=1), 1, 4)  # was under way for longer
    assert wire.asked_for == (2, 1)


def refuses_after_a_newer_leader_has_cut_its_log(wire: Wire) -> None:
    """Its answer to that leader came in a newer term still, and says nothing about the log."""
    request = wire.deliver(wire.append(2, 2, (0, 0), (2, "b"), target=1))
    wire.answer_append(request, 1, 2, 3)
    wire.refuse(wire.append(3, 3, (9, 2), target=1), 1, 3)


def refuses_after_it_has_named_its_last_entry(wire: Wire) -> None:
    """A newer leader has cut its log, and the answer to that names term and index of what it has now."""
    request = wire.deliver(wire.append(2, 2, (0, 0), (2, "b"), target=1))
    wire.accept(request, 1, 2, durable=(2, 1))
    wire.refuse(wire.append(2, 2, (9, 2), target=1), 1, 2)


def refuses_while_another_append_cuts_its_log(wire: Wire) -> None:
    """The answer to that one waits for the disk."""
    wire.deliver(wire.append(2, 2, (0, 0), (2, "b"), target=1))
    wire.refuse(wire.append(2, 2, (9, 2), target=1), 1, 2)


def refuses_after_a_snapshot_has_replaced_its_log(wire: Wire) -> None:
    """Fig. 13, receiver 7: discard the entire log. The append was under way for longer than the snapshot."""
    wire.install(2, 1, 2, last=1)
    wire.refuse(wire.append(2, 2, (9, 2), target=1), 1, 2)


def acknowledges_an_old_leaders_entries_late(wire: Wire) -> None:
    """The answer left after a newer leader's message had cut these entries."""
    request = wire.deliver(wire.append(0, 1, (3, 1), (1, "x"), target=1))
    wire.holders = {1}
    wire.refuse(wire.append(2, 3, (1, 2), target=1), 1, 3)
    wire.accept(request, 1, 1)
    wire.holders = set()
    wire.refuse(wire.append(2, 3, (9, 2), target=1), 1, 3)


def has_saved_nothing_yet(wire: Wire) -> None:
    wire.has_disks = False
    wire.refuse(wire.append(2, 2, (5, 1), target=1), 1, 2)


def lost_its_log_in_a_crash(wire: Wire) -> None:
    """What it had acknowledged is for another rule to judge."""
    request = wire.deliver(wire.append(2, 2, (5, 1), target=1))
    wire.answer_append(request, 1, 2, 2, success=False, incarnation=2)


@pytest.mark.parametrize(
    "behaviour",
    [
        keeps_its_log,
        cuts_the_entry_that_conflicts_when_it_refuses,
        refuses_after_a_newer_leader_has_cut_its_log,
        refuses_after_it_has_named_its_last_entry,
        refuses_while_another_append_cuts_its_log,
        refuses_after_a_snapshot_has_replaced_its_log,
        acknowledges_an_old_leaders_entries_late,
        has_saved_nothing_yet,
        lost_its_log_in_a_crash,
    ],
    ids=lambda behaviour: behaviour.__name__,
)
@nearly_breaks(KEEPS_ITS_LOG)
def test_what_a_correct_raft_may_have_cut(behaviour):
    """Server 1 has acknowledged indices 1 to 3 of term 1 beforehand."""
    wire = Wire()
    wire.replicate(0, 1, (0, 0), *[(1, n) for n in range(3)], to=[1])
    behaviour(wire)


def test_who_accepts_what_does_not_follow_its_log_is_named():
    """Its index 3 is of term 1, and the new leader's is of term 2."""
    wire = Wire()
    wire.replicate(0, 1, (0, 0), *[(1, n) for n in range(3)], to=[1])
    with breaks(CONSISTENCY_CHECK, 1, term=3, index=3):
        wire.accept(wire.append(2, 3, (3, 2), (3, "x"), target=1), 1, 3)


def test_accepting_a_heartbeat_that_does_not_fit_is_a_warning():
    wire = Wire()
    wire.replicate(0, 1, (0, 0), *[(1, n) for n in range(3)], to=[1])
    wire.accept(wire.append(2, 3, (3, 2), target=1), 1, 3)
    [warning] = wire.warnings
    golden(warning)


@nearly_breaks(CONSISTENCY_CHECK)
def test_who_answers_the_message_with_the_entry_later_is_not_accused():
    """A server that saves in batches may answer the second of two messages first."""
    wire = Wire()
    wire.replicate(0, 1, (0, 0), *[(1, n) for n in range(3)], to=[1])
    wire.deliver(wire.append(2, 3, (2, 1), (2, "new"), target=1))
    wire.accept(wire.deliver(wire.append(2, 3, (3, 2), (3, "x"), target=1)), 1, 3)


def test_who_believes_such_an_append_and_applies_its_own_entry_is_named():
    wire = Wire()
    wire.replicate(0, 1, (0, 0), *[(1, n) for n in range(3)], to=[1])
    fields = {"term": 3, "prev_log_index": 3, "prev_log_term": 2, "entries": [], "leader_commit": 3}
    wire.deliver(wire.send(2, 1, "append_entries", **fields))
    with breaks(COMMIT_AFTER_CHECK, 1, term=3, index=3):
        wire.apply(1, 3)


@nearly_breaks(CONSISTENCY_CHECK)
def test_what_follows_another_leaders_entry_may_be_accepted():
    wire = Wire()
    wire.replicate(0, 1, (0, 0), *[(1, n) for n in range(3)], to=[1])
    wire.accept(wire.append(2, 3, (2, 1), (2, "x"), target=1), 1, 3)  # this replaces index 3
    wire.accept(wire.append(2, 3, (3, 2), (3, "y"), target=1), 1, 3)
