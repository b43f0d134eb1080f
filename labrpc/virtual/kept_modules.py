"""The modules that the judge's throwaway host keeps from one boot to the next.

The judge boots that host thousands of times in a run, and an import takes ten times as long as the rest of a boot. So
`Definitions` resets the modules between boots, which is not quite the same as a fresh import. The judge therefore
confirms each finding on a new host, and the run's own servers never get reused modules.
"""

from __future__ import annotations

from labrpc.compiler.bundle import CodeBundle
from labrpc.machine.coroutines import end_tasks
from labrpc.machine.kernel import Kernel
from labrpc.virtual.definitions import Definitions

_EVENT_LOOP_KEYS = "loop", "loops", "sockets"
"""The entries of `host.stdlib` that belong to event loops. They are useless once the host's threads have ended."""


class KeptModules:
    """A snapshot of the modules of `host`, taken right after it has imported its program."""

    def __init__(self, host: Kernel, bundle: CodeBundle) -> None:
        self._host, self._bundle = host, bundle
        self._own = self._own_names()
        self._types = dict(host.registry.types)
        modules = host.loader.modules
        libraries = [module for name, module in modules.items() if name not in self._own]
        self._definitions = Definitions([modules[name] for name in self._own], [host.loader.builtins, *libraries])

    def restore(self) -> bool:
        """Undoes what the last boot did to the modules. Returns whether that was possible."""
        host = self._host
        for name in self._own_names():
            if name not in self._own:  # it was imported later, inside a function
                del host.loader.modules[name]
        if "asyncio.tasks" in host.loader.modules:
            end_tasks(host.loader.modules)
        for name in _EVENT_LOOP_KEYS:
            host.stdlib.pop(name, None)
        host.registry.takes_strangers, host.registry.types = False, dict(self._types)
        return self._definitions.restore()

    def _own_names(self) -> list[str]:
        bundle = self._bundle
        return [name for name in self._host.loader.modules if name in bundle.modules or name in bundle.packages]
