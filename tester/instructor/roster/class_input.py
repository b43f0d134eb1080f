"""Holds the options of `tester grade` that say who handed in what, and when."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class ClassInput:
    submissions: Sequence[str] = ()
    submitted: Path | None = None
    names_file: Path | None = None
    teams: Path | None = None
    class_list: Path | None = None
    late_by_commit: bool = False
    at_deadline: bool = False
    only: bool = False
