"""Generates the table of the students' commands from their help texts."""

from __future__ import annotations

from tester.cli import COMMANDS

__all__ = ["table"]


def table() -> str:
    """Returns the commands of `tester` that students use."""
    groups = (commands for heading, commands in COMMANDS.items() if heading.startswith("For students"))
    rows = [f"| `{name}` | {summary} |" for group in groups for name, (_, summary) in group.items() if summary]
    return "\n".join(["| Command | What it does |", "|---|---|", *rows])
