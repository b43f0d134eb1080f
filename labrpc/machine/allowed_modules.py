"""The modules of the standard library that server code may import, and what to use instead of the others."""

from __future__ import annotations

import pkgutil
from pathlib import Path

ALLOWED = frozenset(
    """
    __future__ abc annotationlib array ast base64 binascii bisect calendar cmath codecs collections collections.abc
    colorsys contextvars copy copyreg csv dataclasses decimal difflib dis encodings enum errno fnmatch
    fractions functools getopt graphlib hashlib heapq hmac html inspect ipaddress itertools json keyword math
    numbers operator pickletools platform posixpath re reprlib shlex stat string struct textwrap token tokenize tomllib
    types unicodedata urllib.parse xml zlib
    """.split()  # noqa: SIM905 - a table of words
)
"""Modules that server code gets unchanged. They do not depend on time, threads or randomness."""

NETWORK = frozenset({"http", "select", "selectors", "socket", "socketserver", "urllib", "xmlrpc"})
"""Modules that only the code of a project may import, not a solution of the lab."""

_ASYNCIO_MODULES = [module.name for module in pkgutil.iter_modules([str(Path(pkgutil.__file__).with_name("asyncio"))])]

PRIVATE = frozenset(
    {
        "argparse",
        "asyncio",
        *(f"asyncio.{name}" for name in _ASYNCIO_MODULES if not name.startswith(("_", "windows", "tools"))),
        *(
            "http.client",
            "http.server",
            "selectors",
            "socketserver",
            "urllib.request",
            "xmlrpc.client",
            "xmlrpc.server",
        ),
        *(f"compression.{name}" for name in ("bz2", "gzip", "lzma", "zlib", "zstd")),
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
        "_py_warnings",  # `warnings` keeps its state in this module
    }
)
"""Modules that each host executes anew, so that they use its own `threading`, `time`, `random` and `sys`."""

OVERLAYS = frozenset(
    """
    atexit builtins bz2 configparser datetime faulthandler gc importlib io lzma os os.path pathlib pdb pickle queue
    random secrets select shutil signal socket sqlite3 sys tempfile threading time traceback typing typing_extensions
    uuid weakref
    """.split()  # noqa: SIM905 - a table of words
)
"""Modules that are replaced on each host, by `labrpc.machine.stdlib` or by the virtual or real `stdlib` package."""

SIMULATED = frozenset(
    """
    concurrent.futures concurrent.futures._base concurrent.futures.thread contextlib datetime io logging os os.path pdb
    pprint queue random sched secrets statistics sys threading time traceback typing uuid warnings _py_warnings
    """.split()  # noqa: SIM905 - a table of words
)
"""Modules that are always simulated. A project may ask for the real version of any other module."""

FOR_PROJECTS = frozenset(
    {"codeop", "dbm", "dbm.dumb", "fcntl", "glob", "importlib.metadata", "mmap", "shelve", "subprocess"}
)
"""Further modules that only a project may import. Most are replaced by a host's own version.

A project needs them for durable files, or because its libraries import them.
"""

_THREADS = "use threading, queue and concurrent.futures.ThreadPoolExecutor"
_POOL = "a server is one process; use ThreadPoolExecutor"
_FILES = "use open() and pathlib; the persister keeps what must survive a crash"

REFUSED = {
    "_asyncio": "use asyncio",
    "_queue": "use queue",
    "_random": "use random",
    "_thread": "use threading",
    "_warnings": "use warnings",
    "concurrent.futures.interpreter": _POOL,
    "concurrent.futures.process": _POOL,
    "ctypes": "a server is plain Python",
    "dbm": _FILES,
    "fcntl": _FILES,
    "fileinput": _FILES,
    "glob": _FILES,
    "marshal": "use pickle, or labrpc.encode and labrpc.decode",
    "mmap": _FILES,
    "multiprocessing": _THREADS,
    "resource": "the test sets a host's limits",
    "runpy": "use an import statement",
    "shelve": _FILES,
    "ssl": "TLS is not simulated",
    "subprocess": "a server is one process; use threading",
    "tracemalloc": "memory belongs to the whole process, not to one server",
    "unittest": "tests are in tests/, outside the server",
    "zoneinfo": "a host's clock is in UTC; use datetime.timezone",
}
"""Modules that server code may not import, and what to use instead."""
