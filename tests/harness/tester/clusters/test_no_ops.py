"""A leader's no-op (§8) costs no points, and hides no mistake from the tests, the situations or the dialogues."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import RULES, Verdict
from tester.clusters.run import Options, Plan
from tester.clusters.situations import commits, service_races, submits, votes
from tester.commands.dialogues.search import Search
from tester.judge.applied_commands import IN_ORDER
from tester.judge.commitment import ON_A_MAJORITY, OWN_TERM
from tests.harness.solutions import attempt, changed_reference, plant, plant_mutant
from tests.harness.tester.clusters.test_aims import missed_aims
from tests.harness.tester.clusters.test_service_situations import CHANGES, SITUATIONS
from tests.harness.tester.clusters.test_situations import OMISSIONS, RAFT_SCRIPTS, RAFTS, go_shaped, play
from tests.harness.verdicts import golden

pytestmark = pytest.mark.slow

NO_OP = "self.log.append(LogEntry(self.current_term, None))"
GO_SHAPED_WINS = "self.next_index = [self.last() + 1] * len(self.peers)"
REFERENCE_WINS = "self._send_now_locked()  # heartbeats at once"
TAIL = "entries = self.log[prev + 1 - self.snap_index :]"


def go_shaped_with(folder, *edits, on_winning=NO_OP, most_entries=None):
    """Makes `folder` a Raft whose new leader runs `on_winning`. By default, a request carries the whole tail."""
    wins = GO_SHAPED_WINS, f"{GO_SHAPED_WINS}\n{' ' * 20}{on_winning}\n{' ' * 20}self.persist()"
    return go_shaped(folder, *edits, wins, (TAIL, f"{TAIL}[:{most_entries}]"))


def add_a_no_op(folder):
    """Adds the no-op to the copy of the reference's Raft in `folder`, and returns the folder."""
    file = folder / "raft/raft.py"
    assert REFERENCE_WINS in file.read_text()
    file.write_text(file.read_text().replace(REFERENCE_WINS, f"{NO_OP}; self._save_locked(); {REFERENCE_WINS}"))
    return folder


# ------------------------------------------------------------------ graded tests


@pytest.mark.parametrize(
    "test",
    [
        "test_basic_agree",
        "test_rpc_bytes",
        "test_follower_failure",
        "test_leader_failure",
        "test_fail_no_agree",
        "test_alone",
        "test_persist_alone",
        "test_rsm_leader_failure",
    ],
)
def test_a_no_op_costs_no_points(tmp_path, test):
    assert attempt(test, 1, solution=plant(RAFTS["no-op"], tmp_path)) is None


@pytest.mark.parametrize(
    "on_winning", [NO_OP.replace("None", "'no-op'"), f"{NO_OP}; {NO_OP}"], ids=["another command", "two no-ops"]
)
def test_a_leader_may_add_no_other_entry(tmp_path, on_winning):
    golden(str(attempt("test_basic_agree", 1, solution=go_shaped_with(tmp_path, on_winning=on_winning))))


def test_a_dummy_entry_at_index_1_is_no_no_op(tmp_path):
    solution = go_shaped(tmp_path, ("self.log = [LogEntry(0, None)]", "self.log = [LogEntry(0, None)] * 2"))
    golden(str(attempt("test_basic_agree", 1, solution=solution)))


def test_without_no_ops_start_may_skip_no_index(tmp_path):
    skips_index_4 = "StartResult(self.last(), self", "StartResult(5 if self.last() == 4 else self.last(), self"
    golden(str(attempt("test_follower_failure", 1, solution=go_shaped(tmp_path, skips_index_4))))


def test_a_no_op_must_be_applied(tmp_path):
    error = attempt("test_basic_agree", 1, solution=plant_mutant("no-op-kept-from-the-service", tmp_path))
    assert Verdict.of(error).breaks(IN_ORDER)


