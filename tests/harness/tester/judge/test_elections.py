"""The rules about terms, votes and leaders: each catches its violation, and none accuses a correct Raft."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import patch

import pytest

from labrpc.base.verdict import Verdict
from labrpc.errors import InvariantViolation
from labrpc.storage.persister import Contents
from labrpc.wire.codec import Record
from labrpc.wire.journal import Booted, Dropped, Sent
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.judge.elections import MAJORITY, NEW_INDEX, ONE_LEADER, ONE_VOTE, TRUE_ROLE, Elections
from tester.judge.progress import LEADER_IN_TIME
from tester.judge.saved_first import OWN_VOTE_SAVED, TERM_SAVED, VOTE_SAVED, TermsSaved, VotesSaved
from tester.judge.throwaway_server import ThrowawayServer
from tests.harness.solutions import attempt, changed_reference, plant_mutant
from tests.harness.tester.judge.twins import nearly_breaks
from tests.harness.tester.judge.wire import RaftWire
from tests.harness.verdicts import breaks, golden


class Wire(RaftWire):
    """Passes hand-made messages to the rules. With `saved` False, the probe finds that nothing is durable."""

    def __init__(self, servers: int = 5, *, saved: bool = True, paper_only: bool = False) -> None:
        super().__init__(servers)
        self.saved = saved
        self.rules = self.judge(TermsSaved, VotesSaved, Elections)
        if not paper_only:  # most tests have leaders without the votes that they need
            self.send(0, 1, "request_vote", term=0, ballot="of another shape")

    def rival_that_wins(self, voter: int, candidate: int, args: Record, leader: int | None) -> int | None:
        return None if self.saved else next(n for n in range(5) if n not in (voter, candidate, leader))

    def restart(self, server: int, term_on_disk: int | None) -> None:
        """Begins the server's second incarnation. With None, the probe cannot find out its term."""
        self.term_on_disk = term_on_disk
        self.observe(Booted(self.now, str(server), 2, 1, 0))

    def disk(self, server: int) -> Contents:
        return Contents(b"state", b"")

    def saved_term(self, server: int, method: str, args: Record, disk: Contents) -> int | None:
        return self.term_on_disk

    def saved_term_below(self, term: int, *question: object) -> int | None:
        return self.term_on_disk if self.term_on_disk is not None and self.term_on_disk < term else None


def test_two_votes_in_one_term_are_named_with_time_and_section():
    wire = Wire()
    first, second = wire.ask_vote(0, 2, 7), wire.ask_vote(4, 2, 7)
    wire.answer_vote(first, 2, 0, 7)
    with breaks(ONE_VOTE, 2, term=7):
        wire.answer_vote(second, 2, 4, 7)


def test_a_candidate_that_votes_for_another_has_voted_twice():
    wire = Wire()
    wire.ask_vote(2, 1, 7)
    request = wire.ask_vote(0, 2, 7)
    with breaks(ONE_VOTE, 2, term=7):
        wire.answer_vote(request, 2, 0, 7)


def test_a_verdict_in_a_group_names_its_hosts_and_events():
    wire = RaftWire(3, group="2")
    wire.judge(Elections)
    wire.answer_vote(wire.ask_vote(0, 1, 7), 1, 0, 7)
    with breaks(ONE_VOTE, "2.1", term=7, group="2", events=(2, 4)):
        wire.answer_vote(wire.ask_vote(2, 1, 7), 1, 2, 7)


def test_two_leaders_of_one_term_are_named():
    wire = Wire()
    wire.heartbeat(0, 1, 3)
    with breaks(ONE_LEADER, 4, 0, term=3):
        wire.heartbeat(4, 1, 3)


def test_a_restarted_server_below_a_term_it_had_sent_is_named():
    wire = Wire()
    wire.heartbeat(1, 0, 5, incarnation=1)
    wire.restart(1, term_on_disk=3)
    with breaks(TERM_SAVED, 1, term=5):
        wire.heartbeat(1, 0, 4, incarnation=2)


@pytest.mark.parametrize("term_on_disk", [5, None])
def test_a_reply_whose_term_is_unset_does_not_blame_the_disk(term_on_disk):
    wire = Wire()
    wire.heartbeat(1, 0, 5)
    wire.restart(1, term_on_disk)
    wire.answer_append(wire.heartbeat(2, 1, 6), 1, 2, 0, success=False, incarnation=2)


