"""The measure of reports: which lines a mutant changes, and what a text cites."""

from __future__ import annotations

import pytest

from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tests.tools.matrix.report_figures import ReportFigures, ReportSummary, faulty_lines, figures_of

FILE = "raft/raft.py"
SOURCE = """\
class Raft:
    def vote(self, term):
        if term > self.term:
            self.term = term  # newer
            self.save()
        return Reply(
            self.term,
            True,
        )

    def save(self):
        self.disk = self.term
"""


@pytest.fixture
def changed(tmp_path):
    (tmp_path / "raft").mkdir()
    (tmp_path / FILE).write_text(SOURCE)
    return lambda before, after: ChangedSolution("mutant", tmp_path, "", [Replacement(FILE, before, after)])


@pytest.mark.parametrize(
    ("before", "after", "lines", "functions"),
    [
        pytest.param("term > ", "term >= ", [3], [], id="changed"),
        pytest.param("self.save()", "self.save()\n            self.x = 1", [6], [], id="added"),
        pytest.param("            True,\n", "", [6, 7, 8], [], id="part of a statement"),
        pytest.param("            self.save()\n", "", [], ["Raft.vote"], id="removed"),
        pytest.param("self.disk = self.term", "pass", [12], ["Raft.save"], id="emptied"),
        pytest.param("    self.save()", "self.save()", [5], [], id="indentation"),
        pytest.param("  # newer", "\n            # later", [], [], id="comments"),
    ],
)
def test_the_faulty_lines_are_those_of_the_statements_that_differ(changed, before, after, lines, functions):
    assert faulty_lines(changed(before, after)) == ({f"{FILE}:{it}" for it in lines}, {(FILE, it) for it in functions})


@pytest.mark.parametrize(
    ("text", "cites_change", "cites_removal", "functions"),
    [
        ("raft/raft.py:6  return Reply(self.term, False)", True, True, 1),
        ('File "/home/ann/raft/raft.py", line 8, in vote', True, True, 1),
        ("raft/raft.py:3 and raft/raft.py:4, in Raft.vote", False, True, 1),
        ("Raft.vote calls Raft.save.", False, True, 2),
        ("Raft.save sets Raft.disk", False, False, 1),
        ("kvraft/raft.py:6, raft/raft.py:60, tests/labs/test_2a.py:6", False, False, 0),
    ],
)
def test_a_change_is_cited_by_its_line_and_a_removal_by_its_function(
    changed, text, cites_change, cites_removal, functions
):
    assert figures_of(text, changed("True", "False")) == ReportFigures(cites_change, 1, functions)
    assert figures_of(text, changed("            self.save()\n", "")).cites == cites_removal


@pytest.mark.parametrize(
    ("text", "cites"),
    [
        ("[1] server 0: vote()  raft/raft.py:2\n      6 return Reply(self.term, False)", True),
        ("[1] server 0: vote() answers\n    raft/raft.py:2\n      6 return Reply(self.term, False)", True),
        ("[1] server 0: ask()  kv.py:2\n      3 self.vote()\n        raft/raft.py\n      6   return Reply(", True),
        ("[1] server 0: vote()  raft/raft.py:2\n      3 if term:\n        kv.py\n      6 return Reply(", False),
        ("[1] server 0: vote()  raft/raft.py:2\n      3 if term > \n            6 + self.term:", False),
        ("[1] server 0: vote()  raft/raft.py:2\n      3 if term:\n\nThe logs\n      6 7 8", False),
    ],
    ids=["margin", "wrapped heading", "into its file", "into another file", "wrapped code", "another section"],
)
def test_a_number_in_the_margin_cites_a_line_of_the_file_that_was_named_last(changed, text, cites):
    assert figures_of(text, changed("True", "False")).cites == cites


def test_long_lines_count_as_a_terminal_shows_them(changed):
    assert figures_of(f"{'x' * 100}\n\n{'word ' * 45}", changed("True", "False")).lines == 1 + 1 + 3


def test_a_missing_report_counts_as_one_that_cites_nothing():
    assert ReportSummary.of([ReportFigures(True, 30, 2), None, ReportFigures(False, 40, 4)]) == (3, 1, 35, 3)
