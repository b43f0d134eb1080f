"""Switches a child that runs as root to an unprivileged user of its own, with an empty folder as its file system.

The switch needs some privileges; Docker's defaults suffice. If they are missing, the child keeps its user. Then only
the system call filter keeps the child away from files and other processes.
"""

from __future__ import annotations

import os
import signal
import sys
import tempfile

from labrpc.sandbox.libc import call

_FIRST, _COUNT = 61184, 4336
"""The first number and the size of a range of user IDs that no account has.

systemd reserves this range for dynamic users. The IDs are valid in containers too.
"""

_PR_SET_PDEATHSIG = 1


def take() -> None:
    """Switches the calling child process to an unused user ID, and chroots it into an empty folder.

    Raises:
        OSError: this process lacks the privileges. Some of the steps may already have taken effect.
    """
    folder = tempfile.mkdtemp()
    os.chdir(folder)
    os.rmdir(folder)  # nothing can be created in a removed folder
    os.chroot(".")
    number = _FIRST + os.getpid() % _COUNT
    os.setgroups([])
    os.setresgid(number, number, number)
    os.setresuid(number, number, number)
    call("prctl", _PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)  # the kernel clears this setting when the user changes


def is_available() -> bool:
    """Whether `take` works in a child, and this process may still kill that child afterwards. Forks to find out."""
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
