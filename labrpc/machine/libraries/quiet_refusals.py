"""Remembers what a host's code was refused without failing the run, so that a later error can name that cause.

A library may probe `ctypes`, and carry on without it. If it cannot, it often raises an error of its own, such as
"libsodium not found", which says nothing about the simulator.
"""

from __future__ import annotations

import sys
import traceback
from collections.abc import Iterator
from types import CodeType, FrameType
from typing import Any, NamedTuple

_OF_MISSING_CODE = (
    AttributeError,
    Exception,
    ImportError,
    ModuleNotFoundError,
    NameError,
    NotImplementedError,
    OSError,
    RuntimeError,
    TypeError,
)
"""What a library raises when it lacks native code. Subclasses, such as `ConnectionError`, have other causes."""


class Caller(NamedTuple):
    """A line of the project or of an installed library. `library` is the top-level package, or "" for the project."""

    library: str
    code: CodeType
    line: int


def _callers(host: Any, frames: Iterator[tuple[FrameType, int]]) -> Iterator[Caller]:
    for frame, line in frames:
        file, package = frame.f_code.co_filename, str(frame.f_globals.get("__name__")).partition(".")[0]
        if host.is_server_file(file):
            yield Caller("", frame.f_code, line)
        elif file in host.loader.library_files and package not in sys.stdlib_module_names:
            yield Caller(package, frame.f_code, line)


def caller_on(host: Any) -> Caller | None:
    """Returns the innermost running line that belongs neither to the lab nor to the standard library."""
    return next(_callers(host, traceback.walk_stack(sys._getframe())), None)


class QuietRefusals:
    """The quiet refusals of one incarnation."""

    def __init__(self, host: Any) -> None:
        self._host = host
        self._texts: dict[Caller, str] = {}

    def record(self, text: str) -> None:
        """Records that the running code is refused something. `text` names the cause and the remedy."""
        if (caller := caller_on(self._host)) is not None:
            self._texts[caller] = text

    def note_on(self, error: BaseException) -> str:
        """Returns the words to append to a report of `error`, if the code that raised it was refused something."""
        link: BaseException | None = error
        seen = set()
        while self._texts and link is not None and id(link) not in seen:
            if found := self._before(link):
                return "" if found in str(error) else f" (before that, {found})"
            seen.add(id(link))
            link = link.__cause__ or link.__context__
        return ""

    def _before(self, error: BaseException) -> str:
        stack = list(_callers(self._host, traceback.walk_tb(error.__traceback__)))
        for asker, text in reversed(self._texts.items()) if stack else ():
            is_likely = type(error) in _OF_MISSING_CODE or any(caller.code is asker.code for caller in stack)
            if asker == stack[-1] or (asker.library and asker.library == stack[-1].library and is_likely):
                return text
        return ""
