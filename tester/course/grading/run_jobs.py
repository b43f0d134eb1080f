"""Runs jobs and stores their outcomes. A doubtful result is not stored: the job is repeated first, alone.

    store.missing --> pool, all workers --> Result --> Outcome --> store
                                  \\-- doubtful --> repeated, one at a time --> Outcome --> store

A result is doubtful if its worker was lost, if the harness failed, or if the machine may have influenced the verdict: a
server's process was killed or hung, or the run exceeded its wall limit. The second result counts.

With one worker, the job is repeated at once, so that a grading that hits its time limit has as many final results as
possible. With several workers, the test's other runs wait for the second result, because it may make them needless (see
`tester.course.grading.needed_runs`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence

from msgspec.structs import asdict, replace

from labrpc.base.verdict import Rule
from tester.course.grading.grades_database import Store
from tester.course.grading.jobs_and_outcomes import Job, Outcome, Task
from tester.course.grading.needed_runs import NeededRuns
from tester.course.grading.worker_pool import Pool
from tester.course.settings.point_rules import TestRule
from tester.course.submission.given_files import as_run
from tester.engine.pool import Lost
from tester.engine.result import Result
from tester.engine.status import Status

BUSY = 0.25
"""A run that times out twice fails only if its servers used the CPU for at least this share of the time.

Otherwise the machine may have been too busy, and the run counts as a harness error.
"""

RUN_COMPLETED = Rule(
    "run-completed",
    "The autograder completes every run. If it cannot complete a run, this does not show that the submitted "
    "code is wrong.",
    kind="progress",
)
NOT_SKIPPED = Rule(
    "not-skipped", "A test earns points only if at least one of its runs passes without being skipped.", kind="progress"
)


def needed_jobs(store: Store, rules: Sequence[TestRule]) -> list[Job]:
    """The jobs of `store.missing()` that may still count under these `rules`."""
    missing = store.missing()
    needed = _needed_runs(store, missing, rules)
    return [job for job in missing if job in needed[job.digest]]


def _needed_runs(store: Store, jobs: Iterable[Job], rules: Sequence[TestRule]) -> dict[str, NeededRuns]:
    return {digest: NeededRuns(rules, store.outcomes(digest)) for digest in {job.digest for job in jobs}}


def do_jobs(
    store: Store,
    jobs: Sequence[Job],
    pool: Pool,
    on_outcome: Callable[[Outcome], None],
    on_doubt: Callable[[Job], None],
    *,
    rules: Sequence[TestRule] = (),
    on_needless: Callable[[Job], None] = lambda job: None,
    is_own_code: bool = False,
    explains: bool = True,
) -> None:
    """Runs `jobs` and stores their outcomes.

    Args:
        jobs: some or all of `store.missing()`.
        on_outcome: called with each outcome after it is stored.
        on_doubt: called with each job that will be repeated.
        rules: the rules that decide when a test has had enough runs. A test without a rule gets all its runs.
        on_needless: called with each job that is skipped because its test has had enough runs.
        is_own_code: whether a test's later runs may leave the sandbox, as long as all its runs have passed.
        explains: whether failing runs get artefacts.
    """
    needed = _needed_runs(store, jobs, rules)
    may_end_early = {rule.test for rule in rules if not rule.all_runs}
    files = {submission.digest: as_run(submission.files) for submission in store.submissions()}
    doubtful: dict[Job, Result | Lost] = {}
    confirmed: set[tuple[str, str]] = set()
    """The (digest, test) pairs for which a repeated run has shown that the submission is at fault."""

    def keep(outcome: Outcome) -> None:
        store.add(outcome)
        needed[outcome.job.digest].add(outcome)
        on_outcome(outcome)

    def task_of(job: Job, *, is_repeated: bool = False) -> Task:
        is_trusted = is_own_code and not is_repeated and job not in doubtful
        return Task(
            job,
            dict(files[job.digest]),
            explain=explains and not store.is_explained(job),
            explain_risk=not store.is_explained(job, is_only_risk=True),
            may_be_unconfined=is_trusted and needed[job.digest].has_only_passed(job.test),
        )

    def is_confirmed(job: Job, result: Result | Lost) -> bool:
        return isinstance(result, Result) and result.depends and (job.digest, job.test) in confirmed

    def keep_second(job: Job, result: Result | Lost) -> None:
        outcome = outcome_of(job, result, attempts=2)
        if isinstance(result, Result) and result.depends and outcome.status is Status.FAILED:
            confirmed.add((job.digest, job.test))
        keep(outcome)

    def in_turn(todo: Iterable[Job], waiting: list[Job]) -> Iterator[Job]:
        repeated: set[Job] = set()
        for job in todo:
            if job not in needed[job.digest]:
                on_needless(job)
            elif job.test in may_end_early and any(
                (job.digest, job.test) == (other.digest, other.test) for other in doubtful
            ):
                waiting.append(job)
            else:
                yield job
                if pool.size == 1:
                    again = doubtful.keys() - repeated
                    repeated |= again
                    yield from sorted(again)

    def repeat_alone(job: Job, first: Result | Lost) -> None:
        if job not in needed[job.digest]:
            on_needless(job)
        elif is_confirmed(job, first):
            keep(outcome_of(job, first))
        else:
            for _, second in pool.run([task_of(job, is_repeated=True)]):
                keep_second(job, second)

    while jobs:
        waiting: list[Job] = []
        for job, result in pool.run(map(task_of, in_turn(jobs, waiting))):
            if job in doubtful:
                del doubtful[job]
                keep_second(job, result)
            elif not is_doubtful(result) or is_confirmed(job, result):
                keep(outcome_of(job, result))
            else:
                doubtful[job] = result
                on_doubt(job)
        for job in sorted(doubtful):
            repeat_alone(job, doubtful.pop(job))
        jobs = waiting


def is_doubtful(result: Result | Lost) -> bool:
    """Whether the job must be repeated before its result counts."""
    return isinstance(result, Lost) or result.status is Status.HARNESS or result.depends


def outcome_of(job: Job, result: Result | Lost, *, attempts: int = 1) -> Outcome:
    """Converts the result of a job's last attempt into its outcome."""
    if isinstance(result, Lost):
        why, _, more = result.reason.partition("\n")
        return _unresolved(job, f"the autograder lost the process that ran this test: {why}", more, attempts)
    if result.status is Status.HARNESS:
        return _unresolved(
            job, f"the autograder's harness failed: {result.fault.strip().splitlines()[-1]}", result.fault, attempts
        )
    status: Status = result.status
    if status is Status.SKIPPED:
        result = replace(result, verdict=NOT_SKIPPED.broken(f"{job.test} skipped itself, and no run of it passed"))
    if result.verdict and result.is_over and (result.busy is None or result.busy < BUSY):
        status = Status.HARNESS
        share = "an unknown share" if result.busy is None else f"only {result.busy:.0%}"
        doubt = f"the servers used the CPU for {share} of that time, so the machine may have been too busy"
        result = replace(result, verdict=replace(result.verdict, text=f"{result.verdict}; {doubt}"))
    return Outcome(job, status, attempts, **asdict(result))


def _unresolved(job: Job, text: str, detail: str, attempts: int) -> Outcome:
    artefacts = {"harness.txt": detail.encode("utf-8", "replace")} if detail else {}
    return Outcome(job, Status.HARNESS, attempts, verdict=RUN_COMPLETED.broken(text), artefacts=artefacts)
