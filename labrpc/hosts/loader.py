"""Loads a separate copy of the modules under test for each incarnation.

    CodeBundle --Loader: exec under this host's builtins--> this host's own modules

A new incarnation gets new modules, so nothing survives a crash but what was saved, and two servers share nothing, not
even a class attribute. In these modules `import threading`, `time`, `random` and so on give the host's versions;
pytest and everything else keep the real ones.

`labrpc.virtual.loader` and `labrpc.real.loader` add the modules that depend on the clock.
"""

from __future__ import annotations

import builtins
import functools
import importlib
import linecache
import marshal
import operator
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import CodeType, ModuleType
from typing import TYPE_CHECKING, Any

import labrpc
from labrpc.base import python_internals
from labrpc.base.project import import_name, is_within
from labrpc.compiler.bundle import CodeBundle, ForeignImport, ModuleCode, library_code, parent_packages, precompiled
from labrpc.machine import dataclasses, stdlib
from labrpc.machine.allowed_modules import ALLOWED, FOR_PROJECTS, NETWORK, OVERLAYS, PRIVATE, REFUSED
from labrpc.machine.coroutines import end_tasks
from labrpc.machine.host_interface import CodeHost
from labrpc.machine.host_modules import adapt_standard_modules
from labrpc.machine.stdlib import breakpoints, file_modules, files, printing
from labrpc.machine.stdlib.network import AFTER_IMPORT
from labrpc.sandbox import audit_hook

if TYPE_CHECKING:
    from labrpc.machine.libraries.finder import Libraries


_SERVER_NAMES = (
    "SHARDS",
    "Annotation",
    "AsyncClientEnd",
    "ClientEnd",
    "CodecError",
    "Configuration",
    "Disk",
    "NoEffect",
    "Persister",
    "SaveFuture",
    "UsageError",
    "annotate",
    "decode",
    "encode",
    "host_loop",
    "message",
    "rpc",
    "shard_of",
)

_open = staticmethod(files.open)

_ANY_LOADER: Any = object()
"""A placeholder for the loader in module specs. Without one, Python warns when a traceback includes the module."""


