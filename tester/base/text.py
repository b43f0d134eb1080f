"""Formats lists, times and values, so that all messages write them alike."""

from __future__ import annotations

import re
import sys
import textwrap
from collections.abc import Iterable, Sequence

_SHORT_LINE = 120
_PUNCTUATION = re.compile(r"""(?<!\w)'[^']*'|"[^"]*"|[][()]|; """)
"""Matches a quoted value, a bracket, or the end of a clause."""


def clauses(text: str, longest_line: int = _SHORT_LINE) -> list[str]:
    """Lays out a long verdict as its first clause, followed by an indented line for each further one.

    A clause ends with a semicolon outside brackets and quotes. A text of at most `longest_line` characters stays
    on one line.
    """
    lines, start, depth = [], 0, 0
    for found in _PUNCTUATION.finditer(text) if len(text) > longest_line else ():
        if found[0] in "([":
            depth += 1
        elif found[0] in ")]":
            depth = max(depth - 1, 0)
        elif found[0] == "; " and depth == 0:
            lines.append(text[start : found.end() - 1])
            start = found.end()
    first, *evidence = *lines, text[start:]
    return [first, *(f"  {line}" for line in evidence)]


def listed(items: Iterable[object]) -> str:
    """Joins the items as in a sentence: "a", "a and b", "a, b and c"."""
    *others, last = [str(item) for item in items] or [""]
    return f"{', '.join(others)} and {last}" if others else last


def some(names: Sequence[str], most: int = 5) -> str:
    """Lists the first `most` names and counts the rest, as in "a, b and 3 more"."""
    more = f" and {len(names) - most} more" if len(names) > most else ""
    return f"{', '.join(names[:most])}{more}"


def seconds(at: int) -> str:
    """Formats a time given in ns as seconds, such as "1.250 s"."""
    return f"{at / 1e9:.3f} s"


def span(length: float) -> str:
    """Formats a duration given in seconds with a fitting unit, such as "1.50 s" or "12.5 ms"."""
    if length >= 1:
        return f"{length:.2f} s"
    return f"{length * 1e3:.3g} ms" if length >= 1e-5 else f"{length * 1e6:.3g} µs"


def shortened(text: str, most: int) -> str:
    """Cuts `text` to at most `most` characters. An ellipsis marks the cut."""
    return text if len(text) <= most else f"{text[: most - 1]}…"


def short_repr(value: object, most: int = 40) -> str:
    """Returns `repr(value)` in at most `most` printable characters.

    If the value is too deeply nested or too large for `repr`, returns the name of its type, as in "a list".
    """
    try:
        text = repr(value)
    except RecursionError, ValueError:  # too deep, or a number that is too long to print
        text = f"a {type(value).__name__}"
    return shortened(text if text.isprintable() else text.encode("unicode_escape").decode(), most)


def contrasted(one: object, other: object, most: int = 40) -> tuple[str, str]:
    """Formats two values like `short_repr`, but cuts them so that their first difference stays visible."""
    first, second = short_repr(one, sys.maxsize), short_repr(other, sys.maxsize)
    pairs = enumerate(zip(first, second, strict=False))
    same = next((place for place, (a, b) in pairs if a != b), min(len(first), len(second)))
    longest, head = max(len(first), len(second)), most // 4
    if first != second and longest > most and same > most - head:
        start = min(same - head, longest - (most - head - 1))
        first, second = (f"{text[:head]}…{text[start:]}" for text in (first, second))
    return shortened(first, most), shortened(second, most)


def wrapped_lines(text: str, columns: int | None) -> list[str]:
    """Wraps one line between words, and keeps its indentation. Without `columns`, as for a pipe, it stays whole."""
    if columns is None or len(text) <= columns:
        return [text]
    indent = " " * (len(text) - len(text.lstrip()))
    return textwrap.wrap(text, columns, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False)
