"""Bounds what a command shows of something long on a terminal, and tells where all of it is.

    lines --add--> the first ones at once, ... 12,345 lines are left out ..., the last ones at the end

Nothing is left out where the output is read by a program, such as `less`.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Generic, TypeVar

__all__ = ["Excerpt", "clipped", "excerpt"]

FIRST, LAST = 500, 300
"""How many lines are shown of the beginning and of the end."""

MOST_CHARACTERS = 2000
"""Of one line."""

Line = TypeVar("Line")


class Excerpt(Generic[Line]):
    """Shows lines as they come, up to a number, and the last ones at the end.

    Args:
        show: shows one line.
        tell: called with the number of lines that are left out, before the last ones are shown.
        is_bounded: whether any are.
    """

    def __init__(self, show: Callable[[Line], None], tell: Callable[[int], None], *, is_bounded: bool = True) -> None:
        self._show, self._tell = show, tell
        self._is_bounded = is_bounded
        self._last: deque[Line] = deque(maxlen=LAST)
        self.count = 0

    def add(self, line: Line) -> None:
        """Takes the next line."""
        self.count += 1
        if self._is_bounded and self.count > FIRST:
            self._last.append(line)
        else:
            self._show(line)

    def close(self) -> None:
        """Shows the last lines. There are no more."""
        left_out = self.count - FIRST - len(self._last)
        if self._last and left_out > 0:
            self._tell(left_out)
        while self._last:
            self._show(self._last.popleft())


def clipped(line: str, *, most: int = MOST_CHARACTERS) -> str:
    """`line`, or its first `most` characters and how many more there are."""
    more = len(line) - most
    if more <= 0:
        return line
    reset = "\x1b[0m" if "\x1b" in line else ""
    return f"{line[:most]}{reset} … and {more:,} more characters"


def excerpt(text: str) -> str:
    """The beginning and the end of `text`, each line of which is clipped; `text` itself if it is not long."""
    shown: list[str] = []
    lines = Excerpt[str](shown.append, lambda count: shown.append(f"… {count:,} lines are left out …"))
    for line in text.split("\n"):
        lines.add(clipped(line))
    lines.close()
    return "\n".join(shown)