class Loader:
    """Imports and holds the modules of one incarnation.

    Args:
        host: the host that the modules belong to.
        bundle: the compiled server packages and programs.
        private: further modules to execute privately with preemption points, such as CPython's own test suites. A name
            that ends in ".*" covers a package's submodules.
        library_builtins: builtins to replace in library code on this host.
        server_builtins: builtins to replace in server code. The loader itself already replaces `__import__`, and the
            builtins that `labrpc.machine.stdlib` provides.
        ordered: whether sets in library code on this host iterate in insertion order.
        executing: a context manager that is entered while a module's code is executed.
    """

    _fills: Mapping[str, stdlib.Fill] = {}
    """Maps a module's name to the function that builds it, for the modules that depend on the host's clock."""

    def __init__(
        self,
        host: CodeHost,
        bundle: CodeBundle,
        private: Sequence[str] = (),
        *,
        library_builtins: Mapping[str, Any] | None = None,
        server_builtins: Mapping[str, Any] | None = None,
        ordered: bool = False,
        executing: AbstractContextManager[object] | None = None,
    ) -> None:
        adapt_standard_modules()
        python_internals.keep_traceback_from_importing()
        self._host = host
        self._bundle = bundle
        # The part of the bundle that this host sees. `search_first` may narrow it.
        self._code = bundle.modules
        self._packages = bundle.packages
        self._under_test = bundle.under_test
        self._private = tuple(private)
        self._above_private = parent_packages((*PRIVATE, *private))
        self._ordered = ordered
        self._executing = executing or nullcontext()
        self._for_libraries: set[str] = set()
        """Modules that a library such as asyncio has imported. Server code may still be forbidden to import them."""
        self.modules: dict[str, ModuleType] = {}
        """The host's `sys.modules`."""
        self.twins = bundle.twins
        shared = {**vars(builtins), **_imports(self._import_trusted), "open": _open}
        self._trusted_builtins = shared
        self._library_builtins = {**shared, **(library_builtins or {})}
        self.builtins = ModuleType("builtins")
        self._server_builtins = vars(self.builtins)
        self._server_builtins.update(
            shared,
            **printing.builtins_for(host),
            **breakpoints.builtins_for(host),
            **_imports(self._import_from_server),
            **(server_builtins or {}),
        )
        self.libraries = None
        """Finds installed modules. It is None in graded parts and the sandbox, where only listed modules exist."""
        self.library_files: set[str] = set()
        if bundle.project is not None and not audit_hook.is_watching():
            from labrpc.machine.libraries.finder import Libraries  # imported late, since most runs do not need it

            self.libraries = Libraries(host, bundle.project)
            self._library_builtins.update(printing.builtins_for(host))

    def search_first(self, number: int) -> None:
        """Sets up imports for a script in `project.folders[number]`.

        That folder comes first on the search path, and the modules of scripts in other folders are hidden.
        """
        project = self._bundle.project
        assert project is not None
        seen = project.views[number]
        self._code = {
            import_name(name): code
            for name, code in self._bundle.modules.items()
            if not code.is_server or is_within(name, seen)
        }
        self._packages = parent_packages(self._code)
        self._under_test = tuple(map(import_name, seen))
        if self.libraries is not None:
            self.libraries.path.insert(0, project.folders[number])

    def simulated_grpc(self) -> Any:
        """Returns the module `labrpc.machine.grpc.cygrpc`, or None if this kind of host cannot run gRPC."""
        return None

    def import_module(self, name: str) -> ModuleType:
        """Imports module `name` on this host, without checking whether server code may import it."""
        return self._get(name, trusted=True)

    def import_late(self, name: str) -> ModuleType:
        """Returns a placeholder that imports module `name` on first use.

        Importing the module right away would change how stored runs replay.
        """
        late = ModuleType(name)
        vars(late)["__getattr__"] = functools.partial(self.find, name)
        return late

    def run_as_main(self, name: str) -> None:
        """Executes module `name` of the code under test as `__main__`. Unlike an import, this can be preempted."""
        self._execute("__main__", self._code[name], package=name.rpartition(".")[0])

    def import_for_server(self, name: str) -> ModuleType:
        """Imports module `name` on this host. Raises `ImportError` if server code may not import it."""
        return self._import(name, {}, ("",), 0, trusted=False)

    def has_own(self, module: str) -> bool:
        """Whether this host has its own copies of the classes of `module`."""
        own = (*self._under_test, "__main__", "datetime", "pathlib")
        if module in self._code or module.partition(".")[0] in own:
            return True
        return self.libraries is not None and self.libraries.has_own(module)

    def find(self, module: str, name: str) -> Any:
        """Returns the object with the qualified `name` in `module`, as this host's code sees it.

        Raises:
            ImportError, AttributeError: the module or the name does not exist.
        """
        is_own = self.has_own(module) or module in OVERLAYS or module in PRIVATE
        return operator.attrgetter(name)(self.import_module(module) if is_own else importlib.import_module(module))

    def forget(self, name: str) -> None:
        """Removes a module whose import has failed. A circular import may already have put it into its package."""
        parent, _, child = name.rpartition(".")
        module = self.modules.pop(name, None)
        in_parent = getattr(self.modules.get(parent), "__dict__", {})
        if module is not None and in_parent.get(child) is module:
            del in_parent[child]

    def clear(self) -> None:
        """Empties the modules, so that a dead incarnation's memory is freed at once."""
        if "asyncio.tasks" in self.modules:
            end_tasks(self.modules)
        for name, module in self.modules.items():
            if name in self._code or name == "__main__":
                module.__dict__.clear()
        self.modules.clear()
        if self.library_files:
            python_internals.clear_typing_caches()

    # -------------------------------------------------------------- __import__

    def _import_from_server(
        self, name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0
    ) -> ModuleType:
        return self._import(name, globals, fromlist, level, trusted=False)

    def _import_trusted(
        self, name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0
    ) -> ModuleType:
        return self._import(name, globals, fromlist, level, trusted=True)

    def _import(self, name: str, globals: Any, fromlist: Any, level: int, *, trusted: bool) -> ModuleType:
        """Does the work of `__import__` on this host. A `trusted` importer may import any module."""
        full = _absolute(name, globals, level) if level else name
        if not trusted and full not in self.modules and self._is_needless(full, globals):
            return _Unused(full)
        importer = (globals or {}).get("__name__") or ""
        if full == "random" and importer.startswith("email."):
            return self.import_late(full)  # stored runs do not include the time that this import takes
        if self.libraries is None:
            return self._import_names(full, fromlist, trusted)
        if _is_native_import(full, fromlist):
            self.libraries.real(full)  # native code then looks for the module in the real `sys.modules`
        if trusted and self._is_loaded_top_level(full, fromlist):
            return self.modules[full]
        return self.libraries.attempt(full, importer, lambda: self._import_names(full, fromlist, trusted))

    def _is_loaded_top_level(self, full: str, fromlist: Any) -> bool:
        """Whether this is a plain `import name` of a module that the host already has."""
        return not fromlist and "." not in full and bool(self.modules.get(full))

    def _import_names(self, full: str, fromlist: Any, trusted: bool) -> ModuleType:
        """Imports module `full` and those of its submodules that `fromlist` names. Returns what `__import__` does."""
        module = self._get(full, trusted=trusted)
        if not fromlist:  # `import a.b` binds the name `a`
            return self._get(full.partition(".")[0], trusted=True) if "." in full else module
        if "*" in fromlist and hasattr(module, "__path__"):
            fromlist = getattr(module, "__all__", ())  # may name submodules
        for child in fromlist:
            if child in ("*", "") or hasattr(module, child):
                continue
            if hasattr(module, "__path__"):
                self._import_submodule(full, child, trusted)
            elif full in OVERLAYS or full == "labrpc":
                _raise_advice(module, full, child)
        return module

    def _import_submodule(self, package: str, child: str, trusted: bool) -> None:
        """Imports `child` for `from package import child`. If there is none, the import statement reports that."""
        full = f"{package}.{child}"
        try:
            self._get(full, trusted=trusted)
        except ModuleNotFoundError as error:
            if error.name != full:  # the submodule exists, but one of its own imports has failed
                raise
            lacks_init_file = package in self._packages and package not in self._code
            if package in self._under_test and lacks_init_file:
                remedy = "create it" if self._bundle.project else "restore it from the starter code"
                text = f"cannot import name {child!r}, because {package}/__init__.py is missing; {remedy}"
                raise ImportError(text, name=package) from None

    def _get(self, full: str, *, trusted: bool) -> ModuleType:
        """Returns this host's module `full`, and imports it if the host does not have it yet."""
        module = self.modules.get(full)
        if module is None:
            return self._import_first_time(full, trusted=trusted)
        if not trusted and full in self._for_libraries:
            self._check_allowed(full)
        parent_name, _, child = full.rpartition(".")
        parent = self.modules.get(parent_name)
        if parent is not None and child not in vars(parent):
            setattr(parent, child, module)  # it is half imported: two modules import each other
        return module

    def _import_first_time(self, full: str, *, trusted: bool) -> ModuleType:
        """Imports the packages above `full`, loads `full`, and makes it an attribute of its package."""
        if not trusted:
            self._check_allowed(full)
        elif full in REFUSED or full in NETWORK:
            self._for_libraries.add(full)
        parent_name, _, child = full.rpartition(".")
        parent = None
        if parent_name:
            parent = self._get(parent_name, trusted=trusted or self._has_private_child(parent_name))
        module = self.modules.get(full)
        if module is not None:  # importing the parent imported it, and the parent may use its name for another object
            return module
        module = self._load(full)
        if self.libraries is not None:
            module = self.modules.setdefault(full, module)  # it may have put another object in its place
            if module is not sys.modules.get(full):  # only the host's own copy may be patched
                self.libraries.complete(full, module)
        if parent is not None and parent_name in self.modules:  # a package that all hosts share must not change
            setattr(parent, child, module)
        return module

    def _load(self, full: str) -> ModuleType:
        """Loads module `full`: from the bundle if it is there, otherwise as an allowed or an installed module."""
        if (own := self._load_own(full)) is not None:
            return own
        return self._load_listed(full) if self.libraries is None else self._load_installed(full, self.libraries)

    def _load_own(self, full: str) -> ModuleType | None:
        """Loads a module of the bundle, `labrpc`, or one of a project's `imports`. Returns None for any other."""
        if (code := self._code.get(full)) is not None:
            return self._execute(full, code)
        if full == "labrpc":
            self.modules[full] = lab = _server_labrpc()
            if full in self._packages:  # some of its modules are under test, such as the write-ahead log
                lab.__path__ = []
            return lab
        if full in self._packages:  # a folder without an __init__.py, or the package above a program
            package = self.modules[full] = ModuleType(full)
            package.__path__ = self._folders_of(full)
            return package
        project = self._bundle.project
        if project is not None and is_within(full, project.imports):
            sys.path += [folder for folder in project.search_path if folder not in sys.path]  # in a child process
            return importlib.import_module(full)
        return None

    def _folders_of(self, package: str) -> list[str]:
        """Returns the `__path__` of a package without an __init__.py. It is empty unless a project has the package."""
        if self.libraries is None or package.partition(".")[0] not in self._under_test:
            return []
        spec = self.libraries.find_spec(package)
        return (spec and spec.submodule_search_locations) or []

    def _load_listed(self, full: str) -> ModuleType:
        """Loads an allowed module, in graded parts and the sandbox. Hosts share the modules that need no adapting."""
        if full.partition(".")[0] in self._under_test:
            raise ModuleNotFoundError(f"No module named {full!r}", name=full)
        if (adapted := self._load_adapted(full)) is not None:
            return adapted
        return self._proxy(full) if self._has_private_child(full) else importlib.import_module(full)

    def _load_installed(self, full: str, libraries: Libraries) -> ModuleType:
        """Loads any installed module, for a project. `libraries` finds it and decides whether hosts share it."""
        if (adapted := libraries.replacement(full) or self._load_adapted(full)) is not None:
            return adapted
        return self._proxy(full) if self._private and self._has_private_child(full) else libraries.load(full)

    def _load_adapted(self, full: str) -> ModuleType | None:
        """Loads the host's own version of a standard module. Returns None if the module needs no such version."""
        if full == "dataclasses":
            return dataclasses.shared_module()
        overlay = self.builtins if full == "builtins" else stdlib.overlay(full, self._host, self.modules, self._fills)
        if overlay is not None:
            self.modules[full] = overlay
            return overlay
        if full in PRIVATE or self._is_private(full):
            ordered = self._ordered and full in PRIVATE
            return self._execute(full, library_code(full, instrumented=self._is_private(full), ordered=ordered))
        return None

    def execute_file(self, module: ModuleType, file: str, is_server: bool) -> None:
        """Executes `file` from the search path in the namespace of `module`, as code under test or as a library."""
        source = self._bundle.code_at(file, is_server=is_server, is_virtual=self._ordered)
        if source.is_server:
            self._host.add_server_file(file)
            vars(module)["__builtins__"] = self._server_builtins
        else:
            self.library_files.add(file)
            vars(module)["__builtins__"] = self._library_builtins
        with self._executing:
            exec(_checked(source, source.unpacked()), vars(module))

    def _execute(self, full: str, source: ModuleCode, package: str | None = None) -> ModuleType:
        """Executes `source` as the new module `full`. `package` is given only for a script, which is not an import."""
        code = _checked(source, source.unpacked())
        module = ModuleType(full)
        namespace = module.__dict__
        namespace["__builtins__"] = self._builtins_for(full, source)
        namespace["__file__"] = source.path
        namespace["__package__"] = package or (full if source.is_package else full.rpartition(".")[0])
        if source.is_package:
            namespace["__path__"] = [str(Path(source.path).parent)]
        spec = self._spec_for(full, source)
        spec._initializing = True  # makes Python's ImportError say that two modules import each other
        namespace["__spec__"] = None if full == "__main__" else spec  # a script has none
        self.modules[full] = module
        try:
            with self._executing if package is None else nullcontext():
                exec(code, namespace)
        except BaseException:
            self.forget(full)
            raise
        finally:
            spec._initializing = False
        if full in AFTER_IMPORT and full in PRIVATE:
            AFTER_IMPORT[full](self._host, module)
        return module

    def _builtins_for(self, full: str, source: ModuleCode) -> dict[str, Any]:
        if source.is_server or self._is_private(full):  # its preemption points call the server's builtins
            return self._server_builtins
        return self._library_builtins if full in PRIVATE else self._trusted_builtins

    def _spec_for(self, full: str, source: ModuleCode) -> Any:
        if self.libraries is not None:
            return self.libraries.spec_of(full, source.path)
        spec = ModuleSpec(full, _ANY_LOADER, origin=source.path, is_package=source.is_package)
        spec.has_location = True
        return spec

    def _proxy(self, full: str) -> ModuleType:
        """Returns a copy of the real package `full`, without the submodules that this host must load for itself."""
        real = importlib.import_module(full)
        module = ModuleType(full)
        kept = {
            name: value
            for name, value in vars(real).items()
            if not (isinstance(value, ModuleType) and self._is_covered(f"{full}.{name}"))
        }
        module.__dict__.update(kept)
        module.__dict__.pop("__getattr__", None)
        self.modules[full] = module
        return module

    # -------------------------------------------------------------- what may be imported

    def _check_allowed(self, full: str) -> None:
        """Raises `ImportError` if server code may not import `full`. The error also lists all other refused imports."""
        advice = self._refusal(full)
        if not advice:
            return
        others = "".join(f"\n  nor {other}" for other in self._refused_imports(apart_from=full))
        # ModuleNotFoundError lets `try: import orjson` fall back.
        kind = ImportError if _is_standard_or_labrpc(full) else ModuleNotFoundError
        problem = "there is no top-level module" if self._own_namesakes(full) else "server code may not import"
        raise kind(f"{problem} {full}: {advice}{others}", name=full)

    def _refused_imports(self, *, apart_from: str) -> list[str]:
        """Describes each import in the code under test that is certain to be refused, with its place and its advice."""
        found = []
        for path, imports in self._bundle.imports.items():
            for imported in imports:
                # An unused import is skipped. A nested one may never run, or may have a fallback.
                if imported.module == apart_from or not imported.is_used or imported.is_nested:
                    continue
                if advice := self._refusal(imported.module):
                    found.append(f"{imported.module} ({self._bundle.files[path]}:{imported.line}): {advice}")
        return list(dict.fromkeys(found))  # `from module import a, b` has an entry for each name

    def _refusal(self, full: str) -> str:
        """Returns advice on what to do instead of importing `full`, or "" if the code under test may import it."""
        top = full.partition(".")[0]
        if full == "labrpc" or self._is_in_bundle(full):
            return ""
        if self.libraries is not None and top not in ("labrpc", "raftlab", "tester"):
            return ""  # outside the sandbox, a project may import whatever is installed
        if self._is_forbidden_network(full):  # this comes first, because the lists have these modules for projects
            return "servers talk through the ClientEnds they are given: end.call(...)"
        if self._is_listed(full):
            return ""
        return self._advice_instead_of(full)

    def _is_in_bundle(self, full: str) -> bool:
        """Whether `full` is a module of the bundle, or lies in or above a package under test."""
        top = full.partition(".")[0]
        return full in self._code or top in self._under_test or full in parent_packages(self._under_test)

    def _is_forbidden_network(self, full: str) -> bool:
        """Whether `full` would give a solution of the lab access to the network."""
        if self._bundle.project is not None or full.partition(".")[0] not in NETWORK:
            return False
        is_harmless = full in ALLOWED or full == "urllib"  # `urllib.parse` is allowed, and it needs its package
        return not is_harmless and not self._is_private(full)

    def _is_listed(self, full: str) -> bool:
        """Whether `allowed_modules` or the project's settings allow `full`."""
        if full.partition(".")[0] in ALLOWED or self._is_covered(full) or full in OVERLAYS:
            return True
        allowed = tuple(ALLOWED)
        if (project := self._bundle.project) is not None:
            # Of ctypes, only the types work: programs declare structures for other platforms.
            if full in FOR_PROJECTS or full == "ctypes":
                return True
            allowed += tuple(project.imports)
        return is_within(full, allowed) or full in parent_packages(allowed)

    def _advice_instead_of(self, full: str) -> str:
        """Returns what to do instead of importing the refused module `full`."""
        top = full.partition(".")[0]
        if top == "labrpc":
            return "import the public names from labrpc itself"
        if meant := self._own_namesakes(full):
            examples = " or ".join(f"`from {name} import ...`" for name in meant)
            return f"import your own module by its full name, as in {examples}"
        is_project = self._bundle.project is not None
        if top in sys.stdlib_module_names:
            advice = REFUSED.get(full) or REFUSED.get(top) or "it is not among the modules a server may use"
        elif is_project:
            advice = "add it to raftlab_packages to simulate it"
        else:
            advice = "only the standard library, labrpc and your own modules"
        if is_project:
            advice += "; or add it to raftlab_imports in pytest's settings, to allow it as it is"
        return advice

    def _own_namesakes(self, full: str) -> list[str]:
        """Returns the modules under test that the import of `full` may mean, such as `raft.messages` for `messages`.

        If some of them lie beside a file that has such an import, only those are returned.
        """
        if _is_standard_or_labrpc(full):
            return []
        found = sorted(name for name, code in self._code.items() if code.is_server and name.endswith(f".{full}"))
        beside_an_importer = {f"{package}.{full}" for package in self._packages_that_import(full)}
        return [name for name in found if name in beside_an_importer] or found

    def _packages_that_import(self, full: str) -> Iterator[str]:
        """Yields the package of each module under test that has an import of `full`."""
        for name, code in self._code.items():
            if code.is_server and self._imports_of(full, code.path):
                yield name if code.is_package else name.rpartition(".")[0]

    def _imports_of(self, full: str, file: str) -> list[ForeignImport]:
        return [imported for imported in self._bundle.imports.get(file, ()) if imported.module == full]

    def _is_needless(self, full: str, globals: Any) -> bool:
        """Whether the import of `full` can be skipped: it would fail, but the importing file never uses the module."""
        imports = self._imports_of(full, (globals or {}).get("__file__", ""))
        # A nested import may be inside a `try`, whose purpose is to find out whether the import fails.
        if not imports or any(imported.is_used or imported.is_nested for imported in imports):
            return False
        if self._refusal(full):
            return True
        return self.libraries is not None and not self.libraries.find_spec(full.partition(".")[0])

    def _is_private(self, full: str) -> bool:
        """Whether the argument `private` covers `full`."""
        return any(full == name or (name.endswith(".*") and full.startswith(name[:-1])) for name in self._private)

    def _is_covered(self, full: str) -> bool:
        """Whether this host executes its own copy of the library module `full`, or of one of its submodules."""
        return full in PRIVATE or self._is_private(full) or self._has_private_child(full)

    def _has_private_child(self, full: str) -> bool:
        return full in self._above_private


