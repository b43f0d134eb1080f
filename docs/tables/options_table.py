"""Generates the tables of pytest's options and of the students' commands from their help texts."""

from __future__ import annotations

import re
from pathlib import Path
from typing import cast

import pytest

from tester.cli import COMMANDS
from tester.plugin.options import add_options

__all__ = ["table"]

_CODE = r"--[a-z-]+(?: real)?|\$[A-Z_]+|\.raftlab/\w+|0x…"


class _OptionRows:
    """Stands in for pytest's parser, which has no public way to list its options, and collects a row for each."""

    def __init__(self) -> None:
        self.rows: list[str] = []

    def getgroup(self, *_: str) -> _OptionRows:
        return self

    def addoption(self, name: str, *, metavar: str = "", **settings: str) -> None:
        choices = metavar.split("|") if "|" in metavar else []
        # In "real time", "real threads" and "virtual clock", a choice is an ordinary word.
        values = (rf"\b{choice}\b(?! time| threads| clock)" for choice in choices)
        text = re.sub("|".join([_CODE, *values]), r"`\g<0>`", settings["help"].replace("\\", "/"))
        usage = f"{name} {metavar}".strip().replace("|", r"\|")
        self.rows.append(f"| `{usage}` | {text} |")


def table(program: str) -> str:
    """Returns the options that raftlab adds to "pytest", or the commands of "tester" that students use."""
    if program == "pytest":
        options = _OptionRows()
        add_options(cast(pytest.Parser, options), Path(".raftlab/failures"))
        return "\n".join(["| Option | What it does |", "|---|---|", *options.rows])
    if program == "tester":
        groups = (commands for heading, commands in COMMANDS.items() if heading.startswith("For students"))
        rows = [f"| `{name}` | {summary} |" for group in groups for name, (_, summary) in group.items() if summary]
        return "\n".join(["| Command | What it does |", "|---|---|", *rows])
    raise ValueError(f"there is no table for {program!r}; write pytest or tester")
