"""Habits of real solutions cost no points, and neither does what a handout allows. Real mistakes still do."""

import pytest

from labrpc.base.verdict import Verdict
from tester.clusters.run import Options
from tester.engine.attempt import execute
from tester.engine.run_spec import RunSpec
from tester.instructor.samples import correct_designs
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge.saved_first import ENTRIES_SAVED, VOTE_SAVED
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB, changed_reference, plant, plant_mutant
from tests.harness.verdicts import golden

pytestmark = pytest.mark.slow

DESIGNS = {design.name: design for design in correct_designs.load_all(ROOT)}

# (design, a test, a seed, words of the warning that shows that the habit has occurred)
HABITS = [
    ("entries-with-indices", "test_persist_storm", 1, ""),
    ("unset-terms", "test_persist_more", 1, ""),
    ("unset-terms", "test_persist_storm", 1, ""),
    ("term-saved-late", "test_persist_storm", 11, "this loss did no harm"),
    ("vote-for-the-leader", "test_busy_servers", 10, "the second vote did no harm"),
    ("refuses-outdated", "test_unreliable_agree", 1, ""),
    ("late-vote-requests", "test_election_storm", 10, "no-late-request"),
    ("habits-from-go", "test_snapshot_storm", 1, ""),
    ("saves-its-commit-index", "test_snapshot_storm", 1, ""),
    ("store-with-a-patient-release", "test_lock_held_long", 1, ""),
]

# What the handouts and the details of the tests allow: (id, design, test, words of the warning); all under seed 1
PROMISES = [
    ("additional messages and fields", "actor-own-ack", "test_persist_storm", ""),
    ("calls without a timeout", "habits-from-go", "test_long_outage", ""),
    ("one thread that owns the state", "one-thread", "test_many_elections", ""),
    ("an old leader that steps down on its own", "pre-vote", "test_deaf_leader", ""),
    ("one unnecessary election", "timer-with-a-lock", "test_busy_servers", "needless"),
    ("any index and term from start on a follower", "habits-from-go", "test_rejoin", ""),
    ("additional fields in an entry", "entries-with-indices", "test_log_storm", ""),
    ("entries that wait for a heartbeat, in 2B", "waits-for-the-heartbeat", "test_rpc_count", ""),
    ("entries that wait for a heartbeat, in 3B", "waits-for-the-heartbeat", "test_rsm_snapshot", ""),
    ("backing up one entry per refusal", "plain-repair", "test_backup", ""),
    ("no support for a single server", "a-thread-a-call", "test_alone", ""),
    ("holding the lock during a save", "a-thread-a-call", "test_persist_storm", ""),
    ("saves that the judge cannot check", "checked-requests", "test_persist_storm", "could not check"),
    ("a term that is saved late", "term-saved-late", "test_figure8", ""),
    ("NO_KEY after a lost attempt", "store-sure-of-no-key", "test_put_answers", "certain-no-key"),
    ("leases", "lease", "test_service_storm", ""),
    ("relying on the name of server 0", "textbook-commit", "test_commit_across_groups", ""),
    ("several locks", "many-locks", "test_busy_servers", ""),
    ("blocking the event loop", "async-that-blocks", "test_initial_election", "blocks the event loop"),
]


def outcome(solution, test, seed=1):
    """Returns the run's error and its warnings."""
    with execute(RunSpec(test, seed, Options(solution=solution))) as made:
        return made.error, "\n".join(made.run.warnings)


@pytest.mark.parametrize(("design", "test", "seed", "warning"), HABITS)
def test_a_harmless_habit_passes(tmp_path, design, test, seed, warning):
    error, warnings = outcome(plant(DESIGNS[design], tmp_path), test, seed)
    assert (error, warning in warnings) == (None, True), warnings


@pytest.mark.parametrize(("design", "test", "warning"), [pytest.param(*row, id=name) for name, *row in PROMISES])
def test_what_a_handout_allows_passes(tmp_path, design, test, warning):
    error, warnings = outcome(plant(DESIGNS[design], tmp_path), test)
    assert (error, warning in warnings) == (None, True), warnings


