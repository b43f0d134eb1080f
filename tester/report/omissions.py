"""Keeps an error in one part of an explanation from destroying the verdict, or the other parts."""

from __future__ import annotations

import contextlib
import os
import traceback
from collections.abc import Iterator
from pathlib import Path

from tester.base.text import shortened

STRICT = "RAFTLAB_STRICT_REPORTS"
"""If this environment variable is set, such errors are raised. raftlab's own tests set it."""


CODE = "the code that led to the failure"
STORY = "the sequence diagram"


class Omissions(dict[str, str]):
    """The parts that are missing from a report, each with the reason."""

    @contextlib.contextmanager
    def guard(self, part: str) -> Iterator[None]:
        """Notes `part` as missing if the block raises an exception, and continues after the block."""
        try:
            yield
        except Exception as error:
            if os.environ.get(STRICT):
                raise
            frame = traceback.extract_tb(error.__traceback__)[-1]
            text = shortened(" ".join(traceback.format_exception_only(error)[0].split()), 80)
            self.setdefault(
                part, f"raftlab had an internal error ({text}, at {Path(frame.filename).name}:{frame.lineno})"
            )

    def lines(self) -> list[str]:
        return [f"This report lacks {part}, because {reason}." for part, reason in self.items()]
