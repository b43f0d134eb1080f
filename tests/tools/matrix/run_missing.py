"""Makes the planned runs that have no cached result yet. It uses the same process pool as `tester grade`.

PlannedRuns --one solution at a time--> LocalPool --one run at a time--> worker.py
                                                                             |
                               the cache in kept_results.py <--StoredRun-----+
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from msgspec.structs import asdict
from rich.console import Console

from labrpc.errors import HarnessError, UsageError
from tester.course.commands import say, say_stopped
from tester.course.grading.jobs_and_outcomes import Job, Task
from tester.course.grading.worker_pool import LocalPool, Worker
from tester.engine import code_fingerprint as fingerprint
from tester.engine.pool import Limits, Lost
from tester.engine.progress_line import ProgressLine
from tester.instructor.samples.planted_changes import Planted
from tests.tools.matrix.kept_results import Known, Results, StoredRun
from tests.tools.matrix.planned_runs import WORKER, PlannedRuns, key_of, keys_of_tests

CONTINUES = "stopped; the results are saved, and the same command, without --fresh, continues from there"

LIMITS = Limits(wall_s=3600.0, silence_s=600.0, memory=4 << 30)
"""Generous limits, meant only to catch a hung worker.

A slow run is stopped by its own CPU limit instead, because CPU time does not depend on the machine's load.
"""


def run_missing(
    err: Console,
    root: Path,
    results: Results,
    plans: Sequence[PlannedRuns[Any]],
    workers: int,
    *,
    describe: Callable[[PlannedRuns[Any], Known], str],
) -> bool:
    """Makes the missing runs of `plans`, and adds them to `results`. Returns False if Ctrl-C stopped it.

    Args:
        root: the project's checkout.
        describe: a function that summarises a plan's results. The summary is printed when the plan is finished, unless
            `err` is a terminal.

    Raises:
        UsageError: a solution cannot be imported, or the code changed while the runs were made.
        HarnessError: a worker was lost, or a run ended in an error that is not a verdict.
    """
    began, cpu_began = time.monotonic(), _children_cpu()
    planned = sum(len(group) for plan in plans for group in plan.missing(results.done(plan.subject)))
    may_end_early = not all(plan.full for plan in plans)
    made = dict.fromkeys(map(id, plans), 0)
    finished = 0

    def make_runs(worker: Worker, plan: PlannedRuns[Any]) -> None:
        for trial in _new_trials(worker, root, results, plan):
            results.add(plan.subject, trial)
            made[id(plan)] += 1
            runs, current = sum(made.values()), f"now testing {plan.planted.name}"
            if may_end_early:  # most mutants are caught within a few runs, so the planned number would mislead
                text = f"{finished} of {len(plans)} solutions finished, run {runs}, {current}"
                progress.update(text, finished, len(plans), may_end_early=True)
            else:
                progress.update(f"{runs} of {planned} runs, {current}", runs, planned)

    try:
        with (
            TemporaryDirectory(prefix="raftlab-matrix-") as folder,
            ProgressLine(err, "starting the runs") as progress,
            LocalPool(workers, Path(folder) / "work", limits=LIMITS, program=WORKER) as pool,
        ):
            for plan, _ in pool.each(plans, make_runs):
                finished += 1
                if not err.is_terminal:
                    summary = describe(plan, results.known(plan.subject))
                    say(err, f"[{finished}/{len(plans)}] {plan.planted.name}: {summary}")
    except KeyboardInterrupt:
        say_stopped(err, CONTINUES)
        return False
    seconds, cpu = time.monotonic() - began, _children_cpu() - cpu_began
    say(err, f"{seconds:.0f} s, of which the runs took {cpu:.0f} s of CPU time")
    return True


def _children_cpu() -> float:
    times = os.times()
    return times.children_user + times.children_system


def _new_trials(worker: Worker, root: Path, results: Results, plan: PlannedRuns[Any]) -> Iterator[StoredRun]:
    """Makes the missing runs of `plan` on `worker`, one after the other, and yields their results."""
    for number, (part, test, seed) in enumerate(plan.to_make(lambda: results.done(plan.subject))):
        if number == 0:
            files, digest = files_of(plan.planted, root), plan.planted.fingerprint(root)
        answer = worker.do(Task(Job(digest, part, test, 0, seed), files, explain=False, schedule=plan.schedule))
        if isinstance(answer, Lost):
            raise HarnessError(f"the worker that ran {plan.planted.name} was lost: {answer.reason}")
        if number == 0:
            _check_code(plan, root, results)
        if answer.fault:
            raise HarnessError(f"{plan.planted.name}, {test} with seed {seed}: {answer.fault}")
        if answer.verdict and answer.verdict.facts.get("is_import_error"):  # any test would seem to catch it
            raise UsageError(f"{plan.planted.name} cannot be imported, so no test can judge it: {answer.verdict}")
        yield StoredRun(test, seed, **asdict(answer))


def files_of(planted: Planted, root: Path) -> dict[str, bytes]:
    """Returns the Python files of a solution by their paths, as a worker needs them."""
    with TemporaryDirectory() as folder:
        solution = planted.plant(root, Path(folder))
        return {path.relative_to(solution).as_posix(): path.read_bytes() for path in solution.rglob("*.py")}


def _check_code(plan: PlannedRuns[Any], root: Path, results: Results) -> None:
    """Raises `UsageError` if the code has changed since the cache keys were computed.

    Call it after the worker has loaded the code.
    """
    fingerprint.forget()
    if key_of(plan.planted, root) != results.keys[plan.subject] or keys_of_tests() != results.tests:
        raise UsageError("the code has changed since this command began; run it again to test the new code")
