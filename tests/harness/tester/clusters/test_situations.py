"""No scripted situation fails a correct design, and each situation exposes the omission that it is about."""

from __future__ import annotations

import contextlib
import inspect
import re

import pytest

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.base.verdict import RULES, Verdict
from labrpc.wire.journal import Faulted
from tester.clusters.about.subject import Topics
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Plan, Run
from tester.clusters.situations import (
    answers,
    commits,
    installs,
    logs,
    races,
    resets,
    saves,
    service_races,
    silences,
    snapshots,
    submits,
    timers,
    votes,
)
from tester.clusters.situations.situation import situation
from tester.clusters.situations.stage import _MOST_HELD, COPY, HOLD, requests
from tester.clusters.storm.small_scenario import SMALL
from tester.instructor.samples.correct_designs import load_all
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge import following
from tester.judge.following import KEEPS_ACKNOWLEDGED
from tester.judge.scope import Scope
from tester.trace.raft_exchanges import APPEND
from tests.harness.conftest import ROOT
from tests.harness.marks import weekly
from tests.harness.solutions import NOT_OF_THE_LAB, plant, plant_mutant
from tests.harness.tester.clusters.situations_in import situations_in

FILES = votes, answers, timers, logs, commits, snapshots, installs, races, saves, resets, silences
SITUATIONS = situations_in(*FILES)
RAFT_SCRIPTS = [
    *SITUATIONS.values(),
    *(each.with_restarts() for each in SITUATIONS.values() if "may_restart" in inspect.getsource(each.script)),
]
RAFTS = {design.name: design for design in load_all(ROOT) if "2D" in design.parts}
USUAL = "reference", "go-shaped", "a-thread-a-call", "poll-and-broadcast", "only-at-heartbeats", "plain-repair", "actor"


def play(script, seed=1, part="2D", plan=None, after_a_test=False, **options):
    """Returns the step that was not reached, the warnings, and the journal's hash.

    With `after_a_test`, another cluster commits a command first. That shows the script whether leaders append a no-op.
    """
    with contextlib.closing(Run(seed, Options(**options), plan=plan)) as run:
        run.scope = Scope(part)
        if after_a_test:
            cluster = RaftCluster(run, 3)
            cluster.one(cluster.command(), 3)
        return script.play(run), list(run.warnings), run.journal_hash


def go_shaped(folder, *edits):
    changes = [Replacement("raft/raft.py", *edit) for edit in edits]
    return ChangedSolution("changed", ROOT, "go-shaped", changes).write(folder, without=NOT_OF_THE_LAB)


def test_every_situation_belongs_to_a_graded_test():
    marks = "".join(line for file in ROOT.glob("tests/labs/*.py") for line in re.findall("@about.*", file.read_text()))
    assert {*SITUATIONS, *situations_in(submits, service_races)} <= set(re.findall(r"\.(\w+)", marks))


@pytest.mark.slow
@pytest.mark.parametrize("design", [*USUAL, *weekly(*(name for name in RAFTS if name not in USUAL))])
def test_no_correct_design_fails_and_the_usual_ones_get_no_warning(tmp_path, design):
    solution = plant(RAFTS[design], tmp_path)
    warnings = [warning for script in RAFT_SCRIPTS for warning in play(script, solution=solution)[1]]
    assert design not in USUAL or warnings == []


FOLLOWS = "self.state = FOLLOWER\n            self.postpone_election()\n            prev,"
UP_TO_DATE = "(args.last_log_term, args.last_log_index) < (self.log[-1].term, self.last())"
MATCHES = "max(self.match_index[peer], prev + len(entries))"
CONFLICTS = "[entry.term for entry in mine] != [entry.term for entry in entries]"
OLD_APPEND = "args.term < self.current_term:\n                return AppendEntriesReply"
OLD_SNAPSHOT = OLD_APPEND.replace("AppendEntries", "InstallSnapshot")
STILL_LEADS = " or self.current_term != args.term:\n                return\n            if not reply.success"
STILL_STANDS = "self.state != CANDIDATE or self.current_term != args.term"
BEFORE_SENDING = "if self.current_term != term:\n                return\n            prev ="
TOO_SHORT = "return AppendEntriesReply(self.current_term, False, self.last() + 1)"
CONFLICT = "return AppendEntriesReply(self.current_term, False, first)"
DROP_UNCOMMITTED = "del self.log[self.commit_index + 1 :]; self.persist()"
KEEPS_THE_REST = "index < self.last() and self.term_of(index) == args.last_included_term"

