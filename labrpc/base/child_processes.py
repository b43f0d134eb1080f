"""Starts Python processes that end when their parent does, even if the parent is killed.

    start_python("pytest", "-q") --> python child_processes.py PARENT pytest -q --> as python -m pytest -q

The child runs this file as a script, so it imports nothing of the lab.
"""

from __future__ import annotations

import _thread
import os
import runpy
import subprocess
import sys
import time
from typing import Any

_PR_SET_PDEATHSIG, _SIGKILL = 1, 9
_POLL_INTERVAL_S = 0.5
_GRACE_S = 2.0
"""How long an orphaned child may keep running. In that time it can notice the parent's death and clean up."""


def start_python(module: str, *arguments: str, sees_folder: bool = False, **options: Any) -> subprocess.Popen[Any]:
    """Starts `python -m module arguments`. The `options` are passed to `subprocess.Popen`.

    Args:
        sees_folder: whether the child may import modules from its current folder.
    """
    command = [sys.executable, "-P", __file__, str(os.getpid()), str(int(sees_folder)), module, *arguments]
    return subprocess.Popen(command, **options)


def die_with_parent() -> None:
    """On Linux, makes the kernel kill this process as soon as the parent's thread that started it has ended.

    Use it in children that cannot poll their parent, because SIGSTOP may pause them or they run in a sandbox.
    """
    if sys.platform == "linux":
        import ctypes

        ctypes.pythonapi.prctl(_PR_SET_PDEATHSIG, _SIGKILL, 0, 0, 0)  # `pythonapi` exposes libc's symbols too


def _exit_after(parent: int) -> None:
    if sys.platform == "win32":
        import _winapi

        _winapi.WaitForSingleObject(_winapi.OpenProcess(_winapi.SYNCHRONIZE, False, parent), _winapi.INFINITE)
    else:
        while os.getppid() == parent:
            time.sleep(_POLL_INTERVAL_S)
    time.sleep(_GRACE_S)
    os._exit(1)


if __name__ == "__main__":
    _, _parent, _sees_folder, *sys.argv = sys.argv
    sys.path[:0] = [os.getcwd()] * int(_sees_folder)
    _thread.start_new_thread(_exit_after, (int(_parent),))  # reports would list a thread made with `threading`
    runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)
