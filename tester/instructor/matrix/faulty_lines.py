"""Locates a mutant's mistake: the statements that it changes, and the functions from which it removes code."""

from __future__ import annotations

import difflib
from collections.abc import Iterator
from typing import NamedTuple

from tester.instructor.planted_changes import ChangedSolution
from tester.judge.trace.source_lines import SourceLines

__all__ = ["FaultyLines", "faulty_lines"]


class FaultyLines(NamedTuple):
    """The places of a mistake in the changed code.

    Attributes:
        changed: `file:line` of every line of each statement that is new or differs.
        removed_from: (file, function) for each function that lost statements without a replacement, such as
            ("raft/raft.py", "Raft.persist").
    """

    changed: frozenset[str]
    removed_from: frozenset[tuple[str, str]]

    def includes(self, site: str, function: str) -> bool:
        """Whether `site`, a `file:line` inside `function`, is one of the places of the mistake."""
        return site in self.changed or (site.rpartition(":")[0], function) in self.removed_from


class _Statement(NamedTuple):
    function: str
    text: str
    indent: int
    sites: list[str]


def faulty_lines(solution: ChangedSolution) -> FaultyLines:
    """Finds the places of the mistake by comparing the original and the changed files statement by statement.

    A change of indentation counts only in a function in which nothing else differs.

    Raises:
        UsageError: a change does not fit.
    """
    changed: set[str] = set()
    removed_from = set()
    for file, text in solution.changed_files().items():
        old, new = _statements(file, solution.original(file)), _statements(file, text)
        differing, indented = set(), list[_Statement]()
        for is_equal, before, after in _blocks(old, new):
            if is_equal:
                indented += (now for was, now in zip(before, after, strict=True) if was.indent != now.indent)
                continue
            differing |= {stmt.function for stmt in (*before, *after)}
            changed.update(site for stmt in after for site in stmt.sites)
            replaced = {stmt.function for stmt in after if stmt.text != "pass"}
            removed_from |= {(file, stmt.function) for stmt in before if stmt.function not in {"", *replaced}}
        changed.update(site for stmt in indented if stmt.function not in differing for site in stmt.sites)
    return FaultyLines(frozenset(changed), frozenset(removed_from))


def _blocks(old: list[_Statement], new: list[_Statement]) -> Iterator[tuple[bool, list[_Statement], list[_Statement]]]:
    before, after = ([(stmt.function, stmt.text) for stmt in side] for side in (old, new))
    for tag, start, stop, new_start, new_stop in difflib.SequenceMatcher(None, before, after, False).get_opcodes():
        yield tag == "equal", old[start:stop], new[new_start:new_stop]


def _statements(file: str, text: str) -> list[_Statement]:
    """Splits `text` into statements, without comments and docstrings. A line such as `except KeyError:` is one too."""
    source, found, function = SourceLines({file: text}), dict[str, _Statement](), ""
    for number, line in enumerate(text.split("\n"), 1):
        statement = source[site := f"{file}:{number}"]
        function = statement.function if statement.text else function
        code = statement.text or line.strip()
        if "  # " in line:
            code = code.removesuffix(line[line.index("  # ") :])
        if code and not code.startswith(("#", '"""')):
            indent = len(line) - len(line.lstrip())
            found.setdefault(statement.site, _Statement(function, code, indent, [])).sites.append(site)
    return list(found.values())
