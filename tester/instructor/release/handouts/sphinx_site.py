"""Builds a website from pages of HTML with Sphinx and furo. This module is also the extension that Sphinx loads.

Sphinx gets finished HTML, and not the Markdown, for two reasons. The website then shows what the PDF files show. And
no page can make Sphinx read a file, as MyST's `include` would, so the site has only what was searched for private text.
"""

from __future__ import annotations

import contextlib
import io
import logging
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from html import escape, unescape
from pathlib import Path
from tempfile import TemporaryDirectory

import msgspec
from docutils import nodes
from sphinx import addnodes
from sphinx.application import Sphinx
from sphinx.parsers import Parser
from sphinx.util.docutils import docutils_namespace, patch_docutils
from sphinx.util.typing import ExtensionMetadata

from tester.instructor.release.handouts.pages import plain_text
from tester.instructor.release.handouts.website import STATIC, Group, WebPage
from tester.instructor.release.page_links import anchor_of

_SUFFIX = ".page"
_UNUSED = ("objects.inv", ".buildinfo", ".map", ".gitignore")

_HEADING_OR_CONTAINER = re.compile(
    r"<h(?P<level>[1-6])>(?P<title>.*?)</h(?P=level)>"
    r"|<(?P<end>/?)(?:article|aside|blockquote|center|details|div|figure|ol|section|table|ul)\b",
    re.DOTALL | re.IGNORECASE,
)
_LINK_OR_CODE = re.compile(r'(<a href="[^"]*".*?</a>|<code\b.*?</code>)', re.DOTALL)


def built_site(title: str, page_by_name: Mapping[str, WebPage]) -> dict[str, bytes]:
    """Returns the files of a website by path. The page "index" is its front page."""
    settings = {
        "extensions": [__name__],
        "source_suffix": {_SUFFIX: "page"},
        "smartquotes": False,
        "html_theme": "furo",
        "html_title": escape(title),  # furo does not escape it
        "html_static_path": [str(Path(__file__).with_name("static"))],
        "html_css_files": ["site.css"],
        "html_permalinks_icon": "#",
        "html_copy_source": False,
        "html_use_index": False,
        "html_show_copyright": False,
        "html_show_sphinx": False,
    }
    with TemporaryDirectory() as folder:
        sources, out, doctrees = (Path(folder, name) for name in ("sources", "out", "doctrees"))
        sources.mkdir()
        for name, page in page_by_name.items():
            (sources / f"{name}{_SUFFIX}").write_bytes(msgspec.json.encode(page))
        with patch_docutils(None), docutils_namespace(), _logging_unchanged():
            Sphinx(sources, None, out, doctrees, "html", settings, status=None, warning=io.StringIO()).build()
        files = (file for file in sorted(out.rglob("*")) if file.is_file() and not file.name.endswith(_UNUSED))
        return dict(_for_any_host(file.relative_to(out).as_posix(), file.read_bytes()) for file in files)


@contextlib.contextmanager
def _logging_unchanged() -> Iterator[None]:
    """Disarms the call of `logging.basicConfig` in furo's colours, after which WeasyPrint would print all its steps."""
    handler = logging.NullHandler()
    logging.root.addHandler(handler)
    try:
        yield
    finally:
        logging.root.removeHandler(handler)


def _for_any_host(path: str, content: bytes) -> tuple[str, bytes]:
    """Renames the folder `_static`, because GitHub Pages does not serve a folder that begins with an underscore."""
    if path.startswith("_static/"):
        return path.replace("_static", STATIC, 1), content
    return path, re.sub(rb'(<(?:link|script) [^<>]*=")_static/', rb"\g<1>%b/" % STATIC.encode(), content)


def setup(app: Sphinx) -> ExtensionMetadata:
    app.add_source_parser(_PageParser)
    return {}


class _PageParser(Parser):
    """Makes a section of each heading of a `WebPage`, which Sphinx needs for the tables of contents and the search."""

    supported = ("page",)

    def parse(self, inputstring: str, document: nodes.document) -> None:
        page = msgspec.json.decode(inputstring, type=WebPage)
        if not page.is_searched:
            environment = document.settings.env
            environment.metadata[environment.docname]["no-search"] = ""
        anchors = Counter[str]()
        open_sections: list[tuple[int, nodes.Element]] = [(0, document)]
        position = 0
        for heading in _outer_headings(page.html):
            open_sections[-1][1].append(nodes.raw("", page.html[position : heading.start()], format="html"))
            position = heading.end()
            # Only the first heading is the page's title. Each further one would get its own entry in the menu.
            level = max(int(heading["level"]), 2) if anchors else 1
            while open_sections[-1][0] >= level:
                open_sections.pop()
            section = _section(heading["title"], anchors)
            open_sections[-1][1].append(section)
            open_sections.append((level, section))
        open_sections[-1][1].append(nodes.raw("", page.html[position:], format="html"))
        for group in page.below:
            open_sections[1][1].append(_toctree(document.settings.env.docname, group))


def _outer_headings(html: str) -> Iterator[re.Match[str]]:
    """Yields the headings that no other element encloses. A section must not cut a `<details>` element in two."""
    depth = 0
    for found in _HEADING_OR_CONTAINER.finditer(html):
        if not found["level"]:
            depth = max(depth - 1, 0) if found["end"] else depth + 1
        elif depth == 0:
            yield found


def _section(title: str, anchors: Counter[str]) -> nodes.section:
    """Returns an empty section, and counts its anchor. As on GitHub, a second "Hints" gets the anchor `hints-1`."""
    anchor = anchor_of(plain_text(title)) or "section"
    unique_anchor = f"{anchor}-{anchors[anchor]}" if anchors[anchor] else anchor
    anchors[anchor] += 1
    return nodes.section("", nodes.title("", "", *_inline_nodes(title)), ids=[unique_anchor])


def _inline_nodes(html: str) -> Sequence[nodes.Node]:
    inline_nodes: list[nodes.Node] = []
    for piece in _LINK_OR_CODE.split(html):
        if piece.startswith('<a href="'):
            inline_nodes.append(nodes.reference("", plain_text(piece), refuri=unescape(piece.split('"')[1])))
        elif piece.startswith("<code"):
            inline_nodes.append(nodes.literal("", plain_text(piece)))
        elif piece:
            inline_nodes.append(nodes.Text(plain_text(piece)))
    return inline_nodes


def _toctree(parent: str, group: Group) -> addnodes.toctree:
    return addnodes.toctree(
        parent=parent,
        entries=[("Front page", "self") if name == parent else (None, name) for name in group.names],
        includefiles=[name for name in group.names if name != parent],
        caption=group.caption or None,
        hidden=True,
        maxdepth=-1,
        glob=False,
    )
