"""A student can calculate the uploaded grade from the report, and learns nothing about the results of hidden tests."""

from __future__ import annotations

import datetime
import random
import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from decimal import ROUND_HALF_UP, Decimal
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

import msgspec
import pytest

from labrpc.base.code_rules import STARTS
from tester.course.grading.allowances import Allowance
from tester.course.grading.scores import PartScore, Scale, SubmissionScore, score_submission
from tester.course.settings.point_rules import LateRule
from tester.instructor.results.results_json import submission_json
from tester.instructor.results.student_page import student_page
from tester.judge.old_verdicts import read_old_verdict
from tests.harness.pages import HOSTILE
from tests.harness.tester.course.made_up import FAILED, a_rule, outcomes, submission
from tests.harness.tester.instructor.results.made_up_scores import (
    Row,
    Runs,
    a_part,
    a_part_without_work,
    headline_of,
    report_of,
    rows_under,
)
from tests.harness.verdicts import golden

DEADLINE = datetime.datetime(2025, 5, 3, 23, 59, tzinfo=ZoneInfo("Europe/Berlin"))
WITH_HIDDEN = [Runs(".", 59), Runs(".", 5, "hidden")]
SEEDS = range(300)


def steps_of(score: SubmissionScore) -> list[Row]:
    return rows_under("Your grade", report_of(score))[1:]


def as_text(rows: Sequence[Row]) -> str:
    return "\n".join(f"{row.title} | {row.cells[0]} | {row.remark}".rstrip(" |") for row in rows)


# ---------------------------------------------------------------------- random scores


def random_score(seed: int, hidden_seed: int = 0) -> SubmissionScore:
    """`hidden_seed` decides the results of the hidden tests, and `seed` decides everything else."""
    chance, hidden_chance = random.Random(seed), random.Random(f"{seed} {hidden_seed}")
    names = ["2A", "2B", "2C"][: chance.randint(1, 3)]
    parts = tuple(random_part(name, chance, hidden_chance) for name in names)
    groups = chance.choice([[names], [[name] for name in names], [names[:2]]])
    scales = [
        Scale(tuple(group), chance.choice([None, Decimal(7), Decimal(100)]), chance.random() < 0.5) for group in groups
    ]
    return SubmissionScore(parts, scales=tuple(scales))


def random_part(name: str, chance: random.Random, hidden_chance: random.Random) -> PartScore:
    tests = []
    for _ in range(chance.randint(1, 3)):
        is_hidden = chance.random() < 0.2
        results = "".join((hidden_chance if is_hidden else chance).choices("..F", k=3))
        tests.append(Runs(results, chance.choice([1, 3.33, 10, 25]), "hidden" if is_hidden else "visible"))
    allowed = Allowance(
        extension=chance.choice([0, 0, 0.5, 2]),
        slip_days=chance.choice([0, 0, 1]),
        points=chance.choice([None, None, None, Decimal(0), Decimal("12.5")]),
        adjustment=Decimal(chance.choice(["0", "0", "-30", "-1.25", "20"])),
    )
    if chance.random() < 0.15:
        return a_part_without_work(name, tests, allowed=allowed)
    late = LateRule(chance.choice([0, 10, 12.345, 40]), chance.choice([100, 25]), chance.choice([0, 2]))
    return a_part(name, tests, days_late=chance.choice([0, 0.05, 1, 2.04, 4.5]), late=late, allowed=allowed)


def number(text: str) -> Decimal:
    return Decimal(text.split()[0].replace("−", "-"))


def in_hundredths(points: Decimal) -> Decimal:
    return points.quantize(Decimal("0.01"), ROUND_HALF_UP)


def percent_by_the_rule(remark: str) -> Decimal:
    """Applies the late rule as the remark states it, and checks the percentage that the remark arrives at."""
    conclusion = re.search(r"So (\d+) started days?(?:, less (\d+) slip days?,)? costs? ([\d.]+) %", remark)
    if conclusion is None:
        return Decimal(0)
    rule = re.search(r"day costs ([\d.]+) % of the tests' points(?:, up to ([\d.]+) %)?", remark)
    assert rule is not None
    days = int(conclusion[1]) - int(conclusion[2] or 0)
    percent = min(days * Decimal(rule[1]), Decimal(rule[2] or 100))
    assert percent == Decimal(conclusion[3])
    return percent


