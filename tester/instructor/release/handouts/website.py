"""Prepares the pages of the students' website: the lab's pages with their runs, a front page, and the menu."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Collection, Iterable, Sequence
from html import escape
from typing import NamedTuple
from urllib.parse import quote

import msgspec

from labrpc.errors import UsageError
from tester.instructor.release.handout_headers import HANDOUTS, heading_of
from tester.instructor.release.handouts.menu import GUIDE, students_menu
from tester.instructor.release.handouts.pages import Pages, name_of
from tester.instructor.release.handouts.story_runs import TIMELINES, TOLD_REPORT, frame, story_pages, story_tables

STATIC = "static"
"""The folder of the website's style sheets and scripts."""

_CODE_BLOCK = re.compile(r'<pre><code(?: class="language-(?P<language>[^"]*)")?>(?P<code>.*?)</code></pre>', re.DOTALL)


class Group(msgspec.Struct, frozen=True):
    """Entries of the menu that stand together. They are the `names` of pages."""

    names: Sequence[str]
    caption: str = ""


class WebPage(msgspec.Struct, frozen=True):
    """A page's content, which begins with its title, and the entries that the menu has `below` the page."""

    html: str
    below: Sequence[Group] = ()
    is_searched: bool = True


class Runs(NamedTuple):
    """The pages of the runs that the handouts tell, by path, and a warning for each run that is left out."""

    files: dict[str, bytes]
    warnings: list[str]


def told_runs(pages: Pages) -> Runs:
    runs = Runs({}, [])
    stories = {table["name"] for table in story_tables()}
    for file in pages.files:
        for name in sorted(stories.intersection(TOLD_REPORT.findall(pages.tree[file].decode()))):
            try:
                runs.files.update(story_pages(name))
            except UsageError as error:  # as in a clone whose graded tests were changed
                runs.warnings.append(f"{name_of(file)}.html lacks an interactive run: {error}")
    return runs


def web_pages(pages: Pages, printed: Sequence[str], runs: Runs, unsearched: Collection[str]) -> dict[str, WebPage]:
    """Returns the website's pages by name.

    Args:
        printed: the paths of the pages that have a PDF file.
        unsearched: the paths of the pages whose words stay out of the search index.
    """
    groups_by_name = _menu(pages)
    page_by_name = {"index": WebPage(_front_page(pages, printed), groups_by_name["index"])}
    for file in pages.files:
        html = _content(pages, file, runs)
        if file in printed:
            html = html.replace("</h1>", f'</h1><p class="print">To print: {_pdf_link(file)}</p>', 1)
        name = name_of(file)
        page_by_name[name] = WebPage(html, groups_by_name.get(name, ()), is_searched=file not in unsearched)
    return page_by_name


def _menu(pages: Pages) -> dict[str, list[Group]]:
    """Returns the groups that the menu has below each page, by the page's name."""
    name_by_page = {file.removeprefix("docs/").removesuffix(".md"): name_of(file) for file in pages.files}
    top = [Group(["index", name_by_page[GUIDE]])]
    groups_by_name = {"index": top}
    for entry in students_menu(name_by_page, [assignment.part for assignment in pages.schedule]):
        group = Group([name_by_page[page] for page in entry.below], entry.title)
        if entry.title:
            top.append(group)
            continue
        name = name_by_page[entry.page]
        groups_by_name[name] = [group] if group.names else []
        if top[-1].caption:
            top.append(Group([name]))
        else:
            top[-1] = Group([*top[-1].names, name])
    return groups_by_name


def _content(pages: Pages, file: str, runs: Runs) -> str:
    def with_run(report: re.Match[str]) -> str:
        name = report["name"]
        if f"{TIMELINES}/{name}.html" not in runs.files:
            return report[0]
        has_history = f"{TIMELINES}/{name}-history.html" in runs.files
        return report[0] + frame(name, "Look into the whole run", has_history=has_history)

    html = re.sub(r"<!--.*?-->", "", TOLD_REPORT.sub(with_run, pages.on_screen(file)), flags=re.DOTALL).lstrip()
    if not html.startswith("<h1>"):
        html = f"<h1>{pages.title(file)}</h1>{html}"
    return _with_classes_of_furo(html)


def _with_classes_of_furo(html: str) -> str:
    """Marks code and tables as Sphinx would, so that furo styles them, and lets them scroll sideways."""
    html = _CODE_BLOCK.sub(_code_block, html)
    html = html.replace("<code>", '<code class="literal">').replace("<table>", '<table class="docutils">')
    return re.sub(r"(?i)<table\b", r'<div class="table-wrapper">\g<0>', re.sub(r"(?i)</table>", r"\g<0></div>", html))


def _code_block(block: re.Match[str]) -> str:
    language = block["language"] or "text"
    return f'<div class="highlight-{language}"><div class="highlight"><pre>{block["code"]}</pre></div></div>'


def _front_page(pages: Pages, printed: Sequence[str]) -> str:
    def link(file: str) -> str:
        pdf_link = f" ({_pdf_link(file)})" if file in printed else ""
        return f'<a href="{pages.addresses[file]}">{pages.title(file)}</a>{pdf_link}'

    file_by_part = {assignment.part: f"{HANDOUTS}/{assignment.part.lower()}.md" for assignment in pages.schedule}
    open_parts = [part for part, file in file_by_part.items() if file in pages.files]
    items = []
    for assignment in pages.schedule:
        part = assignment.part
        title = link(file_by_part[part]) if part in open_parts else escape(heading_of(part))
        dates = assignment.dates(open_parts)
        items.append(f"{title}<br><small>{escape(dates)}</small>" if dates else title)
    pieces = [
        f"<h1>{pages.heading}</h1>",
        f"<p>Start here: {link(f'docs/{GUIDE}.md')}, and then {link(f'{HANDOUTS}/0.md')}.</p>",
        f"<h2>The parts</h2>{_list(items)}",
    ]
    if printed:
        pieces.append('<p><a href="all.pdf">All handouts as one PDF file</a></p>')
    if pages.attachments:
        addresses = pages.addresses
        links = (f'<a href="{addresses[file]}">{escape(posixpath.basename(file))}</a>' for file in pages.attachments)
        pieces.append(f"<h2>Files</h2>{_list(links)}")
    return "\n".join([*pieces, pages.version])


def _pdf_link(file: str) -> str:
    return f'<a href="{quote(name_of(file))}.pdf">PDF</a>'


def _list(items: Iterable[str]) -> str:
    return f"<ul>{''.join(f'<li>{item}</li>' for item in items)}</ul>"
