"""The rules about election timers: each catches a server that stands too soon, and none accuses a correct Raft."""

from __future__ import annotations

import pytest

from labrpc.wire.journal import Booted, Dropped, Faulted, Saved, Saving
from tester.judge.election_timers import NEW_TIMEOUT, STARTS_AS_FOLLOWER, TIMER_RESET, ElectionTimers
from tests.harness.tester.judge.twins import nearly_breaks
from tests.harness.tester.judge.wire import MS, OTHER_FIELDS, RaftWire
from tests.harness.verdicts import breaks, golden


class Wire(RaftWire):
    """Passes hand-made messages to the rules. Time passes only in `wait`."""

    def __init__(self) -> None:
        super().__init__()
        self.now = 1_000 * MS
        self.rules = self.judge(ElectionTimers)

    def wait(self, milliseconds: int) -> None:
        self.now += milliseconds * MS

    def boot(self, server: int, incarnation: int = 1) -> None:
        self.observe(Booted(self.now, str(server), incarnation, 0, 0))

    def begin_save(self, server: int, number: int) -> None:
        self.observe(Saving(self.now, str(server), number, 10, -1, 0))

    def end_save(self, server: int, number: int) -> None:
        self.observe(Saved(self.now, str(server), number))

    def is_refused(self, candidate: int, voter: int, term: int) -> None:
        """`candidate` asks for a vote, and has the refusal."""
        request = self.deliver(self.ask_vote(candidate, voter, term))
        self.deliver(self.answer_vote(request, voter, candidate, term, granted=False))

    def vote(self, voter: int, candidate: int, term: int) -> None:
        """`voter` is asked for its vote, and gives it."""
        self.answer_vote(self.deliver(self.ask_vote(candidate, voter, term)), voter, candidate, term)

    def hear(self, follower: int, leader: int, term: int) -> None:
        """`follower` gets a heartbeat of the leader of its own term, and answers it."""
        self.answer_append(self.deliver(self.heartbeat(leader, follower, term)), follower, leader, term)


# ------------------------------------------------------------------ who stands at once


def test_who_stands_at_once_after_it_heard_its_leader_is_named():
    wire = Wire()
    for pause in (100, 100, 3):
        wire.hear(1, 0, 5)
        wire.wait(pause)
    with breaks(TIMER_RESET, 1, term=6):
        wire.ask_vote(1, 2, 6)


@pytest.mark.parametrize("reset", [Wire.hear, Wire.vote])
def test_a_timer_that_may_have_expired_before_its_reset_is_a_warning(reset):
    wire = Wire()
    reset(wire, 1, 0, 5)
    wire.wait(20)
    warnings = wire.rules._group.coordinator.warnings
    before = len(warnings)
    wire.ask_vote(1, 2, 6)
    assert len(warnings) == before + 1


def test_a_handler_that_stalls_may_reset_the_timer_as_late_as_its_reply():
    wire = Wire()
    for _ in range(2):
        wire.hear(1, 0, 5)
        wire.wait(100)
    stalled = wire.deliver(wire.heartbeat(0, 1, 5))
    wire.wait(55)
    wire.answer_append(stalled, 1, 0, 5)
    wire.hear(1, 0, 5)
    wire.ask_vote(1, 2, 6)
    golden(wire.warnings[-1])


def test_where_threads_stall_at_locks_only_the_second_needless_election_is_named():
    wire = Wire()
    wire.disturbance.locks_between_stalls = 2

    def stands_in_spite_of_heartbeats(term: int) -> None:
        for pause in (100, 100, 3):
            wire.hear(1, 0, term)
            wire.wait(pause)
        wire.ask_vote(1, 2, term + 1)

    stands_in_spite_of_heartbeats(5)
    with breaks(TIMER_RESET, 1, term=8):
        stands_in_spite_of_heartbeats(7)


def test_a_candidate_that_stands_again_at_once_is_named():
    wire = Wire()
    wire.ask_vote(1, 2, 6)
    wire.wait(5)
    with breaks(NEW_TIMEOUT, 1, term=7):
        wire.ask_vote(1, 2, 7)


