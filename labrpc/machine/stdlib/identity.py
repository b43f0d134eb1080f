"""A host's user, machine and environment variables. They are the same wherever a test runs."""

from __future__ import annotations

import os
from collections import UserDict, namedtuple
from typing import Any

from labrpc.base import context

_FIXED = {"HOME": "/", "LANG": "C.UTF-8", "LOGNAME": "root", "PATH": "/usr/bin:/bin", "USER": "root"}
_SYSCONF = {
    "SC_CLK_TCK": 100,
    "SC_IOV_MAX": 1024,
    "SC_NPROCESSORS_CONF": 1,
    "SC_NPROCESSORS_ONLN": 1,
    "SC_OPEN_MAX": 1024,
    "SC_PAGESIZE": 4096,
    "SC_PAGE_SIZE": 4096,
    "SC_PHYS_PAGES": 1 << 20,
}

struct_passwd = namedtuple("struct_passwd", "pw_name pw_passwd pw_uid pw_gid pw_gecos pw_dir pw_shell")
struct_group = namedtuple("struct_group", "gr_name gr_passwd gr_gid gr_mem")


class _Variables(UserDict[bytes, bytes]):
    """The running host's environment variables.

    A project gets fixed ones. A solution of the lab gets the real ones, so that a variable can turn on its logging.
    """

    def __init__(self) -> None:
        pass

    def __getitem__(self, name: bytes) -> bytes:
        return self.data[name]

    @property
    def data(self) -> dict[bytes, bytes]:  # type: ignore[override]
        host: Any = context.here()
        if host is None:
            return {}
        if "environ" not in host.stdlib:
            given = _FIXED if host.bundle.project else {**os.environ, "HOME": "/"}
            host.stdlib.setdefault("environ", {os.fsencode(name): os.fsencode(given[name]) for name in given})
        return host.stdlib["environ"]  # type: ignore[no-any-return]


def _putenv(name: Any, value: Any = b"", /) -> None:
    """Only checks its arguments, since a host has no child process that could see the variable."""
    if not name or b"=" in os.fsencode(name) or b"\0" in os.fsencode(name) + os.fsencode(value):
        raise ValueError("illegal environment variable name or value")


def _sysconf(name: str, /) -> int:
    if name not in _SYSCONF:
        raise ValueError("unrecognized configuration name")
    return _SYSCONF[name]


def _uname() -> Any:
    host: Any = context.require("os.uname")
    return os.uname_result(("Linux", host.name, "6.1.0", "#1", "x86_64"))


def _database(prefix: str, number: str, entry: Any) -> dict[str, Any]:
    lookups = {"nam": {"root": entry}.__getitem__, number: {0: entry}.__getitem__, "all": lambda: [entry]}
    return {type(entry).__name__: type(entry), **{prefix + name: lookup for name, lookup in lookups.items()}}


PWD = _database("getpw", "uid", struct_passwd("root", "x", 0, 0, "root", "/", "/bin/sh"))
GRP = _database("getgr", "gid", struct_group("root", "x", 0, ()))
POSIX: dict[str, Any] = {
    **dict.fromkeys(("getegid", "geteuid", "getgid", "getuid"), lambda: 0),
    **dict.fromkeys(("cpu_count", "getpgrp", "getpid", "getppid"), lambda: 1),
    "environ": _Variables(),
    "getgroups": lambda: [0],
    "getloadavg": lambda: (0.0, 0.0, 0.0),
    "getlogin": lambda: "root",
    "putenv": _putenv,
    "sysconf": _sysconf,
    "uname": _uname,
    "unsetenv": _putenv,
}
