"""The modules of the standard library that server code may import, and what to use instead of the others."""

from __future__ import annotations

import sys

__all__ = ["ALLOWED", "OVERLAYS", "PRIVATE", "REFUSED", "SIMULATED"]

ALLOWED = frozenset(
    """
    __future__ abc argparse array ast base64 binascii bisect bz2 calendar cmath codecs collections collections.abc
    colorsys configparser contextvars copy copyreg csv dataclasses decimal difflib dis encodings enum errno fnmatch
    fractions functools graphlib hashlib heapq hmac html inspect ipaddress itertools json keyword lzma math numbers
    operator pickletools platform posixpath re reprlib shlex stat string struct textwrap token tokenize tomllib types
    unicodedata urllib.parse weakref xml zlib
    """.split()  # noqa: SIM905 - a table of words
    + (["annotationlib"] if sys.version_info >= (3, 14) else [])
)
"""Modules that server code gets unchanged, since they depend on neither time nor threads nor randomness."""

PRIVATE = frozenset(
    {
        "concurrent.futures",
        "concurrent.futures._base",
        "concurrent.futures.thread",
        "contextlib",
        "gzip",
        "logging",
        "logging.config",
        "logging.handlers",
        "pprint",
        "sched",
        "statistics",
        "timeit",
        "warnings",
        *(["_py_warnings"] if sys.version_info >= (3, 14) else []),  # there, `warnings` keeps its state in this module
    }
)
"""Modules that each host executes anew, so that they use its own `threading`, `time`, `random` and `sys`."""

OVERLAYS = frozenset(
    """
    atexit builtins datetime faulthandler gc importlib io os os.path pathlib pdb pickle queue random secrets shutil
    signal sqlite3 sys tempfile threading time traceback typing typing_extensions uuid
    """.split()  # noqa: SIM905 - a table of words
)
"""Modules that are replaced: `labrpc.code.stdlib`, or the `stdlib` of the host's clock, makes one for each host."""

SIMULATED = (PRIVATE | OVERLAYS) - frozenset(
    """
    atexit builtins faulthandler gc gzip importlib logging.config logging.handlers pathlib pickle shutil signal sqlite3
    tempfile timeit typing_extensions
    """.split()  # noqa: SIM905 - a table of words
)
"""Modules of which a host always has its own. For the others a project may ask for the process's."""

_THREADS = "use threading, queue and concurrent.futures.ThreadPoolExecutor"
_POOL = "a server is one process; use ThreadPoolExecutor"
_RPC = "servers talk through the ClientEnds they are given: end.call(...)"
_FILES = "use open() and pathlib; the persister keeps what must survive a crash"

REFUSED = {
    "_asyncio": _THREADS,
    "_queue": "use queue",
    "_random": "use random",
    "_thread": "use threading",
    "_warnings": "use warnings",
    "asyncio": _THREADS,
    "concurrent.futures.interpreter": _POOL,
    "concurrent.futures.process": _POOL,
    "ctypes": "a server is plain Python",
    "dbm": _FILES,
    "fileinput": _FILES,
    "glob": _FILES,
    "http": _RPC,
    "marshal": "use pickle, or labrpc.encode and labrpc.decode",
    "mmap": _FILES,
    "multiprocessing": _THREADS,
    "resource": "the test sets a host's limits",
    "runpy": "use an import statement",
    "select": _RPC,
    "selectors": _RPC,
    "shelve": _FILES,
    "socket": _RPC,
    "socketserver": _RPC,
    "ssl": _RPC,
    "subprocess": "a server is one process; use threading",
    "tracemalloc": "memory belongs to the whole process, not to one server",
    "unittest": "tests are in tests/, outside the server",
    "urllib": _RPC,
    "xmlrpc": _RPC,
    "zoneinfo": "a host's clock is in UTC; use datetime.timezone",
}
"""Modules that server code may not import, and what to use instead."""
