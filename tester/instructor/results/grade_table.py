"""Builds the table in a student's report that leads from the points of the tests to the uploaded grade.

    tests' points - late deduction, or points set by hand --+ adjustment--> at least 0 --scale, cap--> grade

A step that changes nothing has no row, so a part that was submitted on time takes one row. Where the student may not
see a figure, the row has a question mark or the rule.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from tester.base.pages.markup import Markup, join, tag
from tester.course.settings.rounding import shown
from tester.instructor.results.html_elements import badge, difference, out_of
from tester.instructor.results.late_explanation import late_steps, submission_facts
from tester.instructor.results.score_sentences import percentage, scale_sentence
from tester.instructor.results.shown_score import ShownPart, ShownScore
from tester.instructor.spreadsheets.safe_text import plain
from tester.parts import PARTS

_UNKNOWN = "?"
_WITHHELD = badge("withheld", "doubt")
_NOT_GRADED = badge("not graded", "none")


def grade_table(seen: ShownScore) -> Markup:
    caption = "From the points of the tests to your grade."
    if (left := seen.score.certain_slip_days_left) is not None:
        caption += f" Slip days left: {left}."
    head = tag("tr", tag("th", "step", scope="col"), tag("th", "points", scope="col", class_="number"))
    has_several_parts = len(seen.parts) > 1
    parts = [tag("tbody", *_part_rows(part, with_total=has_several_parts)) for part in seen.parts]
    foot = tag("tfoot", _row("Total", _total(seen), kind="sum"), *_gradebook_rows(seen))
    return tag("table", tag("caption", caption), tag("thead", head), *parts, foot, class_="grade")


def _row(step: str, figure: str, remarks: Sequence[str] = (), *, kind: str | None = None) -> Markup:
    """Each of `remarks` begins a new line below `step`."""
    heading = [step, tag("p", join(remarks, tag("br")), class_="soft")] if remarks else [step]
    return tag("tr", tag("th", *heading, scope="row"), tag("td", figure, class_="number"), class_=kind)


def _part_rows(part: ShownPart, *, with_total: bool) -> list[Markup]:
    rows = [_tests_row(part)]
    if part.has_hidden_tests:
        remark = "They count like the other tests, but this report does not show their results."
        rows.append(_row("Hidden tests", out_of(_UNKNOWN, part.hidden_worth), [remark]))
    total_title = f"Total of {part.score.part}"
    if part.is_open:
        return rows
    if part.score.doubts:  # any of the further steps may be what is in doubt
        return [*rows, _row(total_title, _WITHHELD, kind="sum")] if with_total else rows
    rows += [*_late_row(part), *_rows_by_hand(part)]
    if with_total and len(rows) > 1:
        total = shown(part.score.total) if part.has_total else _UNKNOWN
        rows.append(_row(total_title, out_of(total, part.score.of), kind="sum"))
    return rows


def _tests_row(part: ShownPart) -> Markup:
    score = part.score
    title = f"{score.part} {PARTS.get(score.part, '')}".rstrip()
    if part.is_open and score.doubts:
        return _row(title, _WITHHELD, kind="part")
    remarks = submission_facts(score) if score.has_work and not score.doubts else []
    remarks += [f"No test has run: {plain(why)}." for why in dict.fromkeys(test.absent for test in part.tests) if why]
    if part.is_open:
        return _row(title, _NOT_GRADED, remarks, kind="part")
    which = "tests that are shown" if part.has_hidden_tests else "tests"
    figure = _maybe_pending(out_of(shown(part.points), part.of), is_pending=bool(part.pending))
    return _row(f"{title}: {which}", figure, remarks, kind="part")


def _late_row(part: ShownPart) -> Iterator[Markup]:
    score = part.score
    if not score.submission.days_late or score.allowed.points is not None:
        return
    if part.has_total:
        figure = difference(-score.deduction)
    else:  # the deduction in points would give away what the hidden tests have earned
        figure = f"\N{MINUS SIGN}{percentage(score.late_percent)}" if score.late_percent else "0"
    explanation = " ".join(late_steps(score)).replace(" %", "\N{NO-BREAK SPACE}%")
    yield _row("Late deduction", figure, [explanation])


def _rows_by_hand(part: ShownPart) -> Iterator[Markup]:
    allowed = part.score.allowed
    reasons = [f"Reason: {'; '.join(allowed.reasons)}"] if allowed.reasons else []
    if allowed.points is not None:
        remarks = ["These points replace the tests' points, and have no late deduction."]
        if not allowed.adjustment:  # otherwise the next row has the reasons for both
            remarks += reasons
        yield _row("Points set by your instructor", out_of(shown(allowed.points), part.score.of), remarks)
    if allowed.adjustment:
        yield _row("Adjustment by your instructor", difference(allowed.adjustment), reasons)
    floor = "A part's total is never below 0"
    if not part.has_total:
        if allowed.adjustment < 0:
            yield _row(floor, _UNKNOWN)
    elif part.score.raised_to_zero:
        yield _row(floor, difference(part.score.raised_to_zero))


def _total(seen: ShownScore) -> Markup:
    score = seen.score
    if score.refused:
        return _NOT_GRADED
    if score.is_withheld:
        return _WITHHELD
    total = shown(score.total) if seen.has_total else _UNKNOWN
    return _maybe_pending(out_of(total, score.of), is_pending=bool(seen.pending))


def _gradebook_rows(seen: ShownScore) -> Iterator[Markup]:
    for entry in seen.grades():
        sentence = scale_sentence(entry)
        is_a_new_sum = 1 < len(entry.scale.parts) < len(seen.parts)
        if sentence or is_a_new_sum:
            grade = _UNKNOWN if entry.grade is None else shown(entry.grade.value)
            figure = out_of(grade, entry.scale.most(entry.of))
            remarks = [f"{sentence}."] if sentence else []
            yield _row(f"Grade for {', '.join(entry.scale.parts)}", figure, remarks, kind="sum")


def _maybe_pending(figure: Markup, *, is_pending: bool) -> Markup:
    return join([figure, tag("br"), badge("pending", "doubt")]) if is_pending else figure
