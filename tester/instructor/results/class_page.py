"""Writes the page for the class: each student's points, then problems, the hardest tests and common verdicts."""

from __future__ import annotations

import statistics
from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from types import MappingProxyType

from tester.base.pages.markup import Markup, join, tag
from tester.course.runs.jobs_and_outcomes import Outcome
from tester.course.runs.scores import SubmissionScore, TestScore, percent, shown
from tester.course.submission.submission import Refusal
from tester.instructor.lists.safe_text import plain
from tester.instructor.results.class_table import grade_cells
from tester.instructor.results.html_elements import Column, anchor, badge, code, link, render, table
from tester.instructor.results.results_json import exception_sentences, why_no_points
from tester.instructor.results.similar_failures import kinds, verdict_of
from tester.instructor.results.svg_charts import bar, histogram
from tester.instructor.results.unrun_work import unrun_causes
from tester.instructor.similar.similar_code import Pair
from tester.parts import PARTS
from tester.report.failures.failure_kinds import alike

__all__ = ["REPORT", "class_page"]

REPORT = "report.html"
"""The file name of a student's page. The file is in the folder submissions/<name>."""

_BINS = 10
_HARDEST = 8
_MOST_VERDICTS = 15
_MOST_NAMES = 8
_MOST_PAIRS = 50


def class_page(
    everybody: Sequence[SubmissionScore],
    refusals: Sequence[Refusal],
    course: str,
    missing: Mapping[str, Sequence[str]] = MappingProxyType({}),
    similar: Mapping[tuple[str, ...], Sequence[Pair]] = MappingProxyType({}),
) -> bytes:
    """Returns the class's page as HTML.

    Args:
        everybody: the scores of all students, sorted by name. If Canvas's test student is among them, the page lists
            that student but leaves them out of the statistics.
        course: the course's name.
        missing: maps a student's name to the parts for which the student handed in nothing.
        similar: maps parts to the pairs whose code for these parts is flagged as similar.
    """
    scores = [score for score in everybody if not score.is_trial]
    sections = [
        ("Submissions", "submissions", _students(everybody, refusals)),
        ("Never ran", "unrun", _unrun(everybody)),
        ("Scores", "scores", _distribution([score for score in scores if not score.refused])),
        ("Parts", "parts", _parts(scores)),
        ("Hardest tests", "hardest", _hardest(scores)),
        ("Commonest verdicts", "verdicts", _verdicts(scores)),
        ("Unresolved", "unresolved", _unresolved(everybody)),
        ("Refused", "refused", _refused(everybody, refusals)),
        ("No submission", "missing", _missing(missing)),
        ("Drafts", "drafts", _drafts(everybody)),
        ("Similar code", "similar", _similar(similar)),
        ("Flaky", "flaky", _flaky(scores)),
        ("All tests", "tests", _tests(scores)),
    ]
    there = [(title, name, pieces) for title, name, pieces in sections if pieces]
    title = f"{course}: results" if course else "Results of the class"
    jumps = tag("nav", *(tag("a", title, href=f"#{name}") for title, name, _ in there), aria_label="On this page")
    body = [
        tag("a", "skip to the submissions", href="#submissions", class_="skip"),
        tag("h1", title),
        _cards(scores, refusals, len(missing)),
        jumps,
    ]
    for heading, name, pieces in there:
        body.append(tag("section", tag("h2", heading, id=name), *pieces))
    return render(title, [tag("main", *body)])


def _table(caption: str, columns: Sequence[Column], rows: Sequence[Sequence[str]]) -> list[Markup]:
    """Returns a section's table, or [] if there are no rows, so that the section is left out."""
    return [table(caption, columns, rows, stacked=True)] if rows else []


def _some(pieces: Sequence[Markup], most: int = _MOST_NAMES) -> Markup:
    return join([join(pieces[:most], ", "), f" and {len(pieces) - most} more" if len(pieces) > most else ""])


def _cards(scores: Sequence[SubmissionScore], refusals: Sequence[Refusal], missing: int) -> Markup:
    pending = sum(bool(score.unresolved) for score in scores)
    refused = len(refusals) + sum(bool(score.refused) for score in scores)
    cards = [("submissions graded", str(len(scores))), ("refused", str(refused))]
    cards.append(("never ran", str(sum(bool(unrun_causes(score)) for score in scores))))
    cards.append(("without a submission", str(missing)))
    cards.append(("with points pending", str(pending)))
    cards.append(("late", str(sum(any(late.days > late.extension for late in score.lateness) for score in scores))))
    totals = [score.total for score in scores if not score.refused]
    if totals:
        cards.append(("median score", f"{shown(statistics.median(totals))} of {shown(scores[0].of)}"))
    return tag("dl", *(tag("div", tag("dt", name), tag("dd", value)) for name, value in cards), class_="cards")


