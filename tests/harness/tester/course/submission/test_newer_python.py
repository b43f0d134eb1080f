"""Code that needs a newer Python is told apart from code that works, and from code that is broken everywhere."""

from __future__ import annotations

import pkgutil
import sys

import pytest

from tester.course.submission.newer_python import NEW_NAMES, why_too_new
from tester.course.submission.submission import Submission

pytestmark = pytest.mark.slow

TOO_NEW = {
    "quotes in an f-string": ('x = f"{", ".join("abc")}"', "3.12"),
    "type alias": ("type Term = int", "3.12"),
    "except without parentheses": ("try: pass\nexcept KeyError, OSError: pass", "3.14"),
    "annotation of a later class": ("class Log:\n    def copy(self) -> Log: ...  # noqa", "3.14"),
    "annotation for type checkers": (
        "from typing import TYPE_CHECKING\nif TYPE_CHECKING:\n    from queue import Queue\ndef f(q: Queue): ...",
        "3.14",
    ),
    "union with a text": ('class Log:\n    older: "Log" | None', "3.14"),
    "builtin": ("x = PythonFinalizationError", "3.13"),
    "imported name": ("from typing import override", "3.12"),
    "attribute in a function": ("import copy as c\ndef f(x):\n    if x:\n        return c.replace(x)", "3.13"),
    "module": ("import annotationlib", "3.14"),
}

NOT_TOO_NEW = {
    "broken syntax": "def f(:",
    "new and broken syntax": "type Term = int\ndef f(:",
    "misspelt name": "def f(x: Missing): return missing",
    "misspelt import": "from itertools import bached",
    "postponed annotations": "from __future__ import annotations\nimport typing\ndef f(x: L) -> typing.TypeIs[L]: ...\n"
    "class L: ...",
    "annotation in a function": "def f():\n    x: Log = None\nclass Log: ...",
    "fallback": "try:\n    from itertools import batched\nexcept ImportError:\n    batched = None",
    "test of the version": "import sys\nif sys.version_info >= (3, 12):\n    from typing import override",
    "variable named like a module": "copy = 'a'\ncopy.replace('a', 'b')",
    "another encoding": "# coding: latin-1\nx = 'é'",
}


def reason(files: dict[str, str], python: str) -> str:
    encoded = {path: source.encode("latin-1") for path, source in files.items()}
    return why_too_new(Submission("ann", "", encoded), ["2A"], python)


@pytest.mark.parametrize(("source", "since"), TOO_NEW.values(), ids=TOO_NEW)
def test_code_is_too_new_until_the_version_that_runs_it(source, since):
    before = f"3.{int(since[2:]) - 1}"
    assert "raft/__init__.py:" in reason({"raft/__init__.py": source}, before)
    assert reason({"raft/__init__.py": source}, since) == ""


@pytest.mark.parametrize("source", NOT_TOO_NEW.values(), ids=NOT_TOO_NEW)
def test_other_code_is_left_to_the_tests(source):
    assert reason({"raft/__init__.py": source}, "3.11") == ""


def test_only_the_files_that_the_parts_import_count():
    files = {"raft/__init__.py": "", "raft/draft.py": "type A = int", "kvraft/__init__.py": "type A = int"}
    assert reason(files, "3.11") == ""
    assert "raft/draft.py:1" in reason(files | {"raft/__init__.py": "from . import draft"}, "3.11")


def test_nothing_is_too_new_if_the_courses_version_is_unknown():
    assert reason({"raft/__init__.py": "type A = int"}, "") == ""


def exists(name: str) -> bool:
    try:
        pkgutil.resolve_name(name)
    except (ImportError, AttributeError):
        return False
    return True


def test_the_list_of_new_names_agrees_with_this_python():
    expected = {name: int(since[2:]) <= sys.version_info.minor for name, since in NEW_NAMES.items()}
    assert {name: exists(name) for name in NEW_NAMES} == expected