class Student:
    """Calculates a grade from the rows of a report, and checks each figure that it shows.

    `hidden_points` maps each part to what its hidden tests have earned, which is all that the report may leave out.
    """

    def __init__(self, rows: Sequence[Row], hidden_points: dict[str, Decimal]) -> None:
        self.hidden_points = hidden_points
        self.totals: dict[str, Decimal] = {}
        self.worth: dict[str, Decimal] = {}
        self.grades: dict[tuple[str, ...], Decimal] = {}
        self.part = ""
        for row in rows:
            self.read(row)

    def read(self, row: Row) -> None:
        figure, _, most = row.cells[0].partition(" of ")
        if row.title[0].isdigit():
            self.part = row.title.split()[0]
            self.totals[self.part] = number(figure)
            self.worth[self.part] = number(most)
        elif row.title == "Hidden tests":
            self.totals[self.part] += self.hidden_points[self.part]
            self.worth[self.part] += number(most)
        elif row.title.startswith("Total"):
            parts = list(self.totals) if row.title == "Total" else [self.part]
            self.check(figure, sum(self.totals[part] for part in parts))
            self.check(most, sum(self.worth[part] for part in parts))
        elif row.title.startswith("Grade for "):
            self.read_grade(tuple(row.title.removeprefix("Grade for ").split(", ")), figure, number(most), row.remark)
        else:
            self.totals[self.part] += self.change(row, figure)

    def change(self, row: Row, figure: str) -> Decimal:
        so_far = self.totals[self.part]
        if row.title.startswith("Points set"):
            return number(figure) - so_far
        if row.title.startswith("Adjustment"):
            return number(figure)
        if row.title == "Late deduction":
            percent = percent_by_the_rule(row.remark)
            change = -in_hundredths(so_far * percent / 100)
            self.check(figure, -percent if figure.endswith("%") else change)
            return change
        assert "never below 0" in row.title
        change = max(Decimal(0), -so_far)
        self.check(figure, change)
        return change

    def read_grade(self, parts: tuple[str, ...], figure: str, most: Decimal, remark: str) -> None:
        grade = in_hundredths(sum(self.totals[part] for part in parts) * most / sum(self.worth[part] for part in parts))
        if "maximum" in remark or "at most" in remark:
            grade = min(grade, most)
        self.check(figure, grade)
        self.grades[parts] = grade

    def check(self, figure: str, expected: object) -> None:
        assert figure == "?" or number(figure) == expected


@pytest.mark.slow
def test_the_figures_of_a_report_add_up_to_the_uploaded_grade() -> None:
    titles = set()
    for seed in SEEDS:
        score = random_score(seed)
        hidden_points = {
            part.part: sum(test.points for test in part.tests if test.rule.visibility == "hidden")
            for part in score.parts
        }
        rows = steps_of(score)

        student = Student(rows, hidden_points)

        assert student.totals == {part.part: part.total for part in score.parts}, seed
        for grade in score.grades:
            unscaled = sum(student.totals[part] for part in grade.scale.parts)
            assert student.grades.get(grade.scale.parts, unscaled) == grade.value, seed
        if not any(row.title == "Hidden tests" for row in rows):
            assert not any("?" in row.cells[0] for row in rows), seed
        titles |= {row.title.split()[0] for row in rows}
    assert titles >= {"Hidden", "Late", "Points", "Adjustment", "A", "Total", "Grade"}, "every step has occurred"


@pytest.mark.slow
def test_the_results_of_hidden_tests_change_nothing_that_a_student_sees() -> None:
    changed_totals = 0
    for seed in SEEDS:
        one, other = random_score(seed, hidden_seed=1), random_score(seed, hidden_seed=2)
        assert report_of(one) == report_of(other), seed
        assert submission_json(one)["output"] == submission_json(other)["output"], seed
        changed_totals += one.total != other.total
    assert changed_totals > 30


@pytest.mark.slow
def test_the_headline_is_the_total_or_else_says_that_it_counts_tests() -> None:
    for seed in SEEDS:
        score = random_score(seed)
        for headline in (headline_of(report_of(score)), submission_json(score)["output"].splitlines()[0]):
            if headline == "results hidden":
                continue
            points, most = map(number, headline.split(" of "))
            if headline.endswith(" points"):
                assert (points, most) == (score.total, score.of), seed
            else:
                assert points <= most < score.of, seed


def assert_losses_add_up(score: SubmissionScore) -> list[Row]:
    page = report_of(score)
    points, most = map(number, headline_of(page).split(" of "))
    rows = rows_under("Where points were lost", page)[1:]
    causes = [row for row in rows if row.title != "sum"]
    if rows or points < most:
        assert sum(number(row.cells[0]) for row in causes) == number(rows[-1].cells[0]) == most - points
    return causes


@pytest.mark.slow
def test_every_lost_point_has_a_cause() -> None:
    for seed in SEEDS:
        score = random_score(seed)
        if headline_of(report_of(score)) != "results hidden":
            assert_losses_add_up(score)


# ---------------------------------------------------------------------- examples


def test_a_syntax_error_costs_the_points_of_the_tests_that_it_kept_from_running() -> None:
    work = submission("ann")
    rules = [replace(a_rule("2A", f"test_{place}", runs=2), all_runs=False) for place in range(5)]
    error = STARTS.broken("SyntaxError at raft/raft.py:3", is_import_error=True)
    runs = [run for rule in rules[:3] for run in outcomes(work.digest, rule, [FAILED], error)]
    score = score_submission(work, rules, [msgspec.structs.replace(run, virtual_s=0.0) for run in runs])

    [cause] = assert_losses_add_up(score)

    assert [test.counted for test in score.tests] == [1, 1, 1, 0, 0]
    assert (cause.remark, cause.cells) == ("SyntaxError at raft/raft.py:3", ["50"])


