"""Finds things in a printed report, whatever the width at which it was wrapped."""

from __future__ import annotations

import re

_EDGES = re.compile(r"(?m)^│ | │$")
_FIRST_CALL = re.compile(r"(?m)^\[1\] ")


def flattened(text: str) -> str:
    """Returns `text` as one line, without the edges of the verdict's box.

    The box has no semicolons between a verdict's clauses. They are all removed, so flatten an expected verdict too.
    """
    return " ".join(_EDGES.sub(" ", text).replace(";", " ").split())


def fact(report: str, title: str) -> str:
    """Returns the text beside `title` at the end of the first report, such as the "replay" command, or else ""."""
    found = re.search(rf"(?m)^{title} {{2,}}(.*)", report)
    return found[1] if found else ""


def code_section(report: str) -> str:
    """Returns the numbered calls of the first report, or "" if it shows no code."""
    first = _FIRST_CALL.search(report)
    return re.split(r"\n\n(?!\[\d+\] )", report[first.start() :])[0] if first else ""
