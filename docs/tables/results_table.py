"""Summarises the pages that `make mutants` and `make false-alarms` write, for docs/about/quality.md."""

from __future__ import annotations

import re
from pathlib import Path

from tester.base.text import listed

__all__ = ["table"]

_BENCHMARKS = Path(__file__).parents[2] / "benchmarks"
_PAGES = {"mutants": "mutant_list.md", "false-alarms": "false_alarms.md"}


def table(target: str) -> str:
    """Returns the totals that `make TARGET` last measured, with their command, commit and machine.

    Raises:
        ValueError: the target's page lacks one of these.
    """
    page = (_BENCHMARKS / _PAGES[target]).read_text(encoding="utf-8")

    def paragraph(beginning: str) -> str:
        for each in page.split("\n\n"):
            if each.startswith(beginning):
                return each
        raise ValueError(f"no paragraph of {_PAGES[target]} begins with {beginning!r}; run `make {target}`")

    measurement = paragraph("- **Command:**")
    if target == "mutants":
        return f"{paragraph('| part | mutants |')}\n\n{measurement}"
    return f"{paragraph('Each test ran with')}\n\n{measurement}\n\n{_skipped_tests(page)}"


def _skipped_tests(page: str) -> str:
    designs: dict[str, list[str]] = {}
    for test, design in re.findall(r"^- (`\w+`) is not run on the solution (`.+`)\.$", page, re.MULTILINE):
        designs.setdefault(test, []).append(design)
    items = "\n".join(f"- {test} for {listed(names)}" for test, names in designs.items())
    return f"These tests are skipped for designs that are correct, but too slow for them:\n\n{items}" if items else ""
