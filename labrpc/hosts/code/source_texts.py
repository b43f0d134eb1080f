"""The source files of a bundle in a child process. They stay encoded until they are read, which few children do."""

from __future__ import annotations

import functools
import linecache
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

__all__ = ["EncodedTexts", "show_in_tracebacks"]


class EncodedTexts(Mapping[str, str]):
    """Path -> text, from texts in UTF-8."""

    def __init__(self, encoded: Mapping[str, memoryview]) -> None:
        self._encoded = encoded

    def __getitem__(self, path: str) -> str:
        return str(self._encoded[path], "utf-8")

    def __iter__(self) -> Iterator[str]:
        return iter(self._encoded)

    def __len__(self) -> int:
        return len(self._encoded)


def show_in_tracebacks(texts: Mapping[str, str]) -> None:
    """Makes `linecache` use `texts`. Its own lazy entries fail for a file that exists but may not be opened."""
    for path in texts:
        lines: Any = _Lines(texts, path)
        linecache.cache[path] = (0, None, lines, path)


class _Lines(Sequence[str]):
    def __init__(self, texts: Mapping[str, str], path: str) -> None:
        self._texts, self._path = texts, path

    @functools.cached_property
    def _lines(self) -> list[str]:
        return self._texts[self._path].splitlines(keepends=True)

    def __getitem__(self, index: Any) -> Any:
        return self._lines[index]

    def __len__(self) -> int:
        return len(self._lines)