def _distribution(scores: Sequence[SubmissionScore]) -> list[Markup]:
    if not scores or not scores[0].of:
        return []
    of = scores[0].of
    counts = [0] * _BINS
    for score in scores:
        counts[min(_BINS - 1, int(score.total / of * _BINS))] += 1
    step = 100 // _BINS
    edges = [str(edge) for edge in range(0, 101, step)]
    words = ", ".join(
        f"{count} at {low} to {high} %" for count, low, high in zip(counts, edges, edges[1:], strict=False) if count
    )
    low, quarter, middle, three, high = _quartiles([score.total for score in scores])
    summary = (
        f"Of {shown(of)} points: lowest {shown(low)}, a quarter of the class at or below {shown(quarter)}, median "
        f"{shown(middle)}, three quarters at or below {shown(three)}, highest {shown(high)}."
    )
    caption = "Submissions by their percentage of all points, after late deductions and without pending points."
    label = f"Distribution of scores: {words}"
    return [tag("p", summary), histogram(counts, edges, label=label), tag("p", caption, class_="soft")]


def _quartiles(totals: Sequence[Decimal]) -> tuple[Decimal, Decimal, Decimal, Decimal, Decimal]:
    """Returns the minimum, the lower quartile, the median, the upper quartile and the maximum of `totals`.

    Each value is one of `totals`, except that the median may lie halfway between two of them.
    """
    ordered = sorted(totals)
    last = len(ordered) - 1
    return (
        ordered[0], ordered[-(-(last + 1) // 4) - 1], statistics.median(ordered),
        ordered[-(-3 * (last + 1) // 4) - 1], ordered[last],
    )  # fmt: skip


def _parts(scores: Sequence[SubmissionScore]) -> list[Markup]:
    rows = []
    for place, part in enumerate(scores[0].parts if scores else ()):
        same = [score.parts[place] for score in scores]
        tests = [test for scored in same for test in scored.tests]
        full = sum(scored.points == scored.of for scored in same)
        mean = sum((scored.points for scored in same), Decimal(0)) / len(same)
        name = f"{part.part} {PARTS.get(part.part, '')}"
        rows.append([name, *_rate(tests), f"{shown(mean)} of {shown(part.of)}", f"{full} of {len(same)}"])
    columns = [
        Column("part"), Column("runs that pass"), Column("", "number"), Column("mean points", "number"),
        Column("full points", "number"),
    ]  # fmt: skip
    return _table("Mean pass rates of each part's tests. Mean points do not include pending points.", columns, rows)


def _by_test(scores: Sequence[SubmissionScore]) -> Iterator[tuple[Markup, list[TestScore]]]:
    """Yields each test's name and its scores, one for each submission that the test was run on."""
    for same in zip(*(score.tests for score in scores), strict=True):
        yield join([f"{same[0].rule.part} ", code(same[0].rule.test)]), [test for test in same if not test.absent]


def _hardest(scores: Sequence[SubmissionScore]) -> list[Markup]:
    passing = [score for score in scores if any(test.passed for test in score.tests)]
    hard = [
        (share, name, same) for name, same in _by_test(passing) if (share := _share(same)) is not None and share < 1
    ]
    rows = []
    for _, name, same in sorted(hard, key=lambda entry: entry[0])[:_HARDEST]:
        found = kinds(failure for test in same for failure in test.failed)
        rows.append([name, *_rate(same), found[0].verdict if found else ""])
    columns = [Column("test"), Column("runs that pass"), Column("", "number"), Column("commonest verdict", "words")]
    caption = "The tests with the lowest pass rates. Submissions that fail every run are not counted."
    return _table(caption, columns, rows)


def _tests(scores: Sequence[SubmissionScore]) -> list[Markup]:
    rows = []
    for name, same in _by_test(scores):
        counts = [
            sum(bool(test.passed) and not test.failed and not test.unresolved for test in same),
            sum(test.flaky for test in same),
            sum(bool(test.failed or test.never_starts) and not test.passed for test in same),
            sum(test.unresolved for test in same),
        ]
        rows.append([name, *_rate(same), *map(str, counts)])
    columns = [Column("test"), Column("runs that pass"), Column("", "number"), *(
        Column(title, "number") for title in ("pass", "flaky", "fail", "unresolved"))]  # fmt: skip
    caption = (
        "For each test, how many submissions always pass, pass with only some seeds (flaky), always fail, or still "
        "have missing runs (unresolved)."
    )
    return _table(caption, columns, rows)


def _verdicts(scores: Sequence[SubmissionScore]) -> list[Markup]:
    failures = [(score, test, failure) for score in scores for test in score.tests for failure in test.failed]
    rows = []
    groups = alike(failures, lambda entry: entry[2].verdict)
    groups.sort(key=lambda group: -len({score.name for score, _, _ in group}))
    for same in groups[:_MOST_VERDICTS]:
        names = list({score.name: score for score, _, _ in same}.values())
        tests = list(dict.fromkeys(test.rule.test for _, test, _ in same))
        where = {score.name: test for score, test, _ in reversed(same)}
        linked = _some([_link(score, anchor(where[score.name])) for score in names])
        verdict = join([verdict_of(same[0][2]), *_credit([(test, failure) for _, test, failure in same])])
        rows.append([verdict, str(len(names)), str(len(same)), _some([*map(code, tests)], 3), linked])
    columns = [
        Column("verdict", "words"), Column("submissions", "number"), Column("runs", "number"), Column("tests", "words"),
        Column("of", "names"),
    ]  # fmt: skip
    caption = "Failures that break the same rule at the same place are grouped; each row shows an example."
    left = len(groups) - _MOST_VERDICTS
    rest = [tag("p", f"And {left} more kinds of failure, which are less common.", class_="soft")] if left > 0 else []
    return [*_table(caption, columns, rows), *rest]


def _credit(failures: Sequence[tuple[TestScore, Outcome]]) -> list[Markup]:
    """Says how many of the failed runs have earned partial credit, if any have."""
    costs = [test.cost_of(failure) for test, failure in failures if failure.is_only_risk and test.has_partial_credit]
    return [tag("p", f"In {len(costs)} of these runs, {costs[0]}.", class_="soft")] if costs else []


def _unresolved(scores: Sequence[SubmissionScore]) -> list[Markup]:
    rows = [
        [_link(score), join([f"{test.rule.part} ", code(test.rule.test)]), "; ".join(_why_unresolved(test))]
        for score in scores
        for test in score.unresolved
    ]
    caption = (
        "Test runs that are still missing, or in which raftlab itself failed. Run the same grading command again to "
        "repeat them."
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


def _similar(similar: Mapping[tuple[str, ...], Sequence[Pair]]) -> list[Markup]:
    pairs = sorted(((parts, pair) for parts in similar for pair in similar[parts]), key=lambda entry: -entry[1].percent)
    rows = [
        [f"{pair.first} and {pair.second}", ", ".join(parts), "equal" if pair.is_equal else f"{pair.percent} %"]
        for parts, pair in pairs[:_MOST_PAIRS]
    ]
    caption = (
        "Pairs of submissions with largely the same code. Read both before you draw conclusions. No points are "
        "affected."
    )
    left = len(pairs) - _MOST_PAIRS
    rest = [tag("p", f"And {left} more, which `tester similar` lists.", class_="soft")] if left > 0 else []
    return [*_table(caption, [Column("pair"), Column("parts", "words"), Column("shared", "number")], rows), *rest]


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


def _students(scores: Sequence[SubmissionScore], refusals: Sequence[Refusal]) -> list[Markup]:
    parts = scores[0].parts if scores else ()
    rows: dict[str, list[str]] = {}
    grades = [*dict.fromkeys(column for score in scores for column in grade_cells(score))]
    for score in scores:
        cells = [badge("pending", "doubt") if part.unresolved else shown(part.points) for part in score.parts]
        late = f"−{shown(score.deduction)}" if score.deduction else ""
        remarks = [*map(plain, filter(None, (why_no_points(score), *score.notes, score.refused)))]
        remarks += exception_sentences(score)
        remarks += [badge(f"draft in {drafts}", "doubt")] if (drafts := _draft_parts(score)) else []
        remarks += ["Canvas's test student, who is left out of the statistics"] * score.is_trial
        uploaded = [grade_cells(score).get(column, "") for column in grades]
        rows[score.name] = [_link(score), _total(score), *cells, late, *uploaded, join(remarks, "; ")]
    for refusal in refusals:
        empty = [""] * (len(parts) + 1 + len(grades))
        rows[refusal.name] = [_link(refusal), badge("refused", "bad"), *empty, plain(refusal.reason)]
    columns = [Column("submission"), Column("total", "number"), *(Column(part.part, "number") for part in parts),
               Column("late", "number"), *(Column(grade, "number") for grade in grades),
               Column("notes", "words")]  # fmt: skip
    of = ", ".join(f"{part.part} {shown(part.of)}" for part in parts)
    caption = f"A line for each submission. Maximum points: {of}." if of else "A line for each submission."
    return [table(caption, columns, [row for _, row in sorted(rows.items())])] if rows else []


def _total(score: SubmissionScore) -> Markup:
    if score.refused:
        return badge("refused", "bad")
    if not score.unresolved:
        return badge(f"{shown(score.total)}, partial", "doubt") if score.is_partial else Markup(shown(score.total))
    low, high = score.bounds
    return join([badge(f"{shown(low)}–{shown(high)}", "doubt")])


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
