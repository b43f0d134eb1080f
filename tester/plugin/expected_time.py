"""Estimates how long a session's runs will take, before pytest has collected its tests.

Workers must be asked for that early. A wrong estimate costs time, and changes no result.
"""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import pytest

from tester.base.course_parts import files_of_tests, use_nearest_course
from tester.engine.graded import GradedTest, all_tests, graded_tests
from tester.parts import TABLE, part_of
from tester.plugin.pytest_internals import matcher

__all__ = ["chosen_tests", "expected_seconds"]

_SANDBOXED = 2.7
"""How many times as long a run takes in the sandbox of a grading, for which `Part.seed_s` is measured."""


def expected_seconds(config: pytest.Config) -> float:
    """The CPU time of one run of each chosen test on a correct solution; 0 unless all are graded tests."""
    share = 1 / _SANDBOXED if config.option.servers == "threads" else 1
    chosen = Counter(part for part, _ in chosen_tests(config))
    return share * sum(TABLE[part].seed_s * count / len(graded_tests(part)) for part, count in chosen.items())


def chosen_tests(config: pytest.Config) -> list[tuple[str, GradedTest]]:
    """The graded tests that the command line chooses, each with its part; none if it may choose other tests too."""
    option, here = config.option, config.invocation_params.dir
    named = [((here / file).resolve(), name) for file, _, name in (each.partition("::") for each in config.args)]
    if getattr(option, "lf", False) or (len(named) == 1 and named[0][1]):
        return []
    try:
        use_nearest_course([here, *(path for path, _ in named)])
        files = {file.name: file.resolve() for file in files_of_tests() if part_of(f"tests/labs/{file.name}")}
        if not any(file.is_relative_to(path) for file in files.values() for path, _ in named):
            return []
        marks, words = matcher(option.markexpr.lower()), matcher(option.keyword.lower())
        others = (file for path, _ in named for file in _test_files(path) if file not in files.values())
        if marks(()) and any(others):
            return []
        tests = [(test.part, test) for test in all_tests() if test.part]
    except Exception:  # pytest will report the broken expression or file
        return []

    def is_chosen(part: str, test: GradedTest) -> bool:
        file, node = files.get(Path(test.file).name), f"{test.file}::{test.name}"
        return (
            any(file is not None and file.is_relative_to(path) and name in ("", test.name) for path, name in named)
            and not node.startswith(tuple(option.deselect or ()))
            and marks((part.lower(), "points"))
            and words(f"{node} {part}".lower())
        )

    return [each for each in tests if is_chosen(*each)]


def _test_files(path: Path) -> list[Path]:
    return [*path.rglob("test_*.py"), *path.rglob("*_test.py")] if path.is_dir() else [path]
