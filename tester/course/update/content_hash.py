"""Hashes the files that decide a lab's points, so that only an edit which could change the points changes the hash."""

from __future__ import annotations

import ast
import hashlib
import json
import warnings
from collections.abc import Mapping
from typing import Any

from tester.base.course_parts import FILE as COURSE
from tester.base.stored_files import decoded, parse_toml
from tester.engine import canonical_code

_ABOUT_DEADLINES = ("due", "late", "opens", "start", "timezone")
"""The keys of course.toml that a student's own check does not use."""


def decides_points(path: str) -> bool:
    """Whether the file at this path in a lab is a test, a test's data or the course's rules."""
    return path == COURSE or path.startswith("tests/")


def same_content(path: str, one: bytes, other: bytes) -> bool:
    return one == other or content_hash(path, one) == content_hash(path, other)


def content_hash(path: str, content: bytes) -> str:
    """Hashes a file without its line ends. In Python and in course.toml, layout and comments do not count either."""
    try:
        if path.endswith(".py"):
            return _hash_of_code(content)
        if path == COURSE:
            rules = _without_deadlines(parse_toml(decoded(content)))
            return _hash(json.dumps(rules, sort_keys=True, default=str).encode())
    except SyntaxError, ValueError, RecursionError:  # a file that cannot be parsed is compared as text
        pass
    return _hash(content if b"\0" in content else content.replace(b"\r\n", b"\n"))


def _hash_of_code(source: bytes) -> str:
    with warnings.catch_warnings(action="ignore"):
        return _hash(canonical_code.canonical(ast.parse(source)).encode())


def _hash(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:16]


def _without_deadlines(table: Mapping[str, Any]) -> dict[str, Any]:
    values = {key: _without_deadlines(value) if isinstance(value, dict) else value for key, value in table.items()}
    return {key: value for key, value in values.items() if key not in _ABOUT_DEADLINES and value != {}}