def test_points_that_no_known_rule_has_cost_have_a_cause_too() -> None:
    work, rule = submission("ann"), a_rule("2C", "test_old", runs=1)
    old_runs = outcomes(work.digest, rule, [FAILED], read_old_verdict("something went wrong"))
    parts = (a_part("2A", [Runs("?")]), a_part_without_work("2B", [Runs(".")]))
    score = SubmissionScore((*parts, *score_submission(work, [rule], old_runs).parts))
    golden(as_text([*assert_losses_add_up(score), *assert_losses_add_up(score.settled())]))


def test_work_that_is_on_time_takes_one_row_and_the_total() -> None:
    submitted_at = datetime.datetime(2025, 5, 3, 12, tzinfo=datetime.UTC)
    part = a_part("2A", [Runs(".")], deadline=DEADLINE, submitted_at=submitted_at, time_source="2A/late.csv")
    golden(as_text(steps_of(SubmissionScore((part,), scales=(Scale(("2A",), is_capped=True),)))))


def with_every_step(text: str = "sick") -> SubmissionScore:
    late = a_part(
        "2A",
        [Runs("..F.", 50)],
        days_late=4.500347,
        late=LateRule(15, 40, 2),
        allowed=Allowance(1, 1, None, Decimal(2), (text,)),
        deadline=DEADLINE,
        submitted_at=DEADLINE + datetime.timedelta(days=4.5, seconds=30),
        time_source=text,
        team=text,
    )
    by_hand = a_part("2B", [Runs("F")], allowed=Allowance(points=Decimal(4), adjustment=Decimal(-5), reasons=(text,)))
    hidden = a_part("2C", WITH_HIDDEN, days_late=2, time_source="2C/late.csv")
    scales = Scale(("2A", "2B"), Decimal(10)), Scale(("2C",), Decimal(10))
    return SubmissionScore((late, by_hand, hidden), slip_days_left=0, scales=scales)


def test_each_step_is_explained() -> None:
    golden(as_text(steps_of(with_every_step())))
    golden(submission_json(with_every_step())["output"])


@pytest.mark.parametrize(
    "fields",
    [{"late": LateRule(10, grace_hours=2)}, {"allowed": Allowance(extension=1)}, {"late": LateRule()}],
    ids=["grace", "extension", "no rule"],
)
def test_late_work_that_costs_nothing_says_why(fields: dict[str, Any]) -> None:
    golden(as_text(steps_of(SubmissionScore((a_part("2A", [Runs(".")], days_late=0.05, **fields),)))))


def test_a_pending_total_is_not_promised_without_the_hidden_tests() -> None:
    shown, hidden = (
        SubmissionScore((a_part("2A", [Runs("?"), Runs(".", 5, visibility)]),)) for visibility in ("visible", "hidden")
    )
    assert "the total will be 5 to 15" in report_of(shown)
    assert "the total will be" not in report_of(hidden) + submission_json(hidden)["output"]


def test_a_report_on_some_parts_of_a_scale_has_no_grade() -> None:
    parts = a_part("2A", [Runs(".")]), a_part("2B", [Runs("F")])
    whole = SubmissionScore(parts, scales=(Scale(("2A", "2B"), Decimal(7)),))
    assert "3.5 of 7" in [row.cells[0] for row in steps_of(whole)]
    assert " of 7" not in report_of(replace(whole, parts=parts[:1]))


def test_refused_work_is_not_shown_as_0() -> None:
    parts = a_part("2A", [Runs(".")]), a_part_without_work("2B", [Runs(".")], why="it was refused")
    rows = steps_of(SubmissionScore(parts, refused="2B: it is empty"))
    assert [row.cells[0] for row in rows] == ["10 of 10", "not graded", "not graded"]


def test_a_commit_from_the_last_hour_of_the_calendar_has_a_report() -> None:
    submitted_at = datetime.datetime.max.replace(tzinfo=datetime.UTC)
    part = a_part("2A", [Runs(".")], deadline=DEADLINE, submitted_at=submitted_at)
    assert "9999-12-31" in report_of(SubmissionScore((part,)))


@pytest.mark.parametrize("text", HOSTILE.values(), ids=HOSTILE.keys())
def test_teams_sources_and_reasons_stay_text(text: str) -> None:
    hostile, harmless = (re.findall(r"<\w+", report_of(with_every_step(each))) for each in (text, "sick"))
    assert hostile == harmless


@pytest.mark.slow
def test_the_steps_fit_on_a_phone(tmp_path: Path, open_in_browser: Callable[..., Any]) -> None:
    (tmp_path / "report.html").write_bytes(student_page(with_every_step("x" * 200), "", {}))
    page = open_in_browser(tmp_path / "report.html")
    page.set_viewport_size({"width": 360, "height": 800})
    assert page.evaluate("document.documentElement.scrollWidth") <= 360
