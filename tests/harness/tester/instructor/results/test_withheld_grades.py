"""A part with doubts has no grade in any result file, and only the instructor's files have the evidence."""

from __future__ import annotations

import csv
import io
import json
from dataclasses import replace
from decimal import Decimal

import openpyxl
import pytest

from tester.course.grading.allowances import Allowance
from tester.course.grading.doubts import Doubt, Question
from tester.course.grading.scores import Scale, SubmissionScore
from tester.instructor.results.class_page import class_page
from tester.instructor.results.class_table import class_csv, class_json, class_workbook
from tester.instructor.results.results_json import submission_json
from tester.instructor.results.terminal_tables import points_table
from tests.harness.tester.course.made_up import a_course
from tests.harness.tester.instructor.results.made_up_scores import (
    DOUBT,
    Runs,
    a_part,
    a_part_without_work,
    headline_of,
    report_of,
    rows_under,
)
from tests.harness.verdicts import golden

TESTS = [Runs(".", 50)]
SCALES = Scale(("2A",), Decimal(10)), Scale(("2B",), Decimal(10))


def ann(*doubts: Doubt) -> SubmissionScore:
    """Without doubts, Ann has 50 points in 2A and 50 - 15 + 2 = 37 in 2B, which are entered as 7.4."""
    late = a_part("2B", TESTS, days_late=3, allowed=Allowance(adjustment=Decimal(2)), doubts=doubts)
    return SubmissionScore((a_part("2A", TESTS), late), slip_days_left=1, scales=SCALES)


BO = SubmissionScore((a_part("2A", [Runs("F", 50)], name="bo"), a_part("2B", TESTS, name="bo")))
CY = SubmissionScore(
    (a_part_without_work("2A", TESTS, name="cy"), a_part_without_work("2B", TESTS, name="cy", doubts=(DOUBT,)))
)
RULES = [test.rule for test in BO.tests]


def row_of(score: SubmissionScore) -> dict[str, str]:
    [row] = csv.DictReader(io.StringIO(class_csv([score], [], RULES).decode("utf-8-sig")))
    return row


def test_the_table_has_the_doubt_instead_of_the_figures() -> None:
    figures = ("total", "total at least", "total at most", "days late", "late deduction")
    optional = ("by hand", "slip days left", "2B grade of 10")

    settled, withheld = row_of(ann()), row_of(ann(DOUBT))

    assert all(settled[column] for column in (*figures, *optional))
    assert not any(withheld.get(column) for column in (*figures, *optional))
    assert (withheld["status"], withheld["2A grade of 10"]) == ("withheld", "10")
    assert (settled["withheld"], withheld["withheld"]) == ("", f"2B: {DOUBT.evidence}; {DOUBT.remedy}")


def test_only_a_refusal_takes_precedence_over_a_doubt() -> None:
    pending = replace(ann(DOUBT), parts=(a_part("2A", [Runs("?", 50)]), ann(DOUBT).parts[1]))
    assert row_of(pending)["status"] == "withheld"
    assert row_of(replace(pending, refused="2A: it is empty"))["status"] == "refused"


@pytest.mark.slow
def test_a_long_doubt_keeps_its_remedy_and_is_no_formula() -> None:
    score = ann(Doubt(Question.WHO, "a,=1+1 " * 200, "rename the file"))
    head, row = openpyxl.load_workbook(io.BytesIO(class_workbook([score], [], RULES))).active.values
    in_csv = row_of(score)["withheld"]
    assert row[head.index("withheld")].endswith("rename the file")
    assert in_csv.endswith("rename the file")
    assert ",=" not in in_csv


def test_class_json_lists_the_doubts() -> None:
    doubt = {"part": "2B", "question": "time", "evidence": DOUBT.evidence, "remedy": DOUBT.remedy}
    assert class_json([ann(DOUBT), BO], [], "", RULES)["withheld"] == {"ann": [doubt]}
    assert class_json([BO], [], "", RULES)["withheld"] == {}


def test_results_json_has_no_score() -> None:
    settled, withheld = submission_json(ann()), submission_json(ann(DOUBT))
    assert settled.keys() - withheld.keys() == {"score"}
    assert withheld["extra_data"]["raftlab"].keys() == {"original", "digests", "of", "earned", "final", "unresolved"}
    assert withheld["extra_data"]["raftlab"]["final"] is False
    golden(withheld["output"])


def test_the_terminal_says_withheld() -> None:
    table = points_table(a_course(RULES), [ann(), ann(DOUBT)])
    cells = {column.header: list(column.cells) for column in table.columns}
    assert [cells[title] for title in ("late", "by hand", "points")] == [["-15", ""], ["+2", ""], ["87", "withheld"]]


def test_the_report_has_the_points_of_the_tests_and_the_grades_of_other_parts() -> None:
    page = report_of(ann(DOUBT))
    figures = [row.cells[0] for row in rows_under("Your grade", page)[1:]]
    assert headline_of(page) == "grade withheld"
    assert figures == ["50 of 50", "50 of 50", "withheld", "withheld", "10 of 10"]


@pytest.mark.parametrize("score", [ann(DOUBT), CY], ids=["with work", "without work"])
def test_a_student_sees_neither_evidence_nor_remedy(score: SubmissionScore) -> None:
    for text in (report_of(score), json.dumps(submission_json(score))):
        assert "withheld" in text
        assert DOUBT.evidence not in text
        assert DOUBT.remedy not in text


def test_work_that_the_download_lacks_is_not_called_missing() -> None:
    assert CY.notes == ("no points for 2A: nothing was submitted",)
    assert [row.cells[0] for row in rows_under("Your grade", report_of(CY))[1:]] == ["0 of 50", "withheld", "withheld"]


def test_the_class_page_begins_with_the_doubts_and_leaves_withheld_totals_out() -> None:
    page = class_page([ann(DOUBT), BO, CY], [], "").decode()

    doubts = rows_under("Withheld grades", page)[1:]
    ann_row = rows_under("Submissions", page)[1]

    assert page.partition("<h2 ")[2].startswith('id="withheld"')
    assert [(row.title, *row.cells) for row in doubts] == [
        (name, "2B", DOUBT.evidence, DOUBT.remedy) for name in ("ann", "cy")
    ]
    assert ann_row.cells == ["withheld", "50", "50", "", "10", ""]
    assert "<dt>submissions graded</dt><dd>2</dd></div><div><dt>withheld</dt><dd>2</dd>" in page
    assert "<dt>late</dt><dd>0</dd>" in page
    assert "<dd>50 of 100</dd>" in page
    assert "Part 2A: 2 students" in page
    assert "Part 2B: 1 student<" in page