def test_the_loss_of_a_term_without_a_vote_or_an_entry_is_a_warning():
    wire = Wire()
    wire.answer_vote(wire.ask_vote(0, 1, 5), 1, 0, 5)
    wire.answer_vote(wire.ask_vote(2, 1, 7), 1, 2, 7, granted=False)
    wire.restart(1, term_on_disk=5)
    wire.ask_vote(1, 0, 6, incarnation=2)
    golden("\n".join(wire.warnings))


@pytest.mark.parametrize("has_heard_it", [True, False])
def test_a_second_vote_is_harmless_only_for_a_leader_that_the_voter_has_heard(has_heard_it):
    wire = Wire()
    late = wire.ask_vote(4, 2, 7)
    wire.answer_vote(wire.ask_vote(0, 2, 7), 2, 0, 7)
    heartbeat = wire.heartbeat(4, 2, 7)
    if has_heard_it:
        wire.deliver(heartbeat)
        wire.answer_vote(late, 2, 4, 7)
        golden(wire.warnings[-1])
    else:
        with breaks(ONE_VOTE, 2, term=7):
            wire.answer_vote(late, 2, 4, 7)


@pytest.mark.parametrize("order", ["request first", "vote first"])
def test_a_late_threads_vote_request_is_a_vote_only_if_its_server_leads_by_it(order):
    wire = Wire(3)
    rival = wire.deliver(wire.ask_vote(0, 1, 7))
    steps = [lambda: wire.answer_vote(wire.ask_vote(1, 2, 7), 2, 1, 7), lambda: wire.answer_vote(rival, 1, 0, 7)]
    for step in steps if order == "request first" else reversed(steps):
        step()
    with breaks(ONE_VOTE, 1, term=7):
        wire.heartbeat(1, 2, 7)


def test_a_request_is_no_vote_though_the_granted_vote_carried_an_earlier_term():
    wire = Wire(3)
    wire.answer_vote(wire.deliver(wire.ask_vote(0, 1, 7)), 1, 0, 6)
    request = wire.ask_vote(1, 2, 7)
    assert "server 1 asks for votes in term 7, in which it has voted for server 0" in wire.warnings[-1]
    wire.answer_vote(request, 2, 1, 7)
    with breaks(ONE_VOTE, 1, term=7):
        wire.heartbeat(1, 2, 7)


def test_a_vote_that_is_not_durable_when_answered_is_named():
    wire = Wire(saved=False)
    request = wire.ask_vote(0, 2, 7)
    with breaks(VOTE_SAVED, 2, term=7):
        wire.answer_vote(request, 2, 0, 7)


def test_a_leader_that_has_not_saved_its_own_vote_is_named():
    wire = Wire(saved=False)
    wire.ask_vote(0, 1, 7)
    with breaks(OWN_VOTE_SAVED, 0, term=7):
        wire.heartbeat(0, 1, 7)


def test_a_leader_without_a_majority_is_named():
    wire = Wire(paper_only=True)
    wire.answer_vote(wire.ask_vote(0, 1, 7), 1, 0, 7)
    wire.answer_vote(wire.ask_vote(0, 2, 7), 2, 0, 7, granted=False)
    with breaks(MAJORITY, 0, term=7):
        wire.heartbeat(0, 1, 7)


def test_a_leader_that_asked_nobody_is_named():
    with breaks(MAJORITY, 0, term=7):
        Wire(3, paper_only=True).heartbeat(0, 1, 7)


@nearly_breaks(MAJORITY)
def test_a_leader_with_a_majority_of_votes_is_fine():
    wire = Wire(paper_only=True)
    for voter in (1, 2):
        wire.answer_vote(wire.ask_vote(0, voter, 7), voter, 0, 7)
    wire.heartbeat(0, 1, 7)


@nearly_breaks(MAJORITY)
def test_a_vote_by_the_second_answer_to_a_duplicated_request_counts():
    """The voter's log was ahead at first. A new leader has cut it by the time the second copy arrives."""
    wire = Wire(3, paper_only=True)
    request = wire.ask_vote(0, 1, 7)
    wire.answer_vote(request, 1, 0, 7, granted=False)
    wire.answer_vote(request, 1, 0, 7)
    wire.heartbeat(0, 1, 7)


