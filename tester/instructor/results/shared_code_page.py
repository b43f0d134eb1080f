"""Writes a page for each pair of similar submissions, which shows their shared passages side by side.

These pages quote students' code, and may quote the reference, so they stay outside the folders that students get.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Sequence

from tester.base.pages.document import source, static_page
from tester.base.pages.markup import Markup, join, tag
from tester.instructor.results.html_elements import link
from tester.instructor.similar.pairs import Pair, Work
from tester.instructor.similar.shared_passages import Excerpt, Passage
from tester.instructor.similar.shown_pairs import ShownPair
from tester.instructor.similar.similar_code import FlaggedPairs

SHARED_CODE = "similar-code"
"""The pages' folder, in the folder of results."""

_MOST_PASSAGES = 100
_MOST_LINES = 500
_MOST_COLUMNS = 300


def shared_code_pages(flagged: FlaggedPairs) -> Iterator[tuple[str, bytes]]:
    """Yields the path and the content of each page to which the class page links."""
    for shown in flagged.shown:
        yield f"{SHARED_CODE}/{file_name_of(shown)}", _page(shown)


def file_name_of(shown: ShownPair) -> str:
    """Returns a name that stays the same if other pairs come or go, so that a saved link shows no other students."""
    names = f"{shown.pair.first[0].name}/{shown.pair.second[0].name}"
    return f"{shown.parts[0]}-{hashlib.sha256(names.encode()).hexdigest()[:16]}.html"


def submissions_of(works: Sequence[Work]) -> str:
    """Names the students of `works`, which have equal files."""
    names = [work.students for work in works]
    if len(names) == 1:
        return names[0]
    return f"{len(names)} equal submissions ({', '.join(names)})"


def _page(shown: ShownPair) -> bytes:
    pair = shown.pair
    names = f"{pair.first[0].students} and {pair.second[0].students}"
    title = f"Shared code in {', '.join(shown.parts)}: {names}"
    body = [
        tag("p", link("Results of the class", "..", "index.html", fragment="similar")),
        tag("h1", title),
        *_summary(pair),
        *(_passage(pair, passage) for passage in shown.passages[:_MOST_PASSAGES]),
    ]
    if left := shown.passages[_MOST_PASSAGES:]:
        body.append(tag("p", f"And {len(left)} more passages, which are no longer.", class_="soft"))
    css = source("tester.instructor.results", "results.css", "shared_code.css")
    return static_page(title, tag("main", *body), css=css).encode()


def _summary(pair: Pair) -> Iterator[Markup]:
    if pair.is_equal:
        yield tag("p", f"These are {submissions_of([*pair.first, *pair.second])}, byte for byte.")
    else:
        yield tag("p", f"One of the two contains {pair.percent} % of the other's code.")
        for side in (pair.first, pair.second):
            if len(side) > 1:
                yield tag("p", f"{side[0].students} stands for {submissions_of(side)}.")
    explanation = (
        " have the same statements in both, apart from names, constants and layout. Starter code, comments and logging "
        "do not count. The longest passage comes first."
    )
    yield tag("p", tag("mark", "Marked lines"), explanation, class_="soft")


def _passage(pair: Pair, passage: Passage) -> Markup:
    sides = _side(pair.first[0], passage.first), _side(pair.second[0], passage.second)
    return tag("section", *sides, class_="passage")


def _side(work: Work, excerpt: Excerpt) -> Markup:
    numbers = excerpt.numbers
    where = f"line {numbers[0]}" if len(numbers) == 1 else f"lines {numbers[0]}–{numbers[-1]}"
    caption = tag("figcaption", tag("strong", work.students), " ", tag("code", excerpt.path), f", {where}")
    indentation = excerpt.lines[0].removesuffix(excerpt.lines[0].lstrip())
    rows = [
        _line(number, text.removeprefix(indentation), is_shared=number in excerpt.shared)
        for number, text in zip(numbers[:_MOST_LINES], excerpt.lines, strict=False)
    ]
    if left := numbers[_MOST_LINES:]:
        rows.append(tag("span", f"… and {len(left)} more lines"))
    return tag("figure", caption, tag("pre", tag("code", join(rows)), tabindex=0))


def _line(number: int, text: str, *, is_shared: bool) -> Markup:
    if len(text) > _MOST_COLUMNS:
        text = f"{text[:_MOST_COLUMNS]}…"
    return tag("mark" if is_shared else "span", f"{text}\n", data_line=number)
