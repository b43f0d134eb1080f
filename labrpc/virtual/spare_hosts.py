"""Hosts that have ended and wait, with their modules as right after the import, to become the next incarnation.

    Host --imports its program--> Imported --the host runs, and ends--> restore() --> bundle.spare_hosts --> next Host

An incarnation then starts in a tenth of the time and leaves no classes for the garbage collector. Python's inline
caches, which are kept in code objects and hold for one class only, stay warm.

No code can tell such a host from a new one. A host is kept only if the import has neither changed it nor looked at it,
`Definitions` can restore its modules, and nothing of the old incarnation can run later. All others import anew.
"""

from __future__ import annotations

import functools
import inspect
from types import CodeType

from labrpc.base import python_internals
from labrpc.hosts.code.bundle import CodeBundle
from labrpc.hosts.code.definitions import Definitions
from labrpc.virtual.kernel import Kernel
from labrpc.virtual.stdlib import randomness, threading

__all__ = ["Imported"]

_RENEWABLE = frozenset({"labrpc", "queue", "random", "threading", "time", "typing"})
"""Those of a host's own libraries that have no state, or whose state `Imported.renew` makes anew."""

_OUTLIVES = frozenset({"__del__", "__subclasses__", "register", "weakref"})
"""Names by which code reaches what an earlier incarnation has left, or is run by the garbage collector."""

_SUSPENDS = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR


class Imported:
    """What `host` holds right after it has imported its program.

    Args:
        is_traceless: whether the import has left the host as it was, and has read neither its clock nor `hash`.
    """

    def __init__(self, host: Kernel, bundle: CodeBundle, *, is_traceless: bool) -> None:
        self._host = host
        self._modules, self._types = dict(host.loader.modules), dict(host.registry.types)
        own = [name for name in self._modules if name in bundle.modules or name in bundle.packages]
        libraries = self._modules.keys() - own
        self._definitions = Definitions(
            [self._modules[name] for name in own], [host.loader.builtins, *(self._modules[name] for name in libraries)]
        )
        self.is_like_new = (
            is_traceless
            and self._definitions.are_known
            and libraries <= _RENEWABLE
            and host.stdlib.keys() <= {"random", "threading"}
            and randomness.is_untouched(host, self._modules.get("random"))
            and threading.is_untouched(host)
            and not any(_may_outlive(bundle.modules[name].code) for name in own if name in bundle.modules)
        )
        """Whether the host may become another incarnation. Without that it may only start over as itself."""

    def restore(self) -> bool:
        """Undoes what the incarnation has done to its modules. Returns whether that was possible."""
        registry = self._host.registry
        if self._host.loader.modules != self._modules or "asyncio" in self._modules:  # its loops and tasks are dead
            return False
        registry.takes_strangers = False
        registry.lists.clear()
        registry.types = dict(self._types)
        return self._definitions.restore()

    def renew(self) -> None:
        """Does to the next incarnation what the import would have done."""
        if "random" in self._modules:
            randomness.seed_anew(self._modules["random"])
        if "threading" in self._modules:
            threading.namespace(self._host, self._modules["threading"])


@functools.lru_cache(maxsize=4096)
def _may_outlive(code: object) -> bool:
    """Whether `code` has a finalizer, or a generator with a handler, which runs when the generator is collected."""
    code = code() if callable(code) else code
    if not isinstance(code, CodeType) or not _OUTLIVES.isdisjoint(code.co_names):
        return True
    if code.co_flags & _SUSPENDS and python_internals.may_handle_exceptions(code):
        return True
    return any(_may_outlive(each) for each in code.co_consts if isinstance(each, CodeType))