def test_a_vote_that_came_after_a_denial_of_the_same_request_does_not_count():
    wire = Wire(3, paper_only=True)
    request = wire.ask_vote(0, 1, 7)
    wire.deliver(wire.answer_vote(request, 1, 0, 7, granted=False))
    wire.answer_vote(request, 1, 0, 7)
    with breaks(MAJORITY, 0, term=7):
        wire.heartbeat(0, 1, 7)


# ------------------------------------------------------------------ what get_state says


def test_who_says_that_it_leads_anothers_term_is_named():
    wire = Wire()
    wire.heartbeat(0, 1, 3)
    with breaks(TRUE_ROLE, 1, 0, term=3):
        wire.rules.on_state("1", 3)


def test_who_says_that_it_leads_without_a_majority_is_named():
    """The term is already the next one, and the role still the old one."""
    wire = Wire(paper_only=True)
    for voter in (1, 2):
        wire.answer_vote(wire.ask_vote(0, voter, 7), voter, 0, 7)
    wire.heartbeat(0, 1, 7)
    with breaks(TRUE_ROLE, 0, term=8):
        wire.rules.on_state("0", 8)


def says_that_it_leads_before_it_sends_anything(wire: Wire) -> None:
    for voter in (1, 2):
        wire.answer_vote(wire.ask_vote(0, voter, 7), voter, 0, 7)
    wire.rules.on_state("0", 7)


def does_not_know_that_it_is_deposed(wire: Wire) -> None:
    says_that_it_leads_before_it_sends_anything(wire)
    for voter in (1, 2):
        wire.answer_vote(wire.ask_vote(3, voter, 8), voter, 3, 8)
    wire.heartbeat(3, 1, 8)
    wire.rules.on_state("0", 7)
    wire.rules.on_state("3", 8)


def votes_in_messages_of_its_own(wire: Wire) -> None:
    wire.send(1, 0, "vote_in_another_way", term=7)
    wire.rules.on_state("0", 7)


@pytest.mark.parametrize(
    "behaviour",
    [says_that_it_leads_before_it_sends_anything, does_not_know_that_it_is_deposed, votes_in_messages_of_its_own],
    ids=lambda behaviour: behaviour.__name__,
)
@nearly_breaks(TRUE_ROLE)
def test_what_a_correct_leader_may_say_breaks_no_rule(behaviour):
    behaviour(Wire(paper_only=True))


def test_two_servers_must_not_claim_the_same_term_even_if_their_votes_are_hidden():
    wire = Wire(paper_only=True)
    votes_in_messages_of_its_own(wire)
    wire.send(1, 2, "vote_in_another_way", term=7)
    with breaks(ONE_LEADER, 2, 0, term=7):
        wire.rules.on_state("2", 7)


def test_a_single_server_may_say_that_it_leads():
    Wire(1, paper_only=True).rules.on_state("0", 1)
    with breaks(TRUE_ROLE, 0, term=1):
        Wire(2, paper_only=True).rules.on_state("0", 1)


# ------------------------------------------------------------------ what a correct Raft may do


def repeated_answer(wire: Wire) -> None:
    for request in (wire.ask_vote(0, 2, 7), wire.ask_vote(0, 2, 7)):
        wire.answer_vote(request, 2, 0, 7)


def refusals(wire: Wire) -> None:
    first, second = wire.ask_vote(0, 2, 7), wire.ask_vote(4, 2, 7)
    wire.answer_vote(first, 2, 0, 7)
    wire.answer_vote(second, 2, 4, 7, granted=False)


def votes_in_different_terms(wire: Wire) -> None:
    for term, candidate in ((7, 0), (8, 4), (9, 1)):
        wire.answer_vote(wire.ask_vote(candidate, 2, term), 2, candidate, term)


def pre_votes(wire: Wire) -> None:
    wire.ask_vote(2, 1, 8, pre_vote=True)
    for candidate in (0, 4):
        wire.answer_vote(wire.ask_vote(candidate, 2, 8, pre_vote=True), 2, candidate, 8)


def late_messages_of_an_old_leader(wire: Wire) -> None:
    wire.heartbeat(0, 1, 3)
    wire.heartbeat(4, 1, 4)
    wire.heartbeat(0, 2, 3)


def terms_of_one_incarnation_out_of_order(wire: Wire) -> None:
    wire.heartbeat(0, 1, 5)
    wire.restart(0, term_on_disk=0)
    wire.heartbeat(0, 2, 3)  # a thread that was stalled with an older message in hand