@pytest.mark.parametrize("test", ["test_alone", "test_persist_alone"])
def test_electing_itself_costs_a_raft_nothing(tmp_path, test):
    error, warnings = outcome(plant_mutant("single-server-never-commits", tmp_path), test)
    assert (error, "one-server cluster applied nothing" in warnings) == (None, True), warnings


@pytest.mark.parametrize(("apart", "passes"), [(0.07, True), (0.001, False)])
def test_fixed_timeouts_cost_points_only_if_they_lie_close(tmp_path, apart, passes):
    solution = changed_reference(tmp_path, "random.uniform(*ELECTION_TIMEOUT)", f"0.35 + {apart} * self.me")
    error, warnings = outcome(solution, "test_long_outage")
    assert (error is None, "uses the same timeout" in warnings) == (passes, passes), error


@pytest.mark.parametrize("mutant", ["timeout-drawn-once", "election-timeout-drawn-at-boot"])
def test_a_timeout_that_is_drawn_once_is_seen_to_collide(tmp_path, mutant):
    error, _ = outcome(plant_mutant(mutant, tmp_path), "test_long_outage")
    assert "a new random timeout" in str(error)


def test_a_lock_without_a_pause_keeps_the_points_for_mutual_exclusion(tmp_path):
    error, warnings = outcome(plant_mutant("lock-without-pause", tmp_path), "test_lock_many_clients", 2)
    assert (error, "costs points only in test_lock_one_client" in warnings) == (None, True), warnings


def with_mistake(folder, design, *edits):
    changes = (*DESIGNS[design].changes, *(Replacement("raft/raft.py", *edit) for edit in edits))
    return ChangedSolution(design, ROOT, DESIGNS[design].of, changes).write(folder, without=NOT_OF_THE_LAB)


ENTRIES_UNSAVED = "args.entries[i:]\n                    self.persist()", "args.entries[i:]"
VOTE_UNRESTORED = "= decode(state)\n", "= decode(state)\n            self.voted_for = None\n"


@pytest.mark.parametrize(
    ("design", "mistake", "rule"),
    [
        pytest.param("entries-with-indices", ENTRIES_UNSAVED, ENTRIES_SAVED, id="entries"),
        pytest.param("checked-requests", ENTRIES_UNSAVED, ENTRIES_SAVED, id="entries, by a vote"),
        pytest.param("habits-from-go", VOTE_UNRESTORED, VOTE_SAVED, id="vote"),
    ],
)
def test_unsaved_state_is_named_in_spite_of_a_habit(tmp_path, design, mistake, rule):
    error, _ = outcome(with_mistake(tmp_path, design, mistake), "test_persist_basic")
    assert Verdict.of(error).breaks(rule), error


def test_real_crashes_catch_unsaved_entries_where_the_probe_cannot_judge(tmp_path):
    refuses_made_up_votes = "and up_to_date:", "and up_to_date and args.term < self.log[-1].term + 50:"
    solution = with_mistake(tmp_path, "checked-requests", ENTRIES_UNSAVED, refuses_made_up_votes)
    error, warnings = outcome(solution, "test_persist_basic")
    assert isinstance(error, AssertionError)
    assert "probe" not in Verdict.of(error).facts
    assert "could not check whether entries are saved" in warnings


@pytest.mark.parametrize("mutant", ["vote-not-saved", "append-not-saved"])
def test_a_report_shows_the_request_that_the_judge_made_up(run_pytest, tmp_path, mutant):
    test = f"{ROOT}/tests/labs/test_2c_persistence.py::test_persist_basic"
    # With --shrink, the run is not repeated without risks, so the report is that of the probe.
    options = "--seed=1", "-v", "--shrink", "--shrink-budget=1runs"
    result = run_pytest(*options, f"--solution={plant_mutant(mutant, tmp_path / 'solution')}", tests=test)
    [line] = [line for line in result.outlines if line.startswith("probe: ")]
    golden(line)
