"""Building blocks of the HTML result pages. A page is a single file that loads nothing and runs no scripts."""

from __future__ import annotations

from collections.abc import Sequence
from decimal import Decimal
from typing import NamedTuple
from urllib.parse import quote

from tester.base.pages.document import source, static_page
from tester.base.pages.markup import Markup, join, tag
from tester.course.grading.one_test_score import TestScore, percent
from tester.course.settings.rounding import shown
from tester.instructor.results.svg_charts import interval_bar


class Column(NamedTuple):
    """A table's column: its title, and the CSS class of its cells."""

    title: str
    kind: str = ""


def render(title: str, body: Sequence[Markup]) -> bytes:
    return static_page(title, join(body), css=source("tester.instructor.results", "results.css")).encode()


def table(
    caption: str,
    columns: Sequence[Column],
    rows: Sequence[Sequence[str]],
    foot: Sequence[str] = (),
    *,
    stacked: bool = False,
) -> Markup:
    """Returns a table in which the first cell of each row is the row's heading.

    Args:
        foot: the cells of a footer row, if any.
        stacked: what happens on a narrow screen. If True, a row's cells are shown one below the other. If False, the
            table scrolls sideways.
    """
    head = tag("tr", *(tag("th", column.title, scope="col", class_=column.kind or None) for column in columns))
    content = [tag("caption", caption), tag("thead", head), tag("tbody", *(_row(row, columns) for row in rows))]
    if foot:
        content.append(tag("tfoot", _row(foot, columns)))
    whole = tag("table", *content, class_="stacked" if stacked else None)
    return whole if stacked else tag("div", whole, class_="scroll", tabindex=0, role="region", aria_label=caption)


def _row(cells: Sequence[str], columns: Sequence[Column]) -> Markup:
    first, *rest = cells
    written = [tag("th", first, scope="row", class_=columns[0].kind or None)]
    for cell, column in zip(rest, columns[1:], strict=True):
        written.append(
            tag("td", cell, class_=column.kind or None, data_label=f"{column.title}:" if column.title else None)
        )
    return tag("tr", *written)


def code(name: str) -> Markup:
    """Formats an identifier as code. The browser may wrap it after an underscore."""
    return tag("code", join(name.split("_"), Markup("_<wbr>")))


def badge(text: str, kind: str) -> Markup:
    """Returns `text` on a coloured background. `kind` is `good`, `bad`, `doubt` or `none`."""
    return tag("span", text, class_=f"badge {kind}")


def link(text: str, *path: str, fragment: str = "") -> Markup:
    """Returns a link to a file. `path` holds the components of the file's path, relative to the page."""
    target = "/".join(name if name == ".." else quote(name, safe="") for name in path)
    return tag("a", text, href=target + (f"#{quote(fragment)}" if fragment else ""))


def anchor(test: TestScore) -> str:
    return anchor_of(test.rule.part, test.rule.test)


def anchor_of(part: str, test: str) -> str:
    return f"{part}-{test}"


def points(test: TestScore) -> Markup:
    """Formats a test's points, such as `3.33 of 5`. If the points are not known yet, shows the badge "pending"."""
    return out_of(badge("pending", "doubt") if test.points is None else shown(test.points), test.of)


def out_of(figure: str, most: Decimal) -> Markup:
    return join([figure, tag("span", f" of {shown(most)}", class_="of")])


def difference(change: Decimal) -> str:
    """Formats a change of points, such as `+2`, `−3.5` or `0`."""
    if not change:
        return "0"
    sign = "+" if change > 0 else "\N{MINUS SIGN}"
    return f"{sign}{shown(abs(change))}"


def passes(test: TestScore) -> Markup:
    """Formats how many runs passed, with a bar for the confidence interval if there is one."""
    if not test.counted:
        return Markup("–")
    share = f"{len(test.passed)} of {test.counted}"
    if test.ended_early:
        return tag("small", f"{share}, {'provisional' if test.is_settled else 'final'}")
    if test.interval is None:
        return tag("small", share)
    low, high = test.interval
    text = f"{share}, {percent(low)}–{percent(high)} %"
    return join([interval_bar(len(test.passed) / test.counted, low, high), tag("small", text)])
