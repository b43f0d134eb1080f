"""`dataclasses` for code on a host: a copy of Python's module that caches the methods that it generates.

Every incarnation defines its own message classes. Their generated methods are compiled only once for all hosts.
"""

from __future__ import annotations

import dataclasses
import functools
import importlib.util
from types import FunctionType, ModuleType
from typing import Any

from labrpc.base import generated_code
from labrpc.machine.host_modules import adapt


@functools.cache
def shared_module() -> ModuleType:
    """Returns the copy of `dataclasses` that all hosts share. It keeps no reference to any host."""
    spec = importlib.util.find_spec("dataclasses")
    assert spec is not None
    loader: Any = spec.loader
    module = importlib.util.module_from_spec(spec)
    exec(loader.get_code("dataclasses"), vars(module))
    _use_real_sentinels(module)
    adapt(module, dataclasses=module)  # it looks itself up to recognise InitVar and KW_ONLY
    vars(module)["exec"] = _cached_exec
    return module


def _use_real_sentinels(module: ModuleType) -> None:
    """Puts the real module's sentinels, such as `MISSING`, into the copy's globals and default arguments.

    Libraries such as msgspec compare sentinels by identity. With the copy's own, they would see a class without fields.
    """
    names, missing = vars(module), module.MISSING
    classes = [cls for cls in names.values() if isinstance(cls, type) and cls.__module__ == module.__name__]
    for function in (member for owner in (module, *classes) for member in vars(owner).values()):
        if type(function) is FunctionType and function.__kwdefaults__:
            defaults = function.__kwdefaults__
            defaults.update({name: dataclasses.MISSING for name, value in defaults.items() if value is missing})
    names.update({name: getattr(dataclasses, name) for name in names if name == "MISSING" or name.startswith("_FIELD")})


def _cached_exec(text: str, *namespaces: Any) -> None:
    """A version of `exec` that compiles each text only once. `dataclasses` passes it the text of generated methods."""
    exec(generated_code.compiled(text, "<dataclass>", "exec"), *namespaces)
