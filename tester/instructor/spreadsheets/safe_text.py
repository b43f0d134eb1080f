"""Makes text from submissions safe to show: a verdict may contain anything that a submission printed.

`plain` makes one line of limited length. It replaces invisible characters, such as right-to-left marks.
`cell` also keeps a spreadsheet from reading the text as a formula, whichever separator the spreadsheet uses.
"""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Iterable

from tester.base.pages.markup import visible

LONGEST = 600
"""Texts with more characters than this are cut off with an ellipsis."""

_FORMULA = ("=", "+", "-", "@", "\t", "\r", "\n", "|", "%")
"""First characters of spreadsheet formulas; old programs use | and %."""
_BEFORE_FORMULA = re.compile(
    r"""(?:^|[,;|\t\r\n])(?:"|[^\S\t\r\n])*(?=[=+@-]) | ^(?=[|%]) | [ :]"*(?==[^\s=]|[=+@-]\S{0,99}[(|!])""", re.VERBOSE
)
"""Matches each place in a text where a spreadsheet could see the start of a formula.

Quoting a cell is not enough, since a spreadsheet may split the line at another separator, such as `;` or a space. After
a space or a colon the pattern matches fewer cases, so that prose such as `late -5` stays unchanged.
"""


def plain(text: str, longest: int = LONGEST) -> str:
    """Returns `text` as one line of at most `longest` characters. Invisible characters become U+FFFD."""
    line = re.sub(r"\s*[\r\n]+\s*", " ", visible(text[: 4 * longest])).strip()
    return line if len(line) <= longest and len(text) <= 4 * longest else line[: longest - 1].rstrip() + "…"


def plain_lines(data: bytes, most: int) -> tuple[str, bool]:
    """Decodes the first `most` bytes of `data`. Keeps the line breaks, but replaces invisible characters with U+FFFD.

    Returns the text, and whether all of `data` was used.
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
    """Returns `lines` as CSV text, with formulas escaped as by `cell`.

    Outside the first column, negative numbers and a lone `-` (Moodle's empty value) are not escaped.
    """
    out = io.StringIO()
    csv.writer(out, lineterminator="\n").writerows(
        (text if at and re.fullmatch(r"-[\d.,]*", text) else _escaped(text) for at, text in enumerate(line))
        for line in lines
    )
    return out.getvalue()
