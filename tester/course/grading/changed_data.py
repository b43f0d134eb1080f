"""Lets a command finish if the data of its tests changes, but keeps later commands from reusing its results.

Such a change cannot be an error, because a course's test may write a file, such as a log, beside itself.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from rich.console import Console

from tester.base.text import some
from tester.course.commands import warn
from tester.course.grading.grades_database import Store
from tester.course.grading.passed_runs import PassedRuns
from tester.engine.run_inputs import InputWatch


@contextlib.contextmanager
def watching_data(err: Console, inputs: InputWatch, store: Store, passed: PassedRuns) -> Iterator[None]:
    """Prevents the reuse of results as soon as `inputs` finds changed data. Names the files when the block ends."""

    def prevent_reuse() -> None:
        store.prevent_reuse()
        passed.prevent_reuse()

    inputs.on_changed_data = prevent_reuse
    try:
        yield
    finally:
        if inputs.changed_data:
            warn(
                err,
                f"these data files changed while the tests were running: {some(sorted(inputs.changed_data))}; later "
                "commands will not reuse these results; if a test reads such a file, the points may be wrong, so run "
                "this command again; if a test writes the file, let the test use a temporary folder instead",
            )
