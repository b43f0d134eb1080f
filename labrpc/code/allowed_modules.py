"""The modules of the standard library that server code may import, and what to use instead of the others."""

from __future__ import annotations

import sys

__all__ = ["ALLOWED", "ALLOWED_IN_PROJECTS", "OVERLAYS", "PRIVATE", "REFUSED"]

ALLOWED = frozenset(
    """
    __future__ abc array ast base64 binascii bisect bz2 calendar cmath codecs collections collections.abc colorsys
    contextvars copy copyreg csv dataclasses decimal difflib enum errno fractions functools graphlib
    hashlib heapq hmac html inspect ipaddress itertools json keyword lzma math numbers operator reprlib re
    string struct textwrap tomllib types unicodedata weakref zlib
    """.split()  # noqa: SIM905 - a table of words
    + (["annotationlib"] if sys.version_info >= (3, 14) else [])
)
"""Modules that server code gets unchanged, since they depend on neither time nor threads nor randomness."""

ALLOWED_IN_PROJECTS = ("argparse", "configparser", "fnmatch", "shlex", "sqlite3", "urllib.parse", "xml")
"""Further modules for the servers of one's own project. Their `sqlite3` has databases in memory only."""

PRIVATE = frozenset(
    {
        "concurrent.futures",
        "concurrent.futures._base",
        "concurrent.futures.thread",
        "contextlib",
        "logging",
        "pprint",
        "sched",
        "statistics",
        "warnings",
        *(["_py_warnings"] if sys.version_info >= (3, 14) else []),  # there, `warnings` keeps its state in this module
    }
)
"""Modules that each host executes anew, so that they use its own `threading`, `time`, `random` and `sys`."""

OVERLAYS = frozenset(
    {
        "datetime",
        "io",
        "os",
        "os.path",
        "pdb",
        "queue",
        "random",
        "secrets",
        "sys",
        "threading",
        "time",
        "traceback",
        "typing",
        "uuid",
    }
)
"""Modules that are replaced: `labrpc.code.stdlib`, or the `stdlib` of the host's clock, makes one for each host."""

_THREADS = "use threading, queue and concurrent.futures.ThreadPoolExecutor"
_POOL = "a server is one process; use ThreadPoolExecutor"
_RPC = "servers talk through the ClientEnds they are given: end.call(...)"
_FILES = "a server has no files (its persister keeps what must survive a crash)"
_ENCODE = "use labrpc.encode and labrpc.decode, which keep every type and run no code"

REFUSED = {
    "_asyncio": _THREADS,
    "_queue": "use queue",
    "_random": "use random",
    "_thread": "use threading",
    "_warnings": "use warnings",
    "asyncio": _THREADS,
    "atexit": "nothing runs when a host loses its power; stop in kill()",
    "concurrent.futures.interpreter": _POOL,
    "concurrent.futures.process": _POOL,
    "ctypes": "a server is plain Python",
    "dbm": _FILES,
    "fileinput": _FILES,
    "gc": "garbage is collected at fixed points of a run; use weakref or close things yourself",
    "glob": _FILES,
    "gzip": "use zlib.compress",
    "http": _RPC,
    "importlib": "use an import statement",
    "logging.config": "use logging.basicConfig",
    "logging.handlers": "use logging.basicConfig: its output becomes lines of the journal",
    "marshal": _ENCODE,
    "mmap": _FILES,
    "multiprocessing": _THREADS,
    "pathlib": _FILES,
    "pickle": _ENCODE,
    "resource": "the test sets a host's limits",
    "runpy": "use an import statement",
    "select": _RPC,
    "selectors": _RPC,
    "shelve": _FILES,
    "shutil": _FILES,
    "signal": "no signal reaches a server; the test calls kill()",
    "socket": _RPC,
    "socketserver": _RPC,
    "sqlite3": _FILES,
    "ssl": _RPC,
    "subprocess": "a server is one process; use threading",
    "tempfile": _FILES,
    "timeit": "use time.perf_counter",
    "tracemalloc": "memory belongs to the whole process, not to one server",
    "unittest": "tests are in tests/, outside the server",
    "urllib": _RPC,
    "xmlrpc": _RPC,
    "zoneinfo": "a host's clock is in UTC; use datetime.timezone",
}
"""Modules that server code may not import, and what to use instead."""
