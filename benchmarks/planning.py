"""What does one seed of each part cost a grading? `python -m benchmarks.planning [--poll-ms N] [PART …]`.

A grading's worker runs each graded test in the sandbox under seed 1, on the reference and on a Raft like many
students': it starts a thread for each call, and its ticker and its applier each poll every 10 ms. The figures are CPU
seconds of all processes. They are `seed_s` and `polling_s` in tester/parts.py.

The last column names the polling Raft's slowest test, with its share of the limit on a run's real time.
"""

import argparse
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

from tester.course.grading.jobs_and_outcomes import Job, Task
from tester.course.grading.worker_pool import LocalPool
from tester.course.settings.grading_options import graded_here
from tester.course.submission.read_submission import digest_of
from tester.engine.pool import Limits, Lost
from tester.engine.result import Result
from tester.engine.status import Status
from tester.instructor.samples.mutants import checkout
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.parts import PARTS, packages_of


def polling_raft(root: Path, seconds: float) -> Mapping[str, str]:
    """Returns the sources of a Raft whose ticker and applier each sleep for `seconds` in a loop."""
    sleep = f"time.sleep({seconds})"
    changes = [
        Replacement("raft/raft.py", "time.sleep(0.01)", sleep),
        Replacement("raft/raft.py", "self.apply_cond.wait()", f"self.mu.release(); {sleep}; self.mu.acquire()"),
    ]
    return ChangedSolution("a Raft that polls", root, "a-thread-a-call", changes).sources()


def results_of(part: str, sources: Mapping[str, str], pool: LocalPool) -> dict[str, Result]:
    """Runs each test of `part` once, and returns the results by test.

    Raises:
        SystemExit: a test did not pass.
    """
    files = {path: text.encode() for path, text in sources.items()}
    tasks = [Task(Job(digest_of(files), part, test.name, 0, 1), files, explain=False) for test in graded_here(part)]
    results = {}
    for job, result in pool.run(tasks):
        if isinstance(result, Lost):
            raise SystemExit(f"{job.test} did not end: {result.reason}")
        if result.status is not Status.PASSED:
            raise SystemExit(f"{job.test} did not pass: {result.verdict or result.fault}")
        results[job.test] = result
    return results


def cpu_seconds(results: Mapping[str, Result]) -> float:
    return sum(result.cpu_s for result in results.values())


def slowest_test(results: Mapping[str, Result]) -> str:
    test = max(results, key=lambda name: results[name].wall_s)
    return f"{test}, {results[test].wall_s / Limits().wall_s:.1%}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", default=list(PARTS))
    parser.add_argument("--poll-ms", type=float, default=10, help="how long the Raft that polls sleeps in its loops")
    given = parser.parse_args()

    root = checkout()
    reference = ChangedSolution("the reference", root, "").sources()
    polling = {**reference, **polling_raft(root, given.poll_ms / 1000)}
    print("part  reference  polling  slowest")
    with TemporaryDirectory() as folder, LocalPool(1, Path(folder, "work")) as pool:
        for part in given.parts:
            plain = results_of(part, reference, pool)
            polled = results_of(part, polling, pool) if "raft" in packages_of(part) else plain
            print(
                f"{part:4}  {cpu_seconds(plain):9.1f}  {cpu_seconds(polled):7.1f}  {slowest_test(polled)}", flush=True
            )


if __name__ == "__main__":
    main()
