"""Keeps gradings short: of parts 2A and 3A only a few tests are graded, however many there are.

choose(monkeypatch, ONE)      in this process, until pytest's `monkeypatch` undoes it
[python, "-c", main(ONE)]     `tester` in a process of its own
"""

from __future__ import annotations

import pytest

from tester.course.settings import course_rules
from tester.course.settings.grading_options import graded_here
from tester.engine.graded import GradedTest

THREE = ("test_initial_election", "test_re_election", "test_many_elections")
"""Tests of part 2A, worth 10 points each. The last takes longest, and is the one that catches a double vote."""
ONE, TWO = THREE[:1], THREE[:2]


def choose(monkeypatch: pytest.MonkeyPatch, of_2a: tuple[str, ...]) -> None:
    """Makes courses consist of these tests of part 2A, one of 3A, and all tests of the other parts."""
    names = {"2A": of_2a, "3A": ("test_reliable_put",)}

    def chosen(part: str) -> list[GradedTest]:
        return [test for test in graded_here(part) if test.name in names.get(part, (test.name,))]

    monkeypatch.setattr(course_rules, "graded_here", chosen)


def main(of_2a: tuple[str, ...]) -> str:
    """The source of a program that runs `tester` after `choose`."""
    return f"""
import pytest
from tester.cli import main
from {__name__} import choose

choose(pytest.MonkeyPatch(), {of_2a})
main()
"""
