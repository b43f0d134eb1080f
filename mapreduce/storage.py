"""What the lab gives a worker: the files that all workers share, and the two functions of a job."""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol

__all__ = ["Map", "Reduce", "Storage"]

Map = Callable[[str, str], list[tuple[str, str]]]
"""(the name of an input file, its contents) -> pairs of a key and a value."""

Reduce = Callable[[str, list[str]], str]
"""(a key, all its values in any order) -> the result for that key."""


class Storage(Protocol):
    """Files of text that all workers share. There are no folders."""

    def read(self, name: str) -> str:
        """What the file holds now.

        Raises:
            FileNotFoundError: there is no such file.
        """
        ...

    def write(self, name: str, contents: str) -> None:
        """Makes a file, or replaces it. Until this returns others see half of it, and after a crash half remains."""

    def rename(self, old: str, new: str) -> None:
        """Gives a file another name, and replaces the file of that name. It happens whole or not at all.

        Raises:
            FileNotFoundError: there is no file `old`.
        """

    def list(self) -> list[str]:
        """The names of all files, sorted."""
        ...
