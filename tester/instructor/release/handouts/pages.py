"""Renders the pages of a students' lab as HTML.

Each result contains its pictures. Paper has no dark scheme and no links, so pictures are light, and a
link that cannot be followed gets a number, which a list at the end explains. The same lab gives the same HTML.
"""

from __future__ import annotations

import base64
import mimetypes
import re
import tomllib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from html import escape, unescape
from pathlib import Path
from urllib.parse import quote

from markdown_it import MarkdownIt
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name
from pygments.util import ClassNotFound

from tester.instructor.release.handout_headers import HANDOUTS, handout_of, title_of
from tester.instructor.release.page_links import WEB_ADDRESS, anchor_of, target_of
from tester.instructor.release.schedule import Assignment

ATTACHMENTS = "files"

GENERATOR = '<meta name="generator" content="tester handouts">'
"""Marks the website's front page, so that a later command may replace the website."""

_MOST_COLUMNS = 90
"""A block of code with longer lines, such as a report, extends into the margins of the paper."""

_LONG_NAME_IN_A_CELL = re.compile(r"(?<=<td><code>)\w{45,}")
"""Such a name may wrap after an underscore, because it would leave too little room for the other columns."""

_SHORT_COMMAND = re.compile(r"(?<!<td>)<code>(?=[^<\n]{0,70}</code>)(?=[^<]*--\w)")
"""Begins a command that has an option and fits into a line. A line break after "--" would look like a space."""

_LINK = re.compile(r'<a href="([^"]+)"[^>]*>(.*?)</a>', re.DOTALL | re.IGNORECASE)
_SOURCE = re.compile(r'<(?P<tag>\w+) src="(?P<address>[^"]+)"')
_TAG_WITH_ADDRESS = re.compile(
    r"""<(?P<tag>\w+)(?P<before>(?:\s(?:[^<>"']|"[^"]*"|'[^']*')*?)??)\s(?P<name>href|src)\s*=\s*"""
    r"""(?P<quote>["'])?(?P<address>(?(quote).*?|[^\s>]+))(?(quote)(?P=quote))""",
    re.IGNORECASE,
)


