"""Solutions that are safe by construction fail no rule of safety, but a real mistake among the changes still does.

`pytest -m weekly` runs most cases of this file. SAFE_CHANGES_SEED selects other pairs of changes, and other runs.
"""

from __future__ import annotations

import dataclasses
import os

import pytest

from tester.instructor.samples.planted_changes import Replacement
from tester.judge.following import FOLLOWS, KEEPS_ACKNOWLEDGED
from tester.judge.recoverable import RECOVERABLE
from tester.judge.saved_first import ENTRIES_SAVED, VOTE_SAVED
from tests.safe_changes.families import FAMILIES
from tests.safe_changes.family import accusations, verdicts
from tests.safe_changes.of_raft import RAFT

SEED = int(os.environ.get("SAFE_CHANGES_SEED", "1"))


def cases_of(family):
    """Yields each change alone, and random pairs of changes. The first few pairs are not left to the weekly run."""
    pairs = family.pairs(100 if family is RAFT else 10, SEED)
    sample = pairs[: 4 if family is RAFT else 1]
    for names in [*((name,) for name in family.changes), *pairs]:
        marks = () if names in sample else pytest.mark.weekly
        yield pytest.param(family, names, id=f"{family.name}:{'+'.join(names)}", marks=marks)


CASES = [case for family in FAMILIES for case in cases_of(family)]


@pytest.mark.parametrize("family", FAMILIES, ids=lambda family: family.name)
def test_all_changes_of_a_family_can_be_combined_and_say_why_they_are_safe(family):
    for file, text in family.solution(list(family.changes)).changed_files().items():
        compile(text, file, "exec")
    assert [name for name, change in family.changes.items() if len(change.reason.split()) < 4] == []


@pytest.mark.slow
@pytest.mark.parametrize(("family", "names"), CASES)
def test_a_safe_solution_fails_no_rule_of_safety(family, names, tmp_path):
    assert accusations(family.write(names, tmp_path), family.tests, SEED) == [], f"the solution is in {tmp_path}"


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
    [accusation] = accusations(with_mistakes(ENTRIES_UNSAVED).write([pause], tmp_path), ["test_persist_basic"], seed=1)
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
