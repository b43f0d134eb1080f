"""Finds the modules that a project imports. A host executes its own copy of most pure Python modules."""

from __future__ import annotations

import functools
import importlib.util
import os
import sys
from collections.abc import Callable
from importlib.machinery import EXTENSION_SUFFIXES, ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import ModuleType
from typing import Any

from labrpc.base.project import Project, is_generated, is_within
from labrpc.machine.allowed_modules import ALLOWED, OVERLAYS
from labrpc.machine.host_modules import adapt_package
from labrpc.machine.libraries import adapted, grpcio, protobuf_fields, real_machine, refused
from labrpc.machine.libraries.quiet_refusals import QuietRefusals

_OF_THE_LAB = ("labrpc", "raftlab", "tester")
_SHARED = {
    *ALLOWED,
    "_collections_abc",
    "_strptime",
    "gettext",
    "importlib",
    "linecache",
    "locale",
    "pkgutil",
    "sysconfig",
    "zipimport",
    "zoneinfo",
} - {"posixpath", "xml"}
"""Modules that all hosts share with the process. They only compute, or read files of the Python installation."""
_ONLY_COMPUTE = (
    "_brotli",
    "backports",
    "mmh3",
    "msgspec",
    "orjson",
    "pydantic_core",
    "regex",
    "rpds",
    "ujson",
    "xxhash",
)


class Libraries:
    """Finds and loads the standard and installed modules of one incarnation."""

    def __init__(self, host: Any, project: Project) -> None:
        self._host, self._project = host, project
        self.path = list(project.search_path or sys.path)
        """The host's `sys.path`."""
        self.importing: list[str] = []
        """The top-level packages whose import is in progress."""
        self.quiet_refusals = QuietRefusals(host)
        self._native: set[str] = set()
        """Packages that have tried to import native code."""
        self._shared: set[str] = set()
        """Packages that cannot be imported without native code. For these the host uses the process's copy."""
        self._places = {place for _, place in project.sources}
        """The paths of the project's code and of imported packages. An editable install may be anywhere."""
        self._places |= {os.path.join(root, name) for root in project.folders for name in ("static", "templates")}
        real_machine.watch()
        adapted.ignore_errors_of_garbage()

    def is_shared(self, full: str) -> bool:
        top = full.partition(".")[0]
        return top in _SHARED or full in _SHARED or top in (*_OF_THE_LAB, *self._shared) or self.is_real(full)

    def is_real(self, full: str) -> bool:
        """Whether the project's setting `raftlab_imports` asks for the real, unsimulated module `full`."""
        return is_within(full, self._project.imports)

    def is_in_package(self, file: str) -> bool:
        """Whether `file` on the real machine is code, a package's data, or a page of a web application."""
        places = tuple(place + os.sep for place in self._places)
        absolute = _absolute(file)
        if absolute is None:
            return False
        path = absolute + os.sep
        if path.startswith(places) or self._host.is_server_file(file) or real_machine.is_library(file):
            return True
        return absolute in map(os.path.dirname, self._places)  # such a folder exists, but its other files are hidden

    def has_own(self, full: str) -> bool:
        """Whether the host has its own copies of the module's classes."""
        top = full.partition(".")[0]
        spec = None if self.is_shared(full) or top in OVERLAYS else self.find_spec(top)
        return spec is not None and (spec.origin or ".py").endswith(".py")

    def attempt(self, full: str, importer: str, load: Callable[[], ModuleType]) -> ModuleType:
        """Imports `full` by calling `load`, at first without native code.

        If the package turns out to need native code, the host gets the process's own copy of it instead.
        """
        top, modules = full.partition(".")[0], self._host.loader.modules
        is_outermost = top not in (*self.importing, importer.partition(".")[0])
        self.importing.append(top)
        try:
            return load()
        except ImportError:
            if not is_outermost or top not in self._native:
                raise
            self._shared.add(top)
            for name in [loaded for loaded in modules if is_within(loaded, [top])]:
                del modules[name]
            if top not in _ONLY_COMPUTE:
                text = f"{top} needs native code, so it is not simulated: its clock, randomness and I/O are real"
                self._host.warn("native", lambda: f"{text}; if it only computes, add it to raftlab_imports")
            return load()
        finally:
            self.importing.remove(top)
            if is_outermost:
                self._native.discard(top)

    def replacement(self, full: str) -> ModuleType | None:
        """Returns a stub or an adapted version of module `full`, or None if the module is loaded as usual."""
        top = full.partition(".")[0]
        if top in refused.ABSENT:
            text = f"a host has no module {top}: its native code cannot be simulated; do without it if its import fails"
            raise ModuleNotFoundError(text, name=top)
        if top == "grpc":
            return grpcio.replacement(self._host, full)
        if top in refused.ADVICE:
            return refused.inert(self._host, self.real(full))
        return adapted.replacement(self._host, full)

    def real(self, full: str) -> ModuleType:
        sys.path += [folder for folder in self._project.search_path if folder not in sys.path]  # in a child process
        module, top = importlib.import_module(full), full.partition(".")[0]
        if top not in sys.stdlib_module_names and top not in _OF_THE_LAB and not self.is_real(full):
            adapt_package(top)
        return module

    def load(self, full: str) -> ModuleType:
        top, modules = full.partition(".")[0], self._host.loader.modules
        is_standard = top in sys.stdlib_module_names
        if self.is_shared(full) or (not is_standard and any(is_within(name, [full]) for name in self._project.imports)):
            return self.real(full)
        if full in ("datetime", "queue", "secrets", "uuid"):  # the real clock does not replace them
            return self.real(full)
        if full in refused.LOWEST:
            return refused.inert(self._host, self.real(full))
        spec = self.find_spec(full)
        if spec is None:
            raise ModuleNotFoundError(f"No module named {full!r}", name=full)
        if spec.origin and not spec.origin.endswith(".py"):
            if is_standard:
                return self.real(full)
            self._native.add(top)
            raise ModuleNotFoundError(f"{full} is native code; add {top} to raftlab_imports to allow it", name=full)
        if spec.origin and _is_compiled_too(spec.origin):  # the source may only be meant for other platforms
            self._native.add(top)
        if spec.origin and full == top:
            self._places.update(spec.submodule_search_locations or ())
        module = modules[full] = importlib.util.module_from_spec(spec)
        try:
            spec.loader.exec_module(module)  # type: ignore[union-attr]
        except BaseException:
            self._host.loader.forget(full)
            raise
        return modules.get(full, module)  # type: ignore[no-any-return]

    def find_spec(self, full: str) -> ModuleSpec | None:
        """Searches the host's own path, and then asks the finders that its code has installed."""
        parent, loader = full.rpartition(".")[0], self._host.loader
        own_sys = loader.modules.get("sys")
        path = getattr(loader.import_module(parent), "__path__", ()) if parent else getattr(own_sys, "path", self.path)
        found = None if full in refused.ABSENT else _search(full, tuple(map(str, path)), self._project)
        if found is None:
            return next(filter(None, (hook.find_spec(full, path) for hook in getattr(own_sys, "meta_path", ()))), None)
        origin, folders = found
        spec = self.spec_of(full, origin) if origin else ModuleSpec(full, None)
        spec.submodule_search_locations = list(folders) or None
        return spec

    def spec_of(self, name: str, location: Any, **options: Any) -> Any:
        """Implements `importlib.util.spec_from_file_location` for the host."""
        source = _Source(name, str(location))
        source.execute = self._execute
        return importlib.util.spec_from_file_location(name, location, **{"loader": source, **options})

    def _execute(self, module: ModuleType, file: str) -> None:
        self._host.loader.execute_file(module, *_classified(file, self._project.folders))
        adapted.confine_finalizers(self._host, module)

    def complete(self, full: str, module: ModuleType) -> None:
        adapted.complete(self._host, full, module)
        grpcio.complete(self._host, full, module)
        protobuf_fields.complete(full, module)