class _Unused(ModuleType):
    """A placeholder for a refused or missing module that a file imports but never uses."""

    def __getattr__(self, name: str) -> None:
        if name.startswith("__"):
            raise AttributeError(name)


def _is_standard_or_labrpc(full: str) -> bool:
    top = full.partition(".")[0]
    return top in sys.stdlib_module_names or top == "labrpc"


def _is_native_import(full: str, fromlist: Any) -> bool:
    """Whether native code imports a standard module. It passes an empty list, where a statement passes None."""
    return fromlist == [] and full.partition(".")[0] in sys.stdlib_module_names


def _raise_advice(module: ModuleType, full: str, missing: str) -> None:
    """Raises `ImportError` with the error of the module's `__getattr__`, which suggests what to use instead."""
    if hasattr(module, "__getattr__"):
        try:
            module.__getattr__(missing)
        except AttributeError as error:
            raise ImportError(str(error), name=full) from None


def _checked(source: ModuleCode, code: CodeType | None) -> CodeType:
    """Returns `code`. If there is none, raises the `SyntaxError` that compiling `source` has found."""
    if code is None:
        text, line = source.error or ("", 0)
        raise SyntaxError(text, (source.path, line, None, linecache.getline(source.path, line)))
    return code


def _imports(function: Callable[..., ModuleType]) -> dict[str, Any]:
    """Returns the builtins that make import statements call `function`.

    This also makes `lazy` imports run at once. A lazy import would find a module that this process has
    already imported, instead of the host's own copy.
    """
    return {"__import__": function, "__lazy_import__": function}


