"""Remembers which lines made a thread. If its arguments do not fit its target, no line of its own is to blame."""

from __future__ import annotations

from sys import _getframe
from traceback import FrameSummary
from types import CodeType, FrameType

Makers = list[tuple[CodeType, int]]

_DEPTH = 3
"""This is enough for `Timer`'s constructor, a helper that starts threads, and the helper's caller."""


def calling_lines() -> Makers:
    """Returns the lines that have led to the caller of this function, the outermost first."""
    lines: Makers = []
    frame: FrameType | None = _getframe(1).f_back
    while frame is not None and len(lines) < _DEPTH:
        lines.append((frame.f_code, frame.f_lineno))
        frame = frame.f_back
    return lines[::-1]


def blame_makers(error: BaseException, makers: Makers) -> None:
    """Notes on `error` that it has ended the thread which these lines made."""
    if type(error) is TypeError:
        vars(error)["_lab_makers"] = [(code.co_filename, line, code.co_name) for code, line in makers]


def makers_of(error: BaseException) -> list[FrameSummary]:
    return [FrameSummary(*line) for line in vars(error).get("_lab_makers", ())]
