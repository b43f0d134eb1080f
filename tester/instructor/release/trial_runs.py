"""Runs a course's own tests once on its solution, so that the instructor meets a broken test before students do.

The tests and the solution are the instructor's own code, so they run in this process, without the sandbox.
"""

from __future__ import annotations

import contextlib
import io
import traceback
from pathlib import Path

from rich.console import Console

from labrpc.base.verdict import Verdict
from raftlab.labs import is_lab
from tester.base.course_parts import active_course, course_files
from tester.base.material import LABS, reference_root
from tester.base.shell_words import relative
from tester.base.text import shortened
from tester.clusters.run import Options
from tester.course.commands import say, warn
from tester.course.rules.course_file import Course
from tester.engine import interrupts
from tester.engine.attempt import Attempt, execute
from tester.engine.graded import GradedTest, tests_in
from tester.engine.run_spec import RunSpec
from tester.engine.status import Status
from tester.parts import packages_of

__all__ = ["try_own_tests"]

_SEED = 1
_WALL_S = 60.0
_LONGEST_ERROR = 300


def try_own_tests(console: Console, course: Course) -> None:
    """Warns of each graded test of the active `course` that crashes or fails.

    It refuses nothing, because a course may test something that its solution lacks.
    """
    if course.path is None:
        return
    folder = course.folder.resolve()
    tests = [test for file in course_files(LABS).values() for test in tests_in(file) if test.part and not test.skip]
    passed = 0
    for test in tests:
        if package := _missing_package(folder, test.part):
            warn(console, f"your test {test.name} was not run, because there is no solution in {folder / package}")
            continue
        with _run_once(test, _solution_of(folder, test.part)) as made:
            if made.status is Status.PASSED:
                passed += 1
            else:
                warn(console, _what_happened(test, made))
    if tests:
        say(console, f"your own tests that passed one run on the solution: {passed} of {len(tests)}")


def _has_package(folder: Path, package: str) -> bool:
    return (folder / package / "__init__.py").is_file()


def _missing_package(folder: Path, part: str) -> str:
    """Returns a package of `part` that neither the course's `folder` nor raftlab has, or ""."""
    for package in packages_of(part):
        if not _has_package(folder, package) and not _has_package(reference_root(), package):
            return package
    return ""


def _solution_of(folder: Path, part: str) -> Path | None:
    """Returns the course's `folder` if it solves `part` by itself, and otherwise None for the reference solution."""
    is_complete = all(_has_package(folder, package) for package in packages_of(part))
    return folder if is_complete and not is_lab(folder) else None  # a lab has only the starter code


def _run_once(test: GradedTest, solution: Path | None) -> Attempt:
    spec = RunSpec(test.node_id, _SEED, Options(solution=solution, races=active_course().races))
    with contextlib.redirect_stdout(io.StringIO()):  # the command may be writing an archive to its standard output
        return execute(spec, test, during=lambda _: interrupts.limits(wall_s=_WALL_S))


def _what_happened(test: GradedTest, made: Attempt) -> str:
    error = made.error
    if error is None:
        return f"your test {test.name} skipped itself on the solution: {made.skipped}"
    if made.status is Status.FAILED:
        outcome, reason = "failed", Verdict.of(error).text
    else:
        outcome, reason = "crashed", f"{type(error).__name__}: {error}"
    frames = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.filename == str(test.path)]
    place = relative(test.path) + (f":{frames[-1].lineno}" if frames else "")
    command = RunSpec(test.node_id, _SEED, made.run.options).command()
    return (
        f"your test {test.name} {outcome} on the solution ({place}): "
        f"{shortened(' '.join(reason.split()), _LONGEST_ERROR)}\n  to repeat the run: {command}"
    )
