"""Each sentence of a handout's requirements has a mutant that breaks it, and a test of that part that notices."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import Verdict
from tester.engine.graded import graded_test
from tester.instructor.samples import mutants
from tester.parts import LAB_PARTS
from tests.harness.conftest import ROOT
from tests.harness.docs.requirement_table import Sentence, sentences_in, sentences_of, table_of
from tests.harness.solutions import attempt, plant_mutant

PARTS = [part.name for part in LAB_PARTS]
SEEDS_OF_HARM = (1, 2, 3)


def cases() -> list:
    """Returns a case for each mutant. Only the first of each part is not weekly."""
    found = []
    for part in PARTS:
        row_by_mutant = {row.mutant: row for row in table_of(part) if row.mutant}
        for place, (name, row) in enumerate(row_by_mutant.items()):
            found.append(
                pytest.param(row, id=f"{part}-{name}", marks=pytest.mark.weekly if place else pytest.mark.slow)
            )
    return found


@pytest.mark.parametrize("part", PARTS)
def test_the_table_has_each_sentence(part):
    """If this fails, `python -m tests.harness.docs.requirement_table PART` prints the missing rows."""
    assert [row.text for row in table_of(part)] == sentences_of(part)


@pytest.mark.slow
@pytest.mark.parametrize("part", PARTS)
def test_a_sentence_that_demands_something_has_a_mutant_and_a_test_of_its_own_part(part):
    for row in table_of(part):
        assert bool(row.mutant) == bool(row.test) != bool(row.demands_nothing), row.text
        if row.mutant:
            mutant = mutants.find(ROOT / mutants.FOLDER, row.mutant)
            assert (mutant.part, graded_test(row.test).part, mutant.survives) == (part, part, ""), row.text


@pytest.mark.parametrize("row", cases())
def test_the_mutant_fails_its_test(row: Sentence, tmp_path):
    solution = plant_mutant(row.mutant, tmp_path)
    for seed in SEEDS_OF_HARM if row.is_harmful else (1,):
        error = attempt(row.test, seed, solution=solution)
        assert isinstance(error, AssertionError), f"seed {seed}: {error!r}"
        print(f"seed {seed}: {Verdict.of(error).rule}: {Verdict.of(error).text}")


def test_sentences_end_at_a_full_stop_but_not_inside_a_number_or_a_link():
    handout = (
        "\n## Requirements\n\n1. **Votes.** Wait 2.5 seconds ([why](a.md#b)). `put`\n"
        "   returns (§5.4). <!-- rules: a -->\n2. **More.** Go on.\n\nThe end.\n\n## Hints\n\nNo."
    )
    assert sentences_in(handout) == ["Wait 2.5 seconds (why).", "`put` returns (§5.4).", "Go on.", "The end."]
