"""Writes the page for the class: its common mistakes, each student's points, then problems and statistics."""

from __future__ import annotations

import functools
import statistics
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import NamedTuple

from tester.base.pages.markup import Markup, join, tag
from tester.course.grading.doubts import Doubt
from tester.course.grading.one_test_score import TestScore, percent
from tester.course.grading.scores import PartScore, SubmissionScore, sum_of
from tester.course.settings.rounding import shown
from tester.course.submission.submission import Refusal
from tester.instructor.results.class_mistakes import FailedRun, Mistake, assignments, mistakes
from tester.instructor.results.class_table import grade_cells
from tester.instructor.results.handout_requirements import requirements_for
from tester.instructor.results.html_elements import Column, anchor, badge, code, difference, link, render, table
from tester.instructor.results.results_json import why_no_points
from tester.instructor.results.score_distribution import distribution_section, median_card
from tester.instructor.results.score_sentences import exception_sentences
from tester.instructor.results.shown_score import ShownScore
from tester.instructor.results.similar_failures import kinds, verdict_of
from tester.instructor.results.similar_section import similar_section
from tester.instructor.results.student_page import failure_folder
from tester.instructor.results.svg_charts import bar
from tester.instructor.results.unrun_work import unrun_causes
from tester.instructor.similar.similar_code import FlaggedPairs
from tester.instructor.spreadsheets.safe_text import plain
from tester.parts import PARTS

REPORT = "report.html"
"""The file name of a student's page. The file is in the folder submissions/<name>."""

_HARDEST = 8
_MOST_MISTAKES = 15
_MOST_NAMES = 8
_MOST_TESTS = 3
_NO_PAIRS = FlaggedPairs({})

_EXAMPLE_FILES = {"timeline.html": "report and timeline", "report.txt": "as text"}

_Paths = Mapping[str, Collection[str]]

_RATE_COLUMNS = (Column("runs that pass"), Column("", "number"))
"""The columns for the two cells that `_rate` returns: a bar and a percentage."""


class _Section(NamedTuple):
    heading: str
    anchor: str
    content: list[Markup]


def class_page(
    everybody: Sequence[SubmissionScore],
    refusals: Sequence[Refusal],
    course: str,
    missing: Mapping[str, Sequence[str]] = MappingProxyType({}),
    similar: FlaggedPairs = _NO_PAIRS,
    paths: _Paths = MappingProxyType({}),
) -> bytes:
    """Returns the class's page as HTML.

    Args:
        everybody: the scores of all students, sorted by name. If Canvas's test student is among them, the page lists
            that student but leaves them out of the statistics.
        course: the course's name.
        missing: maps a student's name to the parts for which the student handed in nothing.
        similar: the pairs whose code is flagged as similar.
        paths: maps the name of each student's folder in submissions/ to the paths of the files in it.
    """
    scores = [score for score in everybody if not score.is_trial]
    all_sections = [
        _Section("Withheld grades", "withheld", _withheld(everybody)),
        _Section("Common mistakes", "mistakes", _mistakes(scores, paths)),
        _Section("Submissions", "submissions", _students(everybody, refusals)),
        _Section("Never ran", "unrun", _unrun(everybody)),
        _Section("Scores", "scores", distribution_section(scores)),
        _Section("Parts", "parts", _parts(scores)),
        _Section("Hardest tests", "hardest", _hardest(scores)),
        _Section("Unresolved", "unresolved", _unresolved(everybody)),
        _Section("Refused", "refused", _refused(everybody, refusals)),
        _Section("No submission", "missing", _missing(missing)),
        _Section("Drafts", "drafts", _drafts(everybody)),
        _Section("Similar code", "similar", similar_section(similar)),
        _Section("Flaky", "flaky", _flaky(scores)),
        _Section("All tests", "tests", _tests(scores)),
    ]
    sections = [section for section in all_sections if section.content]
    title = f"{course}: results" if course else "Results of the class"
    links = [tag("a", section.heading, href=f"#{section.anchor}") for section in sections]
    body = [
        tag("a", "skip to the submissions", href="#submissions", class_="skip"),
        tag("h1", title),
        _cards(scores, refusals, len(missing)),
        tag("nav", *links, aria_label="On this page"),
    ]
    for section in sections:
        body.append(tag("section", tag("h2", section.heading, id=section.anchor), *section.content))
    return render(title, [tag("main", *body)])