def a_restart_in_the_same_term(wire: Wire) -> None:
    wire.heartbeat(0, 1, 5)
    wire.ask_vote(0, 1, 6)
    wire.restart(0, term_on_disk=None)
    wire.ask_vote(0, 1, 5, incarnation=2)


def messages_of_another_shape(wire: Wire) -> None:
    wire.send(0, 1, "request_vote", round=3)
    wire.heartbeat(2, 1, 7)
    wire.send(0, 1, "append_entries", term="7")
    wire.send(0, 1, "request_vote", term=3, candidate="zero")
    wire.observe(Sent(0, 900, 0, "0", 1, "1", "Raft.append_entries", b"\xc1"))
    wire.observe(Sent(0, 901, 0, "0", 1, "1", "KV.get", b""))


def lost_and_late_votes(wire: Wire) -> None:
    lost = wire.ask_vote(0, 2, 7)
    wire.observe(Dropped(0, lost, "lost"))
    vote = wire.answer_vote(wire.ask_vote(0, 3, 7), 3, 0, 7)
    wire.deliver(vote)
    wire.answer_vote(wire.ask_vote(4, 2, 7), 2, 4, 7)
    wire.answer_vote(wire.ask_vote(4, 3, 7), 3, 4, 7, granted=False)


@pytest.mark.parametrize(
    "behaviour",
    [
        repeated_answer,
        refusals,
        votes_in_different_terms,
        pre_votes,
        late_messages_of_an_old_leader,
        terms_of_one_incarnation_out_of_order,
        a_restart_in_the_same_term,
        messages_of_another_shape,
        lost_and_late_votes,
    ],
    ids=lambda behaviour: behaviour.__name__,
)
@nearly_breaks(ONE_VOTE, ONE_LEADER, TERM_SAVED)
def test_what_a_correct_raft_may_do_breaks_no_rule(behaviour):
    behaviour(Wire())


@nearly_breaks(OWN_VOTE_SAVED)
def test_a_leader_with_a_majority_besides_itself_needs_no_vote_of_its_own():
    wire = Wire(saved=True)
    votes = [wire.answer_vote(wire.ask_vote(0, voter, 7), voter, 0, 7) for voter in (1, 2, 3)]
    for vote in votes:
        wire.deliver(vote)
    wire.saved = False
    wire.heartbeat(0, 1, 7)


# ------------------------------------------------------------------ the probe, on real servers


SAVE = "self.latest_save = self.persister.save_async(encode(state), snapshot)"


def elect(solution: Path | None, seed: int, servers: str = "threads") -> None:
    run = Run(seed, Options(solution=solution, servers=servers))
    try:
        cluster = RaftCluster(run, 5)
        for _ in range(2):
            leader = cluster.one_leader()
            cluster.crash(leader)
            cluster.one_leader()
            cluster.start(leader)
    finally:
        run.close()


@pytest.mark.slow
def test_a_raft_that_calls_nobody_is_told_what_comes_next(tmp_path):
    silent = changed_reference(tmp_path / "silent", 'self._spawn("election timer", self._election_timer)', "pass")
    with breaks(LEADER_IN_TIME, overdue=True):
        elect(silent, 1)
    deaf = changed_reference(tmp_path / "deaf", "reply.vote_granted", "False and reply.vote_granted")
    with breaks(LEADER_IN_TIME, overdue=False):
        elect(deaf, 1)


@pytest.mark.slow
def test_saving_synchronously_under_the_lock_is_as_good(tmp_path):
    solution = changed_reference(tmp_path, SAVE, "self.persister.save(encode(state), snapshot)")
    for seed in range(10):
        with patch.object(ThrowawayServer, "converse", autospec=True, side_effect=ThrowawayServer.converse) as probe:
            elect(solution, seed)
        assert probe.called


@pytest.mark.slow
def test_answering_while_the_disk_still_writes_is_caught(tmp_path):
    solution = changed_reference(tmp_path, SAVE, "self.persister.save_async(encode(state), snapshot)")
    caught = []
    for seed in range(10):
        try:
            elect(solution, seed)
        except InvariantViolation as violation:
            caught.append(Verdict.of(violation))
    assert len(caught) >= 3, "two of three seeds have a disk that takes time"
    assert [verdict for verdict in caught if not verdict.breaks(TERM_SAVED, VOTE_SAVED, OWN_VOTE_SAVED)] == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2))
