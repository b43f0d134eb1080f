"""Shortens long output for a terminal to its first and last lines.

    lines --add--> the first ones at once, ... 12,345 lines are left out ..., the last ones at the end

Callers turn this off when the output goes to a program, such as `less`.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

FIRST, LAST = 500, 300
"""How many lines are shown at the beginning and at the end."""

MOST_CHARACTERS = 2000


class Excerpt[Line]:
    """Shows the first `FIRST` lines as they are added, and the last `LAST` lines on `close`.

    Args:
        show: shows one line.
        tell: called with the number of omitted lines, before the last lines are shown.
        is_bounded: if False, all lines are shown.
    """

    def __init__(self, show: Callable[[Line], None], tell: Callable[[int], None], *, is_bounded: bool = True) -> None:
        self._show, self._tell = show, tell
        self._is_bounded = is_bounded
        self._last: deque[Line] = deque(maxlen=LAST)
        self.count = 0

    def add(self, line: Line) -> None:
        self.count += 1
        if self._is_bounded and self.count > FIRST:
            self._last.append(line)
        else:
            self._show(line)

    def close(self) -> None:
        """Shows the last lines. Call it after the final `add`."""
        left_out = self.count - FIRST - len(self._last)
        if self._last and left_out > 0:
            self._tell(left_out)
        while self._last:
            self._show(self._last.popleft())


def clipped(line: str, *, most: int = MOST_CHARACTERS) -> str:
    """Cuts `line` after `most` characters, and appends the number of characters that were cut."""
    more = len(line) - most
    if more <= 0:
        return line
    reset = "\x1b[0m" if "\x1b" in line else ""
    return f"{line[:most]}{reset} … and {more:,} more characters"


def excerpt(text: str) -> str:
    """Returns `text` with overlong lines clipped and, if it has too many lines, with the middle left out."""
    shown: list[str] = []
    lines = Excerpt[str](shown.append, lambda count: shown.append(f"… {count:,} lines are left out …"))
    for line in text.split("\n"):
        lines.add(clipped(line))
    lines.close()
    return "\n".join(shown)