def _table(caption: str, columns: Sequence[Column], rows: Sequence[Sequence[str]]) -> list[Markup]:
    """Returns a section's table, or [] if there are no rows, so that the section is left out."""
    return [table(caption, columns, rows, stacked=True)] if rows else []


def _some(pieces: Sequence[Markup], most: int = _MOST_NAMES) -> Markup:
    """Lists the first `most` pieces and counts the rest, as in "a, b and 3 more"."""
    more = f" and {len(pieces) - most} more" if len(pieces) > most else ""
    return join([join(pieces[:most], ", "), more])


def _cards(scores: Sequence[SubmissionScore], refusals: Sequence[Refusal], missing: int) -> Markup:
    """Returns the key figures at the top of the page. `missing` is the number of students without a submission."""
    refused = [score for score in scores if score.refused]
    cards = {
        "submissions graded": str(sum(any(part.is_graded for part in score.parts) for score in scores)),
        "withheld": str(sum(score.is_withheld for score in scores)),
        "refused": str(len(refusals) + len(refused)),
        "never ran": str(sum(bool(unrun_causes(score)) for score in scores)),
        "without a submission": str(missing),
        "with points pending": str(sum(bool(score.unresolved) for score in scores)),
        "late": str(sum(map(_is_late, scores))),
        **median_card(scores),
    }
    entries = [tag("div", tag("dt", name), tag("dd", value)) for name, value in cards.items()]
    return tag("dl", *entries, class_="cards")


def _is_late(score: SubmissionScore) -> bool:
    return any(late.days > late.extension for late in score.certain_lateness)


def _withheld(scores: Sequence[SubmissionScore]) -> list[Markup]:
    rows = []
    for score in scores:
        parts_by_doubt: dict[Doubt, list[str]] = {}
        for part in score.parts:
            for doubt in part.doubts:
                parts_by_doubt.setdefault(doubt, []).append(part.part)
        for doubt, parts in parts_by_doubt.items():
            rows.append([_link(score), ", ".join(parts), doubt.evidence, doubt.remedy])
    caption = "Until you have settled these doubts, the grades are not uploaded, and the scores below leave them out."
    columns = [Column("submission"), Column("parts", "parts"), Column("evidence", "words"), Column("remedy", "words")]
    return _table(caption, columns, rows)


def _mistakes(scores: Sequence[SubmissionScore], paths: _Paths) -> list[Markup]:
    """Returns the tables of each assignment, beginning with the latest. Those of earlier assignments are folded."""
    content: list[Markup] = []
    for parts in reversed(assignments(scores)):
        tables = _tables_of_mistakes(mistakes(scores, parts), paths)
        title = f"Part {parts[0]}" if len(parts) == 1 else f"Parts {', '.join(parts)}"
        if tables and content:
            content.append(tag("details", tag("summary", title), *tables))
        elif tables:
            content += [tag("h3", title), *tables]
    return content


def _tables_of_mistakes(found: Sequence[Mistake], paths: _Paths) -> list[Markup]:
    of_safety = (
        "Each failing run counts for the first safety rule that it breaks, so a submission may be in several rows. "
        "The submissions in a row may break its rule for different reasons."
    )
    of_symptoms = "Submissions that break no safety rule, each under the symptom that fails most of its tests."
    return [
        *_table_of_mistakes(of_safety, "broken safety rule", [each for each in found if each.is_of_safety], paths),
        *_table_of_mistakes(of_symptoms, "what did not hold", [each for each in found if not each.is_of_safety], paths),
    ]


def _table_of_mistakes(caption: str, heading: str, found: Sequence[Mistake], paths: _Paths) -> list[Markup]:
    columns = [Column(heading, "rule"), Column("submissions", "who"), Column("example", "words")]
    rows = [[_rule(mistake), _who(mistake), _example(mistake, paths)] for mistake in found[:_MOST_MISTAKES]]
    content = _table(caption, columns, rows)
    left = len(found) - _MOST_MISTAKES
    if left > 0:
        content.append(tag("p", f"And {left} more, which are no more common.", class_="soft"))
    return content


