"""Finds a student's graded files and runs in the results, for `tester replay --student`."""

from __future__ import annotations

import shutil
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from labrpc.errors import UsageError
from raftlab.handed_in import REPLAYED, RESULTS
from tester.course.commands import on_os_error
from tester.course.grading.grades_database import FILE, copy_grading
from tester.course.grading.jobs_and_outcomes import Outcome
from tester.course.settings.course_file import load_course
from tester.course.submission.given_files import as_run
from tester.course.submission.submission import Refusal, Submission
from tester.course.submission.submission_names import write_files
from tester.engine.graded import graded_test
from tester.engine.status import Status
from tester.instructor.course_folder.course_defaults import course_here
from tester.instructor.roster.matching import near
from tester.instructor.roster.migrate import open_store
from tester.instructor.roster.names_in_part import NamesInPart
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow


class GradedWork(NamedTuple):
    """The work of `author`, unpacked in `folder`, and its graded `runs` of one test, of which there is at least one."""

    author: str
    folder: Path
    runs: list[Outcome]

    def run(self, seed: int | None) -> Outcome | None:
        """Returns the run with `seed`, or None if there is none. Without a seed, prefers the costliest failure."""
        runs = [run for run in self.runs if seed in (None, run.job.seed)]
        return min(runs, key=lambda run: (run.status is not Status.FAILED, run.is_only_risk), default=None)

    def sentence(self, seed: int | None, run: Outcome | None) -> str:
        failures = sum(each.status is Status.FAILED for each in self.runs)
        graded = "1 graded run" if len(self.runs) == 1 else f"{len(self.runs)} graded runs"
        tally = f"the work of {self.author} failed {failures} of {graded} of this test"
        if run is None:
            return f"{tally}; seed {seed} was not among them"
        ending = {Status.FAILED: "failed", Status.PASSED: "passed"}.get(run.status, "had no result")
        return f"{tally}; repeating the run with seed {run.job.seed}, which {ending}"


def results_here() -> Path:
    return load_course(course_here()).instructor.place("results") or Path(RESULTS)


def graded_work(results: Path, name: str, test: str) -> GradedWork:
    """Unpacks the work that has counted for `name` in the graded `test`, into a folder below `results`.

    Raises:
        UsageError: there are no such results, or `name` is unknown or ambiguous, or the work has no run of `test`.
    """
    if not (results / FILE).exists():
        raise UsageError(f"{results} has no results of `tester grade`; name the folder that has them with --results")
    part = graded_test(test).part
    # The copy needs no lock, so a dispute can be settled during a grading. An older format is migrated only there.
    with TemporaryDirectory(prefix="raftlab-replay-") as copy:
        copy_grading(results, Path(copy))
        with open_store(Path(copy)) as store:
            records = SemesterRecords.load(store)
            work = _work_of(records, name, part)
            runs = [run for run in store.outcomes(work.digest) if run.job.test == test]
    author = plain(records.roster.titles()[work.name])
    if not runs:
        raise UsageError(f"{results} has no run of {test} on the work of {author}; grade {part} first")
    folder = results / REPLAYED / f"{work.name}-{part}"
    with on_os_error(f"{folder} cannot be written"):
        shutil.rmtree(folder, ignore_errors=True)
        write_files(folder, as_run(work.files))
    return GradedWork(author, folder, runs)


def _work_of(records: SemesterRecords, name: str, part: str) -> Submission:
    keys = NamesInPart(records, part).meant_by(SheetRow("--student", {"name": name.strip()}))
    if not keys:
        raise UsageError(f"no student or team is called {name}{near(name, records.roster.titles().values())}")
    counted = records.whose_work(part)
    works = [counted[key].work for key in keys if key in counted]
    if not works:
        raise UsageError(f"no work of {name} has been graded for part {part}")
    if len({getattr(work, "digest", "") for work in works}) > 1:
        raise UsageError(f"the members of {name} have handed in different work for part {part}; name one of them")
    if isinstance(works[0], Refusal):
        raise UsageError(f"the work of {name} for part {part} was refused: {plain(works[0].reason)}")
    return works[0]
