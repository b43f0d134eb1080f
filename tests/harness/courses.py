"""Loads a course as a command does, for the tests that call the code below the commands."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from tester.base.course_parts import declarations_in
from tester.course.settings.course_file import course_from, load_course
from tester.course.settings.course_rules import Rules, rules_of


def rules_in(path: Path | None, **options: Any) -> Rules:
    """Loads and activates the course file at `path`, and returns its rules."""
    return rules_of(load_course(path), **options)


def rules_from(data: dict[str, Any], parts: Sequence[str] = (), **options: Any) -> Rules:
    """Returns the rules of a course.toml that has the parsed TOML `data`."""
    return rules_of(course_from(declarations_in(data, Path("course.toml"))), parts=parts, **options)
