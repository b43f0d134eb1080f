"""Escapes text and formats tables for the Markdown pages that commands write."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence


def escaped(text: str) -> str:
    """Escapes `text` so that Markdown shows it unchanged, even in tables."""
    return re.sub(r"[\\`*_\[\]<>|]", r"\\\g<0>", text)


def markdown_table(titles: Sequence[str], rows: Iterable[Iterable[object]]) -> str:
    """Returns a Markdown table without a final newline. The cells are not escaped."""
    head, *lines = (f"| {' | '.join(map(str, cells))} |" for cells in (titles, *rows))
    return "\n".join([head, "|---" * len(titles) + "|", *lines])
