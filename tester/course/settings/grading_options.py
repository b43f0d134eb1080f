"""The options under which submissions are graded.

A grading uses the virtual clock and runs each server and each clerk in its own process, sandboxed where possible. The
same seed gives the same run everywhere, so students can repeat a graded run with `tester replay`.
"""

from __future__ import annotations

import platform
from pathlib import Path

from labrpc.base.systems import CAN_FORK
from labrpc.hosts.fork_server import shared_fork_server
from tester.base.course_parts import active_course
from tester.clusters.run import Options
from tester.engine import code_fingerprint as fingerprint
from tester.engine.graded import GradedTest, graded_tests

ENTRIES = ("tester.course.grading.worker", "tester.course.grading.run_jobs")
"""The entry modules of a graded run: `worker` makes the run, and `run_jobs` turns its result into an outcome."""


def sandbox() -> str:
    """Describes this machine's sandbox: with namespaces, or without them and why. See docs/sandbox.md."""
    reason = shared_fork_server(sandboxed=True).no_namespaces
    if not reason:
        return "with namespaces"
    return (
        f"without namespaces ({reason}); this is enough for grading, because submissions still cannot read your files "
        "or use the network (see docs/sandbox.md)"
    )


def options(solution: Path) -> Options:
    """Returns the options for grading the code in `solution`, sandboxed as far as this machine allows.

    Raises:
        UsageError: this machine does not support them.
    """
    return Options(
        servers="processes" if CAN_FORK else "threads", solution=solution, sandbox=CAN_FORK, races=active_course().races
    )


def graded_here(part: str) -> list[GradedTest]:
    """Returns the graded tests of `part`, except those that cannot run under the options of a grading.

    For example, a test that measures memory is left out, because it skips itself on the virtual clock.

    Raises:
        UsageError: see `graded_tests`.
    """
    world = Options(servers="processes" if CAN_FORK else "threads")
    return [test for test in graded_tests(part) if test.runs_in(world)]


def suite_digest(*, with_data: bool = True) -> str:
    """Hashes the graded tests and all code that can affect their results. The hash is the same on every Python."""
    digest = fingerprint.with_tests(*ENTRIES, with_data=with_data)
    return f"{digest}+races" if active_course().races == "fail" else digest


def suite_here(why_not: str) -> str:
    """Returns `suite_digest`, with what else may decide a run on this machine: Python's version, and the sandbox.

    `why_not` is the result of `why_not_sandboxed`.
    """
    suite = f"{suite_digest()} {platform.python_implementation()} {platform.python_version()}"
    return f"{suite} unsandboxed" if why_not else suite
