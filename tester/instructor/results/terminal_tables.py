"""Builds the tables that `tester grade` prints: a table of points, or in a dry run a table of submissions."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from decimal import Decimal

from rich.table import Table
from rich.text import Text

from tester.base.text import some
from tester.course.rules.course_rules import Rules
from tester.course.runs.scores import PartScore, SubmissionScore, shown
from tester.course.submission.given_files import own_files
from tester.course.submission.submission import Refusal
from tester.instructor.intake.one_for_each_student import Taken
from tester.instructor.lists.safe_text import plain
from tester.instructor.results.results_json import days_sentence, signed
from tester.instructor.results.similar_failures import kinds
from tester.instructor.term.facts import Facts
from tester.instructor.term.points import Points

__all__ = ["points_table", "submissions_table"]

_MOST_NAMES = 8


def points_table(rules: Rules, scores: Sequence[SubmissionScore]) -> Table:
    """Returns a table with a row for each submission: its points by part, and the pass counts of its failing tests."""
    extras = _optional_columns(scores)
    table = Table(title=rules.name or None)
    table.add_column("submission", overflow="fold")
    for column in (*(f"{part} of {shown(rules.points_of(part))}" for part in rules.parts), "late", *extras, "points"):
        table.add_column(column, justify="right")
    table.add_column("tests that fail", overflow="fold")
    for place, score in enumerate(scores):
        points = [shown(part.points) if part.is_graded else "" for part in score.parts]
        more = [cells[place] for cells in extras.values()]
        table.add_row(
            Text(plain(score.original)), *points, signed(-score.deduction), *more, _total(score), Text(_failing(score))
        )
    return table


def _optional_columns(scores: Sequence[SubmissionScore]) -> dict[str, list[str]]:
    """Maps the title of each optional column to its cells. A column appears only if some student has a value in it."""
    columns = {
        "slip days left": ["" if score.slip_days_left is None else str(score.slip_days_left) for score in scores],
        "by hand": [signed(score.by_hand) for score in scores],
    }
    return {title: cells for title, cells in columns.items() if any(cells)}


def _total(score: SubmissionScore) -> str:
    if score.refused:
        return "refused"
    return f"{shown(score.total)} ?" if score.unresolved else shown(score.total)


def _failing(score: SubmissionScore) -> str:
    failing = [test for test in score.tests if test.failed]
    if failing and not any(test.passed for test in score.tests):
        return f"all runs: {kinds(failing[0].failed)[0].verdict}"
    names = [f"{test.rule.test} {len(test.passed)}/{test.counted}" for test in failing]
    more = [f"and {len(names) - _MOST_NAMES} more"] if len(names) > _MOST_NAMES else []
    return ", ".join([*names[:_MOST_NAMES], *more])


def submissions_table(rules: Rules, facts: Facts, points: Points, download: Mapping[str, Taken]) -> Table:
    """Returns the table for a dry run: each student's files for the parts of `rules`, and the late penalty."""
    table = Table(title=rules.name or None)
    for column in ("student", "handed in as", "graded files", "late"):
        table.add_column(column, overflow="fold")
    titles, first = facts.roster.titles(), rules.parts[0]
    mine = {key: own[first] for key, own in facts.counted().items() if first in own and own[first].name in download}
    for title, key in sorted((titles.get(key, work.original), key) for key, work in mine.items()):
        work = mine[key]
        if isinstance(work, Refusal):
            files = Text(f"refused: {work.reason}", "red")
            late = ""
        else:
            files = Text(some(sorted(own_files(work.files)), _MOST_NAMES))
            late = _late_in_parts(points.scores[key], rules.parts)
        table.add_row(Text(plain(title)), Text(plain(download[work.name].handed_in)), files, late)
    return table


def _late_in_parts(score: SubmissionScore, parts: Sequence[str]) -> str:
    """Returns one text if the lateness is the same in all `parts`, and otherwise a line for each part."""
    texts = {part.part: _late(part) for part in score.parts if part.part in parts}
    if len(set(texts.values())) == 1:
        return texts[parts[0]]
    return "\n".join(f"{part}: {text}" for part, text in texts.items())


def _late(part: PartScore) -> str:
    allowed, days = part.allowed, part.submission.days_late
    if allowed.points is not None:
        return f"{shown(allowed.points)} points, set by hand"
    if not days:
        return "on time"
    percent = shown(part.deduction_from(Decimal(100)))
    return f"{days_sentence(days, allowed.extension, allowed.slip_days)}: {percent} % off"
