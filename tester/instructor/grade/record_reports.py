"""Adds the students' code to their reports, by repeating failing runs with recording.

Each recording is a job of its own, which begins after the points are stored and written, and replaces only the run's
artefacts. So whatever the code under test does in it, the points stay, and the student keeps the plain report.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from rich.console import Console

from tester.course.grading.grades_database import Store
from tester.course.grading.jobs_and_outcomes import Outcome, Task
from tester.course.grading.scores import SubmissionScore
from tester.course.grading.worker_pool import Pool
from tester.course.submission.given_files import as_run
from tester.engine.pool import Lost
from tester.engine.progress_line import ProgressLine
from tester.engine.result import Result
from tester.instructor.results.recorded_runs import runs_to_record
from tester.report.compose.second_run import without_code


def unrecorded_runs(store: Store, scores: Iterable[SubmissionScore]) -> list[Outcome]:
    """Returns the runs that are still to be recorded. A run that several students share is listed once."""
    runs = (run for score in scores for run in runs_to_record(score, store.has_report))
    return list({run.job: run for run in runs if store.awaits_recording(run.job)}.values())


def record(err: Console, store: Store, runs: Sequence[Outcome], pool: Pool) -> None:
    """Repeats `runs` on `pool`, and stores each new report as soon as it arrives."""
    graded_by_job = {run.job: run for run in runs}
    tasks = (Task(job, dict(as_run(store.files_of(job.digest))), records=True) for job in graded_by_job)
    with ProgressLine(err, f"0 of {len(runs)} recordings") as line:
        for count, (job, result) in enumerate(pool.run(tasks), 1):
            _store(store, graded_by_job[job], result)
            line.update(f"{count} of {len(runs)} recordings", count, len(runs))


def _store(store: Store, graded: Outcome, result: Result | Lost) -> None:
    if isinstance(result, Lost) or result.fault:
        reason = "could not be completed"
    elif result.journal_hash != graded.journal_hash or result.verdict is None:
        reason = "differed from the first one"
    else:  # if this report has no code, it says why
        store.add_recording(graded.job, result.artefacts, is_recorded=result.is_recorded)
        return
    [sentence] = without_code(reason).lines()
    report = store.artefacts(graded.job)["report.txt"] + f"{sentence}\n".encode()
    store.add_recording(graded.job, {"report.txt": report}, is_recorded=False)
