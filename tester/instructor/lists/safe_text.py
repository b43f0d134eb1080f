"""Makes text from submissions safe to show: a verdict may contain anything that a submission printed.

plain      one line of limited length, without control characters and marks that change the writing direction
cell       text that a spreadsheet does not treat as a formula, at whichever separator it splits the line
"""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Iterable

from tester.base.pages.markup import visible

__all__ = ["cell", "csv_text", "is_formula", "plain", "plain_lines", "unescaped"]

LONGEST = 600
"""Texts with more characters than this are cut off with an ellipsis."""

_FORMULA = ("=", "+", "-", "@", "\t", "\r", "\n", "|", "%")
"""First characters of spreadsheet formulas; old programs use | and %."""
_BEFORE_FORMULA = re.compile(
    r"""(?:^|[,;|\t\r\n])(?:"|[^\S\t\r\n])*(?=[=+@-]) | ^(?=[|%]) | [ :]"*(?==[^\s=]|[=+@-]\S{0,99}[(|!])""", re.VERBOSE
)
"""Matches where a formula could begin. Quoting is not enough, since a spreadsheet may split at another separator.

After a space or a colon the pattern is narrower, so that prose such as `late -5` stays unchanged.
"""


def plain(text: str, longest: int = LONGEST) -> str:
    """Returns `text` as one line of at most `longest` characters, without invisible characters."""
    line = re.sub(r"\s*[\r\n]+\s*", " ", visible(text[: 4 * longest])).strip()
    return line if len(line) <= longest and len(text) <= 4 * longest else line[: longest - 1].rstrip() + "…"


def plain_lines(data: bytes, most: int) -> tuple[str, bool]:
    """Decodes at most `most` bytes of a file, keeping its line breaks but no invisible characters.

    Returns the text, and whether that is the whole file.
    """
    text = data[:most].decode("utf-8", "replace").replace("\r\n", "\n").replace("\r", "\n")
    return visible(text), len(data) <= most


def is_formula(text: str) -> bool:
    return text.startswith(_FORMULA)


def cell(text: str) -> str:
    """Returns `text` made safe for a CSV cell. Formulas get a leading apostrophe, which turns them into text."""
    return _escaped(plain(text))


def _escaped(text: str) -> str:
    return _BEFORE_FORMULA.sub(r"\g<0>'", text)


def unescaped(text: str) -> str:
    """Removes the apostrophes that `cell` adds."""
    return re.sub(r"""(?<![^\s,;|:"])'(?=[=+@|%-])""", "", text)


def csv_text(lines: Iterable[Iterable[str]]) -> str:
    """Returns CSV text with formulas escaped.

    Negative numbers and Moodle's `-` stay as they are, except in the first column.
    """
    out = io.StringIO()
    csv.writer(out, lineterminator="\n").writerows(
        (text if at and re.fullmatch(r"-[\d.,]*", text) else _escaped(text) for at, text in enumerate(line))
        for line in lines
    )
    return out.getvalue()
