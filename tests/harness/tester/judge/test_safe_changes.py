"""Solutions that are safe by construction fail no rule of safety, but a real mistake among the changes still does.

`pytest -m weekly` runs most cases of this file. SAFE_CHANGES_SEED selects other pairs of changes, and other runs.
SAFE_CHANGES_DELAYS is the number of cases with a delay, each of which is one run of one graded test.
"""

from __future__ import annotations

import dataclasses
import os
import random

import pytest

from tester.instructor.samples.planted_changes import Replacement
from tester.judge.following import FOLLOWS, KEEPS_ACKNOWLEDGED
from tester.judge.recoverable import RECOVERABLE
from tester.judge.saved_first import ENTRIES_SAVED, VOTE_SAVED
from tests.safe_changes.families import FAMILIES
from tests.safe_changes.family import accusations, verdicts
from tests.safe_changes.of_raft import RAFT

SEED = int(os.environ.get("SAFE_CHANGES_SEED", "1"))
DELAYED_CASES = int(os.environ.get("SAFE_CHANGES_DELAYS", "200"))


def cases_of(family):
    """Yields each change alone, and random pairs of changes. The first few pairs are not left to the weekly run."""
    pairs = family.pairs(100 if family is RAFT else 10, SEED)
    sample = pairs[: 4 if family is RAFT else 1]
    for names in [*((name,) for name in family.changes), *pairs]:
        marks = () if names in sample else pytest.mark.weekly
        yield pytest.param(family, names, id=f"{family.name}:{'+'.join(names)}", marks=marks)


def delayed_cases():
    """Yields a random sample of all families' cases with a delay. The first few are not left to the weekly run."""
    cases = [(family, case) for family in FAMILIES for case in family.delayed_cases(SEED)]
    random.Random(SEED).shuffle(cases)
    for number, (family, case) in enumerate(cases[:DELAYED_CASES]):
        marks = () if number < 4 else pytest.mark.weekly
        yield pytest.param(family, case, id=f"{family.name}:{'+'.join(case.names)}:{case.test}", marks=marks)


CASES = [case for family in FAMILIES for case in cases_of(family)]


@pytest.mark.parametrize("family", FAMILIES, ids=lambda family: family.name)
def test_all_changes_of_a_family_can_be_combined_and_say_why_they_are_safe(family):
    for file, text in family.solution([*family.changes, *family.delays]).changed_files().items():
        compile(text, file, "exec")
    assert [name for name, change in family.changes.items() if len(change.reason.split()) < 4] == []


@pytest.mark.slow
@pytest.mark.parametrize(("family", "names"), CASES)
def test_a_safe_solution_fails_no_rule_of_safety(family, names, tmp_path):
    solution = family.write(names, tmp_path)
    assert accusations(solution, family.tests, SEED, family.changed_hosts(names)) == [], f"see {solution}"


@pytest.mark.slow
@pytest.mark.parametrize(("family", "case"), list(delayed_cases()))
def test_a_delay_breaks_no_rule_of_safety_and_is_blamed_on_no_other_host(family, case, tmp_path):
    solution = family.write(case.names, tmp_path)
    assert accusations(solution, [case.test], case.seed, family.changed_hosts(case.names)) == [], f"see {solution}"


@pytest.mark.slow
def test_a_verdict_of_progress_is_an_accusation_only_if_its_host_is_unchanged(tmp_path):
    solution = RAFT.write(["hangs-with-the-lock-when-deposed"], tmp_path)
    assert accusations(solution, ["test_re_election"], 1, changed_hosts={"server"}) == []
    assert accusations(solution, ["test_re_election"], 1, changed_hosts={"clerk"}) != []


def with_mistakes(*mistakes):
    """Returns the family of Rafts with these (before, after) replacements in its design."""
    replacements = [Replacement("raft/raft.py", *mistake) for mistake in mistakes]
    return dataclasses.replace(RAFT, groundwork=[*RAFT.groundwork, *replacements])


ENTRIES_UNSAVED = "args.entries[i:]\n                    self.persist()", "args.entries[i:]"
VOTE_UNRESTORED = "= decode(state)\n", "= decode(state)\n            self.voted_for = None\n"
TERM_UNRESTORED = "= decode(state)\n", "= decode(state)\n            self.current_term = self.log[-1].term\n"
SAVES_NOTHING = "        more = 0\n", "        return\n"
ALWAYS_CUTS = "if at > self.last_index() or self.term_at(at) != entry.term:", "if True:"


@pytest.mark.slow
@pytest.mark.parametrize(
    "pause", ["deaf-after-a-restart", "answers-with-term-0-after-a-restart", "no-vote-near-a-leader"]
)
def test_a_pause_after_a_restart_does_not_hide_unsaved_entries(pause, tmp_path):
    solution = with_mistakes(ENTRIES_UNSAVED).write([pause], tmp_path)
    [accusation] = accusations(solution, ["test_persist_basic"], 1, changed_hosts={"server"})
    assert ENTRIES_SAVED.name in accusation


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mistakes", "change", "test", "rules"),
    [
        ([VOTE_UNRESTORED], "answers-with-term-0-after-a-restart", "test_persist_basic", [VOTE_SAVED]),
        ([TERM_UNRESTORED], "refusal-has-term-0", "test_persist_storm", [VOTE_SAVED, RECOVERABLE]),
        ([SAVES_NOTHING, ALWAYS_CUTS], "skips-terms", "test_log_storm", [KEEPS_ACKNOWLEDGED]),
        ([], "refuses-a-commit-below-its-own", "test_persist_basic", [FOLLOWS]),
    ],
    ids=["a lost vote", "a lost term", "a cut log without a disk", "refusals without end"],
)
def test_a_real_mistake_is_named_beside_a_safe_change(mistakes, change, test, rules, tmp_path):
    solution = with_mistakes(*mistakes).write([change], tmp_path)
    assert any(verdict.breaks(*rules) for seed in (1, 2, 3) for _, verdict in verdicts(solution, [test], seed))


@pytest.mark.slow
def test_a_server_in_a_newer_term_need_not_follow_the_old_leader(tmp_path):
    solution = RAFT.write(["stale-refusal-echoes-the-term"], tmp_path)
    assert list(verdicts(solution, ["test_rejoin", "test_late_acknowledgements"], 1)) == []
