"""Caches the compiled form of the source text that `dataclass` and the codec generate for a class.

The supervisor compiles such text inside `with collected()`, and sends the code to its children with the bundle. A child
passes the code to `provide`, so that its own calls of `compiled` find it in the cache.

The cache key is the whole source text, so code provided by another process saves time but cannot change behaviour.
"""

from __future__ import annotations

import contextlib
import marshal
from collections.abc import Iterator, Mapping
from types import CodeType

Source = tuple[str, str, str]
"""The arguments of `compile`: text, file name and mode."""

_compiled: dict[Source, CodeType] = {}
_provided: dict[Source, bytes] = {}
_collections: list[dict[Source, bytes]] = []


def compiled(text: str, file: str = "<string>", mode: str = "eval") -> CodeType:
    """Like `compile`, but cached."""
    source = text, file, mode
    code = _compiled.get(source)
    if code is None:
        packed = _provided.get(source)
        code = _compiled[source] = marshal.loads(packed) if packed else compile(*source, dont_inherit=True)
    for collection in _collections:
        collection[source] = marshal.dumps(code)
    return code


@contextlib.contextmanager
def collected() -> Iterator[dict[Source, bytes]]:
    """Yields a dict that collects, in `marshal` form, all code that `compiled` returns inside the `with` block."""
    _collections.append({})
    try:
        yield _collections[-1]
    finally:
        _collections.pop()


def provide(code: Mapping[Source, bytes]) -> None:
    """Adds `code` to the cache of `compiled`. It comes from `collected` in another process."""
    _provided.update(code)
