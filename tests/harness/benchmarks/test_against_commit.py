"""The benchmark that compares graded tests with those of a commit."""

from __future__ import annotations

import pytest

from benchmarks.against_commit import ROOT, Timed, print_comparison, timed_tests


@pytest.mark.slow
def test_each_chosen_test_has_its_time_and_journal():
    [(name, timed)] = timed_tests(ROOT, ["-k", "test_initial_election", "--seed=1"]).items()
    assert name == "test_initial_election"
    assert timed.cpu_s > 0
    assert timed.journal_hash


def test_sums_leave_out_tests_that_one_tree_lacks_and_then_those_that_changed(capsys):
    old = {"same": Timed(2, "a"), "changed": Timed(2, "b"), "gone": Timed(9, "c")}
    new = {"same": Timed(1, "a"), "changed": Timed(5, "d"), "added": Timed(9, "e")}
    print_comparison(old, new)
    assert [float(row.split()[4]) for row in capsys.readouterr().out.splitlines()] == [0.5, 2.5, 1.5, 0.5]