def _rule(mistake: Mistake) -> Markup:
    """Says what was broken, and where the handouts require it."""
    if not mistake.claim:
        tests = [code(name) for name in dict.fromkeys(run.test.rule.test for run in mistake.runs)]
        title = f"The rule {mistake.rule}" if mistake.rule else "One check"
        return join([title, " in ", _some(tests, _MOST_TESTS)])
    # A claim marks code as Markdown does, so every second piece is code.
    pieces = [code(piece) if place % 2 else piece for place, piece in enumerate(mistake.claim.split("`"))]
    first_part = min(run.test.rule.part for run in mistake.runs)
    sources = [tag("p", str(requirement), class_="soft") for requirement in requirements_for(mistake.rule, first_part)]
    return join([*pieces, *sources])


def _who(mistake: Mistake) -> Markup:
    """Counts and names the students. Each link leads to a test on the student's page that has failed in this way."""
    links = [_link(run.student, "" if run.is_hidden else anchor(run.test)) for run in mistake.first_runs]
    cell = [tag("strong", str(len(links))), tag("p", join(links[:_MOST_NAMES], ", "))]
    if more := links[_MOST_NAMES:]:
        cell.append(tag("details", tag("summary", f"and {len(more)} more"), join(more, ", ")))
    return join(cell)


def _example(mistake: Mistake, paths: _Paths) -> Markup:
    def links(run: FailedRun) -> list[Markup]:
        name, folder = run.student.name, failure_folder(run.outcome.job)
        return [
            link(label, "submissions", name, "failures", folder, file)
            for file, label in _EXAMPLE_FILES.items()
            if f"failures/{folder}/{file}" in paths.get(name, ())
        ]

    example = mistake.example(has_report=lambda run: bool(links(run)))
    if example is None:
        return tag("span", "Only hidden tests fail in this way.", class_="soft")
    reports = join(links(example), ", ") or tag("span", "no report was saved", class_="soft")
    return join([example.first_sentence, tag("p", _name_of(example.test), ": ", reports)])


def _parts(scores: Sequence[SubmissionScore]) -> list[Markup]:
    rows = []
    for same_part in zip(*(score.parts for score in scores), strict=True):
        if with_work := [part for part in same_part if part.has_work]:
            rows.append(_part_row(with_work))
    columns = [Column("part"), *_RATE_COLUMNS, Column("mean points", "number"), Column("full points", "number")]
    caption = (
        "The tests' mean pass rates and points, among the students who have work in the part. Mean points do not "
        "include pending points."
    )
    return _table(caption, columns, rows)


def _part_row(with_work: Sequence[PartScore]) -> list[str]:
    first = with_work[0]
    tests = [test for part in with_work for test in part.tests]
    full = sum(part.points == part.of for part in with_work)
    mean = sum_of(part.points for part in with_work) / len(with_work)
    name = f"{first.part} {PARTS.get(first.part, '')}"
    return [name, *_rate(tests), f"{shown(mean)} of {shown(first.of)}", f"{full} of {len(with_work)}"]


class _TestInClass(NamedTuple):
    """A test's name, and its scores: one for each submission that the test was run on."""

    name: Markup
    scores: list[TestScore]


def _by_test(scores: Sequence[SubmissionScore], is_counted: Callable[[PartScore], bool]) -> Iterator[_TestInClass]:
    for same_part in zip(*(score.parts for score in scores), strict=True):
        counted_parts = [part for part in same_part if is_counted(part)]
        for same_test in zip(*(part.tests for part in counted_parts), strict=True):
            yield _TestInClass(_name_of(same_test[0]), [test for test in same_test if not test.absent])


def _name_of(test: TestScore) -> Markup:
    return join([f"{test.rule.part} ", code(test.rule.test)])


def _hardest(scores: Sequence[SubmissionScore]) -> list[Markup]:
    # This asks about each submission and not about each student, so that later work does not change an earlier part.
    passing_digests = {
        part.submission.digest for score in scores for part in score.parts if any(test.passed for test in part.tests)
    }
    by_share = []
    for test in _by_test(scores, lambda part: part.submission.digest in passing_digests):
        share = _share(test.scores)
        if share is not None and share < 1:
            by_share.append((share, test))
    by_share.sort(key=lambda entry: entry[0])
    rows = [[test.name, *_rate(test.scores), _commonest_verdict(test.scores)] for _, test in by_share[:_HARDEST]]
    columns = [Column("test"), *_RATE_COLUMNS, Column("commonest verdict", "words")]
    caption = "The tests with the lowest pass rates. Submissions that fail every run are not counted."
    return _table(caption, columns, rows)


