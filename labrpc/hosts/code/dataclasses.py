"""`dataclasses` for code on a host: a copy of Python's module that processes equal classes only once.

    @dataclass on a host --was an equal class processed before?--> yes: copy what that class got
                                                                   no:  Python's own way

Every incarnation defines its own message classes. Without this cache, processing them would take most of its start.
"""

from __future__ import annotations

import dataclasses
import functools
import importlib.util
import sys
from collections.abc import Callable
from types import CellType, FunctionType, GetSetDescriptorType, ModuleType
from typing import Any, NamedTuple

from labrpc.base import context, generated_code, python_internals

__all__ = ["shared_module"]

_TEXT = frozenset({str})
_FLAGS = frozenset({bool})
_CONSTANTS = frozenset({type(None), bool, int, str, bytes})
"""The types of field defaults that two classes may share."""
_ORDINARY = _CONSTANTS | {dict, tuple, FunctionType, GetSetDescriptorType, classmethod, property, staticmethod}
"""The types of attributes that the cache can handle in a class body."""


@functools.cache
def shared_module() -> ModuleType:
    """The module `dataclasses` for all hosts. It keeps no reference to any host."""
    spec = importlib.util.find_spec("dataclasses")
    assert spec is not None
    loader: Any = spec.loader
    module = importlib.util.module_from_spec(spec)
    exec(loader.get_code("dataclasses"), vars(module))
    _take_pythons_markers(module)
    own_sys = ModuleType("sys")
    own_sys.__dict__.update(vars(sys), modules=_HOST_MODULES)
    module.__dict__.update(exec=_cached_exec, sys=own_sys)
    python_internals.wrap_class_processing(module, _once)
    return module


def _take_pythons_markers(module: ModuleType) -> None:
    """Makes the copy use the real module's sentinels, such as `MISSING`, also in the defaults of its functions.

    Libraries such as msgspec compare these by identity. Otherwise they would see a class without fields.
    """
    names, missing = vars(module), module.MISSING
    classes = [each for each in names.values() if isinstance(each, type) and each.__module__ == module.__name__]
    for function in (each for owner in (module, *classes) for each in vars(owner).values()):
        if type(function) is FunctionType and function.__kwdefaults__:
            defaults = function.__kwdefaults__
            defaults.update({name: dataclasses.MISSING for name, value in defaults.items() if value is missing})
    names.update({name: getattr(dataclasses, name) for name in names if name == "MISSING" or name.startswith("_FIELD")})


class _HostModules:
    """`sys.modules` for `dataclasses` on a host: it looks among the host's own modules first."""

    def get(self, name: str, default: Any = None) -> Any:
        if name == "dataclasses":
            return shared_module()  # the module looks itself up to recognise InitVar and KW_ONLY
        host: Any = context.here()
        own = host.loader.modules.get(name) if host is not None else None
        return own if own is not None else sys.modules.get(name, default)

    def __getitem__(self, name: str) -> Any:
        module = self.get(name)
        if module is None:
            raise KeyError(name)
        return module

    def __contains__(self, name: str) -> bool:
        return self.get(name) is not None


_HOST_MODULES = _HostModules()


def _cached_exec(text: str, *namespaces: Any) -> None:
    """A version of `exec` that compiles each text only once. `dataclasses` passes it the text of generated methods."""
    exec(generated_code.compiled(text, "<dataclass>", "exec"), *namespaces)


class _Owner(NamedTuple):
    """The class-specific objects to which generated methods refer."""

    cls: Any
    namespace: dict[str, Any]


_NO_OWNER = _Owner(object(), {})
"""The owner of cached methods, so that they keep no reference to the host from which they come."""


def _once(process: Callable[..., Any]) -> Callable[..., Any]:
    """Wraps `process`, which turns a class into a dataclass, so that it runs once for equal classes of all hosts."""

    def process_class(cls: Any, *options: Any) -> Any:
        host: Any = context.here()
        module = None if host is None else host.loader.modules.get(getattr(cls, "__module__", None))
        key = _cache_key(cls, options) if module is not None and host.loader.dataclasses is not None else None
        if key is None:
            return process(cls, *options)
        known = host.loader.dataclasses
        owner = _Owner(cls, module.__dict__)
        added = known.get(key)
        if added is None:
            before = dict(vars(cls))
            made = process(cls, *options)
            if made is cls:  # with slots=True the result is another class, which is not cached
                copier, nothing = _Copier(owner, _NO_OWNER), object()
                new = [(name, value) for name, value in vars(cls).items() if before.get(name, nothing) is not value]
                known[key] = [(name, copier.copy(value)) for name, value in new]
            return made
        copier = _Copier(_NO_OWNER, owner)
        for name, value in added:
            setattr(cls, name, copier.copy(value))
        return cls

    return process_class


def _cache_key(cls: Any, options: tuple[Any, ...]) -> Any:
    """A key that is equal for classes that get the same methods; None if the cache cannot handle the class."""
    if type(cls) is not type or cls.__bases__ != (object,) or not _FLAGS.issuperset(map(type, options)):
        return None
    contents = vars(cls)
    annotations = contents.get("__annotations__")
    if annotations is None:
        return None
    kinds = tuple(map(type, contents.values()))
    if not (_ORDINARY.issuperset(kinds) and _TEXT.issuperset(map(type, annotations.values()))):
        return None
    defaults = [contents[name] for name in annotations if name in contents]
    if not _CONSTANTS.issuperset(map(type, defaults)):
        return None
    fields = tuple(annotations.items()), tuple(defaults)
    return cls.__module__, cls.__qualname__, tuple(contents), kinds, fields, options


class _Copier:
    """Copies the attributes that `dataclass` added to one class, for use in another.

    They must be copies because server code may change them. Only immutable values are shared.
    """

    def __init__(self, old: _Owner, new: _Owner) -> None:
        self._old, self._new = old, new
        self._functions: dict[int, FunctionType] = {}

    def copy(self, value: Any) -> Any:
        kind = type(value)
        if kind is FunctionType:
            return self._functions.get(id(value)) or self._copy_function(value)
        if value is self._old.cls:
            return self._new.cls
        if kind is dict:
            return {name: self.copy(each) for name, each in value.items()}
        if kind is set:
            return value.copy()
        if kind.__module__ == "dataclasses" and "__slots__" in vars(kind):  # a Field, or the class's parameters
            made = object.__new__(kind)
            for name in kind.__slots__:
                setattr(made, name, getattr(value, name))
            return made
        return value

    def _copy_function(self, function: FunctionType) -> FunctionType:
        namespace = function.__globals__
        if namespace is self._old.namespace:
            namespace = self._new.namespace
        cells = function.__closure__
        if cells is not None:
            cells = tuple([CellType(self.copy(cell.cell_contents)) for cell in cells])
        made = FunctionType(function.__code__.replace(), namespace, function.__name__, function.__defaults__, cells)
        self._functions[id(function)] = made
        made.__module__ = function.__module__
        made.__qualname__ = function.__qualname__
        made.__doc__ = function.__doc__
        if function.__kwdefaults__:
            made.__kwdefaults__ = function.__kwdefaults__.copy()
        made.__annotations__ = function.__annotations__.copy()
        for name, value in vars(function).items():
            setattr(made, name, self.copy(value))
        return made
