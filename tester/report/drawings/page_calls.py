"""Shows the calls that led to a failure beside the page's story: their statements, and the values at each."""

from __future__ import annotations

import keyword
import re
from collections.abc import Iterator

from tester.base.pages.markup import Markup, join, tag
from tester.report.causes.chain import ChainLine, Link
from tester.report.drawings.diagram_layout import MARK, OMITTED
from tester.report.drawings.page_cause import PageCause

# Every failure gets a page, and loading a whole lexer would take longer than drawing these few lines.
_TOKEN = re.compile(
    rf"""(?P<string>"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')
    | \b(?P<keyword>{"|".join(keyword.kwlist)})\b
    | \b(?P<number>\d[\w.]*)""",
    re.VERBOSE,
)


def calls_html(cause: PageCause) -> Markup:
    """Returns the traceback and the calls, or nothing if there are none. All calls but the first are hidden."""
    if not cause.chain:
        return Markup("")
    numbered = cause.numbered_chain()
    marked_sites = cause.story.marked_sites if cause.story else {}
    traceback = [_call(number, link, "") for number, link in numbered if not number]
    calls = [(number, link) for number, link in numbered if number]
    choices = tag("p", *(_choice(*call) for call in calls), id="call-choices") if len(calls) > 1 else ""
    articles = join(_call(number, link, marked_sites.get(number, "")) for number, link in calls)
    return tag("section", *traceback, choices, articles, id="calls", tabindex=0, aria_label="The code of the calls")


def _choice(number: int, link: Link) -> Markup:
    return tag("button", tag("b", f"[{number}]"), f" {link.name}", type="button", title=link.heading, data_call=number)


def _call(number: int, link: Link, marked_site: str) -> Markup:
    """Returns one call. The traceback has the number 0."""
    site = _site_of(number, link)
    place = tag("button", site, type="button", title="show this call in the chart, with all fields", data_link=number)
    mark = tag("b", f"[{number}]", class_="cause") if number else tag("b", "✗", class_="failure")
    heading = tag("h2", mark, f" {link.heading} ", place)
    lines = tag("ol", *_lines(link, _file_of(site), marked_site))
    return tag("article", heading, lines, data_number=number, hidden=number > 1)


def _site_of(number: int, link: Link) -> str:
    if link.site or not link.lines:
        return link.site
    # A traceback is named after its last frame. Older failures lack where a call's function is defined.
    return link.lines[0].site if number else link.lines[-1].site


def _lines(link: Link, file: str, marked_site: str) -> Iterator[Markup]:
    """Yields the statements of `link`, whose heading names `file`, and names each other file that it enters."""
    marked_place = link.place_of(marked_site)
    for place, line in enumerate(link.lines):
        if line.gap:
            yield tag("li", tag("span", f"… {line.gap}", class_="remark"))
        if _file_of(line.site) != file:
            file = _file_of(line.site)
            yield tag("li", tag("span", file, class_="remark"))
        yield _statement(line, is_marked=place == marked_place)


def _statement(line: ChainLine, *, is_marked: bool) -> Markup:
    code = line.text.lstrip()
    indent = f"--indent: {len(line.text) - len(code)}"
    values = tag("span", line.outcome, class_="values") if line.outcome else ""
    sign = tag("i", OMITTED, title="statements before this one are left out") if line.follows_omitted else ""
    number = tag("b", sign, f"{MARK} " if is_marked else "", line.site.rpartition(":")[2])
    statement = tag("div", tag("code", *_highlighted(code)), values)
    return tag("li", number, statement, style=indent, class_="marked" if is_marked else None)


def _highlighted(code: str) -> Iterator[str]:
    end = 0
    for token in _TOKEN.finditer(code):
        yield code[end : token.start()]
        yield tag("span", token[0], class_=token.lastgroup)
        end = token.end()
    yield code[end:]


def _file_of(site: str) -> str:
    return site.rpartition(":")[0]
