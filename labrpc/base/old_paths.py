"""Keeps the old import paths of moved modules working: importing an old path gives the module at its new path."""

from __future__ import annotations

import importlib
import sys
from collections.abc import Mapping
from importlib.abc import SourceLoader
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import ModuleType

__all__ = ["Aliases", "install"]

_GROUPS = {
    "base": "code_rules context decision_ledger host_names lab_version random_streams systems unfinished verdict",
    "wire": "codec encoded_lists frames journal objects socket_messages",
    "storage": "disk_persister disk_store durable_log file_system files persister threaded_save value_disk wal",
    "simulation": "clock coordinator disturbance event_loop network network_climate packets rpcs run_state shutdown",
    "hosts": "code coroutines fork_server host_base host_program sandbox server_api thread_states",
    "analysis": "recording",
}
"""Maps each subpackage to the modules that have moved into it. In version 0.2.0 they were directly in `labrpc`."""

_MODULE = """
import importlib, runpy, sys
if __name__ == "__main__":
    runpy.run_module({new!r}, run_name="__main__")
else:
    sys.modules[__name__] = importlib.import_module({new!r})
"""

_PACKAGE = """
def __getattr__(name, package=__import__("importlib").import_module({new!r})):
    return getattr(package, name)
"""
"""The source of a stub that forwards attributes to a moved package.

If the old name led to the new package itself, Python would load its modules a second time under their old names.
"""


class Aliases(SourceLoader):
    """An import finder and loader for old paths. `moved` maps each old module or package name to its new name."""

    def __init__(self, moved: Mapping[str, str]) -> None:
        self._moved = moved

    def new_name(self, name: str) -> str:
        """Returns the current name of module `name`, or "" if it has not moved."""
        package, _, module = name.rpartition(".")
        if name in self._moved or not package:
            return self._moved.get(name, "")
        return (new := self.new_name(package)) and f"{new}.{module}"

    def attribute(self, name: str) -> ModuleType:
        """Imports the moved module `name`. This lets code use `labrpc.network`, say, after a plain `import labrpc`."""
        if name not in self._moved:
            raise AttributeError("module {!r} has no attribute {!r}".format(*name.split(".", 1)))
        return importlib.import_module(name)

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        new = self.new_name(name)
        return ModuleSpec(name, self, is_package=self.is_package(name)) if new and find_spec(new) else None

    def is_package(self, name: str) -> bool:
        return bool(getattr(find_spec(self.new_name(name)), "submodule_search_locations", None))

    def get_filename(self, name: str) -> str:
        return name

    def get_data(self, path: str) -> bytes:
        return (_PACKAGE if self.is_package(path) else _MODULE).format(new=self.new_name(path)).encode()


_ALIASES = Aliases(
    {f"labrpc.{name}": f"labrpc.{group}.{name}" for group in _GROUPS for name in _GROUPS[group].split()}
    | {"labrpc.code.looks": "labrpc.hosts.code.output_only"}
)


def install() -> None:
    """Lets `import` and `python -m` find the old paths, even if an old folder still exists with a `__pycache__`."""
    sys.meta_path.insert(0, _ALIASES)
    vars(sys.modules["labrpc"])["__getattr__"] = lambda name: _ALIASES.attribute(f"labrpc.{name}")
