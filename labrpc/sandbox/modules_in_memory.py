"""Keeps the standard library and labrpc in memory, so that a child can import them even if it may not open files.

The fork server calls `install`, which reads the modules of the standard library, of labrpc and of its dependencies.
Each child inherits these bytes when it is forked.

C extensions cannot be loaded from memory, so `install` imports the standard library's extensions in advance.
"""

from __future__ import annotations

import contextlib
import importlib
import importlib.abc
import importlib.util
import marshal
import os
import struct
import sys
from collections.abc import Iterator, Sequence
from importlib.machinery import BuiltinImporter, FrozenImporter, ModuleSpec
from pathlib import Path
from types import CodeType, ModuleType
from typing import NamedTuple

from labrpc.sandbox import bubblewrap

_LEFT_OUT = {
    "__pycache__",
    "dist-packages",
    "ensurepip",
    "idlelib",
    "lib2to3",
    "pydoc_data",
    "site-packages",
    "test",
    "tests",
    "tkinter",
    "turtledemo",
}
_COMPILED_LEFT_OUT = ("_curses", "_dbm", "_gdbm", "_test", "_tkinter", "_xx", "nis", "readline", "xx")

_HEADER = struct.Struct("<4sIII")
"""The header of a .pyc file: magic number, flags, and the source's modification time and size."""
_UNCHECKED_HASH = 1


class _File(NamedTuple):
    path: Path
    content: bytes
    is_compiled: bool


def install() -> None:
    """Makes this process and its future children import from memory only."""
    files: dict[str, _File] = {}
    for folder in bubblewrap.stdlib():
        files.update(_modules_below(folder, ""))
    for name, folder in bubblewrap.packages().items():
        files.update(_modules_below(folder, f"{name}."))
    _import_compiled_modules()
    sys.meta_path[:] = [BuiltinImporter, FrozenImporter, finder := _Finder(files)]
    for name in files.keys() & sys.modules.keys():  # a host may ask for their code, to execute a copy of its own
        spec = getattr(sys.modules[name], "__spec__", None)
        if spec is not None and spec.name == name and spec.has_location:
            spec.loader = vars(sys.modules[name])["__loader__"] = finder


def _modules_below(folder: Path, prefix: str) -> Iterator[tuple[str, _File]]:
    """Yields the full name and the file of each module below `folder`."""
    for place, folders, names in os.walk(folder):
        folders[:] = [name for name in folders if name not in _LEFT_OUT and name.isidentifier()]
        for name in names:
            if name.endswith(".py"):
                path = Path(place, name)
                module = prefix + ".".join(path.relative_to(folder).with_suffix("").parts)
                yield module.removesuffix(".__init__"), _read(path)


def _read(path: Path) -> _File:
    """Reads a module's .pyc file if it is up to date, and otherwise its source."""
    with contextlib.suppress(OSError, struct.error):
        compiled, source = Path(importlib.util.cache_from_source(path)).read_bytes(), path.stat()
        magic, flags, time, size = _HEADER.unpack_from(compiled)
        is_current = (flags, time, size) == (0, int(source.st_mtime) & 0xFFFFFFFF, source.st_size & 0xFFFFFFFF)
        if magic == importlib.util.MAGIC_NUMBER and (is_current or flags == _UNCHECKED_HASH):
            return _File(path, compiled[_HEADER.size :], is_compiled=True)
    return _File(path, path.read_bytes(), is_compiled=False)


def _import_compiled_modules() -> None:
    for folder in bubblewrap.stdlib():
        for path in sorted((folder / "lib-dynload").glob("*.so")):
            name = path.name.partition(".")[0]
            if not name.startswith(_COMPILED_LEFT_OUT):
                with contextlib.suppress(ImportError):  # it needs a library that is not installed
                    importlib.import_module(name)


class _Finder(importlib.abc.MetaPathFinder, importlib.abc.Loader):
    def __init__(self, files: dict[str, _File]) -> None:
        self._files = files

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        file = self._files.get(name)
        if file is None:
            return None
        is_package = file.path.name == "__init__.py"
        spec = ModuleSpec(name, self, origin=str(file.path), is_package=is_package)
        spec.has_location = True
        if is_package:
            spec.submodule_search_locations = [str(file.path.parent)]
        return spec

    def get_code(self, name: str) -> CodeType:
        file = self._files[name]
        code: CodeType = marshal.loads(file.content) if file.is_compiled else compile(file.content, file.path, "exec")
        return code

    def exec_module(self, module: ModuleType) -> None:
        exec(self.get_code(module.__name__), vars(module))
