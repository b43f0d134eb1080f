"""Shows the progress of shrinking: how many runs were tried, and how many decisions are left."""

from __future__ import annotations

from rich.console import Console
from rich.status import Status
from rich.text import Text

from tester.engine.waiting.line_pace import LinePace

__all__ = ["ShrinkProgress"]


class ShrinkProgress:
    """On a terminal a line that changes while a run is shrunk and is removed afterwards; in a log, a line now and then.

    Args:
        console: where it is shown; None: nowhere.
    """

    def __init__(self, console: Console | None, test: str, seed: int) -> None:
        self._title = f"shrinking {test}, seed {seed}"
        self._console, self._pace = console, LinePace()
        is_live = console is not None and console.is_terminal
        self._status = Status(Text(f"{self._title}: recording"), console=console) if is_live else None

    def tried(self, runs: int, left: int) -> None:
        """Updates the line: so many `runs` were tried, and `left` decisions are left."""
        line = Text(f"{self._title}: {runs} run{'' if runs == 1 else 's'} tried, {left} decisions left")
        if self._status is not None:
            self._status.update(line)
        elif self._console is not None and self._pace.is_due():
            self._console.print(line, soft_wrap=True)

    def __enter__(self) -> ShrinkProgress:
        if self._status is not None:
            self._status.start()
        return self

    def __exit__(self, *_: object) -> None:
        if self._status is not None:
            self._status.stop()
