"""Gives a child of root an ordinary user of its own, and an empty folder in place of the file system.

Docker's default privileges suffice for this. Without them a child keeps its user, and only the list of system calls
keeps it from files and processes.
"""

from __future__ import annotations

import os
import signal
import sys
import tempfile

from labrpc.hosts.sandbox.libc import call

__all__ = ["is_available", "take"]

_FIRST, _COUNT = 61184, 4336
"""User IDs that no account has: systemd gives them to services while they run. Containers map them too."""

_PR_SET_PDEATHSIG = 1


def take() -> None:
    """Called in a child: from now on it is another user, and sees no file by any name.

    Raises:
        OSError: this process may not do that. It may have done some of it.
    """
    folder = tempfile.mkdtemp()
    os.chdir(folder)
    os.rmdir(folder)  # nothing can be created in a removed folder
    os.chroot(".")
    number = _FIRST + os.getpid() % _COUNT
    os.setgroups([])
    os.setresgid(number, number, number)
    os.setresuid(number, number, number)
    call("prctl", _PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)  # the kernel forgets it when the user changes


def is_available() -> bool:
    """Tries `take` in a child, and whether this process may still end that child."""
    if sys.platform != "linux":
        return False
    pid = os.fork()
    if pid == 0:
        try:
            take()
            os._exit(0)
        finally:
            os._exit(1)
    os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)
    try:
        os.kill(pid, 0)
    except PermissionError:
        return False
    finally:
        _, status = os.waitpid(pid, 0)
    return status == 0
