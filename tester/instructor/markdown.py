"""Pieces of the Markdown pages that commands write."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

__all__ = ["escaped", "markdown_table"]


def escaped(text: str) -> str:
    """`text` escaped, so that Markdown shows it unchanged, even in tables."""
    return re.sub(r"[\\`*_\[\]<>|]", r"\\\g<0>", text)


def markdown_table(titles: Sequence[str], rows: Iterable[Iterable[object]]) -> str:
    """A table, without a line end after its last row. Its cells must be Markdown already."""
    head, *lines = (f"| {' | '.join(map(str, cells))} |" for cells in (titles, *rows))
    return "\n".join([head, "|---" * len(titles) + "|", *lines])
