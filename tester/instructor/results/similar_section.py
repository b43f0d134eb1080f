"""Writes the class page's section about similar code. Each row links to the page of the code that it is about."""

from __future__ import annotations

from tester.base.pages.markup import Markup, tag
from tester.instructor.results.html_elements import Column, link, table
from tester.instructor.results.shared_code_page import SHARED_CODE, file_name_of, submissions_of
from tester.instructor.similar.shown_pairs import ShownPair
from tester.instructor.similar.similar_code import FlaggedPairs

_CAPTION = (
    "Submissions with largely the same code. Read the shared code before you draw conclusions. No points are affected."
)
_COLUMNS = (Column("submissions"), Column("parts"), Column("shared", "number"), Column("", "names"))


def similar_section(flagged: FlaggedPairs) -> list[Markup]:
    """Returns the section's content, or [] if nothing is flagged."""
    if not flagged.shown:
        return []
    rows = [_row(shown) for shown in sorted(flagged.shown, key=lambda shown: -shown.pair.percent)]
    content = [table(_CAPTION, _COLUMNS, rows, stacked=True)]
    if left := sum(map(len, flagged.by_parts.values())) - len(rows):
        content.append(tag("p", f"And {left} more, which ", tag("code", "tester similar"), " lists.", class_="soft"))
    return content


def _row(shown: ShownPair) -> list[str]:
    pair = shown.pair
    if pair.is_equal and len(pair.first) > 1:
        names = submissions_of([*pair.first, *pair.second])
    else:
        names = f"{submissions_of(pair.first)} and {submissions_of(pair.second)}"
    return [names, ", ".join(shown.parts), pair.similarity, link("side by side", SHARED_CODE, file_name_of(shown))]