def _absolute(name: str, globals: Any, level: int) -> str:
    """Returns the full name of a relative import with `level` leading dots, in the module that has `globals`."""
    package = globals.get("__package__") or ""
    parts = package.rsplit(".", level - 1)
    if len(parts) < level or not package:
        raise ImportError("attempted relative import beyond top-level package")
    return f"{parts[0]}.{name}" if name else parts[0]


def _server_labrpc() -> ModuleType:
    """Returns the `labrpc` module for code on a host. It has only the names that servers may use."""
    module = ModuleType("labrpc")
    module.__dict__.update({name: getattr(labrpc, name) for name in _SERVER_NAMES})

    def advise(name: str) -> Any:
        raise AttributeError(f"labrpc.{name} is not for code on a host; there are {', '.join(_SERVER_NAMES)}")

    module.__dict__["__getattr__"] = advise
    return module


def packed_library() -> bytes:
    """Serializes the library modules that `warm` compiles, for a sandbox.

    A sandbox cannot see the disk cache, and would take a second to compile them.
    """
    return marshal.dumps({name: tuple(library_code(name, instrumented=False, ordered=True)) for name in PRIVATE})


def unpack_library(packed: bytes) -> None:
    """Installs the result of `packed_library` in this process, so that those modules need not be compiled."""
    precompiled.update({name: ModuleCode(*fields) for name, fields in marshal.loads(packed).items()})


def warm(*, ordered: bool = True) -> None:
    """Compiles and adapts the library modules that hosts use, so that processes forked from this one need not.

    Args:
        ordered: whether sets iterate in insertion order, as on virtual hosts.
    """
    adapt_standard_modules()
    dataclasses.shared_module()
    file_modules.warm()
    for name in PRIVATE:
        library_code(name, instrumented=False, ordered=ordered)