@dataclass(frozen=True)
class Pages:
    """The pages of a lab.

    Attributes:
        tree: the lab's files, by path.
        course: the course's name, or "".
        paper: a size of paper in CSS, such as "a4".
        attachments: the paths of the course's files that are no pages. The website has each at its `place_on_site`.
        schedule: the course's parts, in its order.
    """

    tree: Mapping[str, bytes]
    course: str
    paper: str
    attachments: Sequence[str] = ()
    schedule: Sequence[Assignment] = ()

    @property
    def files(self) -> list[str]:
        """The paths of all pages. The handouts are in the course's order, each before its further pages."""
        files = (file for file in self.tree if file.startswith("docs/") and file.endswith(".md"))
        order = ["0", *(assignment.part for assignment in self.schedule)]
        place_by_part = {part: place for place, part in enumerate(order)}
        return sorted(files, key=lambda file: (place_by_part.get(handout_of(file), len(order)), name_of(file)))

    def on_screen(self, file: str) -> str:
        """Returns the content of one page of the website. It keeps raftlab's comments, which mark the told runs."""
        return self._body(file, _Links(file, self.addresses, is_on_paper=False))

    @property
    def addresses(self) -> dict[str, str]:
        """The address of each page and attachment on the website, by its path in the lab."""
        addresses = {file: f"{quote(name_of(file))}.html" for file in self.files}
        return addresses | {file: quote(place_on_site(file)) for file in self.attachments}

    def on_paper(self, file: str, line_height: float) -> str:
        """Returns one page that is handed out alone. It names the other pages by their paths, without a link."""
        body = _with_anchors(self._printed_body(file, {}))
        article = f'<article style="line-height: {line_height}">{body}</article>'
        return self._document(self.title(file), article)

    def booklet(self, line_heights: Mapping[str, float]) -> str:
        """Returns one document with a table of contents. `line_heights` has its pages, each with its line height."""
        addresses = {file: f"#{quote(name_of(file))}" for file in line_heights}
        rows = "".join(f'<li><a href="{address}">{self.title(file)}</a></li>' for file, address in addresses.items())
        pieces = [f"<nav><h1>{self.heading}</h1>{self.version}<ol>{rows}</ol></nav>"]
        for file, line_height in line_heights.items():
            body = self._printed_body(file, addresses)
            pieces.append(f'<article id="{escape(name_of(file))}" style="line-height: {line_height}">{body}</article>')
        return self._document(self.heading, "\n".join(pieces))

    @property
    def heading(self) -> str:
        return f"{escape(self.course or 'raftlab')}: the handouts"

    @property
    def version(self) -> str:
        return f'<p class="of">raftlab {tomllib.loads(self.tree["pyproject.toml"].decode())["project"]["version"]}</p>'

    def title(self, file: str) -> str:
        """Returns a page's title as HTML without tags."""
        return re.sub(r"<[^>]*>", "", MarkdownIt().renderInline(title_of(file, self.tree[file].decode())))

    def _document(self, title: str, body: str) -> str:
        style = Path(__file__).with_name("paper.css").read_text(encoding="utf-8")
        style += f"@page {{ size: {self.paper}; }}\n{HtmlFormatter(style='default').get_style_defs('pre')}"
        return (
            '<!doctype html>\n<html lang="en"><meta charset="utf-8">\n'
            f"<title>{title}</title>\n<style>{style}</style>\n{body}\n</html>\n"
        )

    def _printed_body(self, file: str, addresses: Mapping[str, str]) -> str:
        html = re.sub(r"<!--.*?-->", "", self._body(file, _Links(file, addresses, is_on_paper=True)), flags=re.DOTALL)
        # If only the space before such a tag overflows, WeasyPrint gives the previous word a line of its own.
        html = re.sub(r"(?<=[^>\s]) (?=<(?:code|em|strong|a)\b)", "<span> </span>", _with_code_fitted(html))
        return html.replace("</h1>", f"</h1>{self.version}", 1)

    def _body(self, file: str, links: _Links) -> str:
        """Returns a page's text as HTML."""
        markdown = MarkdownIt("commonmark", {"highlight": _highlighted}).enable("table")
        markdown.add_render_rule("softbreak", lambda *_: " ")
        html = _TAG_WITH_ADDRESS.sub(_with_address_first, markdown.render(self.tree[file].decode()))
        html = _SOURCE.sub(lambda found: self._picture(file, found, is_on_paper=links.is_on_paper), html)
        return _LINK.sub(links.rewritten, html) + links.notes()

    def _picture(self, file: str, found: re.Match[str], *, is_on_paper: bool) -> str:
        path = target_of(file, unescape(found["address"]))
        if path not in self.tree:  # it is on another site
            return found[0]
        content = self.tree[path]
        if is_on_paper and path.endswith(".svg"):
            content = light(content.decode(errors="replace")).encode()
        return f'<{found["tag"]} src="data:{mimetypes.guess_type(path)[0]};base64,{base64.b64encode(content).decode()}"'


def name_of(file: str) -> str:
    """Returns the name, without a suffix, of the files that are made from a page: `2a`, or `guides-debugging`."""
    return file.removeprefix(f"{HANDOUTS}/").removeprefix("docs/").removesuffix(".md").replace("/", "-")


def place_on_site(attachment: str) -> str:
    """Returns a path in a folder of its own, so that a course's 2b.pdf does not clash with the printed handout."""
    return f"{ATTACHMENTS}/{attachment.removeprefix('docs/')}"


def plain_text(html: str) -> str:
    return unescape(re.sub(r"<[^>]*>", "", html))


