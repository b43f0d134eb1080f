"""Builds scores without a grading, and reads the tables of the pages that are written from them."""

from __future__ import annotations

import html
import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from tester.course.grading.doubts import Doubt, Question
from tester.course.grading.scores import PartScore, SubmissionScore, score_submission
from tester.course.settings.point_rules import LateRule, TestRule
from tester.course.submission.submission import Submission
from tester.instructor.results.student_page import student_page
from tests.harness.tester.course.made_up import FAILED, HARNESS, PASSED, outcomes, submission

DOUBT = Doubt(Question.TIME, "late.csv has two times for Bo Booth", "delete one of the lines")
TEN_PERCENT = LateRule(percent_per_day=10)

_STATUSES = {".": PASSED, "F": FAILED, "?": HARNESS}


class Runs(NamedTuple):
    """A test and its runs. In `results`, "." passes, "F" fails, and "?" ends in an error of the harness."""

    results: str
    points: float = 10
    visibility: str = "visible"


class Row(NamedTuple):
    title: str
    remark: str
    cells: list[str]


def a_part(part: str, tests: Sequence[Runs], *, name: str = "ann", days_late: float = 0.0, **fields: Any) -> PartScore:
    """Returns the score of a part with work. `fields` are those of `PartScore`."""
    work = replace(submission(f"{name}-{part}", days_late=days_late), name=name)
    rules = _rules(part, tests)
    runs = []
    for rule, test in zip(rules, tests, strict=True):
        runs += outcomes(work.digest, rule, [_STATUSES[result] for result in test.results])
    [scored] = score_submission(work, rules, runs, late=lambda _: TEN_PERCENT).parts
    return replace(scored, **fields)


def a_part_without_work(
    part: str, tests: Sequence[Runs], *, name: str = "ann", why: str = "nothing was submitted", **fields: Any
) -> PartScore:
    [scored] = score_submission(Submission(name, "", {}), _rules(part, tests), (), absent={part: why}).parts
    return replace(scored, **fields)


def _rules(part: str, tests: Sequence[Runs]) -> list[TestRule]:
    return [
        TestRule(part, f"test_{part}_{number}", test.points, len(test.results), "fraction", visibility=test.visibility)
        for number, test in enumerate(tests)
    ]


def report_of(score: SubmissionScore) -> str:
    return student_page(score, "", {}).decode().partition("<main>")[2]


def text_of(markup: str) -> str:
    return " ".join(html.unescape(re.sub(r"<[^>]+>", "", markup.replace("<br>", " "))).split())


def headline_of(page: str) -> str:
    return text_of(page.partition('class="score">')[2].partition("</p>")[0])


def rows_under(heading: str, page: str) -> list[Row]:
    """Returns the rows of the table in the section `heading`, including its header; [] if there is no such section."""
    section = page.partition(f">{heading}</h2>")[2].partition("<h2")[0]
    rows = []
    for row in re.findall(r"<tr.*?</tr>", section):
        first, *cells = re.findall(r"<t[hd]\b[^>]*>(.*?)</t[hd]>", row)
        title, _, remark = first.partition('<p class="soft">')
        rows.append(Row(text_of(title), text_of(remark), [text_of(cell) for cell in cells]))
    return rows
