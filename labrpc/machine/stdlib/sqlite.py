"""`sqlite3` on a host: its own instance of CPython's module, whose connections use the VFS of `sqlite_vfs`.

To SQLite and CPython, all simulated threads are one thread. So `_Guard` does the locking and the same-thread check.
"""

# mypy: disable-error-code="misc, name-defined, valid-type"
from __future__ import annotations

import builtins
import datetime
import functools
import importlib.util
import os
import re
from collections.abc import Callable
from contextlib import suppress
from types import SimpleNamespace
from typing import Any, NoReturn
from urllib.parse import quote, unquote, urlsplit

from labrpc.base.context import HostEnded
from labrpc.errors import UsageError
from labrpc.sandbox import audit_hook

_SPECIAL = "__enter__", "__exit__", "__next__", "__len__", "__getitem__", "__setitem__"
_POLL_INSTRUCTIONS = 1_000_000
"""A query calls back into Python after this many SQLite instructions, so that signal handlers can run."""


def namespace(host: Any) -> dict[str, Any]:
    if "sqlite" not in host.stdlib:
        spec, code = _sources()
        native = importlib.util.module_from_spec(spec)  # with its own adapters and converters
        spec.loader.exec_module(native)
        vars(native).update(_connections(host, native))

        def import_on_host(name: str, *_: object) -> Any:
            return native if name == "_sqlite3" else host.loader.import_module(name.partition(".")[0])

        contents: dict[str, Any] = {"__builtins__": {**vars(builtins), "__import__": import_on_host}}
        exec(code, contents)
        for real, own in (datetime.date, contents["Date"]), (datetime.datetime, contents["Timestamp"]):
            native.register_adapter(real, native.adapters[own, native.PrepareProtocol])
        host.stdlib["sqlite"] = {**contents, "dbapi2": SimpleNamespace(**contents), "__path__": []}
    return dict(host.stdlib["sqlite"])


@functools.cache
def _sources() -> tuple[Any, Any]:
    spec: Any = importlib.util.find_spec("sqlite3.dbapi2")
    return importlib.util.find_spec("_sqlite3"), spec.loader.get_code(spec.name)


def _connections(host: Any, native: Any) -> dict[str, Any]:
    if not host.folder.survives or audit_hook.is_watching():
        classes = _in_memory(native, "")
    else:
        try:
            from labrpc.machine.stdlib.sqlite_vfs import Vfs
        except ImportError, OSError, AttributeError:
            reason = ": ctypes cannot reach sqlite3_vfs_register in this Python; use one with a shared SQLite library"
            classes = _in_memory(native, reason)
        else:
            classes = _on_disk(host, native, Vfs(host))
    for cls in classes:
        cls.__module__, cls.__qualname__ = "sqlite3", cls.__name__

    def connect(database: Any, **options: Any) -> Any:
        return options.get("factory", classes[0])(database, **options)

    return {"connect": connect, **{cls.__name__: cls for cls in classes}}


def _in_memory(native: Any, reason: str) -> list[type]:
    def denies(action: int, name: str | None, *_: object) -> bool:
        return action == native.SQLITE_ATTACH and name not in ("", ":memory:")

    class Connection(native.Connection):
        def __init__(self, database: Any, **options: Any) -> None:
            if database != ":memory:":
                raise UsageError(
                    f"a server cannot open the database {str(database)!r}{reason}; {reason and 'or '}use ':memory:', "
                    "and save connection.serialize() on the server's disk"
                )
            super().__init__(database, **options)
            self.set_authorizer(None)

        def set_authorizer(self, authorizer_callback: Any) -> None:
            super().set_authorizer(lambda *args: denies(*args) or (authorizer_callback or denies)(*args))

    return [Connection]


class _Guard:
    """Lets only one thread at a time use a connection, and enforces `check_same_thread`."""

    def __init__(self, vfs: Any, native: Any, lock: Any, *, checks_thread: bool) -> None:
        self._vfs, self._native, self._lock = vfs, native, lock
        self._thread = vfs.thread
        self._owner = self._thread() if checks_thread else None
        self._depth, self._is_dropping = 0, False
        self._dropped: list[object] = []

    def call(self, function: Callable[..., Any], /, *args: Any, **options: Any) -> Any:
        vfs = self._vfs
        if vfs.host.ended:
            raise HostEnded
        if self._owner is not None and self._owner != self._thread():
            raise self._native.ProgrammingError(
                "SQLite objects created in a thread can only be used in that same thread. "
                f"The object was created in thread id {self._owner} and this is thread id {self._thread()}."
            )
        with self._lock:
            while self._is_dropping:
                vfs.sleep(1000)
            self._depth += 1
            vfs.reseed()
            try:
                return function(*args, **options)
            finally:
                if self._depth == 1:
                    self._dropped.clear()
                self._depth -= 1
                error = vfs.errors and vfs.errors.pop(self._thread(), None)
                if error or vfs.host.ended:
                    raise error or HostEnded

    def drop(self, garbage: object, close: Callable[[Any], None]) -> None:
        """Closes `garbage`, a discarded cursor or blob.

        If a thread is using the connection, `garbage` is instead kept alive until that thread is done.
        """
        if self._depth or self._is_dropping:
            self._dropped.append(garbage)
            return
        self._is_dropping = True  # a finalizer cannot wait for the lock
        with suppress(self._native.Error):
            close(garbage)  # here, since an exception may be set when C frees it
        self._is_dropping = False


