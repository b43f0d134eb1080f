"""Gives the objects that the code under test receives the names that the manual uses for them.

Python puts such names into its own errors, as in "'Persister' object has no attribute 'read_state'".
"""

from __future__ import annotations

from collections.abc import Callable
from types import FunctionType


def known_as[Named: Callable[..., object]](name: str) -> Callable[[Named], Named]:
    """Returns a decorator that renames a function, or a class together with the methods that it defines."""

    def rename(thing: Named) -> Named:
        thing.__name__ = thing.__qualname__ = name
        for member in vars(thing).values():
            if isinstance(member, FunctionType):
                member.__qualname__ = f"{name}.{member.__name__}"
        return thing

    return rename
