"""Finds the files to which a page links, in any notation of Markdown or HTML. A picture counts as a link."""

from __future__ import annotations

import posixpath
import re
from html.parser import HTMLParser
from urllib.parse import unquote

from markdown_it import MarkdownIt

from tester.instructor.release.page_comments import MARKUP

WEB_ADDRESS = re.compile(r"[a-z][a-z0-9+.-]*:|//", re.IGNORECASE)


def linked_paths(file: str, content: bytes) -> dict[str, str]:
    """Maps each relative address in `file` to the path in the lab to which it leads."""
    parser = _Addresses()
    if file.endswith(".md"):
        parser.feed(MarkdownIt("commonmark").enable("table").render(content.decode(errors="replace")))
    elif file.lower().endswith(MARKUP):
        parser.feed(content.decode(errors="replace"))
    return {address: target_of(file, address) for address in parser.addresses if not WEB_ADDRESS.match(address)}


def target_of(file: str, address: str) -> str:
    """Returns the path in the lab to which a relative `address` in the page `file` leads."""
    path = unquote(re.split("[#?]", address)[0])
    return posixpath.normpath(posixpath.join(posixpath.dirname(file), path)) if path else file


def anchor_of(heading: str) -> str:
    """Returns the name by which links in Markdown refer to a heading with this plain text."""
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


class _Addresses(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.addresses: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.addresses += [value for name, value in attrs if value and name in ("href", "src", "xlink:href")]
