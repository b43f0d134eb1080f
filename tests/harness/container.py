"""Runs a command as in a container that refuses new namespaces: python -m tests.harness.container COMMAND …

Root keeps only the capabilities that container runtimes leave by default.
"""

from __future__ import annotations

import ctypes
import os
import platform
import struct
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

from labrpc.sandbox.libc import call

ROOT = Path(__file__).parents[2]

_CAPABILITIES = (0, 1, 3, 4, 5, 6, 7, 8, 10, 13, 18, 27, 29, 31)  # chown, …, sys_chroot, mknod, audit_write, setfcap
_NEW_NAMESPACES = 0x7E020000
_MACHINES = {
    "x86_64": {"unshare": 272, "setns": 308, "mount": 165, "umount2": 166, "pivot_root": 155, "clone": 56},
    "aarch64": {"unshare": 97, "setns": 268, "mount": 40, "umount2": 39, "pivot_root": 41, "clone": 220},
}
_CLONE3 = 435
_LOAD, _EQUAL, _ANY_BIT, _RETURN = 0x20, 0x15, 0x45, 0x06
_ALLOW, _EPERM, _ENOSYS = 0x7FFF0000, 0x50001, 0x50026


def in_container(*command: str) -> list[str]:
    """The command that runs `command` in such a container. Its folder must be the project's, or on `PYTHONPATH`."""
    return [sys.executable, "-m", "tests.harness.container", *command]


def unavailable() -> str:
    """Why this machine cannot pretend to be such a container; "" if it can."""
    done = subprocess.run(in_container("true"), cwd=ROOT, capture_output=True, text=True, check=False)
    return "" if done.returncode == 0 else done.stderr.strip().rpartition("\n")[2]


class _Program(ctypes.Structure):
    _fields_ = (("length", ctypes.c_ushort), ("filter", ctypes.c_char_p))


def _refuse_namespaces() -> None:
    numbers = _MACHINES[platform.machine()]
    lines = [(_LOAD, 0, 0, 0), (_EQUAL, 0, 1, _CLONE3), (_RETURN, 0, 0, _ENOSYS)]
    for name, number in numbers.items():
        if name != "clone":
            lines += [(_EQUAL, 0, 1, number), (_RETURN, 0, 0, _EPERM)]
    lines += [(_EQUAL, 0, 3, numbers["clone"]), (_LOAD, 0, 0, 16), (_ANY_BIT, 0, 1, _NEW_NAMESPACES)]
    lines += [(_RETURN, 0, 0, _EPERM), (_RETURN, 0, 0, _ALLOW)]
    program = _Program(len(lines), b"".join(struct.pack("=HBBI", *line) for line in lines))
    call("prctl", 38, 1, 0, 0, 0)  # no new privileges
    call("prctl", 22, 2, ctypes.byref(program), 0, 0)  # seccomp


def _keep_few_capabilities() -> None:
    for capability in range(int(Path("/proc/sys/kernel/cap_last_cap").read_text()) + 1):
        if capability not in _CAPABILITIES:
            call("prctl", 24, capability, 0, 0, 0)
    bits = sum(1 << capability for capability in _CAPABILITIES)
    header = (ctypes.c_uint32 * 2)(0x20080522, 0)
    call("capset", header, (ctypes.c_uint32 * 6)(bits, bits, 0, 0, 0, 0))


def main(command: Sequence[str]) -> None:
    if os.geteuid() == 0:
        _keep_few_capabilities()
    _refuse_namespaces()
    os.execvp(command[0], command)


if __name__ == "__main__":
    main(sys.argv[1:])
