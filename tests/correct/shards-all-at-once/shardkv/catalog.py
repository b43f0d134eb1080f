"""The keys in the store of configurations.

    configuration/N   the text of configuration N. It is written once, so the first put wins the number for good
    published         the number of the current configuration, which is also this key's version

A change is under way while the configuration after the published one exists.
"""

from __future__ import annotations

from kvraft import Clerk, Err
from labrpc import Configuration

__all__ = ["Catalog"]

PUBLISHED = "published"


class Catalog:
    """All configurations there have been. For one thread at a time."""

    def __init__(self, store: Clerk) -> None:
        self._store = store

    def find(self, number: int) -> Configuration | None:
        """The configuration that has won `number`, if any."""
        text, _, err = self._store.get(_key(number))
        return Configuration.parse(text) if err == Err.OK else None

    def current(self) -> Configuration:
        """The published configuration."""
        number, _, _ = self._store.get(PUBLISHED)
        return self._read(int(number))

    def propose(self, new: Configuration) -> Configuration:
        """Stores `new` unless its number is taken, and returns the configuration that has the number."""
        if self._store.put(_key(new.number), str(new), 0) == Err.OK:
            return new
        return self._read(new.number)

    def publish(self, number: int) -> None:
        """Publishes the successor of `number` - 1. The put is refused only if that was done before."""
        self._store.put(PUBLISHED, str(number), number - 1)

    def _read(self, number: int) -> Configuration:
        """A configuration that is known to be stored."""
        configuration = self.find(number)
        assert configuration is not None
        return configuration


def _key(number: int) -> str:
    return f"configuration/{number}"