def test_a_raft_that_never_saves_is_good_enough_until_part_2c(tmp_path, seed):
    solution = changed_reference(tmp_path, SAVE, "pass")

    for test in ("test_re_election", "test_many_elections", "test_basic_agree", "test_rejoin"):
        assert attempt(test, seed, solution=solution) is None
    for test in ("test_persist_basic", "test_persist_more", "test_persist_partitioned_leader"):
        assert isinstance(attempt(test, seed, solution=solution), InvariantViolation)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "expected"),
    [
        ("double-vote", ONE_VOTE),
        ("vote-not-saved", VOTE_SAVED),
        ("candidacy-not-saved", OWN_VOTE_SAVED),
        ("leader-by-plurality", MAJORITY),
    ],
)
def test_mutants_are_caught_by_name(tmp_path, world, mutant, expected):
    solution = plant_mutant(mutant, tmp_path)
    verdicts = set()
    for seed in range(6):
        run = Run(seed, Options(solution=solution, servers=world))
        try:
            cluster = RaftCluster(run, 5 if mutant != "leader-by-plurality" else 4)
            for _ in range(6):
                cut = cluster.random.sample(list(range(cluster.n)), 2)
                for server in cut:
                    cluster.network.disconnect(server)
                cluster.sleep(1)
                for server in cut:
                    cluster.network.connect(server)
                cluster.one_leader()
        except AssertionError as error:
            verdicts.add(Verdict.of(error).rule)
        finally:
            run.close()
        if expected.name in verdicts:
            break
    assert expected.name in verdicts


@pytest.mark.slow
def test_probing_leaves_no_trace_in_the_run(monkeypatch):
    def journal_hash() -> str:
        run = Run(5)
        cluster = RaftCluster(run, 3)
        cluster.one_leader()
        run.close()
        return run.journal_hash

    with_probe = journal_hash()
    monkeypatch.setattr("tester.judge.durability.DurabilityProbe.rival_that_wins", lambda *_: None)
    assert journal_hash() == with_probe


# ------------------------------------------------------------------ candidates that ask before they have saved


@nearly_breaks(ONE_VOTE)
def test_a_candidacy_lost_in_a_crash_may_be_followed_by_a_vote_for_another():
    wire = Wire()
    wire.ask_vote(2, 1, 7)
    request = wire.ask_vote(0, 2, 7)
    wire.answer_vote(request, 2, 0, 7, incarnation=2)


@nearly_breaks(TERM_SAVED)
def test_a_candidacy_that_a_crash_took_back_leaves_the_server_in_its_old_term():
    wire = Wire()
    wire.heartbeat(2, 1, 6)
    wire.ask_vote(2, 1, 7)
    wire.restart(2, term_on_disk=None)
    wire.ask_vote(2, 1, 6, incarnation=2)


def test_a_leader_that_comes_back_and_votes_for_another_in_its_term_has_voted_twice():
    wire = Wire()
    wire.ask_vote(2, 1, 7)
    wire.heartbeat(2, 1, 7)
    request = wire.ask_vote(0, 2, 7)
    with breaks(ONE_VOTE, 2, term=7):
        wire.answer_vote(request, 2, 0, 7, incarnation=2)


def test_who_has_voted_for_another_does_not_stand_in_that_term_after_a_crash():
    wire = Wire()
    request = wire.ask_vote(0, 2, 7)
    wire.answer_vote(request, 2, 0, 7)
    with breaks(ONE_VOTE, 2, term=7):
        wire.ask_vote(2, 1, 7, incarnation=2)


def test_a_server_that_asks_for_votes_in_a_term_below_the_one_it_answered_in_has_gone_back():
    wire = Wire()
    request = wire.ask_vote(0, 2, 7)
    wire.answer_vote(request, 2, 0, 7)
    wire.restart(2, term_on_disk=None)
    with breaks(TERM_SAVED, 2, term=7):
        wire.ask_vote(2, 1, 6, incarnation=2)


def test_a_leader_gives_each_command_an_index_of_its_own():
    wire = Wire()
    wire.heartbeat(1, 0, 3)
    wire.heartbeat(1, 0, 4)
    for term, index in ((3, 7), (3, 8), (4, 8)):
        wire.rules.on_start("1", term, index)
    with breaks(NEW_INDEX, 1, term=4, index=8):
        wire.rules.on_start("1", 4, 8)
