"""Static analysis of the code under test: how it uses its fields, and which names a function can reach through calls.

There is no type inference. Attributes and functions are matched by name alone.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Collection, Iterator, Mapping

from tester.trace.source_lines import SourceLines, parsed

_Function = ast.FunctionDef | ast.AsyncFunctionDef
_OUTPUT = re.compile(r"_?(d?printf?|debug|info|warning|log|trace|annotate)")
_ENCODERS = "encode", "dumps", "dump", "pack"
_MOST_CALLS = 5


def attribute_of(field: str) -> str:
    """Returns a field's name without its class: `voted_for` for `Raft.voted_for`."""
    return field.rpartition(".")[2]


class SourceFacts:
    """Answers questions about `sources`, which maps paths such as "raft/raft.py" to the files' texts.

    A `site` is a `file:line`. Calls are followed only to functions in the same package as the site.
    """

    def __init__(self, sources: Mapping[str, str]) -> None:
        self._sources, self._lines = sources, SourceLines(sources)
        self._names: dict[_Function, set[str]] = {}
        self._definitions: dict[tuple[str, str], list[_Function]] = {}

    def function(self, site: str) -> str:
        return attribute_of(self._lines[site].function)

    def place(self, site: str) -> str:
        """Returns `site` with its function, such as `raft/raft.py:96 in restore`."""
        return " in ".join(filter(None, (site, self.function(site))))

    def calls(self, site: str, method: str) -> bool:
        return method in self._lines[site].reads

    def comes_after(self, site: str, name: str) -> bool:
        """Whether `name` occurs above `site`, within the same function."""
        nodes = (node for function in self._functions(site, self.function(site)) for node in ast.walk(function))
        return any(_name(node) == name and getattr(node, "lineno", 0) < int(site.rpartition(":")[2]) for node in nodes)

    def is_used(self, attribute: str) -> bool:
        """Whether any code reads `attribute`, other than to update or print it.

        The answer is False for a counter that is only kept for statistics.
        """
        texts = (text for text in self._sources.values() if f".{attribute}" in text)
        return any(attribute in _used(parsed(text)) for text in texts)

    def encoded(self, site: str) -> set[str]:
        """Returns the attributes that the function at `site` serialises, by a call such as `encode` or `dumps`.

        An attribute also counts if it gets there through a local variable.
        """
        found: set[str] = set()
        for function in self._functions(site, self.function(site)):
            nodes = list(ast.walk(function))
            assignments = (node for node in nodes if isinstance(node, ast.Assign))
            values = {var.id: node.value for node in assignments for var in node.targets if isinstance(var, ast.Name)}
            pending: list[ast.AST] = [n for n in nodes if isinstance(n, ast.Call) and _name(n.func) in _ENCODERS]
            for node in pending:
                if isinstance(node, ast.Attribute):
                    found.add(node.attr)
                elif isinstance(node, ast.Name) and node.id in values:
                    pending.append(values.pop(node.id))
                elif isinstance(node, ast.Call | ast.keyword | ast.Tuple | ast.List | ast.Dict):
                    pending += ast.iter_child_nodes(node)
        return found

    def distance(self, site: str, names: Collection[str]) -> int | None:
        """Returns how many calls lead from the function at `site` to code that uses one of `names`.

        The result is 0 if that function itself uses one, 1 if a function that it calls does, and so on. Returns None if
        there is no use within fewer than `_MOST_CALLS` calls.
        """
        level, seen = {self.function(site)}, {"__init__", "start"}  # `start` is usually `Thread.start`
        for calls in range(_MOST_CALLS):
            seen |= level
            level = {used for name in level for func in self._functions(site, name) for used in self._names_in(func)}
            if not level.isdisjoint(names):
                return calls
            level -= seen
        return None

    def _functions(self, site: str, name: str) -> list[_Function]:
        package = site.rpartition("/")[0]
        if (package, name) not in self._definitions:
            texts = (text for path, text in self._sources.items() if path.rpartition("/")[0] == package)
            found = (func for text in texts if f"def {name}(" in text for func in _functions_in(parsed(text)))
            self._definitions[package, name] = [func for func in found if func.name == name]
        return self._definitions[package, name]

    def _names_in(self, function: _Function) -> set[str]:
        if function not in self._names:
            self._names[function] = {_name(node) for statement in function.body for node in ast.walk(statement)} - {""}
        return self._names[function]


def _name(node: ast.AST) -> str:
    return node.id if isinstance(node, ast.Name) else node.attr if isinstance(node, ast.Attribute) else ""


def _functions_in(node: ast.AST) -> Iterator[_Function]:
    for child in getattr(node, "body", ()):
        if isinstance(child, _Function):
            yield child
        yield from _functions_in(child)


def _used(tree: ast.AST) -> Iterator[str]:
    pending = [tree]
    for node in pending:
        if isinstance(node, ast.Expr) and isinstance(call := node.value, ast.Call):
            pending += () if _OUTPUT.fullmatch(_name(call.func)) else (*call.args, *call.keywords)
        elif not isinstance(getattr(node, "ctx", None), ast.Store | ast.Del):
            pending += ast.iter_child_nodes(node)
            if isinstance(node, ast.Attribute):
                yield node.attr
