"""Makes Python on Linux look like Python on a Mac. `stand_in.py` has an environment call `imitate` at every start.

It imitates `sys.platform` and `os.uname`, the absence of Linux's names in standard modules, in libc and in psutil, the
absence of /proc for `os.open`, `io.open` and pathlib, the refusal of a limit on memory, the small buffers of socket
pairs, and F_FULLFSYNC.

It does not imitate the kernel, the numbers of errors and signals, kqueue, names that ignore case, ARM, Apple's libm,
native packages, framework builds, make 3.81 or BSD's tools. So a test that passes here may still fail on a Mac.
"""

from __future__ import annotations

import _socket
import errno
import fcntl
import importlib
import io
import os
import re
import resource
import sys
import sysconfig
from collections.abc import Callable
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any

_ONLY_ON_LINUX = {
    "os posix": [
        "(AT|CLONE|EFD|GRND|MFD|PIDFD|POSIX_FADV|RWF|SPLICE|STATX|TFD|XATTR)_.*", "(eventfd|timerfd_|statx).*",
        "O_(DIRECT|LARGEFILE|NOATIME|PATH|RSYNC|TMPFILE)", "P_PIDFD", "RTLD_DEEPBIND", ".*xattr", "[gs]etres[ug]id",
        "SCHED_(BATCH|DEADLINE|IDLE|NORMAL|RESET_ON_FORK)", "sched_[gs]et(affinity|param|scheduler)",
        "sched_rr_get_interval", "copy_file_range", "fdatasync", "getrandom", "memfd_create", "pidfd_open", "pipe2",
        "posix_fadvise", "posix_fallocate", "setns", "splice", "unshare",
    ],
    "_signal": ["SIG(CLD|POLL|PWR|RTMAX|RTMIN|STKFLT)", "pidfd_send_signal", "sig(timedwait|waitinfo)"],
    "_socket": [
        "(ALG|BDADDR|BT|BTPROTO|CAN|HCI|J1939|L2CAP|NETLINK|PACKET|RDS|TIPC|UDPLITE|VMADDR)_.*", "SCM_CREDENTIALS",
        "[AP]F_(ALG|BLUETOOTH|CAN|NETLINK|RDS|TIPC|VSOCK)", "MSG_(CMSG_CLOEXEC|CONFIRM|ERRQUEUE|FASTOPEN|MORE)",
        "SOCK_(CLOEXEC|NONBLOCK)", "SO_(DOMAIN|INCOMING_CPU|MARK|PASSCRED|PASSSEC|PEERCRED|PEERSEC|PRIORITY|PROTOCOL)",
        "TCP_(CONGESTION|CORK|DEFER_ACCEPT|INFO|KEEPIDLE|LINGER2|QUICKACK|SYNCNT|USER_TIMEOUT|WINDOW_CLAMP)",
    ],
    "select": ["epoll", "EPOLL.*", "POLL(MSG|RDHUP)"],
    "resource": ["RLIMIT_(MSGQUEUE|NICE|OFILE|RTPRIO|RTTIME|SIGPENDING)", "RUSAGE_THREAD", "prlimit"],
    "errno": [
        "E(ADV|BADE|BADFD|BADR|BADRQC|BADSLT|BFONT|CHRNG|COMM|DEADLOCK|DOTDOT|HWPOISON|ISNAM|LNRNG|MEDIUMTYPE|NAVAIL)",
        "E(KEY|L2|L3|LIB).*", "ENO(ANO|CSI|KEY|MEDIUM|NET|PKG|TNAM|TUNIQ)",
        "E(REMCHG|REMOTEIO|RESTART|RFKILL|SRMNT|STRPIPE|UCLEAN|UNATCH|XFULL)",
    ],
    "fcntl": ["(DN|I|RWH|F_SEAL|F_OWNER)_.*", "FICLONE.*", "F_(.*_SEALS|[GS]ETPIPE_SZ|[GS]ETSIG|NOTIFY|.*64)"],
    "time": ["CLOCK_(BOOTTIME|TAI)", "pthread_getcpuclockid"],
    "mmap": ["MADV_(DO.*|.*HUGEPAGE|HWPOISON|.*MERGEABLE|REMOVE)", "MAP_(DENYWRITE|EXECUTABLE|POPULATE|STACK)"],
}  # fmt: skip
"""By module, patterns of the names that typeshed declares for Linux and not for macOS."""

_MAPPED_AT_START = 400 << 30
"""The bytes of address space that each process has on Apple's processors. A lower limit is refused."""

