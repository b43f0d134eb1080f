"""Clues: what a failed run tells beyond its verdict. The runs of correct solutions have nothing of the kind."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import ASSERTION
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.instructor.samples import correct_designs
from tester.judge.clerk_rules import ONE_HOLDER
from tester.judge.graded_rules import SENDS_AGAIN
from tester.judge.linearizability import LINEARIZABLE
from tester.judge.log_matching import TERMS_RISE
from tester.judge.progress import LEADER_IN_TIME
from tester.report.case import Case
from tester.report.clues.find_clues import FINDERS, clues_of
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tests.harness.conftest import ROOT
from tests.harness.solutions import plant, plant_mutant

pytestmark = pytest.mark.slow

TOLD = {  # mistake -> (a test that catches it, the seed, what a clue says)
    "leader-silent-at-first": ("test_initial_election", 1, "had received the votes of a majority for term 1"),
    "one-heartbeat-clock-for-all": ("test_initial_election", 1, "leader 2 had sent that server no heartbeat"),
    "one-waiting-thread-woken": ("test_many_elections", 1, "without asking more than 1 of the 6 other servers"),
    "vote-outlives-its-term": ("test_re_election", 1, "no message shows that the voter had already voted"),
    "same-timeout-for-all": ("test_many_elections", 1, "within 3 ms of each other"),
    "wait-without-a-second-look": ("test_re_election", 1, "sent no request for votes in term 2; a message of that"),
    "loop-variable-shared-by-threads": ("test_initial_election", 1, "but none to server 1"),
    "leader-is-no-copy": ("test_follower_failure", 1, "makes a majority (2 of 3 servers)"),
    "entry-larger-than-a-batch-never-sent": ("test_any_command", 1, "has never sent that entry"),
    "acknowledgements-added-up": ("test_rpc_bytes", 1, "had sent that server nothing after index 8"),
    "entries-of-older-terms-started-again": (
        "test_fail_no_agree",
        20,
        "start() had never returned",
    ),
    "leader-begins-with-what-is-committed": ("test_fail_no_agree", 1, "sent an entry of term 2 as index 1"),
    "says-yes-to-every-heartbeat": ("test_fail_agree", 1, "accepted a heartbeat with prev_log_index 5"),
    "term-falls-back-to-that-of-the-log": ("test_figure8_unreliable", 1, "current_term fell from"),
    "whole-log-each-time": ("test_rpc_bytes", 1, "times after server 0 had acknowledged"),
    "started-entry-not-saved": (
        "test_persist_partitioned_leader",
        1,
        "the voter had applied index 2 before",
    ),
    "saved-is-committed": ("test_figure8", 1, "before any AppendEntries had told it"),
    "reply-before-durable": ("test_persist_basic", 1, "before that save had reached the disk"),
    "newer-term-ignored-with-a-refused-vote": ("test_only_one_can_lead", 1, "answered with an older term"),
    "append-not-saved": ("test_persist_basic", 1, "did not start to save its state between"),
    "leads-again-after-a-restart": ("test_persist_more", 1, "a server starts as a follower"),
    "applied-entries-not-given-again": (
        "test_persist_basic",
        1,
        "needs all commands again",
    ),
    "late-answers-counted": (
        "test_late_acknowledgements",
        1,
        "of term 1; that term was out of date, because the receiver had already sent a message of term 3",
    ),
    "snapshot-not-read-back": ("test_snapshot_init", 1, "an empty snapshot (0 bytes)"),
    "followers-keep-no-snapshot": (
        "test_snapshot_install_unreliable",
        1,
        "the leader's last saved snapshot has 540 bytes",
    ),
    "snapshot-sent-once": ("test_snapshot_install", 1, "the leader has not resent the snapshot"),
    "snapshot-sent-for-ever": ("test_snapshot_basic", 1, "the snapshot of index 39 again and again"),
    "snapshot-of-the-senders-term": ("test_snapshot_install_unreliable", 1, "index 89 is of term 10"),
    "old-append-shifted": ("test_snapshot_late", 2, "had sent that command as index 36"),
    "installed-snapshot-not-saved": ("test_snapshot_init", 1, "had installed the leader's snapshot (index 29)"),
    "snapshot-not-handed-on": ("test_snapshot_basic", 1, "service has not received that snapshot through apply_ch"),
    "applies-again-after-a-snapshot": ("test_snapshot_basic", 1, "a snapshot of index 19 had reached"),
    "handed-over-counted-after-the-put": (
        "test_snapshot_basic",
        1,
        "the last command before the exception was index 29",
    ),
    "append-behind-the-snapshot-refused": (
        "test_snapshot_all_crash",
        7,
        "had applied index 19 and saved a snapshot",
    ),
    "restart-applies-from-index-1": (
        "test_snapshot_install_crash",
        1,
        "had restarted at",
    ),
    "lock-not-tested-after-maybe": (
        "test_lock_many_clients_unreliable",
        1,
        "the last reply was VERSION",
    ),
    "lock-taken-at-the-newest-version": ("test_lock_many_clients", 1, "writes that value to take"),
    "lock-freed-until-ok": ("test_lock_many_clients_unreliable", 1, "at version 7, and then '' at version 9"),
    "lock-holder-from-few-numbers": ("test_lock_many_clients", 3, "clerks 0 and 6 both write the value '89'"),
    "empty-value-is-no-key": ("test_lock_one_client", 1, "answered NO_KEY"),
    "slow-submit": ("test_speed", 1, "answers 46.6 ms after that"),
    "slow-entry-started-again": ("test_rsm_restart_replay", 1, "have equal commands"),
    "result-in-a-shared-place": ("test_rsm_concurrent", 1, "two calls of submit() on server 2 returned"),
    "submit-waits-for-ever": ("test_rsm_leader_partition", 1, "1 of 100 calls of submit() that were waiting then"),
    "waiter-registered-too-late": (
        "test_rsm_leader_partition",
        1,
        "has acted as the leader of term 5 before and after that time",
    ),
    "leadership-asked-before-the-start": (
        "test_rsm_leader_partition",
        3,
        "last sent a message as the leader of term 5",
    ),
    "get-from-own-state": ("test_old_leader", 1, "with OK at 2.383 s"),  # of many such gets the one of the verdict
}


@pytest.mark.parametrize("mistake", TOLD)
def test_a_clue_tells_what_the_mistake_does(mistake, tmp_path):
    test, seed, told = TOLD[mistake]
    planted = plant_mutant(mistake, tmp_path)
    with attempt(graded_test(test), Run(seed, Options(solution=planted))) as made:
        assert made.error is not None
        clues = [
            clue.text for clue in Report.of(Evidence(made.run, made.error, test), checks_history=False).causes.clues
        ]
    assert any(told in clue for clue in clues), clues


def test_a_clue_tells_of_leaders_that_give_up_too_soon(tmp_path):
    """No graded test fails for that alone."""
    planted = plant_mutant("steps-down-after-one-silence", tmp_path)
    with attempt(graded_test("test_re_election"), Run(1, Options(solution=planted))) as made:
        clues = clues_of(Case(Evidence(made.run, None, made.test.name).trace, LEADER_IN_TIME.broken("")), "raft")
    assert any("times a leader stopped sending" in clue.text for clue in clues), clues


@pytest.mark.parametrize("test", ["test_backup", "test_figure8_unreliable", "test_lock_many_clients_unreliable"])
@pytest.mark.parametrize("design", ["actor-partial", "pre-vote", "store-that-polls"])
def test_runs_of_correct_solutions_have_no_clue(design, test, tmp_path):
    found = next(each for each in correct_designs.load_all(ROOT) if each.name == design)
    with attempt(graded_test(test), Run(1, Options(solution=plant(found, tmp_path)))) as made:
        assert made.error is None
        run = Case(Evidence(made.run, None, test).trace, ONE_HOLDER.broken(""))
        # The other finders only describe what their verdict has found.
        rules = {SENDS_AGAIN, TERMS_RISE, LINEARIZABLE, ONE_HOLDER, ASSERTION}
        finders = [find for find in FINDERS["raft"] if rules.intersection(find.rules)]
        assert len(finders) > 20
        assert [clue for find in finders for clue in find.search(run)] == []
