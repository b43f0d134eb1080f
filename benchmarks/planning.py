"""What does one seed of each part cost a grading? `python -m benchmarks.planning [PART …]`.

A grading's worker runs each graded test in the sandbox under seed 1, on the reference and on a Raft like many
students': it starts a thread for each call, and its ticker and its applier each poll every 10 ms. The figures are CPU
seconds of all processes. They are `seed_s` and `polling_s` in tester/parts.py.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

from tester.course.grading.jobs_and_outcomes import Job, Task
from tester.course.grading.worker_pool import LocalPool
from tester.course.settings.grading_options import graded_here
from tester.course.submission.read_submission import digest_of
from tester.engine.pool import Lost
from tester.engine.status import Status
from tester.instructor.samples.mutants import checkout
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.parts import PARTS, packages_of

POLLS = Replacement("raft/raft.py", "self.apply_cond.wait()", "self.mu.release(); time.sleep(0.01); self.mu.acquire()")


def seconds(part: str, sources: Mapping[str, str], pool: LocalPool) -> float:
    """Returns the CPU seconds of one run of each test of `part`.

    Raises:
        SystemExit: a test did not pass.
    """
    files = {path: text.encode() for path, text in sources.items()}
    tasks = [Task(Job(digest_of(files), part, test.name, 0, 1), files, explain=False) for test in graded_here(part)]
    total = 0.0
    for job, result in pool.run(tasks):
        if isinstance(result, Lost):
            raise SystemExit(f"{job.test} did not end: {result.reason}")
        if result.status is not Status.PASSED:
            raise SystemExit(f"{job.test} did not pass: {result.verdict or result.fault}")
        total += result.cpu_s
    return total


def main() -> None:
    root = checkout()
    reference = ChangedSolution("the reference", root, "").sources()
    polling = reference | ChangedSolution("a Raft that polls", root, "a-thread-a-call", [POLLS]).sources()
    print("part  reference  polling")
    with TemporaryDirectory() as folder, LocalPool(1, Path(folder, "work")) as pool:
        for part in sys.argv[1:] or PARTS:
            reference_s = seconds(part, reference, pool)
            polling_s = seconds(part, polling, pool) if "raft" in packages_of(part) else reference_s
            print(f"{part:4}  {reference_s:9.1f}  {polling_s:7.1f}", flush=True)


if __name__ == "__main__":
    main()
