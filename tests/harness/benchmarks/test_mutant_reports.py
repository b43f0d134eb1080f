"""The figures that `benchmarks.mutant_reports` gives for reports and for trials."""

import pytest

from benchmarks.mutant_reports import Measured, comparison, measure
from tester.instructor.samples import mutants
from tests.harness.conftest import ROOT
from tests.harness.verdicts import golden
from tests.tools.matrix.report_figures import faulty_lines


@pytest.mark.parametrize(("number", "citation"), [(1, "first call"), (2, "cited"), (None, "MISSED")])
def test_a_citation_counts_as_first_only_in_call_1(number, citation):
    mutant = mutants.load(ROOT / mutants.FOLDER / "stale-told-as-conflict.toml")
    file, faulty_line = min(faulty_lines(mutant.solution(ROOT)).changed).split(":")
    calls = [f"[{call}] server 0: f()  {file}:1\n  {faulty_line if call == number else 2} pass\n" for call in (1, 2)]

    assert measure(mutant, "\n".join(["the verdict\n", *calls, "rule\n"])).citation == citation


def test_a_comparison_lists_the_changed_citations_and_counts_only_the_mutants_of_both_measurements():
    missed, first = Measured("2A", False, False, 50), Measured("2A", True, True, 40)
    cited = Measured("3A", True, False, 90)
    before = {"won": missed, "kept": cited, "passes now": first}
    now = {"won": first, "kept": cited, "new": missed}

    golden(comparison(before, now))
