"""Writes a student's page: how the grade comes about, what failed, and the commands that repeat the failures."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterator, Mapping, Sequence

from tester.base.pages.markup import Markup, join, tag
from tester.course.grading.artefacts import NO_REPLAY
from tester.course.grading.jobs_and_outcomes import Job, Outcome
from tester.course.grading.one_test_score import TestScore
from tester.course.grading.scores import PartScore, SubmissionScore
from tester.course.submission.submission import Refusal
from tester.engine.risks import earlier_rule
from tester.instructor.results.grade_table import grade_table
from tester.instructor.results.html_elements import (
    Column,
    anchor,
    anchor_of,
    badge,
    code,
    link,
    passes,
    points,
    render,
    table,
)
from tester.instructor.results.lost_points_table import lost_points_section
from tester.instructor.results.recorded_runs import recorded_like
from tester.instructor.results.results_json import MOST_QUOTED, more_kinds, why_no_points
from tester.instructor.results.score_sentences import pending_sentence, points_sentence, withheld_sentence
from tester.instructor.results.shown_score import ShownScore
from tester.instructor.results.similar_failures import MOST_KINDS, SimilarFailures, failing_alike, kinds_of
from tester.instructor.spreadsheets.safe_text import plain, plain_lines
from tester.parts import PARTS

_Describe = Callable[[TestScore, SimilarFailures], Markup]

_HIDDEN = frozenset({"hidden"})

_TIMELINE = "timeline.html"
_PAGES = {_TIMELINE: "report and timeline", "history.html": "clients' history"}
"""The files of a run that get a link, with their labels. A phone would show report.txt in tiny letters."""

_ABOUT_INTERVALS = (
    "If a test runs with several seeds, the share of runs that pass is an estimate for all seeds, and the 95 % "
    "interval shows how precise that estimate is. In a bar, the mark is the share of runs that passed, and the thin "
    "line is the interval."
)
_ABOUT_REPLAYS = (
    "A seed determines the whole run: messages, delays, faults, and the order of threads. The first report of each "
    "kind of failure shows the lines of your code that led to it. A replay command repeats any run exactly, and shows "
    "those lines too. Run the command in a lab folder that contains the submitted code."
)


def failure_folder(job: Job) -> str:
    return f"{job.test}-seed-{job.seed}"


def student_page(
    score: SubmissionScore, course: str, artefacts: Mapping[Job, Mapping[str, bytes]], refused_parts: Sequence[str] = ()
) -> bytes:
    """Returns a student's page as HTML.

    Args:
        course: the course's name.
        artefacts: maps each failing run to its saved files, as {file name: content}. The page links to their pages, and
            expects them in failures/<test>-seed-<n>/.
        refused_parts: the parts for which the student's work was refused.
    """
    name = plain(score.original)
    seen = ShownScore(score, _HIDDEN)
    visible = score.without(_HIDDEN)
    failing = [test for test in visible.tests if test.failed]
    body: list[Markup] = [_head(name, course, seen), *_notes(seen, visible)]
    if score.refused:
        body += _remedy(refused_parts)
    body += [tag("h2", "Your grade"), grade_table(seen), *lost_points_section(seen)]
    for part in (part for part in visible.parts if part.tests and part.has_work):
        body += [tag("h2", f"{part.part}: {PARTS.get(part.part, '')}"), _tests_table(part)]
    if failing:
        body.append(tag("h2", "What failed", id="failed"))
        groups = failing_alike(failing)
        describe = functools.partial(_kind, artefacts=artefacts, shown_tests=[first for first, *_ in groups])
        for alike in groups:
            body += _failing_test(alike[0], describe) if len(alike) == 1 else _failing_alike(alike, describe)
    body += _warnings(visible)
    body += _footer(visible)
    return render(f"{name}: results", [tag("main", *body)])


def refusal_page(refusal: Refusal, course: str) -> bytes:
    name = plain(refusal.original or refusal.name)
    head = [tag("p", course, class_="soft"), tag("h1", name)]
    score = tag("p", "not graded", class_="score")
    why = tag("p", f"This submission cannot be graded: {plain(refusal.reason)}", class_="note bad")
    top = tag("div", tag("div", *head), score, class_="head")
    return render(f"{name}: results", [tag("main", top, why, *_remedy(refusal.parts))])


def verdict_badge(test: TestScore) -> Markup:
    if test.absent or (test.never_starts and not test.counted):
        return badge("not run", "none")
    if test.unresolved:
        return badge("unresolved", "doubt")
    if test.flaky:
        return badge("flaky", "doubt")
    return badge("fails", "bad") if test.failed else badge("passes", "good")


def _remedy(parts: Sequence[str]) -> Iterator[Markup]:
    """Yields what a student can do about refused work for `parts`."""
    command = " ".join(["tester check", *([f"--parts {','.join(parts)}"] if parts else []), "--hand-in hand-in.zip"])
    yield tag("h2", "What to do")
    yield tag(
        "p", "Run this in your lab folder. The command packs your work, provided that the autograder can read it."
    )
    yield tag("code", command, class_="command", tabindex=0)
    yield tag("p", "Submit hand-in.zip and nothing else. If the deadline has passed, ask your instructor first.")


def _head(name: str, course: str, seen: ShownScore) -> Markup:
    titles = [tag("p", course, class_="soft")] if course else []
    return tag("header", tag("div", *titles, tag("h1", name)), tag("p", _headline(seen), class_="score"), class_="head")


def _headline(seen: ShownScore) -> str:
    if seen.score.is_withheld:
        return "grade withheld"
    if not seen.of and seen.has_hidden_tests:
        return "results hidden"
    points, _, of = points_sentence(seen).partition(" ")
    so_far = "so far, " if seen.pending or seen.is_provisional else ""
    return join([points, " ", tag("small", so_far, of)])


def _notes(seen: ShownScore, visible: SubmissionScore) -> Iterator[Markup]:
    score = seen.score
    if score.refused:
        yield tag("p", f"Not graded: {plain(score.refused)}", class_="note bad")
    if score.is_withheld:
        yield tag("p", withheld_sentence(seen), class_="note doubt")
    if why := why_no_points(visible, has_hidden_tests=seen.has_hidden_tests):
        yield tag("p", why, " ", tag("a", "What failed", href="#failed"), class_="note bad")
    if seen.is_provisional:
        yield tag("p", visible.shortfall, class_="note doubt")
    if seen.pending:
        yield tag("p", pending_sentence(seen), class_="note doubt")
    for note in score.submission_notes:
        yield tag("p", plain(note), class_="note")


def _warnings(score: SubmissionScore) -> Iterator[Markup]:
    if warnings := score.warnings():
        yield tag("h2", "Warnings")
        yield tag("p", "These warnings cost no points in these runs.", class_="soft")
    for sentence, command in warnings:
        yield tag("p", plain(sentence), class_="note doubt")
        yield tag("code", command, class_="command", tabindex=0) if command else tag("p", NO_REPLAY, class_="soft")


def _footer(score: SubmissionScore) -> Iterator[Markup]:
    """Explains only what the page shows."""
    texts = []
    if any(test.interval for test in score.tests):
        texts.append(_ABOUT_INTERVALS)
    if any(test.failed for test in score.tests) or score.warnings():
        texts.append(_ABOUT_REPLAYS)
    if texts:
        yield tag("footer", *(tag("p", text) for text in texts))


def _tests_table(part: PartScore) -> Markup:
    rows = []
    conditions = {test.rule.condition for test in part.tests}
    for test in part.tests:
        named = code(test.rule.test)
        heading = tag("a", named, href=f"#{anchor(test)}") if test.failed else named
        remarks = [test.sentence] if test.unresolved or test.absent else []
        remarks += [f"This test {test.rule.condition}."] if len(conditions) > 1 else []
        remark = join(tag("p", text, class_="soft") for text in remarks)
        rows.append([join([heading, remark]), verdict_badge(test), passes(test), points(test)])
    caption = "How many runs of each test have passed."
    if any(test.interval for test in part.tests):
        caption += " A bar shows their share, with its 95 % interval."
    if len(conditions) == 1:
        caption += f" A test {conditions.pop()}."
    columns = [Column("test", "test"), Column("", "state"), Column("passes", "odds"), Column("points", "number worth")]
    return table(caption, columns, rows, stacked=True)


def _failing_test(test: TestScore, describe: _Describe) -> Iterator[Markup]:
    yield tag("h3", f"{test.rule.part} ", code(test.rule.test), id=anchor(test))
    yield tag("p", test.sentence)
    if test.account:
        yield tag("p", test.account)
    found = kinds_of(test)
    for kind in found[:MOST_KINDS]:
        yield describe(test, kind)
    if len(found) > MOST_KINDS:
        rest = [failure for kind in found[MOST_KINDS:] for failure in kind.failures]
        seeds = ", ".join(str(failure.job.seed) for failure in rest[:10])
        yield tag("p", f"And {more_kinds(found[MOST_KINDS:])}, with seeds {seeds}.", class_="soft")


def _failing_alike(tests: Sequence[TestScore], describe: _Describe) -> Iterator[Markup]:
    """Yields one shared section for tests that always break the same rule."""
    yield tag("h3", f"{len(tests)} tests break the same rule in every run")
    names = [tag("span", f"{test.rule.part} ", code(test.rule.test), id=anchor(test)) for test in tests]
    yield tag("p", join(names, ", "))
    yield describe(tests[0], kinds_of(tests[0])[0])


def _kind(
    test: TestScore,
    kind: SimilarFailures,
    *,
    artefacts: Mapping[Job, Mapping[str, bytes]],
    shown_tests: Sequence[TestScore],
) -> Markup:
    kept = [failure for failure in kind.failures if artefacts.get(failure.job)]
    example = kept[0] if kept else kind.failures[0]
    pieces = [
        tag("p", kind.verdict, class_="verdict"),
        *([tag("p", plain(cost))] if (cost := test.cost_of(example)) else []),
        tag("p", kind.runs if len(kind.failures) == 1 else f"{kind.runs} that break the same rule", class_="soft"),
        *([tag("p", NO_REPLAY, class_="soft")] if test.rule.is_secret else _replay(example)),
    ]
    if not example.is_recorded and (recorded := recorded_like(example, shown_tests)):
        report = _link_to_report(recorded, artefacts.get(recorded.job, {}))
        pieces.append(tag("p", report, " shows your code for this kind of failure."))
    for place, failure in enumerate(kept):
        files = artefacts[failure.job]
        pieces += _links(failure, files, several=len(kept) > 1)
        if "report.txt" in files and (place == 0 or _TIMELINE not in files):
            pieces.append(_report(failure, files["report.txt"]))
    return tag("article", *pieces, class_="failure")


def _replay(failure: Outcome) -> Iterator[Markup]:
    yield tag("code", failure.replay_command(), class_="command", tabindex=0)
    if rule := earlier_rule(failure.verdict):
        why = f"This run first violated rule {plain(rule)}. With --ignore-risks, the replay continues past that point."
        yield tag("p", why, class_="soft")


def _link_to_report(run: Outcome, files: Mapping[str, bytes]) -> Markup:
    """Links to the run's page. If the run has none, links to its test's section, which quotes the report."""
    label = f"The report of {run.job.test}"
    if _TIMELINE in files:
        return link(label, "failures", failure_folder(run.job), _TIMELINE)
    return link(label, fragment=anchor_of(run.job.part, run.job.test))


def _links(failure: Outcome, files: Mapping[str, bytes], *, several: bool) -> Iterator[Markup]:
    folder = ("failures", failure_folder(failure.job))
    if links := [link(label, *folder, name) for name, label in _PAGES.items() if name in files]:
        yield tag("p", f"seed {failure.job.seed}: " if several else "", join(links, ", "))


def _report(failure: Outcome, content: bytes) -> Markup:
    text, whole = plain_lines(content, MOST_QUOTED)
    note = f"This report is truncated. The full text is in failures/{failure_folder(failure.job)}/report.txt."
    rest = [] if whole else [tag("p", note, class_="soft")]
    summary = tag("summary", f"Report of seed {failure.job.seed}")
    return tag("details", summary, tag("pre", text, tabindex=0), *rest, open=True)
