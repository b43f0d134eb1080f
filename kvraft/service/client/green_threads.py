"""Refuses to create a client after gevent or eventlet has replaced Python's threads with green threads.

Green threads take turns on one real thread. The clients' event loop and gRPC's polling thread both wait inside C code,
where they never give up their turn, so the whole program would hang.
"""

from __future__ import annotations

import sys

from labrpc.errors import UsageError

# For each library: the module that patches Python, its function that reports a patch, and that function's argument.
_LIBRARIES = {
    "gevent": ("gevent.monkey", "is_module_patched", "threading"),
    "eventlet": ("eventlet.patcher", "is_monkey_patched", "thread"),
}


def check_real_threads() -> None:
    """Raises UsageError if gevent or eventlet has patched Python's threads."""
    for library, (module, function, argument) in _LIBRARIES.items():
        if module in sys.modules and getattr(sys.modules[module], function)(argument):
            raise UsageError(
                f"{library} has replaced Python's threads, and the client would hang because it needs real ones; "
                f"use workers without {library} (gunicorn: --worker-class gthread, Celery: --pool threads)"
            )
