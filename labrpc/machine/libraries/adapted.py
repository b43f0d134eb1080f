"""Adapts modules for a project's host, so that they use the host's files, ordered sets and imports."""

from __future__ import annotations

import functools
import importlib.util
import sys
import traceback
import typing
import weakref
from collections.abc import Callable
from types import CoroutineType, FunctionType, ModuleType, SimpleNamespace
from typing import Any

from labrpc.base import context
from labrpc.machine.libraries.refused import ADVICE, refusal
from labrpc.machine.stdlib import files

_SYS_NAMES = """
    _getframemodulename _xoptions abiflags base_exec_prefix base_prefix displayhook dont_write_bytecode exec_prefix
    executable platlibdir prefix pycache_prefix unraisablehook
    """.split()  # noqa: SIM905 - a table of words


def _copy(real: ModuleType, **changes: Any) -> ModuleType:
    """Returns a copy of module `real` with the globals in `changes` replaced. Its functions use the new globals."""
    module = ModuleType(real.__name__)
    names = vars(module)
    names.update(vars(real), **changes)
    for name, old in names.items():
        if type(old) is FunctionType and old.__globals__ is vars(real):
            names[name] = new = FunctionType(old.__code__, names, old.__name__, old.__defaults__, old.__closure__)
            new.__kwdefaults__ = old.__kwdefaults__
    return module


def replacement(host: Any, full: str) -> ModuleType | None:
    """Returns the host's adapted version of module `full`, or None if it needs none."""
    loader = host.loader
    libraries = loader.libraries
    own = loader.import_module
    changes: dict[str, Any]
    match full:
        case "__main__":
            return ModuleType(full)
        case "_thread":
            return _threads(host, own("threading"))
        case "uvloop" | "uvloop.loop":
            return _uvloop(full, own("asyncio"))
        case "importlib":
            return _importlib(host)
        case "readline":  # a host has no terminal
            changes = _doing_nothing(libraries.real(full))
        case "ast":
            changes = {"set": loader.builtins.set}
        case "bdb":  # importing it reads `sys.monitoring`, which a host lacks
            changes = {}
        case "codecs":
            changes = {"builtins": loader.builtins}
        case "tokenize":
            changes = {"_builtin_open": loader.builtins.open}
        case "platform":
            changes = {"os": own("os"), "_uname_cache": None, "_platform_cache": {}}
        case "pkgutil":
            changes = {"importlib": own("importlib"), "__import__": loader.builtins.__import__}
            changes["get_data"] = lambda package, name: (own("importlib.resources").files(package) / name).read_bytes()
        case "importlib.util":
            changes = _functions_for_specs(libraries)
        case "importlib.resources":
            changes = _functions_for_resources(libraries.real(full), own)
        case "typing_extensions" if libraries.find_spec(full):
            changes = {"get_origin": own("typing").get_origin}
        case _:
            return None
    return _copy(libraries.real(full), **changes)


def _doing_nothing(real: ModuleType) -> dict[str, Any]:
    """Returns a function that does nothing for each public name of module `real`."""
    return {name: lambda *args: None for name in dir(real) if name[0] != "_"}


def _importlib(host: Any) -> ModuleType:
    """Returns a copy of `importlib` that imports and reloads the host's own modules."""
    loader, resolve = host.loader, importlib.util.resolve_name
    module = _copy(
        importlib,
        import_module=lambda name, package=None: loader.import_for_server(resolve(name, package)),
        reload=lambda module: module.__spec__.loader.exec_module(module) or module,
        util=replacement(host, "importlib.util"),
    )
    for name in ("metadata", "resources"):  # the host must import its own versions of these submodules
        vars(module).pop(name, None)
    return module


def _functions_for_specs(libraries: Any) -> dict[str, Any]:
    """Returns the functions of `importlib.util` that must use the host's search path and loader."""
    resolve = importlib.util.resolve_name

    def find_spec(name: str, package: str | None = None) -> Any:
        return None if name == "__main__" else libraries.find_spec(resolve(name, package))

    return {"spec_from_file_location": libraries.spec_of, "find_spec": find_spec}


def _functions_for_resources(real: ModuleType, import_own: Callable[[str], ModuleType]) -> dict[str, Any]:
    """Returns the functions of `importlib.resources`, changed so that a module's name means the host's own module."""

    def with_own(function: Any) -> Any:
        def call(anchor: Any = None, *args: Any, **options: Any) -> Any:
            anchor = anchor or options.pop("package", None) or sys._getframe(1).f_globals["__name__"]
            return function(import_own(anchor) if isinstance(anchor, str) else anchor, *args, **options)

        return call

    # The names with capitals are classes, and `as_file` takes a path instead of a module.
    return {name: with_own(getattr(real, name)) for name in real.__all__ if name.islower() and name != "as_file"}


def _uvloop(full: str, asyncio: Any) -> ModuleType:
    """Returns a module with uvloop's interface, whose loops are the host's ordinary ones."""

    def run(main: Any, *, loop_factory: Any = None, debug: bool | None = None) -> Any:
        with asyncio.Runner(loop_factory=loop_factory, debug=debug) as runner:
            return runner.run(main)

    def deprecated(name: str) -> Any:
        if name != "EventLoopPolicy":
            raise AttributeError(f"module {full!r} has no attribute {name!r}")
        return asyncio.DefaultEventLoopPolicy  # merely reading this name gives a warning

    module = ModuleType(full)
    vars(module).update(Loop=asyncio.SelectorEventLoop, new_event_loop=asyncio.SelectorEventLoop, run=run)
    vars(module).update(install=lambda: None, __getattr__=deprecated, __path__=[], __version__="0.24.0")
    return module


