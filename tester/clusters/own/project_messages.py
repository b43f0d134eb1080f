"""Copies values between a test and the hosts of its project.

The test's process knows the classes of all test files that pytest has collected, and two of these classes may have the
same name. A host knows only the classes of its project. This module encodes each class under the name that the hosts
use, so a run does not depend on which other tests were collected.
"""

from __future__ import annotations

import functools
import sys
from typing import Any

from labrpc.compiler.bundle import CodeBundle
from labrpc.wire.codec import MARKED, CodecError, Registry, WireType, decode_record, encode
from labrpc.wire.objects import name_of


class ProjectMessages:
    """Converts values for the project in `bundle`, using the project's classes as the test has imported them.

    Args:
        is_sandboxed: whether the hosts are untrusted. If so, their values are decoded only into classes marked
            `@message`, because decoding calls whatever class a value names.
    """

    def __init__(self, bundle: CodeBundle, *, is_sandboxed: bool) -> None:
        self._bundle = bundle
        self._registry = Registry(None if is_sandboxed else _imported)
        self._renamed: dict[WireType, str] = {}
        """The hosts' name for each class that has a different name in this process."""
        self._marked = 0

    def for_hosts(self, value: Any) -> Any:
        """Prepares `value` so that its encoding uses the hosts' class names.

        Returns `value` itself if all classes have the same names here, and otherwise a copy made of records.

        Raises:
            CodecError: the value cannot be encoded.
        """
        self._learn_classes()
        if not self._renamed:
            return value
        here = {wire: wire.name for wire in self._renamed}
        try:
            for wire, name in self._renamed.items():
                wire.name = name
            return decode_record(encode(value))
        finally:
            for wire, name in here.items():
                wire.name = name

    def for_test(self, value: Any) -> Any:
        """Returns a copy of `value` that uses the test's own classes.

        If the test has not imported one of the classes, returns `value` itself.
        """
        data = encode(self.for_hosts(value))
        try:
            return self._registry.decode(data)
        except CodecError:
            return value

    def _learn_classes(self) -> None:
        if self._marked == len(MARKED):
            return
        self._marked = len(MARKED)
        for cls in MARKED.values():
            if cls.__module__ not in self._bundle.modules:
                self._registry.types.setdefault(cls.__name__, cls)
                continue
            name = name_of(cls) if cls.__name__ in self._bundle.twins else cls.__name__
            self._registry.add(name, cls)
            if (wire := vars(cls).get("__wire__")) is not None and wire.name != name:
                self._renamed[wire] = name


def _imported(module: str, name: str) -> Any:
    if module not in sys.modules:
        raise ImportError(module)
    return functools.reduce(getattr, name.split("."), sys.modules[module])