def saved_long_ago(wire: Wire) -> None:
    wire.begin_save(1, 1)
    wire.end_save(1, 1)


def was_answered_long_ago(wire: Wire) -> None:
    for voter in (0, 2):
        wire.is_refused(1, voter, 5)


def has_lost_a_call_to_one_server_only(wire: Wire) -> None:
    wire.ask_vote(1, 0, 5)


def crashed_while_it_saved(wire: Wire) -> None:
    wire.begin_save(1, 9)
    wire.boot(1, incarnation=2)


@pytest.mark.parametrize(
    "before",
    [saved_long_ago, was_answered_long_ago, has_lost_a_call_to_one_server_only, crashed_while_it_saved],
    ids=lambda before: before.__name__,
)
def test_what_cannot_have_delayed_its_requests_does_not_excuse_a_candidate(before):
    wire = Wire()
    before(wire)
    wire.wait(300)
    wire.begin_save(1, 2)
    wire.wait(5)
    wire.end_save(1, 2)
    for voter in (0, 2):
        wire.is_refused(1, voter, 6)
    wire.wait(5)
    with breaks(NEW_TIMEOUT, 1, term=7):
        wire.ask_vote(1, 2, 7)


def test_who_stands_as_soon_as_it_has_restarted_is_named():
    wire = Wire()
    wire.boot(1, incarnation=2)
    wire.wait(1)
    with breaks(STARTS_AS_FOLLOWER, 1, term=7):
        wire.ask_vote(1, 2, 7, incarnation=2)


def test_a_leader_that_continues_its_term_after_a_restart_is_named():
    wire = Wire()
    wire.heartbeat(1, 2, 7)
    wire.boot(1, incarnation=2)
    wire.wait(500)
    with breaks(STARTS_AS_FOLLOWER, 1, term=7):
        wire.heartbeat(1, 2, 7, incarnation=2)


def waits_for_its_timeout(wire: Wire) -> None:
    wire.boot(1)
    wire.wait(150)
    wire.ask_vote(1, 2, 5)
    wire.wait(150)
    wire.ask_vote(1, 2, 6)
    wire.hear(1, 0, 7)
    wire.wait(150)
    wire.ask_vote(1, 2, 8)


def asks_all_in_one_term_and_repeats_what_may_be_lost(wire: Wire) -> None:
    for _ in range(2):
        for target in (0, 2):
            wire.ask_vote(1, target, 6)
            wire.wait(2)


def first_start_with_a_short_timeout(wire: Wire) -> None:
    wire.boot(1)
    wire.ask_vote(1, 2, 1)


def stood_before_its_crash(wire: Wire) -> None:
    """It restarts at once, and its first timeout is short. Its candidacy before the crash is another's."""
    wire.ask_vote(1, 2, 6)
    wire.boot(1, incarnation=2)
    wire.wait(25)
    wire.ask_vote(1, 2, 7, incarnation=2)


def heard_its_leader_before_its_crash(wire: Wire) -> None:
    wire.hear(1, 0, 5)
    wire.boot(1, incarnation=2)
    wire.wait(25)
    wire.ask_vote(1, 2, 6, incarnation=2)


def refuses_a_candidate(wire: Wire) -> None:
    """Only a vote that it gives begins the timer anew."""
    wire.answer_vote(wire.deliver(wire.ask_vote(0, 1, 5)), 1, 0, 5, granted=False)
    wire.ask_vote(1, 2, 6)


def refuses_the_leader_of_an_older_term(wire: Wire) -> None:
    wire.answer_append(wire.deliver(wire.heartbeat(0, 1, 4)), 1, 0, 5, success=False)
    wire.ask_vote(1, 2, 6)


def repeats_a_vote(wire: Wire) -> None:
    """The first answer was lost. Whoever only says again what it has said before need not touch its timer."""
    wire.vote(1, 0, 5)
    wire.wait(150)
    wire.vote(1, 0, 5)
    wire.wait(5)
    wire.ask_vote(1, 2, 6)


