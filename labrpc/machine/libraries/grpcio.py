"""Decides whether a host can run the installed grpcio, and gives it a replacement for grpcio's native module.

The replacement, `labrpc.machine.grpc`, depends on names that are private to grpcio. Any version that has these names is
accepted. With another version, a program can still import `grpc`, but the run fails when the program uses it.
"""

from __future__ import annotations

import functools
import re
from pathlib import Path
from types import ModuleType
from typing import Any

from labrpc.machine.libraries import refused

OLDEST_TESTED, NEWEST_TESTED = "1.84.0", "1.86.1"

_NATIVE = "grpc._cython.cygrpc"
_PATCHED = "grpc._channel", "grpc._common", "grpc._server"
_NEEDED = {
    "_channel": "_LOGGER cygrpc.Channel integrated_call next_call_event segregated_call",
    "_common": "_LOGGER deserialize serialize",
    "_server": "_LOGGER cygrpc.CompletionQueue cygrpc.Server request_call start_server_batch",
    "aio/_channel": "cygrpc.AioChannel",
    "aio/_server": "cygrpc.AioServer",
}
"""The names that must occur in each of grpcio's source files."""
_ADVICE = f"install a version of grpcio from {OLDEST_TESTED} to {NEWEST_TESTED}, with which the simulator was tested"


def replacement(host: Any, full: str) -> ModuleType | None:
    """Returns the host's version of `full`, a module of the package `grpc`, or None if it is loaded as usual."""
    libraries, simulated = host.loader.libraries, host.loader.simulated_grpc()
    spec = libraries.find_spec("grpc")
    if spec is None or spec.origin is None:
        return None
    if simulated is None:
        return refused.inert(host, libraries.real(full), "grpc on the real clock", "leave out --clock real")
    if missing := _missing_name(Path(spec.origin).parent):
        advice = f"the simulator needs {missing}, which this version lacks; {_ADVICE}"
        return refused.inert(host, libraries.real(full), "the installed version of grpcio", advice)
    return simulated.module_for(host, _ADVICE) if full == _NATIVE else None


def complete(host: Any, full: str, module: ModuleType) -> None:
    """Patches the host's own copy of module `full` after its import, if the simulator needs to."""
    from labrpc.machine.grpc import python_layer  # imported late, since most runs do not need it

    if full in _PATCHED and "_LOGGER" in vars(module):  # a stub of a refused version has no globals
        python_layer.adapt(module)
    elif full == "grpc._runtime_protos" and "_call_with_lazy_import" in vars(module):
        vars(module)["_call_with_lazy_import"] = python_layer.import_generated


@functools.cache
def _missing_name(folder: Path) -> str:
    """Describes the first name that the grpcio in `folder` lacks. Returns "" if it has all that the simulator needs."""
    if not any(folder.glob("_cython/cygrpc.*")):
        return f"the module {_NATIVE}"
    for module, names in _NEEDED.items():
        file = folder / f"{module}.py"
        source = file.read_text(encoding="utf-8") if file.is_file() else ""
        for name in names.split():
            if not re.search(rf"\b{re.escape(name)}\b", source):
                return f"the name {name} in grpc/{module}.py"
    return ""
