"""The map and reduce functions of part 1A's jobs. Workers run them; so does the tester, for the expected output."""

from __future__ import annotations

from collections.abc import Callable


def _each_word_once(name: str, contents: str) -> list[tuple[str, str]]:
    return [(word, "1") for word in contents.split()]


def _count(key: str, values: list[str]) -> str:
    return str(len(values))


def _places(name: str, contents: str) -> list[tuple[str, str]]:
    """Maps words and word pairs to their file and line. Some keys contain spaces, and all values contain newlines."""
    found = []
    for number, line in enumerate(contents.splitlines(), 1):
        words = line.split()
        found += [(key, f"{name}\n{number}") for key in (*words, " ".join(words[:2])) if key]
    return found


def _list_places(key: str, values: list[str]) -> str:
    return ", ".join(sorted(value.replace("\n", ":") for value in values))


JOBS: dict[str, tuple[Callable[[str, str], list[tuple[str, str]]], Callable[[str, list[str]], str]]] = {
    "count": (_each_word_once, _count),
    "index": (_places, _list_places),
}