class _Source(SourceFileLoader):
    execute: Callable[[ModuleType, str], None]

    def exec_module(self, module: ModuleType) -> None:
        self.execute(module, self.path)


def _absolute(path: str) -> str | None:
    """Returns None for a relative path if the current folder has been deleted, which a fork server may outlive."""
    try:
        return os.path.abspath(path)
    except FileNotFoundError:
        return None


@functools.cache
def _classified(file: str, folders: tuple[str, ...]) -> tuple[str, bool]:
    """Returns the path by which to load `file`, and whether the file belongs to the project."""
    path = Path(file).resolve()
    is_own = any(map(path.is_relative_to, folders)) and not (real_machine.is_library(file) or is_generated(path))
    return str(path) if is_own else file, is_own


@functools.cache
def _is_compiled_too(source: str) -> bool:
    return any(os.path.exists(source.removesuffix(".py") + suffix) for suffix in EXTENSION_SUFFIXES)


@functools.lru_cache(maxsize=8192)
def _search(full: str, path: tuple[str, ...], project: Project) -> tuple[str | None, tuple[str, ...]] | None:
    """Searches `path` for module `full`. Returns its file and the folders of its submodules, or None."""
    if full in sys.builtin_module_names:
        return "built-in", ()
    name = full.rpartition(".")[2]
    folders = (_absolute(os.path.join(*project.folders[:1], entry)) for entry in path)
    spec = PathFinder.find_spec(name, [folder for folder in folders if folder is not None])
    for finder in sys.meta_path:
        if spec is None and name == full and "editable" in finder.__module__:
            spec = finder.find_spec(full, None)
    if spec is None:
        return None
    source = spec.origin and Path(spec.origin).with_name(f"{Path(spec.origin).name.partition('.')[0]}.py")
    return str(source) if source and source.is_file() else spec.origin, tuple(spec.submodule_search_locations or ())
