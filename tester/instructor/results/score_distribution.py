"""Describes how the totals of the class are distributed, in each part and in all parts together.

A part counts only the students who have a grade in it, so work for one part never changes the figures of another.
"""

from __future__ import annotations

import math
import statistics
from collections.abc import Sequence
from decimal import Decimal

from tester.base.pages.markup import Markup, tag
from tester.course.grading.scores import PartScore, SubmissionScore
from tester.course.settings.rounding import shown
from tester.instructor.results.score_sentences import counted
from tester.instructor.results.svg_charts import histogram

_BINS = 10

_CAPTION = (
    "Students by their percentage of the points, after late deductions and without pending points. Missing work, "
    "refused work and withheld grades are not counted."
)


def median_card(scores: Sequence[SubmissionScore]) -> dict[str, str]:
    """Returns {title: value} for the median total of the students who have a grade in every part, if there are any."""
    totals = _complete_totals(scores)
    if not totals:
        return {}
    title = "median score"
    if len(totals) < len(scores) and len(scores[0].parts) > 1:
        title = f"median of {counted(len(totals), 'complete total')}"
    return {title: f"{shown(statistics.median(totals))} of {shown(scores[0].of)}"}


def distribution_section(scores: Sequence[SubmissionScore]) -> list[Markup]:
    """Returns the quartiles and the histogram of each part, after those of all parts together."""
    figures = []
    if scores and len(scores[0].parts) > 1:
        figures += _figure("All parts", _complete_totals(scores), scores[0].of)
    for same_part in zip(*(score.parts for score in scores), strict=True):
        totals = [part.total for part in same_part if _has_grade(part)]
        figures += _figure(f"Part {same_part[0].part}", totals, same_part[0].of)
    if not figures:
        return []
    return [tag("p", _CAPTION, class_="soft"), tag("div", *figures, class_="distributions")]


def _has_grade(part: PartScore) -> bool:
    return not part.doubts and (part.has_work or part.allowed.points is not None)


def _complete_totals(scores: Sequence[SubmissionScore]) -> list[Decimal]:
    return [score.total for score in scores if all(map(_has_grade, score.parts))]


def _figure(title: str, totals: Sequence[Decimal], of: Decimal) -> list[Markup]:
    if not totals or not of:
        return []
    counts = [0] * _BINS
    for total in totals:
        place = int(total / of * _BINS)
        counts[min(place, _BINS - 1)] += 1  # the last bin also takes full points, and anything above
    step = 100 // _BINS
    edges = [str(edge) for edge in range(0, 101, step)]
    bins = zip(counts, edges, edges[1:], strict=False)
    in_words = ", ".join(f"{count} at {low} to {high} %" for count, low, high in bins if count)
    heading = tag("h3", f"{title}: {counted(len(totals), 'student')}")
    chart = histogram(counts, edges, label=f"Distribution of scores: {in_words}")
    return [tag("div", heading, chart, tag("p", _quartiles_sentence(totals, of)))]


def _quartiles_sentence(totals: Sequence[Decimal], of: Decimal) -> str:
    """States the minimum, the lower quartile, the median, the upper quartile and the maximum of `totals`.

    Each value is one of `totals`, except that the median may lie halfway between two of them.
    """
    ordered = sorted(totals)
    lower = ordered[math.ceil(len(ordered) / 4) - 1]
    upper = ordered[math.ceil(3 * len(ordered) / 4) - 1]
    median = statistics.median(ordered)
    return (
        f"Of {shown(of)} points: lowest {shown(ordered[0])}, a quarter at or below {shown(lower)}, median "
        f"{shown(median)}, three quarters at or below {shown(upper)}, highest {shown(ordered[-1])}."
    )
