"""What does one seed of each part cost a grading? `python -m benchmarks.planning [PART …]`.

It runs each graded test in the sandbox under seed 1, on the reference and on a Raft like many students': it starts a
thread for each call, and its ticker and its applier each poll every 10 ms. The figures are CPU seconds of all
processes. They are `seed_s` and `polling_s` in tester/parts.py.
"""

from __future__ import annotations

import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tester.course.grading.jobs_and_outcomes import Job
from tester.course.grading.worker import answer_of
from tester.course.settings.grading_options import graded_here
from tester.engine.status import Status
from tester.instructor.samples.mutants import checkout
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.parts import PARTS, packages_of

POLLS = Replacement("raft/raft.py", "self.apply_cond.wait()", "self.mu.release(); time.sleep(0.01); self.mu.acquire()")


def seconds(part: str, solution: Path) -> float:
    """Returns the CPU seconds of one run of each test of `part`.

    Raises:
        SystemExit: a test did not pass.
    """
    total = 0.0
    for test in graded_here(part):
        result = answer_of(Job("", part, test.name, 0, 1), solution, explain=False, wall_limit_s=600)
        if result.status is not Status.PASSED:
            raise SystemExit(f"{test.name} did not pass: {result.verdict or result.fault}")
        total += result.cpu_s
    return total


def main() -> None:
    root = checkout()
    with TemporaryDirectory() as folder:
        reference = ChangedSolution("the reference", root, "").write(Path(folder, "reference"))
        polling = ChangedSolution("the reference", root, "").write(Path(folder, "polling"))
        ChangedSolution("a Raft that polls", root, "a-thread-a-call", [POLLS]).write(polling)
        print("part  reference  polling")
        for part in sys.argv[1:] or PARTS:
            plain = seconds(part, reference)
            print(
                f"{part:4}  {plain:9.1f}  {seconds(part, polling) if 'raft' in packages_of(part) else plain:7.1f}",
                flush=True,
            )


if __name__ == "__main__":
    main()
