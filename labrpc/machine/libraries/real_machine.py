"""An audit hook that fails the run if a project's host uses the real machine. It is not a security boundary."""

from __future__ import annotations

import builtins
import functools
import os
import sys
from pathlib import Path
from types import FrameType
from typing import Any, NoReturn

from labrpc.base import context
from labrpc.base.project import is_installed
from labrpc.errors import UsageError

_ACTIONS = {
    event: action
    for action, events in {
        "uses the real file": (
            "open os.chdir os.chmod os.chown os.link os.listdir os.mkdir os.remove os.rename os.rmdir os.scandir "
            "os.symlink os.truncate os.utime sqlite3.connect"
        ),
        "opens a real socket": "socket.__new__",
        "asks the real name service": "socket.getaddrinfo socket.gethostbyaddr socket.gethostbyname",
        "starts a real process": "os.exec os.fork os.posix_spawn os.spawn os.system subprocess.Popen",
        "starts a real thread": "_thread.start_joinable_thread _thread.start_new_thread",
    }.items()
    for event in events.split()
}
_TOOLS = ("labrpc.", "tester.", "_pytest", "_pydev", "bdb", "coverage", "pdb", "pydev")
"""Modules that act on behalf of the test, not of the host, and so may use the real machine."""
_READERS = (
    "_frozen_importlib",
    "_sitebuiltins",
    "gettext",
    "importlib",
    "linecache",
    "pkgutil",
    "platform",
    "sysconfig",
    "zoneinfo",
)
"""Modules that may use real files, because they only read the Python installation."""
_STANDARD = Path(os.__file__).parent


def is_library(file: str) -> bool:
    """Whether `file` belongs to Python or to an installed package."""
    path = Path(os.path.normpath(file))
    return path.is_absolute() and (is_installed(path) or path.is_relative_to(_STANDARD))


@functools.cache
def watch() -> None:
    """Installs the hook, for the rest of the process."""
    sys.addaudithook(_hook)


def _hook(event: str, arguments: tuple[Any, ...]) -> None:
    """Refuses an audited event if a project's host has caused it through a module that is not simulated."""
    if event not in _ACTIONS:
        return
    host: Any = context.here()
    libraries = getattr(getattr(host, "loader", None), "libraries", None)
    if libraries is None or libraries.is_real(event.partition(".")[0]):
        return
    callers = _real_callers(sys._getframe().f_back)
    if callers is None or any(name.startswith(_TOOLS) or libraries.is_real(name) for name in callers):
        return
    action = _ACTIONS[event]
    if action.endswith("file"):
        file = str(arguments[0]) if isinstance(arguments[0], int) else os.fsdecode(arguments[0] or ".")
        if _is_harmless_read(event, arguments, file, libraries):
            return
        action += f" {file}"
    if not any(name.startswith(_READERS) for name in callers):
        _refuse(host, action, callers)


def _real_callers(frame: FrameType | None) -> list[str] | None:
    """Returns the names of the modules on the stack, from `frame` up to the host's own code.

    Returns None if none of the host's code is on the stack.
    """
    callers: list[str] = []
    while frame is not None:
        if frame.f_builtins is not vars(builtins):  # a host's code has builtins of its own
            return callers
        callers.append(str(frame.f_globals.get("__name__")))
        frame = frame.f_back
    return None


def _is_harmless_read(event: str, arguments: tuple[Any, ...], file: str, libraries: Any) -> bool:
    """Whether the event only reads something that is installed, such as a package's data or a time zone."""
    if event in ("os.listdir", "os.scandir"):
        return bool(libraries.is_in_package(file))
    if event != "open":
        return False
    flags = arguments[2]
    if flags & (os.O_WRONLY | os.O_RDWR | os.O_CREAT):
        return False
    if libraries.is_in_package(file):
        return True
    if file.startswith(getattr(sys.modules.get("zoneinfo"), "TZPATH", ())):
        return True
    return file.startswith("<")  # the compiler looks for the line of a SyntaxError in "<string>"


def _refuse(host: Any, action: str, callers: list[str]) -> NoReturn:
    """Fails the run, and raises `UsageError` so that the action does not take place."""
    through = callers[-1].partition(".")[0] if callers else "native code"
    text = f"it {action} through {through}, which is not simulated"
    host.misuse(f"{text}; do that in your own code, or allow the module in raftlab_imports")
    raise UsageError(text)