def _commonest_verdict(tests: Sequence[TestScore]) -> str:
    found = kinds(failure for test in tests for failure in test.failed)
    return found[0].verdict if found else ""


_RESULTS_OF_A_TEST: dict[str, Callable[[TestScore], bool]] = {
    "pass": lambda test: bool(test.passed) and not test.failed and not test.unresolved,
    "flaky": lambda test: test.flaky,
    "fail": lambda test: bool(test.failed or test.never_starts) and not test.passed,
    "unresolved": lambda test: test.unresolved,
}
"""The last columns of the table of all tests. Each counts the submissions whose score meets its condition."""


def _tests(scores: Sequence[SubmissionScore]) -> list[Markup]:
    rows = []
    for test in _by_test(scores, lambda part: part.has_work):
        counts = [sum(map(has_result, test.scores)) for has_result in _RESULTS_OF_A_TEST.values()]
        rows.append([test.name, *_rate(test.scores), *map(str, counts)])
    columns = [Column("test"), *_RATE_COLUMNS, *(Column(title, "number") for title in _RESULTS_OF_A_TEST)]
    caption = (
        "For each test, how many submissions always pass, pass with only some seeds (flaky), always fail, or still "
        "have missing runs (unresolved)."
    )
    return _table(caption, columns, rows)


def _unresolved(scores: Sequence[SubmissionScore]) -> list[Markup]:
    rows = [
        [_link(score), _name_of(test), "; ".join(_why_unresolved(test))]
        for score in scores
        for test in score.unresolved
    ]
    caption = (
        "Test runs that are still missing, or in which raftlab itself failed. To repeat them, run the grading "
        "command again, without --fresh."
    )
    return _table(caption, [Column("submission"), Column("test", "names"), Column("", "words")], rows)


def _why_unresolved(test: TestScore) -> Iterator[str]:
    yield test.sentence
    if test.broken:
        yield f"for example: {verdict_of(test.broken[0])}"


def _refused(scores: Sequence[SubmissionScore], refusals: Sequence[Refusal]) -> list[Markup]:
    rows = {score.name: [_link(score), plain(score.refused)] for score in scores if score.refused}
    rows |= {refusal.name: [_link(refusal), plain(refusal.reason)] for refusal in refusals}
    caption = "Submissions that could not be graded, and so have no total."
    columns = [Column("submission"), Column("why", "words")]
    return _table(caption, columns, [row for _, row in sorted(rows.items())])


def _unrun(scores: Sequence[SubmissionScore]) -> list[Markup]:
    rows = [[_link(score), plain(cause)] for score in scores for cause in unrun_causes(score)]
    caption = "Work that gets 0 because a package is missing, or because its code cannot be imported or started."
    return _table(caption, [Column("submission"), Column("why", "words")], rows)


def _missing(missing: Mapping[str, Sequence[str]]) -> list[Markup]:
    rows = [[plain(name), ", ".join(parts)] for name, parts in missing.items()]
    return _table(
        "Students who have submitted nothing for some parts.", [Column("student"), Column("parts", "words")], rows
    )


def _draft_parts(score: SubmissionScore) -> str:
    return ", ".join(part.part for part in score.parts if part.submission.arrival.is_draft)


def _drafts(scores: Sequence[SubmissionScore]) -> list[Markup]:
    rows = [[_link(score), parts] for score in scores if (parts := _draft_parts(score))]
    caption = "Work that Moodle's worksheet listed as a draft. Drafts are graded like any other submission."
    return _table(caption, [Column("submission"), Column("parts", "words")], rows)


def _flaky(scores: Sequence[SubmissionScore]) -> list[Markup]:
    rows = []
    for score in scores:
        flaky = [test for test in score.tests if test.flaky]
        if flaky:
            rows.append([_link(score), str(len(flaky)), _some([*map(_pass_count, flaky)])])
    caption = "Submissions with tests that pass only with some seeds, and how often each test passes."
    columns = [Column("submission"), Column("flaky tests", "number"), Column("which", "words")]
    return _table(caption, columns, rows)


def _pass_count(test: TestScore) -> Markup:
    return join([code(test.rule.test), f"\N{NO-BREAK SPACE}{len(test.passed)}/{test.counted}"])


