"""Removes the comments from a course's pages. What only looks like a comment, because it is shown as code, stays."""

from __future__ import annotations

import functools
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from markdown_it import MarkdownIt
from markdown_it.token import Token

from labrpc.errors import UsageError
from tester.base.stored_files import text_of

MARKUP = (".htm", ".html", ".svg")

_PAGES = (".md", ".markdown")
_MARKDOWN = MarkdownIt("commonmark", {"store_labels": True}).enable("table")
_COMMENT = re.compile(
    r"""
    (?<!\\) (?P<html> <!-- (?: -?> | (?s:.*?) --!?> )? )
    | ^ (?: [ \t>] | [-*+][ ] | \d+[.)][ ] )*                           # the marks of quotations and lists
      (?P<line>
        \[ [^\]\n]* \]: [ \t]* (?: \# | <> ) (?= [("'] | [ \t]+\S )     # as in [//]: # (text)
          [ \t]* (?: \( (?: [^()] | \([^()]*\) )* \) | "[^"]*" | '[^']*' )? .*
      )
    """,
    re.MULTILINE | re.VERBOSE,
)
_MARKS = ("<!-- course -->", "<!-- end -->", "<!-- -->")
"""These comments stay. Two enclose a handout's header, which must be found again, and the third separates lists."""

_FRONT_MATTER = re.compile(r"\A---\n(?:#.*\n)*[\w-]+:(?:.*\n)+?---\n")
_DIRECTIVE_WITH_TEXT = re.compile(
    r"\{(admonition|attention|caution|danger|dropdown|error|hint|important|note|seealso|tip|warning)\}"
)
_COMMENT_IN_MARKUP = re.compile(rb"(?P<code><(script|style)\b[^>]*(?<!/)>.*?</\2>)|<!--.*?-->", re.DOTALL)
_PROBE = "\U0010fffd"
"""A character for private use, which no page contains."""


def without_comments(path: str, content: bytes) -> bytes:
    """Returns the file `path` without comments if it is Markdown, HTML or SVG, and otherwise unchanged.

    Markdown is returned as UTF-8, with the line ends of raftlab's own pages.

    Raises:
        UsageError: a Markdown file is not UTF-8, or does not close a comment.
    """
    if path.lower().endswith(MARKUP):
        return _COMMENT_IN_MARKUP.sub(rb"\g<code>", content)
    if not path.lower().endswith(_PAGES):
        return content
    text = re.sub("\r\n?", "\n", text_of(Path(path), content))
    return _visible_markdown(path, text).encode()


def myst_comments(path: str, content: bytes) -> list[str]:
    """Returns the lines of a page that MyST would hide, so that their author may take them for comments."""
    if not path.lower().endswith(_PAGES):
        return []
    paragraphs = [token.content for token in _MARKDOWN.parse(content.decode()) if token.type == "inline"]
    return re.findall(r"(?m)^ *((?:%|\+\+\+ ).*)", "\n".join(paragraphs))


@functools.cache
def _visible_markdown(path: str, text: str) -> str:
    text = _FRONT_MATTER.sub("", text)
    position = 0
    # Comments are removed one at a time, because a backtick in one of them changes what counts as code after it.
    while comment := _COMMENT.search(text, position):
        start = comment.start("html" if comment["html"] else "line")
        if comment[0] in _MARKS or _is_code(text, start):
            position = start + 1
        elif comment[0] == "<!--":
            first_line = text[start:].partition("\n")[0]
            raise UsageError(f"{path} never closes the comment `{first_line}`; end the comment with -->")
        else:
            position = text.rfind("\n", 0, start) + 1
            text = _without_span(text, start, comment.end())
    return _without_unused_definitions(text)


def _is_code(text: str, start: int) -> bool:
    """Whether the comment at `start` is shown as code. The parser gives no positions, so a probe marks the place."""
    inside = start + (len("<!--") if text[start] == "<" else 1)
    for token in _with_children(_MARKDOWN.parse(text[:inside] + _PROBE + text[inside:])):
        if token.type in ("fence", "code_block", "code_inline") and _PROBE in token.content:
            return not _DIRECTIVE_WITH_TEXT.match(token.info)  # such as MyST's ```{note}
    return False


def _without_span(text: str, start: int, end: int) -> str:
    """Cuts out a span. If nothing else is on its line, the line goes too, because an empty line would end a table."""
    line_start = text.rfind("\n", 0, start) + 1
    rest_of_line, _, later_lines = text[end:].partition("\n")
    if text[line_start:start].strip(" \t>") or rest_of_line.strip():
        return text[:start] + text[end:]
    return text[:line_start] + later_lines


def _without_unused_definitions(text: str) -> str:
    """Removes each definition such as `[name]: address "title"` that no link uses, because no viewer shows it."""
    parsed: dict[str, Any] = {}
    used_labels = {token.meta.get("label") for token in _with_children(_MARKDOWN.parse(text, parsed))}
    unused = [definition for label, definition in parsed.get("references", {}).items() if label not in used_labels]
    unused += parsed.get("duplicate_refs", [])
    hidden_lines = {number for definition in unused for number in range(*definition["map"])}
    return "\n".join(line for number, line in enumerate(text.split("\n")) if number not in hidden_lines)


def _with_children(tokens: Iterable[Token]) -> Iterator[Token]:
    for token in tokens:
        yield token
        yield from _with_children(token.children or ())
