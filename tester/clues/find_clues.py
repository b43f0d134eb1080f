"""Finds the clues of a run that has failed."""

from __future__ import annotations

from itertools import islice

from tester.clues import (
    answering,
    committing,
    disk,
    dying,
    electing,
    following,
    leading,
    locking,
    refusing,
    restarting,
    serving,
    sharding,
    shared_files,
    voting,
    waiting,
)
from tester.clues.clue import Clue
from tester.trace.clerk_run import ClerkRun
from tester.trace.raft_run import RaftRun
from tester.trace.run_elements import Reading

__all__ = ["find_clues"]

_MOST = 2


def find_clues(reading: Reading, verdict: str, protocol: str = "raft") -> list[Clue]:
    """The clues that tell most, the most telling one first."""
    if protocol == "shards":
        return list(sharding.what_it_keeps_asking(reading, verdict))
    if protocol != "raft":
        return list(islice(shared_files.misused_files(reading), 1)) if protocol else []
    run, clerks = RaftRun(reading), ClerkRun(reading)
    finders = (
        disk.saved_before_the_answer(run, verdict),
        serving.time_of_a_put(run, verdict),
        serving.mixed_get(run, verdict),
        locking.mark_of_the_clerk(verdict),
        waiting.start_that_waits(verdict),
        electing.silent_after_a_restart(run, verdict),
        answering.refused_what_it_did(run, clerks, verdict),
        voting.between_two_votes(run, verdict),
        voting.answers_to_the_candidate(run, verdict),
        voting.stood_after_a_refusal(run, verdict),
        following.fell_back_to_an_old_term(run),
        voting.led_without_standing(run),
        leading.own_log_overwritten(run),
        leading.two_terms_for_an_index(run),
        dying.before_the_death(run, verdict),
        committing.committed_too_early(run, verdict),
        refusing.conflict_kept(run, verdict),
        refusing.lost_own_entries(run, verdict),
        waiting.what_a_submit_waits_for(run, verdict),
        waiting.what_a_clerk_hears(clerks, verdict),
        waiting.equal_results(run, verdict),
        waiting.whose_result(run, verdict),
        locking.same_name_in_two_clerks(clerks, verdict),
        locking.lock_taken_wrongly(clerks, verdict),
        locking.freed_at_another_version(clerks, verdict),
        restarting.first_command_after_restart(run, verdict),
        restarting.save_before_the_crash(run, verdict),
        following.snapshot_out_of_order(run, verdict),
        following.command_moved(run, verdict),
        leading.empty_snapshot(run),
        leading.other_snapshot_than_saved(run, verdict),
        restarting.forgot_what_it_had_applied(run),
        restarting.applied_too_early(run),
        leading.snapshot_not_sent_again(run),
        leading.snapshot_sent_again(run),
        refusing.refused_in_a_row(run, verdict),
        leading.never_sent_to(run),
        electing.heard_only_snapshots(run, verdict),
        electing.silent_candidates(run, verdict),
        electing.late_first_heartbeat(run),
        electing.pause_between_heartbeats(run, verdict),
        electing.not_asked(run),
        electing.refused_without_reason(run),
        electing.stood_together(run),
        electing.gave_up_leading(run, verdict),
        answering.asked_all_at_once(clerks),
        answering.done_at_the_same_time(run, clerks),
        answering.refusal_forgotten(clerks, verdict),
        serving.version_went_back(run),
        serving.same_command_twice(run, verdict),
        answering.answered_from_own_state(run, clerks, verdict),
        committing.entries_nobody_started(run),
        refusing.skipped_entries(run),
        committing.never_sent(run),
        committing.majority_without_effect(run),
        refusing.accepted_and_refused(run),
        committing.knows_and_does_not_apply(run),
        leading.acknowledged_sent_again(run, verdict),
    )
    return list(islice((clue for finder in finders for clue in islice(finder, 1)), _MOST))