def _guarded(real: type, find: Callable[[Any], tuple[_Guard, Any]], *bases: type) -> Any:
    """Returns a class whose methods call those of `real` through a guard. `find(self)` returns (guard, real object)."""

    def guarded(method: Any) -> Any:
        def call(self: Any, /, *args: Any, **options: Any) -> Any:
            guard, target = find(self)
            return guard.call(method, target, *args, **options)

        return functools.wraps(method)(call)

    names = (name for name in vars(real) if name in _SPECIAL or not name.startswith(("_", "interrupt")))
    return type(real.__name__, bases, {name: guarded(attr) for name in names if callable(attr := vars(real)[name])})


def _refuse_vfs(host: Any) -> NoReturn:
    host.misuse(text := "SQLite's parameter vfs= would leave the server's disk; remove it")
    raise UsageError(text)


def _uri(host: Any, database: Any, is_uri: bool) -> str:
    """Returns the URI of `database`, ending in `?` or `&` so that a parameter can be appended."""
    if not (is_uri and os.fsdecode(database).startswith("file:")):
        if b"\0" in (path := os.fsencode(database)):
            raise ValueError("embedded null byte")
        return f"file:{quote(path, safe='')}?"
    uri = os.fsdecode(database).partition("#")[0]
    if re.search("[?&]vfs=(?!unix)", uri):
        _refuse_vfs(host)
    return uri + ("&" if "?" in uri else "?")


def _why_missing(folder: Any, uri: str) -> str:
    """Returns a hint for SQLite's error "unable to open database file", which names no file. It may be ""."""
    path = unquote(urlsplit(uri).path)
    directory = os.path.dirname(path)
    if directory and not folder.access(directory, os.F_OK):
        return f"the server has no folder {directory!r}; create it, or pass a file in it with files="
    return str(folder.hint_for(path))


def _on_disk(host: Any, native: Any, vfs: Any) -> list[type]:
    real, new_lock = native.Connection, host.loader.import_module("threading").RLock
    close_cursor, close_blob = native.Cursor.close, native.Blob.close
    lock_of_shared_caches = functools.cache(new_lock)
    unopened = SimpleNamespace(call=lambda method, *args, **options: method(*args, **options), drop=lambda *_: None)
    connection = _guarded(real, lambda self: (self._lab_guard, self), real)
    cursor = _guarded(native.Cursor, lambda self: ((self.connection or Connection)._lab_guard, self), native.Cursor)
    blob = _guarded(native.Blob, lambda self: self._parts)

    def checked(sql: Any, *parameters: Any) -> tuple[Any, ...]:
        if re.search(r"(?i)(^|[;/\n])\s*(attach|vacuum)\b", str(sql)) and re.search("[?&]vfs=", f"{sql}{parameters}"):
            _refuse_vfs(host)
        return sql, *parameters

    class Cursor(cursor):
        def execute(self, *args: Any) -> Any:
            return super().execute(*checked(*args))

        def executescript(self, *args: Any) -> Any:
            return super().executescript(*checked(*args))

        def __del__(self) -> None:
            (self.connection or Connection)._lab_guard.drop(self, close_cursor)

    class Blob(blob):
        def __init__(self, guard: _Guard, opened: Any) -> None:
            self._parts = guard, opened

        def __enter__(self) -> Any:
            super().__enter__()
            return self

        def __del__(self) -> None:
            self._parts[0].drop(self._parts[1], close_blob)

    class Connection(connection):
        _lab_guard: Any = unopened

        def __init__(self, database: Any, **options: Any) -> None:
            uri = f"{_uri(host, database, options.pop('uri', False))}vfs={vfs.name}"
            if database == ":memory:":  # stored runs count stall points, and have none at this lock
                lock = getattr(new_lock, "_without_stalls", new_lock)()
            else:
                lock = lock_of_shared_caches() if "cache=shared" in uri else new_lock()
            self._lab_guard = _Guard(vfs, native, lock, checks_thread=options.pop("check_same_thread", True))
            try:
                self._lab_guard.call(super().__init__, uri, uri=True, check_same_thread=False, **options)
            except native.OperationalError as error:
                if error.sqlite_errorcode == native.SQLITE_CANTOPEN and (hint := _why_missing(host.folder, uri)):
                    error.args = (f"{error} ({hint})",)
                raise
            real.set_progress_handler(self, lambda: 0, _POLL_INSTRUCTIONS)

        def cursor(self, factory: Any = Cursor) -> Any:
            return super().cursor(factory)

        def execute(self, *args: Any) -> Any:
            return Connection.cursor(self).execute(*args)

        def executemany(self, *args: Any) -> Any:
            return Connection.cursor(self).executemany(*args)

        def executescript(self, *args: Any) -> Any:
            return Connection.cursor(self).executescript(*args)

        def blobopen(self, *args: Any, **options: Any) -> Any:
            return Blob(self._lab_guard, super().blobopen(*args, **options))

        def backup(self, target: Any, *, progress: Any = None, sleep: float = 0.25, **options: Any) -> None:
            def after_step(status: int, *pages: int) -> None:
                if progress is not None:
                    progress(status, *pages)
                if status in (native.SQLITE_BUSY, native.SQLITE_LOCKED):
                    vfs.sleep(sleep * 1e6)

            getattr(target, "_lab_guard", unopened).call(
                super().backup, target, progress=after_step, sleep=0, **options
            )

        def __setattr__(self, name: str, value: Any) -> None:
            may_commit = name in ("autocommit", "isolation_level")
            (self._lab_guard if may_commit else unopened).call(super().__setattr__, name, value)

        def __del__(self) -> None:
            with suppress(Exception):
                real.close(self)  # without a warning: a crash closes nothing

    return [Connection, Cursor, Blob]
