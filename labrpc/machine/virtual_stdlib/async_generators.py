"""`sys.set_asyncgen_hooks` for green threads.

Python keeps one set of hooks for each real thread. All hosts run on the same real thread, so they would share it.
"""

from __future__ import annotations

import contextlib
import sys
from collections import namedtuple
from typing import Any

from labrpc.base import context
from labrpc.machine.stdlib.files import is_collecting

_Hooks = namedtuple("_Hooks", "firstiter finalizer", defaults=(None, None))


class GeneratorHooks:
    """Keeps asyncgen hooks for each green thread. A generator gets the hooks of the thread that first iterates it."""

    def __init__(self, host: Any) -> None:
        self._host = host
        self._finalizers: dict[int, Any] = {}
        """Each generator's finalizer, by the generator's `id`. Weak references are cleared before finalizers run."""

    def get(self) -> _Hooks:
        thread = self._host.current
        return _Hooks(**thread.locals.get(self, {})) if thread else _Hooks()

    def set(self, *hooks: Any, **named: Any) -> None:
        host = self._host
        if host.current is not None and not host.ended and not is_collecting():
            host.current.locals.setdefault(self, {}).update(zip(_Hooks._fields, hooks, strict=False), **named)
            if host.generator_hooks is None:
                host.generator_hooks = self
                self.install()

    def install(self) -> None:
        """Replaces Python's asyncgen hooks with ours, for one step of the host."""
        self._before = sys.get_asyncgen_hooks()
        sys.set_asyncgen_hooks(self._begin, self._finalize)

    def uninstall(self) -> None:
        sys.set_asyncgen_hooks(*self._before)

    def _begin(self, generator: Any) -> None:
        first, self._finalizers[id(generator)] = self.get()
        if first is not None:
            first(generator)

    def _finalize(self, generator: Any) -> None:
        finalizer = self._finalizers.pop(id(generator), None)
        if self._host.ended or context.current is not self._host or is_collecting():
            return
        if finalizer is not None:
            finalizer(generator)
        else:
            with contextlib.suppress(StopIteration):
                generator.aclose().send(None)