@pytest.mark.parametrize("seed", range(1, 6))
def test_part_2b_catches_figure_8_behind_a_no_op(tmp_path, seed):
    error = attempt("test_leader_failure", seed, solution=plant_mutant("no-op-instead-of-the-term-check", tmp_path))
    assert Verdict.of(error).breaks(OWN_TERM)


# ------------------------------------------------------------------ situations


@pytest.mark.weekly
def test_the_situations_reach_their_aims(tmp_path):
    solution = plant(RAFTS["no-op"], tmp_path)
    assert missed_aims(RAFT_SCRIPTS, solution, after_a_test=True) == "every aim is reached"
    assert missed_aims(SITUATIONS, solution, part="4B", after_a_test=True) == "every aim is reached"


@pytest.mark.parametrize("omission", OMISSIONS)
def test_an_omitted_condition_fails_with_a_no_op_too(tmp_path, omission):
    script, *edit = OMISSIONS[omission]
    most_entries = 10 if script is commits.figure_8 else None
    with pytest.raises(AssertionError) as caught:
        play(script, solution=go_shaped_with(tmp_path, edit, most_entries=most_entries), after_a_test=True)
    assert "NoneType" not in str(caught.value)


@pytest.mark.parametrize("most_entries", [1, 10, 100])
def test_figure_8_does_harm_if_a_request_can_end_before_the_no_op(tmp_path, most_entries):
    script, *edit = OMISSIONS["an older term is committed"]
    solution = go_shaped_with(tmp_path, edit, most_entries=most_entries)
    with pytest.raises(AssertionError) as caught:
        play(script, plan=Plan(waives_risks=True), solution=solution, after_a_test=True)
    assert RULES[Verdict.of(caught.value).rule].shows != "risk"


def test_counting_old_entries_is_safe_if_each_request_carries_the_no_op(tmp_path):
    script, *edit = OMISSIONS["an older term is committed"]
    missed, warnings, _ = play(script, solution=go_shaped_with(tmp_path, edit), after_a_test=True)
    assert (missed, warnings) == ("three followers acknowledge an entry of an older term", [])


SCRIPT_BY_MUTANT = {
    "vote-taken-back-when-the-leader-speaks": votes.rival_candidates,
    "entry-known-by-its-index-and-server": submits.own_entry_returns,
    "snapshot-beside-the-applying": service_races.delayed_snapshot,
}


@pytest.mark.parametrize("mutant", SCRIPT_BY_MUTANT)
def test_a_mutant_fails_with_a_no_op_too(tmp_path, mutant):
    solution = add_a_no_op(plant_mutant(mutant, tmp_path))
    with pytest.raises(AssertionError) as caught:
        play(SCRIPT_BY_MUTANT[mutant], part="4B", solution=solution, after_a_test=True)
    assert "NoneType" not in str(caught.value)


@pytest.mark.parametrize("change", CHANGES)
def test_a_mistake_of_the_service_fails_with_a_no_op_too(tmp_path, change):
    script, before, after = CHANGES[change]
    solution = add_a_no_op(changed_reference(tmp_path, before, after, "kvraft/rsm.py"))
    with pytest.raises(AssertionError) as caught:
        play(script, part="4B", solution=solution, after_a_test=True)
    assert "NoneType" not in str(caught.value)


# ------------------------------------------------------------------ dialogues


@pytest.mark.parametrize(
    "on_winning", [NO_OP, f"if self.commit_index < self.last(): {NO_OP}"], ids=["always", "if needed"]
)
def test_dialogues_check_the_log_of_a_leader_with_a_no_op(tmp_path, on_winning):
    search = Search(Options(solution=go_shaped_with(tmp_path, on_winning=on_winning)), "2D")
    assert (search.find(1, 40), search.advice) == (None, {})
    assert search.habits.has_log
    assert search.habits.leads


def test_dialogues_catch_figure_8_behind_a_no_op(tmp_path):
    _, *edit = OMISSIONS["an older term is committed"]
    search = Search(Options(solution=go_shaped_with(tmp_path, edit, most_entries=1)), "2B")
    assert search.explain(search.find(1, 100)).verdict.breaks(ON_A_MAJORITY)
