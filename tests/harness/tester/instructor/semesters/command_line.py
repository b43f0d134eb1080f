"""Runs the real `tester` commands in this process, in milliseconds.

Four things have stand-ins: the list of tests, the pool that makes the runs, the child processes that read a submission,
and the pages for people, with the workbook and the search for similar code.
"""

from __future__ import annotations

import contextlib
import functools
import hashlib
import io
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace

import pytest
import typer.main

from labrpc.base.verdict import ASSERTION
from labrpc.errors import UsageError
from tester import cli
from tester.course.grading.jobs_and_outcomes import Job, Task
from tester.course.settings import course_rules, grading_options
from tester.course.submission import limited_process
from tester.engine import graded
from tester.engine.graded import GradedTest
from tester.engine.result import Result
from tester.instructor.course_folder import git_ignore
from tester.instructor.grade import command as grade
from tester.instructor.results import write_results
from tester.instructor.roster import changed_tests
from tester.instructor.roster.downloads import saved_time
from tester.instructor.similar.similar_code import FlaggedPairs
from tests.harness.tester.instructor.semesters.file_formats import WORK_FILE, points_in
from tests.harness.tester.instructor.semesters.plain_course import PARTS

_TEST_POINTS = (10, 30, 60)
_PASSED_TESTS = {100: {10, 30, 60}, 90: {30, 60}, 70: {10, 60}, 60: {60}, 40: {10, 30}}
POSSIBLE_POINTS = tuple(_PASSED_TESTS)
_WITHHELD = re.compile(r"^withheld: (?P<names>.*?) \((?P<part>\w+)\): (?P<reason>.*)$", re.MULTILINE)


@dataclass(frozen=True)
class Withheld:
    """A line about withheld grades. `reason` has the evidence, followed by the remedy."""

    names: str
    part: str
    reason: str


@dataclass(frozen=True)
class Answer:
    exit_code: int
    stderr: str

    @property
    def withheld(self) -> list[Withheld]:
        return [Withheld(**line.groupdict()) for line in _WITHHELD.finditer(self.stderr)]

    def withheld_in(self, part: str) -> list[Withheld]:
        return [line for line in self.withheld if line.part == part]

    @property
    def refusal(self) -> str:
        """The reason why the command has stopped, or ""."""
        return self.stderr.splitlines()[-1] if self.exit_code == 2 else ""


def tester(folder: Path, *arguments: str) -> Answer:
    """Runs a command in `folder`. It works only within `stand_ins`."""
    stderr = io.StringIO()
    with contextlib.chdir(folder), contextlib.redirect_stdout(io.StringIO()), contextlib.redirect_stderr(stderr):
        try:
            exit_code = _commands()(arguments, standalone_mode=False)
        except UsageError as error:
            return Answer(2, f"{stderr.getvalue()}tester: {error}")
    return Answer(exit_code, stderr.getvalue())


@functools.cache
def _commands() -> typer.core.TyperGroup:
    return typer.main.get_command(cli.app)


@contextlib.contextmanager
def stand_ins() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        _replace_tests(patch)
        patch.setattr(grade, "LocalPool", _Pool)
        patch.setattr(
            grade, "InputWatch", lambda: SimpleNamespace(changed_data=[])
        )  # it hashes the whole lab, for the pool
        patch.setattr(limited_process, "CAN_FORK", False)
        for page in ("class_page", "student_page", "class_workbook"):
            patch.setattr(write_results, page, lambda *_, **__: b"")
        for module in (grade, write_results):
            patch.setattr(module, "flagged_pairs", lambda *_: FlaggedPairs({}))
        patch.setattr(git_ignore, "_git", lambda *_: [])  # as outside a repository, but without a process
        patch.setattr(saved_time, "_change_of", _logical_change_of)
        patch.setattr(hashlib, "scrypt", functools.cache(hashlib.scrypt))  # a secret's fingerprint is slow on purpose
        yield


def _replace_tests(patch: pytest.MonkeyPatch) -> None:
    tests = [
        GradedTest(f"test_{part}_{points}", "", points, lambda: None, (), part=part)
        for part in PARTS
        for points in _TEST_POINTS
    ]
    patch.setattr(graded, "files_of_tests", lambda: [Path(__file__)])
    patch.setattr(graded, "tests_in", lambda _: tests)
    patch.setattr(course_rules, "withheld_tests", dict)
    patch.setattr(changed_tests, "_version", lambda _: [])
    patch.setattr(grading_options, "suite_digest", lambda **_: "the same tests")


def _logical_change_of(path: Path) -> saved_time.Saved:
    """Uses the time of modification for the time of the last change too, because no program can set the latter."""
    modified_at = path.lstat().st_mtime
    return saved_time.Saved(modified_at, modified_at)


class _Pool:
    """Gives each submission the points that its source names."""

    size = 1

    def __init__(self, *_: object, **__: object) -> None:
        pass

    def run(self, tasks: Iterable[Task]) -> Iterator[tuple[Job, Result]]:
        for task in tasks:
            worth = int(task.job.test.rpartition("_")[2])
            is_passed = worth in _PASSED_TESTS[points_in(task.files[WORK_FILE])]
            yield task.job, Result() if is_passed else Result(verdict=ASSERTION.broken("the answer is wrong"))

    def close(self) -> None:
        pass
