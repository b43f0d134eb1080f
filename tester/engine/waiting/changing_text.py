"""A column of a progress bar whose text is made anew whenever the bar is drawn."""

from __future__ import annotations

from collections.abc import Callable

from rich.progress import ProgressColumn, Task
from rich.text import Text

__all__ = ["ChangingText"]


class ChangingText(ProgressColumn):
    """Shows what `say` returns."""

    max_refresh = 0.5

    def __init__(self, say: Callable[[], str]) -> None:
        super().__init__()
        self._say = say

    def render(self, task: Task) -> Text:
        return Text(self._say())