class _StudentsColumn(NamedTuple):
    """A column of the table of submissions, with the functions that return its cell for each of two kinds of row."""

    heading: Column
    of_score: Callable[[SubmissionScore], str]
    of_refusal: Callable[[Refusal], str] = lambda refusal: ""


def _students_columns(scores: Sequence[SubmissionScore]) -> list[_StudentsColumn]:
    parts = scores[0].parts if scores else ()
    grades = dict.fromkeys(title for score in scores for title in grade_cells(score))
    return [
        _StudentsColumn(Column("submission"), _link, _link),
        _StudentsColumn(Column("total", "number"), _total, lambda refusal: badge("refused", "bad")),
        *(
            _StudentsColumn(Column(part.part, "number"), functools.partial(_points_in_part, place))
            for place, part in enumerate(parts)
        ),
        _StudentsColumn(Column("late", "number"), _deduction),
        *([_StudentsColumn(Column("by hand", "number"), _by_hand)] if any(map(_by_hand, scores)) else []),
        *(_StudentsColumn(Column(title, "number"), functools.partial(_grade, title)) for title in grades),
        _StudentsColumn(Column("notes", "words"), _notes, lambda refusal: plain(refusal.reason)),
    ]


def _students(scores: Sequence[SubmissionScore], refusals: Sequence[Refusal]) -> list[Markup]:
    columns = _students_columns(scores)
    rows: dict[str, list[str]] = {}
    for score in scores:
        rows[score.name] = [column.of_score(score) for column in columns]
    for refusal in refusals:
        rows[refusal.name] = [column.of_refusal(refusal) for column in columns]
    if not rows:
        return []
    headings = [column.heading for column in columns]
    return [table(_students_caption(scores), headings, [rows[name] for name in sorted(rows)])]


def _students_caption(scores: Sequence[SubmissionScore]) -> str:
    parts = scores[0].parts if scores else ()
    of = ", ".join(f"{part.part} {shown(part.of)}" for part in parts)
    return f"A line for each submission. Maximum points: {of}." if of else "A line for each submission."


def _total(score: SubmissionScore) -> Markup:
    if score.refused:
        return badge("refused", "bad")
    if score.is_withheld:
        return tag("a", badge("withheld", "doubt"), href="#withheld")
    if score.unresolved:
        low, high = score.bounds
        return badge(f"{shown(low)}–{shown(high)}", "doubt")
    if score.is_partial:
        return badge(f"{shown(score.total)}, partial", "doubt")
    return Markup(shown(score.total))


def _points_in_part(place: int, score: SubmissionScore) -> str:
    part = score.parts[place]
    if not part.has_work:
        return "–"
    return badge("pending", "doubt") if part.unresolved else shown(part.points)


def _deduction(score: SubmissionScore) -> str:
    return difference(-score.deduction) if score.deduction and not score.is_withheld else ""


def _by_hand(score: SubmissionScore) -> str:
    return difference(score.by_hand) if score.by_hand and not score.is_withheld else ""


def _grade(title: str, score: SubmissionScore) -> str:
    return grade_cells(score).get(title, "")


def _notes(score: SubmissionScore) -> Markup:
    notes = [plain(text) for text in (why_no_points(score), *score.notes, score.refused) if text]
    notes += exception_sentences(ShownScore(score))
    if drafts := _draft_parts(score):
        notes.append(badge(f"draft in {drafts}", "doubt"))
    if score.is_trial:
        notes.append("Canvas's test student, who is left out of the statistics")
    return join(notes, "; ")


def _share(tests: Sequence[TestScore]) -> float | None:
    """Returns the mean of the pass rates of `tests`, or None if none of them has a pass rate.

    Every test has the same weight. Weighting by runs would inflate the rate, since a failing test gets fewer runs.
    """
    shares = [len(test.passed) / max(test.counted, 1) for test in tests if test.counted or test.never_starts]
    return statistics.fmean(shares) if shares else None


def _rate(tests: Sequence[TestScore]) -> tuple[str, str]:
    share = _share(tests)
    return ("", "no run") if share is None else (bar(share), f"{percent(share)} %")


def _link(whose: SubmissionScore | Refusal, fragment: str = "") -> Markup:
    return link(plain(whose.original or whose.name), "submissions", whose.name, REPORT, fragment=fragment)