def answers_late(wire: Wire) -> None:
    """It heard its leader long before its answer left: the disk was slow."""
    request = wire.deliver(wire.heartbeat(0, 1, 5))
    wire.wait(100)
    wire.answer_append(request, 1, 0, 5)
    wire.ask_vote(1, 2, 6)


def sends_the_requests_of_an_old_candidacy_late(wire: Wire) -> None:
    """The thread that asks was stalled. Meanwhile the server has followed a leader, and voted in a newer term."""
    wire.hear(1, 0, 6)
    wire.vote(1, 3, 7)
    wire.ask_vote(1, 2, 6)


def was_paused_while_it_stood(wire: Wire) -> None:
    """It had not sent its requests yet. When it goes on it sends them, and its next timeout is over as well."""
    wire.observe(Faulted(wire.now, "pause", "1"))
    wire.wait(1_000)
    wire.observe(Faulted(wire.now, "resume", "1"))
    wire.wait(2)  # its threads need a moment to run again
    wire.ask_vote(1, 2, 6)
    wire.ask_vote(1, 2, 7)


def waits_for_a_disk_with_a_long_queue(wire: Wire) -> None:
    """It stood twice, a timeout apart. The requests of each term leave when that term is durable."""
    wire.begin_save(1, 1)
    wire.begin_save(1, 2)
    wire.end_save(1, 1)
    wire.wait(300)
    wire.begin_save(1, 3)
    wire.end_save(1, 2)
    wire.ask_vote(1, 2, 6)
    wire.wait(5)
    wire.end_save(1, 3)
    wire.ask_vote(1, 2, 7)


def saves_one_state_after_another(wire: Wire) -> None:
    """Each save holds the lock, which the thread that asks for votes needs too."""
    for number in range(1, 60):
        wire.begin_save(1, number)
        wire.wait(4)
        wire.end_save(1, number)
        wire.wait(1)
    wire.ask_vote(1, 2, 6)
    wire.ask_vote(1, 2, 7)


def waits_for_a_late_reply(wire: Wire) -> None:
    """One thread calls each peer. It asks in term 6 only when its call of term 5 returns, just before the timeout."""
    reply = wire.answer_vote(wire.deliver(wire.ask_vote(1, 2, 5)), 2, 1, 5, granted=False)
    wire.wait(590)
    wire.deliver(reply)
    wire.is_refused(1, 2, 6)
    wire.wait(10)
    wire.ask_vote(1, 2, 7)


def waits_for_a_lost_call(wire: Wire) -> None:
    """As above, but the call ends without a reply."""
    wire.observe(Dropped(wire.now, wire.ask_vote(1, 2, 5), "disconnected"))
    wire.wait(590)
    wire.is_refused(1, 2, 6)
    wire.wait(10)
    wire.ask_vote(1, 2, 7)


def gets_a_request_twice(wire: Wire) -> None:
    """The second copy is long under way. The answer may be to the first."""
    request = wire.deliver(wire.heartbeat(0, 1, 5))
    wire.wait(100)
    wire.deliver(request)
    wire.answer_append(request, 1, 0, 5)
    wire.ask_vote(1, 2, 6)


def is_asked_to_stand(wire: Wire) -> None:
    """A leader that hands over its leadership tells a follower to stand at once (thesis, 3.10)."""
    wire.hear(1, 0, 5)
    wire.send(0, 1, "timeout_now", term=5)
    wire.ask_vote(1, 2, 6)


def asks_for_pre_votes(wire: Wire) -> None:
    """A pre-vote that is won is followed by a candidacy at once (thesis, 9.6)."""
    wire.hear(1, 0, 5)
    wire.ask_vote(1, 2, 6, pre_vote=True)
    wire.ask_vote(1, 2, 7)


def sends_messages_of_another_shape(wire: Wire) -> None:
    request = wire.deliver(wire.send(0, 1, "append_entries", term="5"))
    wire.send(1, 0, "append_entries", request, term=5, success=True)
    wire.observe(Dropped(wire.now, wire.heartbeat(0, 1, 5), "lost"))
    wire.ask_vote(1, 2, 6)