_SOCKET_BUFFER_BYTES = 8192
_F_FULLFSYNC = 51


def imitate() -> None:
    sysconfig.get_config_vars()  # it imports a module that is named after the real system
    for modules, patterns in _ONLY_ON_LINUX.items():
        for name in modules.split():
            _remove_names(importlib.import_module(name), re.compile("|".join(patterns)))
    sys.platform = "darwin"
    os.uname = lambda: os.uname_result(("Darwin", "Laptop.local", "24.6.0", "Darwin Kernel Version 24.6.0", "arm64"))
    io.open, os.open = _WithoutProc(io.open), _WithoutProc(os.open)
    os.supports_dir_fd.add(os.open)
    _imitate_system_calls()
    proxies = sys.modules["_scproxy"] = ModuleType("_scproxy")  # urllib imports it on macOS
    vars(proxies).update(_get_proxies=dict, _get_proxy_settings=lambda: {"exclude_simple": False})
    sys.meta_path.insert(0, _NativeModules)


def _remove_names(module: ModuleType, pattern: re.Pattern[str]) -> None:
    for name in [*filter(pattern.fullmatch, vars(module))]:
        delattr(module, name)
    if hasattr(module, "__all__"):
        module.__all__ = [name for name in module.__all__ if hasattr(module, name)]


class _WithoutProc:
    """Wraps a function that opens a path. Like a built-in function, it does not become a method in a class."""

    def __init__(self, opener: Callable[..., Any]) -> None:
        self._opener = opener

    def __call__(self, path: Any, *arguments: Any, **options: Any) -> Any:
        if isinstance(path, str | os.PathLike) and str(path).startswith(("/proc/", "/sys/")):
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), str(path))
        return self._opener(path, *arguments, **options)


def _imitate_system_calls() -> None:
    real_setrlimit, real_socketpair, real_fcntl = resource.setrlimit, _socket.socketpair, fcntl.fcntl

    def setrlimit(kind: int, limits: tuple[int, int]) -> None:
        if kind in (resource.RLIMIT_AS, resource.RLIMIT_DATA) and 0 <= limits[0] < _MAPPED_AT_START:
            raise ValueError("current limit exceeds maximum limit")
        real_setrlimit(kind, limits)

    def socketpair(*arguments: int) -> tuple[_socket.socket, _socket.socket]:
        pair = real_socketpair(*arguments)
        for end in pair:
            end.setsockopt(_socket.SOL_SOCKET, _socket.SO_SNDBUF, _SOCKET_BUFFER_BYTES // 2)  # Linux doubles it
        return pair

    def control(file: Any, command: int, *arguments: Any) -> Any:
        return os.fsync(file) if command == _F_FULLFSYNC else real_fcntl(file, command, *arguments)

    resource.setrlimit, _socket.socketpair = setrlimit, socketpair
    fcntl.fcntl, fcntl.F_FULLFSYNC = control, _F_FULLFSYNC


def _adapt_ctypes(ctypes: Any) -> None:
    look_up = ctypes.CDLL.__getitem__

    def symbol(library: Any, name: str) -> Any:
        if name in ("capset", "prctl", "unshare"):
            raise AttributeError(f"dlsym(RTLD_DEFAULT, {name}): symbol not found")
        return look_up(library, name)

    ctypes.CDLL.__getitem__ = symbol


def _adapt_psutil(psutil: Any) -> None:
    real_memory, real_times = psutil.Process.memory_info, psutil.Process.cpu_times

    def memory_info(process: Any) -> Any:
        memory = real_memory(process)
        return memory._replace(vms=memory.vms + _MAPPED_AT_START)

    psutil.Process.memory_info = memory_info
    psutil.Process.cpu_times = lambda process: real_times(process)._replace(children_user=0.0, children_system=0.0)
    _remove_names(psutil.Process, re.compile("cpu_affinity|cpu_num|io_counters|ionice|memory_maps|rlimit"))


_ADAPTERS = {"ctypes": _adapt_ctypes, "psutil": _adapt_psutil}


class _NativeModules:
    """Imports the modules of `_ADAPTERS` as on Linux, for which their native code is built, and then adapts them."""

    @staticmethod
    def find_spec(name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name) if name in _ADAPTERS else None
        if spec is None:
            return None
        execute = spec.loader.exec_module

        def execute_and_adapt(module: ModuleType) -> None:
            before, sys.platform = sys.platform, "linux"
            try:
                execute(module)
            finally:
                sys.platform = before
            _ADAPTERS[name](module)

        spec.loader.exec_module = execute_and_adapt
        return spec
