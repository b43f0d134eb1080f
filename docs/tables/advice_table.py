"""Generates the table of the advice that graded tests enforce with `@about`."""

from __future__ import annotations

from tester.engine.graded import all_tests

__all__ = ["table"]


def table() -> str:
    """Returns a row for each such rule, in the order of the first test that enforces it."""
    tests: dict[str, list[str]] = {}
    for test in all_tests():
        for name in sorted(rule.name for rule in test.topics.scope.about if rule.kind == "advice"):
            tests.setdefault(name, []).append(f"`{test.name}` ({test.part})")
    rows = (f"| `{name}` | {', '.join(names)} |" for name, names in tests.items())
    return "\n".join(["| Advisory rule | Tests that fail if you violate it |", "|---|---|", *rows])
