"""Small pieces of sentences, so that all messages write them alike."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Sequence

__all__ = ["contrasted", "listed", "seconds", "short_repr", "shortened", "some", "span"]


def listed(items: Iterable[object]) -> str:
    """The items as a sentence lists them: "a", "a and b", "a, b and c"."""
    *others, last = [str(item) for item in items] or [""]
    return f"{', '.join(others)} and {last}" if others else last


def some(names: Sequence[str], most: int = 5) -> str:
    """The first few names, and the number of the others."""
    more = f" and {len(names) - most} more" if len(names) > most else ""
    return f"{', '.join(names[:most])}{more}"


def seconds(at: int) -> str:
    """A time in ns as verdicts write it."""
    return f"{at / 1e9:.3f} s"


def span(length: float) -> str:
    """A length of time in seconds, with three digits and its unit."""
    if length >= 1:
        return f"{length:.2f} s"
    return f"{length * 1e3:.3g} ms" if length >= 1e-5 else f"{length * 1e6:.3g} µs"


def shortened(text: str, most: int) -> str:
    """`text`, cut to at most `most` characters. An ellipsis marks the cut."""
    return text if len(text) <= most else f"{text[: most - 1]}…"


def short_repr(value: object, most: int = 40) -> str:
    """Any value, also one from the code under test, as at most `most` printable characters."""
    try:
        text = repr(value)
    except (RecursionError, ValueError):  # too deep, or a number that is too long to print
        text = f"a {type(value).__name__}"
    return shortened(text if text.isprintable() else text.encode("unicode_escape").decode(), most)


def contrasted(one: object, other: object, most: int = 40) -> tuple[str, str]:
    """Two values as `short_repr` writes them, but cut so that their first difference shows."""
    first, second = short_repr(one, sys.maxsize), short_repr(other, sys.maxsize)
    pairs = enumerate(zip(first, second, strict=False))
    same = next((place for place, (a, b) in pairs if a != b), min(len(first), len(second)))
    longest, head = max(len(first), len(second)), most // 4
    if first != second and longest > most and same > most - head:
        start = min(same - head, longest - (most - head - 1))
        first, second = (f"{text[:head]}…{text[start:]}" for text in (first, second))
    return shortened(first, most), shortened(second, most)
