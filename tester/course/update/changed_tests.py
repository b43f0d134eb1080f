"""Describes how a release changes the graded tests in a file."""

from __future__ import annotations

import ast
from collections.abc import Iterator

from tester.engine.canonical_code import canonical

_MOST = 4
"""A description names at most this many tests for each kind of change."""


def changed_tests(before: bytes, after: bytes) -> str:
    """Describes the changes to a file's tests: "test_a is now test_b; changed test_c; new test_d, test_e".

    Comments and docstrings do not count. Returns "" if no test has changed, or if the file cannot be parsed.
    """
    try:
        old, new = _tests(before), _tests(after)
    except SyntaxError, ValueError:  # a student may be editing it
        return ""
    gone = {code: name for name, code in old.items() if name not in new}
    renamed = {name: gone.pop(code) for name, code in new.items() if name not in old and code in gone}
    added = [name for name in new if name not in old and name not in renamed]
    changed = [name for name in new if name in old and old[name] != new[name]]
    renames = [f"{earlier} is now {name}" for name, earlier in renamed.items()]
    return "; ".join([*renames, *_some("removed", [*gone.values()]), *_some("changed", changed), *_some("new", added)])


def _some(what: str, tests: list[str]) -> Iterator[str]:
    if tests:
        more = [f"{len(tests) - _MOST} more"] if len(tests) > _MOST else []
        yield f"{what} {', '.join([*tests[:_MOST], *more])}"


def _tests(source: bytes) -> dict[str, str]:
    """Returns the canonical code of each test, by name. The code omits the test's name and docstring."""
    tests = {}
    for node in ast.parse(source).body:
        if isinstance(node, ast.FunctionDef) and node.name.startswith("test_"):
            name, node.name = node.name, "test"
            tests[name] = canonical(node)
    return tests