@pytest.mark.slow
@pytest.mark.parametrize(
    "behaviour",
    [
        waits_for_its_timeout,
        asks_all_in_one_term_and_repeats_what_may_be_lost,
        first_start_with_a_short_timeout,
        stood_before_its_crash,
        heard_its_leader_before_its_crash,
        refuses_a_candidate,
        refuses_the_leader_of_an_older_term,
        repeats_a_vote,
        answers_late,
        sends_the_requests_of_an_old_candidacy_late,
        was_paused_while_it_stood,
        waits_for_a_disk_with_a_long_queue,
        saves_one_state_after_another,
        waits_for_a_late_reply,
        waits_for_a_lost_call,
        gets_a_request_twice,
        is_asked_to_stand,
        asks_for_pre_votes,
        sends_messages_of_another_shape,
    ],
    ids=lambda behaviour: behaviour.__name__,
)
@nearly_breaks(NEW_TIMEOUT, STARTS_AS_FOLLOWER, TIMER_RESET)
def test_what_a_correct_raft_may_do_breaks_no_rule(behaviour):
    wire = Wire()
    behaviour(wire)
    for warning in set(wire.warnings) - {OTHER_FIELDS}:  # after a single reset, the rule only warns
        wire.rules.fail(TIMER_RESET, warning)


# ------------------------------------------------------------------ who should have stood


def overdue(wire, servers, best=None):
    found, sentence = wire.rules.who_is_overdue(servers, best)
    golden(sentence)
    return found


def test_servers_that_never_stand_are_named():
    wire = Wire()
    for server in range(3):
        wire.boot(server)
    wire.wait(4_000)
    assert overdue(wire, [0, 1, 2]) == [0, 1, 2]


def test_only_servers_that_were_silent_for_long_are_named():
    wire = Wire()
    wire.wait(4_000)
    wire.ask_vote(0, 1, 5)
    wire.hear(2, 0, 5)
    wire.wait(1_000)
    assert wire.rules.who_is_overdue([0, 2]) == ([], "")
    assert overdue(wire, [0, 1, 2]) == [1]


def test_a_deposed_leader_without_a_timer_is_named():
    wire = Wire()
    wire.heartbeat(1, 0, 5)
    wire.wait(3_000)
    assert overdue(wire, [1]) == [1]


def test_of_silent_servers_the_one_with_the_best_log_is_named():
    wire = Wire()
    wire.wait(3_000)
    assert overdue(wire, [0, 1, 2], best=2) == [2]


@pytest.mark.parametrize("servers", [[1], [1, 2]], ids=["one", "two"])
def test_who_is_kept_quiet_by_an_old_leader_is_named_with_that_leader(servers):
    wire = Wire()
    wire.wait(3_000)
    for server in servers:
        wire.answer_append(wire.deliver(wire.heartbeat(0, server, 4)), server, 0, 5, success=False)
    assert overdue(wire, servers) == servers


def test_nobody_is_overdue_where_messages_may_say_when_to_stand():
    wire = Wire()
    wire.send(0, 1, "sleep_on", term=5)
    wire.wait(4_000)
    assert wire.rules.who_is_overdue([0, 1, 2]) == ([], "")


def test_a_pre_vote_excuses_only_its_servers_and_only_for_a_while():
    wire = Wire()
    wire.wait(4_000)
    wire.send(0, 1, "pre_vote", term=5)
    assert wire.rules.who_is_overdue([0, 1, 2])[0] == [2]
    wire.wait(4_000)
    assert wire.rules.who_is_overdue([0, 1, 2])[0] == [0, 1, 2]


def test_who_never_hears_its_leader_is_named():
    wire = Wire()
    wire.hear(1, 0, 5)
    assert wire.rules.describe_missing_heartbeats([0, 1]) == ""
    golden(wire.rules.describe_missing_heartbeats([0, 1, 2]))