def light(svg: str) -> str:
    """The picture in its light colours, without CSS variables and media queries, which WeasyPrint does not support."""
    start = re.search(r"svg \{ (--[^}]*)\}", svg)
    colours = dict(re.findall(r"--([\w-]+): (#\w+);", start[1])) if start else {}
    svg = re.sub(r"@media \(prefers-color-scheme: dark\) \{.*?\} \}\n", "", svg, flags=re.DOTALL)
    svg = re.sub(r"svg \{ --[^}]*\}\n", "", svg)
    svg = re.sub(r"var\(--([\w-]+)\)", lambda found: colours.get(found[1], found[0]), svg)
    # A font in one line, as CSS has it, is not read; nor are the names of a system's own fonts.
    svg = re.sub(r"font: (\w+) [^;]*monospace;", r'font-size: \1; font-family: "DejaVu Sans Mono", monospace;', svg)
    return svg.replace("ui-monospace, SFMono-Regular, ", "").replace('system-ui, "Segoe UI", Roboto, ', "")


def _highlighted(code: str, language: str, _: str) -> str:
    try:
        return str(highlight(code, get_lexer_by_name(language), HtmlFormatter(nowrap=True)))
    except ClassNotFound:
        return escape(code)


def _with_code_fitted(html: str) -> str:
    """Marks where code needs more room, where it may wrap, and where it must not."""
    html = re.sub(r"<pre>(.*?)</pre>", _marked_if_wide, html, flags=re.DOTALL)
    html = _LONG_NAME_IN_A_CELL.sub(lambda name: name[0].replace("_", "_<wbr>"), html)
    return _SHORT_COMMAND.sub('<code class="command">', html)


def _marked_if_wide(block: re.Match[str]) -> str:
    lines = plain_text(block[1]).splitlines()
    is_wide = any(len(line) > _MOST_COLUMNS for line in lines)
    return f'<pre class="wide">{block[1]}</pre>' if is_wide else block[0]


def _with_anchors(html: str) -> str:
    return re.sub(r"<(h[1-6])>(.*?)</\1>", _with_anchor, html)


def _with_anchor(heading: re.Match[str]) -> str:
    """Gives a heading the name by which links in Markdown refer to it."""
    anchor = anchor_of(plain_text(heading[2]))
    return f'<{heading[1]} id="{anchor}">{heading[2]}</{heading[1]}>'


def _with_address_first(tag: re.Match[str]) -> str:
    """Rewrites the start of a tag that an author has typed, such as `<img width=200 src='a.svg'`, as Markdown would."""
    return f'<{tag["tag"]} {tag["name"].lower()}="{tag["address"]}"{tag["before"]}'


class _Links:
    """Rewrites the links of the page `file`, and collects the targets that its reader cannot reach by a link.

    Args:
        addresses: maps the path of each page that the result can link to, to its address.
    """

    def __init__(self, file: str, addresses: Mapping[str, str], *, is_on_paper: bool) -> None:
        self._file, self._addresses, self.is_on_paper = file, addresses, is_on_paper
        self._numbers: dict[str, int] = {}
        """The number of each path or web address in the list at the end of the page."""

    def rewritten(self, link: re.Match[str]) -> str:
        address, text = link[1], link[2]
        if WEB_ADDRESS.match(address):
            return link[0] + self._mark(unescape(address), text) if self.is_on_paper else link[0]
        path = target_of(self._file, unescape(address))
        if path in self._addresses:
            _, sign, anchor = address.partition("#")
            is_in_booklet = self._addresses[path].startswith("#")  # its headings have no anchors, because they repeat
            return f'<a href="{self._addresses[path]}{"" if is_in_booklet else sign + anchor}">{text}</a>'
        return text if path == self._file else text + self._mark(path, text)

    def notes(self) -> str:
        """Returns the list of the numbered targets as HTML, or "" if there are none."""
        items = "".join(f"<li>{escape(target)}</li>" for target in self._numbers)
        return f'<ol class="links">{items}</ol>' if items else ""

    def _mark(self, target: str, text: str) -> str:
        """Returns the raised number that follows a link to `target`, unless the link's text names the target itself."""
        part = handout_of(target)
        is_named_handout = bool(part) and name_of(target) == part.lower() and part in text.split()  # as in "part 2B"
        if is_named_handout or target in unescape(text):
            return ""
        number = self._numbers.setdefault(target, len(self._numbers) + 1)
        return f"<sup>{number}</sup>"
