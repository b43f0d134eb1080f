"""Takes rights away from a child before the submission's code runs, in as many steps as this machine supports.

    fork into namespaces -> ids -> mounts -> descriptors -> limits -> capabilities -> no new privileges -> system calls
    fork without them --------> descriptors -> limits -> a user of its own -> Landlock -> ... -> fewer system calls

Each step takes something away for good, so no step depends on a later one. Where the kernel refuses namespaces, a
stricter system call filter replaces them: a child cannot open any file, and imports modules from memory.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import sys
from collections.abc import Callable
from pathlib import Path

from labrpc.hosts.sandbox import landlock, namespaces, own_user, seccomp
from labrpc.hosts.sandbox.libc import call, write_setting

if sys.platform != "win32":
    import resource

__all__ = ["CPU_SECONDS", "MEMORY_BYTES", "PROTECTIONS", "Confinement"]

MEMORY_BYTES = 1 << 30
"""The limit on a child's address space."""

CPU_SECONDS = 600
"""The limit on a child's CPU time. It is a backstop: the wall time limits on steps and runs apply much earlier."""

_FILE_BYTES = 4 << 20
"""The limit on the size of each file that a child writes, including its standard error."""

_OPEN_FILES = 64

PROTECTIONS = {
    "view": "it can read Python's own files and labrpc, and sees no other file",
    "namespaces": "it sees no process, network or memory but its own, and what it starts ends with it",
    "limits": "its memory, its CPU time, its files and its processes are limited",
    "capabilities": "it has no privileges, and cannot gain any",
    "system calls": "it cannot make processes, threads or sockets, execute files, or signal or trace other processes",
}
"""The parts of the sandbox, and what each guarantees about a child."""

_PR_SET_DUMPABLE, _PR_CAPBSET_DROP, _PR_SET_NO_NEW_PRIVS = 4, 24, 38
_CAPABILITIES_VERSION = 0x20080522
_MAX_OOM_SCORE = "1000"


class Confinement:
    """Confines the children of this process. The fork server creates one, which probes what this machine supports.

    Args:
        view: why bubblewrap could not restrict the files that this process sees, or "" if it did.
    """

    def __init__(self, view: str) -> None:
        self._user, self._group = os.getuid(), os.getgid()
        self.no_namespaces = view or namespaces.unavailable()
        """Why children have no namespaces of their own, or "" if they have."""
        self.has_files = not self.no_namespaces or bool(seccomp.unavailable())
        """Whether children may open files."""
        self.can_import_files = self.has_files and not Path(os.__file__).is_relative_to("/tmp")
        """Whether children can import modules from files as usual.

        They cannot if Python is installed below /tmp, because each child gets its own /tmp.
        """
        self._changes_user = not self.has_files and own_user.is_available()
        seccomp.prepare(has_files=self.has_files)
        self.missing = self._try_steps()
        """For each of `PROTECTIONS`, the reason why this machine cannot enforce it, or "" if it can."""
        substitute = self.missing["system calls"] and self.no_namespaces
        self.missing.update(view=substitute, namespaces=substitute)

    def fork(self) -> int:
        """Forks like `os.fork`, into new namespaces if they are available. The child must call `enter`."""
        return os.fork() if self.no_namespaces else namespaces.fork()

    def enter(self, keep: int) -> None:
        """Called in the child: gives up all rights, and closes all descriptors except 0 to 2 and `keep`.

        Raises:
            OSError: a step failed, although it had worked during the probe.
        """
        os.setsid()  # a signal to its process group must not reach its siblings
        with contextlib.suppress(OSError):
            write_setting("/proc/self/oom_score_adj", _MAX_OOM_SCORE)  # should the machine run out of memory
        if not self.no_namespaces:
            namespaces.map_ids(self._user, self._group)
            namespaces.cover_mounts()
        os.umask(0o077)
        os.chdir("/")
        os.closerange(3, keep)
        os.closerange(keep + 1, 1 << 16)
        for name, step in self._steps().items():
            if not self.missing[name]:
                step()

    def _steps(self) -> dict[str, Callable[[], None]]:
        return {
            "limits": _set_limits,
            "capabilities": self._drop_privileges,
            "system calls": lambda: seccomp.refuse_the_rest(has_files=self.has_files),
        }

    def _try_steps(self) -> dict[str, str]:
        """Tries each step in a throwaway child. Returns, for each step, why it failed, or "" if it worked."""
        failed = {"limits": "", "capabilities": "", "system calls": seccomp.unavailable()}
        read_end, write_end = os.pipe()
        pid = self.fork()
        if pid == 0:
            try:
                if not self.no_namespaces:
                    namespaces.map_ids(self._user, self._group)
                for name, step in self._steps().items():
                    if not failed[name]:
                        try:
                            step()
                        except (OSError, ValueError, AttributeError) as error:
                            os.write(write_end, f"{name}\t{error}\n".encode())
            finally:
                os._exit(0)
        os.close(write_end)
        with os.fdopen(read_end) as file:
            for line in file:
                name, _, reason = line.rstrip("\n").partition("\t")
                failed[name] = reason
        os.waitpid(pid, 0)
        return failed

    def _drop_privileges(self) -> None:
        """Drops all capabilities, including those in the child's own namespaces. `exec` cannot restore them."""
        capability = 0
        with contextlib.suppress(OSError):  # raised after the last capability, or if there are none to drop
            while True:
                call("prctl", _PR_CAPBSET_DROP, capability, 0, 0, 0)
                capability += 1
        if self._changes_user:
            own_user.take()
        header = (ctypes.c_uint32 * 2)(_CAPABILITIES_VERSION, 0)
        call("capset", header, (ctypes.c_uint32 * 6)())
        call("prctl", _PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
        call("prctl", _PR_SET_DUMPABLE, 0, 0, 0, 0)
        if not self.has_files:
            with contextlib.suppress(OSError):  # a second layer, where the kernel has it
                landlock.refuse_everything()


def _set_limits() -> None:
    for limit, value in (
        (resource.RLIMIT_AS, MEMORY_BYTES),
        (resource.RLIMIT_CPU, CPU_SECONDS),
        (resource.RLIMIT_FSIZE, _FILE_BYTES),
        (resource.RLIMIT_NOFILE, _OPEN_FILES),
        (resource.RLIMIT_CORE, 0),
        (resource.RLIMIT_MEMLOCK, 0),
        (resource.RLIMIT_NPROC, 0),
    ):
        resource.setrlimit(limit, (value, value))
