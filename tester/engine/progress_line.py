"""Shows the progress of a long task, and an estimate of the remaining time.

    on a terminal   ━━━━━━━━━━━━━━━━━━━━ 0:00:46 120 of 900 runs, all passed, about 5 min left
    in a log        120 of 900 runs, all passed, about 5 min left

The estimate assumes that the rest goes as fast as the work so far. So there is no estimate while too little work has
been done, or if the task may end before all its planned work is done.
"""

from __future__ import annotations

from collections.abc import Callable
from time import monotonic
from typing import TYPE_CHECKING, Self

from rich.console import Console
from rich.control import Control

if TYPE_CHECKING:
    from rich.progress import Progress


_FIRST_ESTIMATE_S = 3.0
"""No estimate is shown before this time, because the early rate mostly reflects the start-up of workers."""
_SMALLEST_SAMPLE = 10
"""An estimate needs this many finished units of work, or a tenth of all units, because a single unit may be unusual."""
_SHORTEST_GAP_S, _LONGEST_GAP_S = 10.0, 60.0
"""Log lines are a tenth of the elapsed time apart, within these bounds."""


class ProgressLine:
    """A context manager that shows progress: as a temporary live line on a terminal, or as occasional log lines.

    It may be left and entered again, so that other output can be printed in between.

    Args:
        console: shows the live line if it is a terminal, and otherwise the log lines.
        text: the text to show until the first `update`.
        log: if given, prints the log lines in place of `console`, even if that is a terminal.
        has_thread: whether a thread redraws the line between updates. That thread would disturb runs in this process.
    """

    def __init__(
        self, console: Console, text: str, *, log: Callable[[str], None] | None = None, has_thread: bool = True
    ) -> None:
        self._console, self._has_thread = console, has_thread
        self._bar = _bar(console, text, has_thread) if console.is_terminal else None
        self._log = log or (self._print if self._bar is None else None)
        self._began = self._last_logged = monotonic()

    def update(self, text: str, done: float = 0, total: float | None = None, *, may_end_early: bool = False) -> None:
        """Shows `text`. If `total` is given, also fills the bar to `done / total` and estimates the remaining time.

        Args:
            may_end_early: whether `total` is only an upper bound on the work. If so, no time is estimated.
        """
        now = monotonic()
        elapsed = now - self._began
        can_estimate = not may_end_early and elapsed >= _FIRST_ESTIMATE_S
        if can_estimate and total is not None and min(_SMALLEST_SAMPLE, total / 10) <= done < total:
            text += f", about {_rounded(elapsed * (total - done) / done)} left"
        if self._bar is not None:
            task = self._bar.task_ids[0]
            self._bar.update(task, description=text, completed=done, total=total, refresh=not self._has_thread)
        if self._log is not None and now - self._last_logged >= min(_LONGEST_GAP_S, max(_SHORTEST_GAP_S, elapsed / 10)):
            self._last_logged = now
            self._log(text)

    def _print(self, text: str) -> None:
        self._console.out(text, highlight=False)

    def __enter__(self) -> Self:
        if self._bar is not None:
            self._console.control(Control.move_to_column(0))  # or it would wrap after the name that pytest has begun
            self._bar.start()
        return self

    def __exit__(self, *_: object) -> None:
        if self._bar is not None:
            self._bar.live.stop()


def _bar(console: Console, text: str, has_thread: bool) -> Progress:
    from rich.progress import BarColumn, Progress, TextColumn, TimeElapsedColumn  # most sessions of pytest show no bar
    from rich.table import Column

    bar = Progress(
        BarColumn(20),
        TimeElapsedColumn(),
        TextColumn("{task.description}", markup=False, table_column=Column(overflow="fold")),
        console=console,
        transient=True,
        auto_refresh=has_thread,
        redirect_stdout=False,
        redirect_stderr=False,
    )
    bar.add_task(text, total=None)
    return bar


def _rounded(seconds: float) -> str:
    """Formats an estimated duration, coarsely rounded: `40 s`, `6 min`, `2.5 h`."""
    if seconds < 95:
        step = 5 if seconds < 30 else 10
        return f"{max(5, step * round(seconds / step))} s"
    return f"{round(seconds / 60)} min" if seconds < 95 * 60 else f"{seconds / 3600:.1f} h"
