"""Shares out the width of a sequence diagram, so that two lanes are far apart if long texts stand between them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple


class Wish(NamedTuple):
    """Asks that some adjacent gaps be `width` columns wide in all. Gap 0 is the margin left of the first lane."""

    gaps: range
    width: int


def spaced(least_widths: Sequence[int], rounds: Iterable[Sequence[Wish]], total_width: int) -> list[int]:
    """Returns the width of each gap. In each of the `rounds`, it grants the cheapest wishes that still fit."""
    widths = list(least_widths)

    def shortage(wish: Wish) -> int:
        return wish.width - sum(widths[gap] for gap in wish.gaps)

    for wishes in rounds:
        for wish in sorted(wishes, key=shortage):
            if sum(widths) + shortage(wish) > total_width:
                continue
            for _ in range(shortage(wish)):
                narrowest_gap = min(wish.gaps, key=widths.__getitem__)
                widths[narrowest_gap] += 1
    return widths
