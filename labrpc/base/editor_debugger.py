"""Recognises an editor's debugger: pydevd, on which the debuggers of VS Code (debugpy) and PyCharm are built."""

from __future__ import annotations

import sys
import traceback

_MODULES = ("pydevd", "_pydevd_")


def is_attached() -> bool:
    current = getattr(sys.modules.get("pydevd"), "get_global_debugger", None)
    return current is not None and current() is not None


def is_evaluating() -> bool:
    """Whether the running code was called by the debugger, for example to display a value.

    PyCharm's debugger also starts the program itself, but those frames are not on the stacks of a host's threads.
    """
    frames = traceback.walk_stack(sys._getframe())
    return any(str(frame.f_globals.get("__name__")).startswith(_MODULES) for frame, _ in frames)
