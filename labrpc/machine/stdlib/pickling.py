"""`pickle` on a host: Python's own, except that it finds the classes of the code under test in the host's modules.

Only hosts unpickle. The tester treats a pickle as opaque bytes.
"""

from __future__ import annotations

import io
import pickle
from types import FunctionType
from typing import Any

from labrpc.base import python_internals
from labrpc.machine.host_interface import CodeHost, current_host
from labrpc.wire.objects import qualified_name

_PROTOCOL = 4
"""The default protocol on hosts. It is fixed so that runs are the same on every version of Python."""


def _own(module: str, name: str) -> Any:
    """Finds a class, a function or a sentinel in the host's modules. A pickle stores it as a call of `_own`."""
    return current_host().loader.find(module, name)


class Pickler(pickle.Pickler):
    def __init__(self, file: Any, protocol: int | None = None, **options: Any) -> None:
        super().__init__(file, _PROTOCOL if protocol is None else protocol, **options)

    def __init_subclass__(cls) -> None:
        """Makes a subclass's own `reducer_override`, such as cloudpickle's, fall back to `Pickler.reducer_override`.

        Otherwise the subclass would let Python look up importable classes, and Python cannot see a host's modules.
        """
        if (first := vars(cls).get("reducer_override")) is not None:

            def reducer_override(self: Pickler, obj: Any) -> Any:
                reduced = NotImplemented if obj is _own else first(self, obj)
                return Pickler.reducer_override(self, obj) if reduced is NotImplemented else reduced

            setattr(cls, "reducer_override", reducer_override)

    def dump(self, obj: Any, /) -> None:
        super().dump(obj)  # from this frame, pickle's imports use the real `__import__`, not the host's

    def reducer_override(self, obj: Any) -> Any:
        if not isinstance(obj, type | FunctionType | sentinel) or not current_host().loader.has_own(obj.__module__):
            return NotImplemented
        name = qualified_name(obj)
        try:
            _own(obj.__module__, name)
        except AttributeError:
            raise pickle.PicklingError(f"cannot pickle {name}: define it at the top of a module") from None
        return _own, (obj.__module__, name)


class Unpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str, /) -> Any:
        return _own(module, name) if current_host().loader.has_own(module) else super().find_class(module, name)


def _find_class(unpickler: Any, module: str, name: str) -> Any:
    return Unpickler(io.BytesIO()).find_class(module, name)


def load(file: Any, **options: Any) -> Any:
    return Unpickler(file, **options).load()


def loads(data: bytes, /, **options: Any) -> Any:
    return load(io.BytesIO(data), **options)


def dump(obj: Any, file: Any, protocol: int | None = None, **options: Any) -> None:
    Pickler(file, protocol, **options).dump(obj)


def dumps(obj: Any, protocol: int | None = None, **options: Any) -> bytes:
    file = io.BytesIO()
    dump(obj, file, protocol, **options)
    return file.getvalue()


def namespace(host: CodeHost) -> dict[str, Any]:
    host.registry.intern_keys()
    public = {name: getattr(pickle, name) for name in pickle.__all__}
    own = {member.__name__: member for member in (Pickler, Unpickler, dump, dumps, load, loads)}
    in_python = python_internals.python_unpickler()  # programs patch its dispatch table to read old pickles
    changeable = type("_Unpickler", (in_python,), {"dispatch": dict(in_python.dispatch), "find_class": _find_class})
    private = {
        "_Unpickler": changeable,
        "_load": lambda file, **options: changeable(file, **options).load(),
        "_loads": lambda data, **options: changeable(io.BytesIO(data), **options).load(),
    }
    return {**public, **own, **private, "DEFAULT_PROTOCOL": _PROTOCOL}
