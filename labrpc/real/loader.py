"""Loads a real host's own copies of the modules under test, without preemption points."""

from __future__ import annotations

import threading
from types import ModuleType
from typing import Any

from labrpc.base import python_internals
from labrpc.compiler.bundle import CodeBundle
from labrpc.hosts.loader import Loader
from labrpc.real import stdlib
from labrpc.real.threads import ThreadedHost


class RealLoader(Loader):
    """Loads the modules of one incarnation; see `labrpc.hosts.loader.Loader`."""

    _fills = stdlib.FILLS

    def __init__(self, host: ThreadedHost, bundle: CodeBundle) -> None:
        self._mu = threading.RLock()
        """Held during an import, so that no other thread sees an incomplete module."""
        super().__init__(host, bundle)

    def import_module(self, name: str) -> ModuleType:
        with self._mu:
            return super().import_module(name)

    def release_pools(self) -> None:
        if module := self.modules.get("concurrent.futures.thread"):
            python_internals.end_pool_threads(module)

    def _import(self, name: str, globals: Any, fromlist: Any, level: int, *, trusted: bool) -> ModuleType:
        with self._mu:
            return super()._import(name, globals, fromlist, level, trusted=trusted)