def _threads(host: Any, threading: Any) -> ModuleType:
    def start(function: Any, args: Any, kwargs: Any = None) -> Any:
        thread = threading.Thread(target=function, args=args, kwargs=kwargs, daemon=True)
        thread.start()
        return thread.ident

    module = ModuleType("_thread")
    vars(module).update(
        {name: getattr(threading, name) for name in ("TIMEOUT_MAX", "RLock", "get_ident", "get_native_id")},
        LockType=threading.Lock,
        _local=threading.local,
        allocate_lock=threading.Lock,
        error=RuntimeError,
        exit=sys.exit,
        start_new=start,
        start_new_thread=start,
        interrupt_main=refusal(host, "_thread.interrupt_main", "use a threading.Event"),
    )
    return module


def _is_running(host: Any) -> bool:
    return not host.ended and context.here() is host


def confine_finalizers(host: Any, module: ModuleType) -> None:
    """Wraps each `__del__` in `module` so that it runs only on `host`, and not after `host` has crashed."""

    def confined(method: Any) -> Any:
        return lambda self: method(self) if _is_running(host) else None

    for cls in [value for value in vars(module).values() if issubclass(type(value), type)]:
        method = vars(cls).get("__del__")
        if getattr(method, "__globals__", None) is vars(module):
            type.__setattr__(cls, "__del__", confined(method))


def ignore_errors_of_garbage() -> None:
    """Hides errors that occur while Python collects the coroutines and weak references of an ended host."""
    report = sys.unraisablehook

    def hook(unraisable: Any) -> None:
        frames = [frame for frame, _ in traceback.walk_tb(unraisable.exc_traceback)]
        if type(unraisable.object) is CoroutineType and unraisable.object.cr_frame:  # it awaits in a `finally`
            frames.append(unraisable.object.cr_frame)
        opens = (getattr(frame.f_builtins.get("open"), "__func__", None) for frame in frames)
        if context.here() is not None or files.open not in opens:  # only a host's code has this `open`
            report(unraisable)

    if getattr(report, "__code__", None) is not hook.__code__:
        sys.unraisablehook = hook


def complete(host: Any, full: str, module: Any) -> None:
    """Patches the host's own copy of module `full` after its import."""
    loader, names = host.loader, getattr(module, "__dict__", {})
    match full:
        case "sys":
            names.update({name: getattr(sys, name) for name in _SYS_NAMES if hasattr(sys, name) and name not in names})
            names.update(modules=loader.modules, path=loader.libraries.path, meta_path=[], path_hooks=[])
            names.update(gettrace=lambda: None, getprofile=lambda: None, path_importer_cache={})
        case "importlib.metadata":
            names["__getattr__"] = loader.libraries.real(full).__getattribute__
        case "typing":

            def get_origin(tp: Any) -> Any:
                origin = typing.get_origin(tp)
                return getattr(loader.builtins, origin.__name__) if origin is set or origin is frozenset else origin

            names["get_origin"] = get_origin
        case "weakref":

            class finalize(weakref.finalize):  # type: ignore[type-arg]
                """A `weakref.finalize` whose callback runs only while its own host is running."""

                _registry: Any = {}  # noqa: RUF012
                _registered_with_atexit = True

                def __call__(self, _: Any = None) -> Any:
                    return super().__call__() if _is_running(host) else None

            names["finalize"] = finalize
        case "threading":
            names.setdefault("_RLock", module.RLock)
        case "selectors" if "PollSelector" in names:  # stored runs depend on its order of events
            select, base = loader.import_module("select"), module.PollSelector
            poller = {"_selector_cls": select._DefaultPoll, "__module__": full}
            names["DefaultSelector"] = type(base)("DefaultSelector", (base,), poller)
            select.poll().poll(0)  # stored runs also depend on the time that this call takes
        case "traceback":  # libraries patch this class, and the test's reports need the original
            names["TracebackException"] = type("TracebackException", (module.TracebackException,), {})
        case "signal":
            names["set_wakeup_fd"] = lambda fd, **options: -1
            names["pause"] = lambda: loader.find("threading", "Event")().wait()
        case "pickle":  # other picklers build on the one that is written in Python

            @functools.cache
            def in_python() -> ModuleType:
                loader.execute_file(made := ModuleType(full), sys.modules[full].__file__, is_server=False)
                return made

            names["__getattr__"] = lambda name: getattr(object() if name[:2] == "__" else in_python(), name)
        case "concurrent.futures.process":
            names["BrokenProcessPool"] = type("BrokenProcessPool", (RuntimeError,), {})
        case "multiprocessing.process":
            module.BaseProcess.start = refusal(host, "multiprocessing.Process", ADVICE["subprocess"])
        case "multiprocessing.context":  # there is only one process, so the primitives of `threading` suffice
            base, threading = module.BaseContext, loader.import_module("threading")
            for name in ("Barrier", "BoundedSemaphore", "Condition", "Event", "Lock", "RLock", "Semaphore"):
                setattr(base, name, staticmethod(getattr(threading, name)))
            base.Queue = base.JoinableQueue = loader.find("queue", "Queue")
            base.Value = lambda _, kind, value=0, lock=True: SimpleNamespace(
                value=value, get_lock=functools.cache(threading.RLock)
            )
        case "werkzeug._reloader":  # code does not change during a run, so no process needs to watch it
            names["run_with_reloader"] = lambda main, *args, **options: main()
        case "uvicorn.config":
            module.Config.should_reload = False
