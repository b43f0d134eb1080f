"""Runs a course's own tests once on its solution, so that the instructor meets a broken test before students do.

The tests and the solution are the instructor's own code, so they run in this process, without the sandbox.
"""

from __future__ import annotations

import contextlib
import io
import traceback
from collections.abc import Collection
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
from tester.course.settings.course_file import Course
from tester.engine import interrupts
from tester.engine.attempt import Attempt, execute
from tester.engine.graded import GradedTest, tests_in
from tester.engine.run_spec import RunSpec
from tester.engine.status import Status
from tester.instructor.release.solution_lines import stop_if_wrong
from tester.parts import is_among, packages_of

_SEED = 1
_WALL_S = 60.0
_LONGEST_ERROR = 300


def try_own_tests(console: Console, course: Course, parts: Collection[str] = ()) -> None:
    """Runs each graded test that the active `course` has for `parts`, by default for all parts.

    Raises:
        UsageError: a test crashes or fails, and is not listed under `expected_failures`.
    """
    if course.path is None:
        return
    folder = course.folder.resolve()
    files = [file for path, file in course_files(LABS).items() if is_among(path, parts)]
    tests = [test for file in files for test in tests_in(file) if test.part and not test.skip]
    passed = 0
    error_by_test = {}
    for test in tests:
        if package := _missing_package(folder, test.part):
            warn(console, f"your test {test.name} was not run, because there is no solution in {folder / package}")
            continue
        with _run_once(test, _solution_of(folder, test.part)) as made:
            if made.status is Status.PASSED:
                passed += 1
            elif made.error is None:
                warn(console, f"your test {test.name} skipped itself on the solution: {made.skipped}")
            else:
                error_by_test[test.name] = _what_happened(test, made, made.error)
    expected = course.instructor.value("expected_failures") or ()
    names = ", ".join(f'"{name}"' for name in sorted({*expected, *error_by_test}))
    stop_if_wrong(
        [error for name, error in error_by_test.items() if name not in expected],
        "nothing was handed out, because these tests do not pass on the solution; correct them, or, if they test "
        f"something that the solution lacks, write `expected_failures = [{names}]` under [instructor] in {course.path}",
    )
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


def _what_happened(test: GradedTest, made: Attempt, error: BaseException) -> str:
    if made.status is Status.FAILED:
        outcome, reason = "failed", Verdict.of(error).text
    else:
        outcome, reason = "crashed", f"{type(error).__name__}: {error}"
    frames = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.filename == str(test.path)]
    place = relative(test.path) + (f":{frames[-1].lineno}" if frames else "")
    command = RunSpec(test.node_id, _SEED, made.run.options).command()
    return (
        f"{test.name} {outcome} ({place}): "
        f"{shortened(' '.join(reason.split()), _LONGEST_ERROR)}\n    to repeat the run: {command}"
    )
