"""Looks up a site (`file:line`) in the code under test: its function, its text and the attributes that it reads."""

from __future__ import annotations

import ast
import functools
import re
import warnings
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from labrpc.compiler.case_clauses import Case, with_cases_as_conditions


class Statement(NamedTuple):
    """A statement, without the blocks inside it.

    Attributes:
        site: the `file:line` of its first line.
        text: its source, joined into one line.
        reads: the names of the attributes that it reads.
    """

    site: str
    function: str = ""
    text: str = ""
    reads: frozenset[str] = frozenset()


class SourceLines:
    """Looks up statements by site. `sources` maps short paths to file contents. A file is parsed on first use."""

    def __init__(self, sources: Mapping[str, str]) -> None:
        self._sources = sources
        self._known: dict[str, Statement] = {}

    def __getitem__(self, site: str) -> Statement:
        if site not in self._known:
            self._known[site] = self._read(site)
        return self._known[site]

    def function(self, site: str) -> str:
        """Returns the name of the function at `site`. This is cheaper than looking up the whole statement."""
        return self._node(site)[1]

    def line_numbers(self, site: str) -> range:
        """Returns the line numbers of the statement at `site`, or just the site's line if no statement is found."""
        node = self._node(site)[0]
        return range(_line_of(site), _line_of(site) + 1) if node is None else own_lines(node)

    def code_at(self, site: str) -> str:
        """Returns the source of the statement at `site`, without the comment after it."""
        node = self._node(site)[0]
        return "" if node is None else self.text_of(site.rpartition(":")[0], node)

    def _node(self, site: str) -> tuple[ast.stmt | None, str]:
        return statements_by_line(self._sources.get(site.rpartition(":")[0], "")).get(_line_of(site), (None, ""))

    def text_of(self, file: str, node: ast.stmt) -> str:
        """Returns the source of one statement in one line, without other statements that share its lines."""
        if isinstance(node, Case):  # the tree does not say where the keyword is
            parts = (self._text_of_part(file, part) for part in (node.pattern, node.guard) if part)
            return f"case {' if '.join(parts)}:"
        own = own_lines(node)
        lines = [line.encode() for line in _lines_of(self._sources[file])[own.start - 1 : own.stop - 1]]
        body: list[ast.stmt] = getattr(node, "body", [])
        if body and body[0].lineno == own[-1]:
            lines[-1] = lines[-1][: body[0].col_offset]
        elif node.end_lineno == own[-1]:
            lines[-1] = lines[-1][: node.end_col_offset]
        lines[0] = lines[0][node.col_offset :]
        return _joined(line.decode(errors="replace") for line in lines)

    def _text_of_part(self, file: str, part: ast.AST) -> str:
        return _joined(_lines_of(ast.get_source_segment(self._sources[file].removeprefix("\ufeff"), part) or ""))

    def _read(self, site: str) -> Statement:
        file, (node, function) = site.rpartition(":")[0], self._node(site)
        if node is None:
            return Statement(site)
        own = own_lines(node)
        text = _joined(_lines_of(self._sources[file])[own.start - 1 : own.stop - 1])
        parts = (part for expr in expressions_of(node) for part in ast.walk(expr) if isinstance(part, ast.Attribute))
        reads = frozenset(part.attr for part in parts if not isinstance(part.ctx, ast.Store))
        return Statement(f"{file}:{node.lineno}", function, text, reads)


def _lines_of(source: str) -> list[str]:
    return re.split(r"\r\n?|\n", source.removeprefix("\ufeff"))


def _joined(lines: Iterable[str]) -> str:
    text = " ".join(line.strip() for line in lines if not line.strip().startswith("#"))
    return re.sub(r"(?<=[(\[{]) |,? (?=[)\]}])", "", text)


def _line_of(site: str) -> int:
    number = site.rpartition(":")[2]
    return int(number) if number.isdigit() else 0


@functools.lru_cache(maxsize=32)
def statements_by_line(source: str) -> dict[int, tuple[ast.stmt, str]]:
    """Maps each line number to the last statement on that line and the name of the enclosing function."""
    return {line: (node, name) for node, name in statements_of(source) for line in own_lines(node)}


@functools.lru_cache(maxsize=32)
def parsed(source: str) -> ast.AST:
    """Returns the syntax tree of `source`, in which each `case` is a statement, or an empty tree if it has errors.

    The tree is cached, so do not change it.
    """
    try:
        with warnings.catch_warnings(action="ignore"):
            return with_cases_as_conditions(ast.parse(source.removeprefix("\ufeff")))
    except SyntaxError, ValueError, RecursionError:
        return ast.Module([], [])


def statements_of(source: str) -> Iterator[tuple[ast.stmt, str]]:
    """Yields each statement in the order of the source, with the name of the enclosing function."""
    return _statements(parsed(source), "")


def _statements(node: ast.AST, function: str) -> Iterator[tuple[ast.stmt, str]]:
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.stmt):
            yield child, function
        if isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield from _statements(child, f"{function}.{child.name}".lstrip("."))
        elif not isinstance(child, ast.expr):
            yield from _statements(child, function)


def expressions_of(node: ast.stmt) -> list[ast.expr]:
    own = (child.context_expr if isinstance(child, ast.withitem) else child for child in ast.iter_child_nodes(node))
    return [child for child in own if isinstance(child, ast.expr)]


def own_lines(node: ast.stmt) -> range:
    return range(node.lineno, max([node.lineno, *(expr.end_lineno or 0 for expr in expressions_of(node))]) + 1)