OMISSIONS = {
    "a heartbeat clears the vote": (votes.rival_candidates, FOLLOWS, f"self.voted_for = NOBODY; {FOLLOWS}"),
    "no vote for itself": (votes.rival_candidates, "self.voted_for = self.me", "self.voted_for = NOBODY"),
    "a vote of an old term counts": (votes.old_votes, STILL_STANDS, "self.state != CANDIDATE"),
    "the tally is not reset": (votes.old_votes, "    self.tally = 1\n", "    self.tally = self.tally or 1\n"),
    "a deposed leader keeps its term": (
        votes.deposed_by_a_reply,
        f"self.step_down(reply.term)\n            if self.state != LEADER{STILL_LEADS}",
        f"self.step_down(self.current_term)\n            if self.state != LEADER{STILL_LEADS}",
    ),
    "an old request gets a vote": (votes.old_terms, "args.term < self.current_term or ", ""),
    "every request truncates": (logs.old_requests, CONFLICTS, "entries or prev < self.last()"),
    "entries truncate": (logs.old_requests, CONFLICTS, "entries"),
    "an old leader is obeyed": (logs.replaced_leader, OLD_APPEND, f"False and {OLD_APPEND}"),
    "only lengths are compared": (logs.outdated_candidates, UP_TO_DATE, "args.last_log_index < self.last()"),
    "only terms are compared": (logs.outdated_candidates, UP_TO_DATE, "args.last_log_term < self.log[-1].term"),
    "the vote is not saved": (
        logs.vote_after_a_refusal.with_restarts(),
        "args.candidate_id\n            self.persist()",
        "args.candidate_id",
    ),
    "entries are not compared": (logs.replaced_entries, CONFLICTS, "len(mine) < len(entries)"),
    "the previous term is not checked": (logs.figure_7, "self.term_of(prev) != args.prev_log_term", "False"),
    "a short log commits": (
        logs.first_entry,
        TOO_SHORT,
        f"self.commit_index = min(args.leader_commit, self.last()); self.news.notify(); {TOO_SHORT}",
    ),
    "a conflict cuts the log too far": (logs.vote_after_a_conflict, CONFLICT, f"{DROP_UNCOMMITTED}; {CONFLICT}"),
    "a short log is cut": (logs.vote_after_a_gap, TOO_SHORT, f"{DROP_UNCOMMITTED}; {TOO_SHORT}"),
    "the tail stays": (
        logs.figure_7,
        "self.log = self.log[:place] + entries",
        "self.log[place : place + len(entries)] = entries",
    ),
    "an older term is committed": (commits.figure_8, " and self.term_of(n) == self.current_term", ""),
    "the last entry's term is checked": (commits.figure_8, "self.term_of(n) ==", "self.log[-1].term =="),
    "a reply acknowledges the whole log": (commits.late_replies, MATCHES, "self.last()"),
    "replies are added up": (commits.late_replies, MATCHES, "self.match_index[peer] + len(entries)"),
    "half is a majority": (commits.minority, "copies > len", "copies >= len"),
    "a refusal counts": (commits.minority, "if not reply.success:", "if False:"),
    "an old reply counts": (commits.earlier_leadership, STILL_LEADS, STILL_LEADS[STILL_LEADS.index(":") :]),
    "a snapshot drops the log": (snapshots.snapshot_of_a_prefix, KEEPS_THE_REST, "False"),
    "a snapshot drops committed entries": (snapshots.snapshot_before_an_acknowledgement, KEEPS_THE_REST, "False"),
    "a snapshot takes the state back": (
        snapshots.snapshot_behind_the_state,
        "if index <= self.commit_index:",
        "self.last_applied = min(self.last_applied, index - 1)\n            if index <= self.snap_index:",
    ),
    "entries after a snapshot are not stored": (
        snapshots.entries_across_a_snapshot,
        "prev, entries = self.snap_index, entries[self.snap_index - prev :]",
        "return AppendEntriesReply(self.current_term, True)",
    ),
    "a snapshot keeps a conflict": (snapshots.conflicting_snapshot, KEEPS_THE_REST, "True"),
    "an old snapshot is installed": (snapshots.old_snapshot, "index <= self.commit_index", "False"),
    "compacted entries return": (snapshots.entries_across_a_snapshot, "entries[self.snap_index - prev :]", "entries"),
    "an empty log loses every comparison": (snapshots.empty_logs, UP_TO_DATE, f"self.log[1:] and {UP_TO_DATE}"),
    "a conflict at the snapshot is accepted": (
        snapshots.conflict_after_a_snapshot,
        "return AppendEntriesReply(self.current_term, False, first)",
        "if first > self.snap_index + 1: return AppendEntriesReply(self.current_term, False, first)",
    ),
    "a snapshot acknowledges the log": (
        snapshots.late_snapshot_reply,
        "max(self.match_index[peer], args.last_included_index)",
        "self.last()",
    ),
    "a win is not checked again": (
        races.delayed_candidate,
        "                    self.state = LEADER\n",
        "                    self.mu.release(); self.mu.acquire(); self.state = LEADER\n",
    ),
    "an election begins in two steps": (
        races.winning_candidate,
        "self.current_term += 1",
        "self.mu.release(); self.mu.acquire(); self.current_term += 1",
    ),
    "the applier reads the log without the lock": (
        races.compacting_follower,
        "msg = ApplyMsg(True, self.log",
        "self.mu.release(); msg = ApplyMsg(True, self.log[self.last_applied - self.snap_index].command, "
        "self.last_applied); self.mu.acquire(); (self.log",
    ),
    "a snapshot is checked before the lock": (
        races.installing_follower,
        "rest = []",
        "self.mu.release(); self.mu.acquire(); rest = []",
    ),
    "a snapshot's bytes are read after its index": (
        races.compacting_leader,
        'reply = self.peers[peer].call("Raft.install_snapshot", args)',
        'args.data = self.snap; reply = self.peers[peer].call("Raft.install_snapshot", args)',
    ),
    "a held vote counts": (races.repeated_candidate, STILL_STANDS, "self.state != CANDIDATE"),
    "a deposed sender goes on": (races.delayed_leader, BEFORE_SENDING, "term = self.current_term; prev ="),
    "a follower appends after a vote": (
        races.delayed_follower,
        "place = prev + 1",
        "self.mu.release(); self.mu.acquire(); place = prev + 1",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("omission", OMISSIONS)
def test_an_omitted_condition_fails_with_every_seed(tmp_path, omission):
    script, *edit = OMISSIONS[omission]
    solution = go_shaped(tmp_path, edit)
    for seed in (1, 2, 3):
        with pytest.raises(AssertionError) as caught:
            play(script, seed, solution=solution)
        assert not re.search("NameError|SyntaxError|AttributeError|TypeError", str(caught.value))


WITHOUT_HARM = {
    "an old request gets a vote": "the reply's term deposes the old candidate",
    "a snapshot drops the log": "nobody counts the dropped entries; see 'a snapshot drops committed entries'",
}


@pytest.mark.slow
@pytest.mark.parametrize("omission", [omission for omission in OMISSIONS if omission not in WITHOUT_HARM])
def test_a_situation_runs_on_until_the_omission_does_harm(tmp_path, omission):
    script, *edit = OMISSIONS[omission]
    with pytest.raises(AssertionError) as caught:
        play(script, plan=Plan(waives_risks=True), solution=go_shaped(tmp_path, edit))
    assert RULES[Verdict.of(caught.value).rule].shows != "risk"


@pytest.mark.slow
def test_a_voter_may_release_its_lock_after_it_has_entered_the_term_and_compared_the_logs(tmp_path):
    votes_at_once = "            self.voted_for = args.candidate_id\n"
    votes_later = """        with self.mu:
            if self.current_term != args.term or self.voted_for not in (NOBODY, args.candidate_id):
                return RequestVoteReply(self.current_term, False)
"""
    solution = go_shaped(tmp_path, (votes_at_once, votes_later + votes_at_once))
    for seed in (1, 2, 3):
        assert play(races.delayed_voter, seed, solution=solution)[:2] == ("", [])


@pytest.mark.slow
def test_a_follower_may_save_a_snapshot_late_if_its_leader_backs_up_again(tmp_path):
    file = plant_mutant("applier-saves-the-acknowledged-snapshot", tmp_path) / "raft/raft.py"
    file.write_text(file.read_text().replace("max(reply.retry_from, self.match_index[peer] + 1)", "reply.retry_from"))
    assert play(snapshots.restart_after_a_snapshot, solution=tmp_path)[:2] == ("", [])


@pytest.mark.slow
def test_a_leader_that_retries_a_lost_snapshot_without_a_pause_fails_before_the_long_wait(tmp_path):
    solution = plant_mutant("installed-snapshot-waits-for-next-save", tmp_path)
    with pytest.raises(AssertionError, match="since its restart it rejects the entries after that index"):
        play(snapshots.restart_after_a_snapshot, solution=solution)


@pytest.mark.slow
def test_the_save_of_a_resumed_thread_is_probed(tmp_path):
    solution = go_shaped(tmp_path, ("if index <= self.snap_index:", "if False:"))
    with pytest.raises(AssertionError) as caught:
        play(races.compacting_follower, solution=solution)
    assert RULES[Verdict.of(caught.value).rule].kind == "safety"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("script", "edit"),
    [
        (
            votes.rival_candidates,
            (FOLLOWS, f"if self.state == CANDIDATE: self.step_down(args.term)\n            {FOLLOWS}"),
        ),
        (snapshots.snapshot_of_an_old_term, (OLD_SNAPSHOT, f"False and {OLD_SNAPSHOT}")),
    ],
    ids=["a loser clears its vote", "a snapshot of an old term is installed"],
)
def test_a_harmless_departure_gets_a_warning(tmp_path, script, edit):
    missed, warnings, _ = play(script, solution=go_shaped(tmp_path, edit))
    assert warnings
    assert not missed


@pytest.mark.slow
@pytest.mark.parametrize("hint", ["1", "self.last() + 1", "self.current_term", "True", "'ok'"])
def test_an_added_field_does_not_hide_a_lost_entry(tmp_path, hint):
    reply = "AppendEntriesReply(self.current_term, True"
    solution = go_shaped(tmp_path, (CONFLICTS, "entries or prev < self.last()"), (reply, f"{reply}, {hint}"))
    with pytest.raises(AssertionError) as caught:
        play(logs.old_requests, part="2B", solution=solution)
    assert Verdict.of(caught.value).breaks(KEEPS_ACKNOWLEDGED)


@pytest.mark.slow
def test_a_step_that_is_not_reached_costs_nothing():
    script = situation("elects a server without voters")(lambda stage: stage.elect(0, []))
    assert play(script)[:2] == ("server 0 is elected", [])


@pytest.mark.slow
@pytest.mark.parametrize("name", ["old_snapshot", "delayed_leader"])
def test_processes_give_the_same_run_as_threads(name):
    assert play(SITUATIONS[name], servers="processes") == play(SITUATIONS[name])


def test_a_server_that_refuses_a_command_costs_nothing():
    script = situation("gives a command to a follower")(lambda stage: stage.start())
    assert play(script)[:2] == ("server 0 is still the leader", [])


@pytest.mark.slow
def test_a_server_that_starts_no_election_costs_nothing(tmp_path):
    @situation("asks the leader to become a candidate")
    def script(stage):
        stage.lead(0, [1, 2])
        stage.campaign(0, [1, 2])

    assert play(script, solution=go_shaped(tmp_path))[:2] == ("server 0 asks for votes", [])


@pytest.mark.parametrize("rule", [CALLS_RETURN, following.FOLLOWS], ids=lambda rule: rule.name)
def test_a_delay_that_the_script_may_have_caused_costs_nothing(rule):
    @situation("delays a server")
    def script(stage):
        raise rule.failed("too late")

    assert play(script)[:2] == ("the servers answer in time", [])


@pytest.mark.slow
def test_no_thread_is_held_on_the_real_clock():
    assert play(races.delayed_leader, clock="real")[0] == "a thread is paused, which needs the virtual clock"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("plan", "is_played"),
    [(Plan(), True), (Plan(calm=True), False), (Plan({SMALL: 1}), False)],
    ids=["ordinary", "shrunk", "small"],
)
def test_only_a_shrunk_or_small_run_omits_a_script(plan, is_played):
    stages = []
    with contextlib.closing(Run(1, plan=plan)) as run:
        Topics(situations=(situation("does nothing")(stages.append),)).demand_subjects(run)
    assert bool(stages) == is_played


@pytest.mark.slow
@pytest.mark.parametrize(("treatment", "arrives"), [(HOLD, False), (COPY, True)], ids=["hold", "copy"])
def test_beyond_the_limit_on_held_messages_only_a_copied_request_arrives(tmp_path, treatment, arrives):
    @situation("holds many requests")
    def script(stage):
        stage.lead(0, [1, 2])
        stage.turn(0, [1], requests(treatment, APPEND))
        stage.cluster.sleep(2)
        index = stage.start()
        stage.cluster.sleep(1)
        assert stage.has_applied(1, index) == arrives
        faults = []
        stage.cluster.journal.subscribe(faults.append, [Faulted])
        stage.release(0)
        assert [fault.kind for fault in faults] == ["released message"] * _MOST_HELD

    assert play(script, solution=go_shaped(tmp_path))[0] == ""
