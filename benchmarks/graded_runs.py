"""Compares the CPU time of graded runs in the sandbox with that of a commit.

    python -m benchmarks.graded_runs [SOLUTION…] [--commit COMMIT] [--seed SEED] [--every N]

Each tree has a grading worker. The two share one CPU and begin each test together, so a machine whose speed varies
slows both alike. They run the tests of 2A to 4B that both have, each tree in its own version, on the same solution. The
time is that of the worker, its fork server and all their children, in user and system mode. Every run must pass.

A test that has changed since the commit does other work. So the last row sums only the runs whose journals are equal.
"""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import sys
from argparse import ArgumentParser
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

import psutil

from benchmarks.against_commit import ROOT, unpack

PARTS = ("2A", "2B", "2C", "2D", "3A", "3B", "4A", "4B")

_WORKER = f"""
import json, pathlib, sys
from tester.grade.grading_options import graded_here
from tester.grade.worker import Job, answer_of
from tester.sandboxed import require_protections

require_protections()
print(json.dumps({{part: [test.name for test in graded_here(part)] for part in {PARTS}}}), flush=True)
for part, test, seed, solution in map(json.loads, sys.stdin):
    result = answer_of(Job("", part, test, 0, seed), pathlib.Path(solution), explain=False, wall_limit_s=600)
    print(json.dumps([str(result.fault or result.verdict or ""), result.journal_hash]), flush=True)
"""
"""It imports modules by the names that both trees know."""


class Worker:
    """The grading worker of one tree."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self._process = process
        self.tests: dict[str, list[str]] = self.answer()

    def ask(self, *job: object) -> None:
        print(json.dumps(job), file=self._process.stdin, flush=True)

    def answer(self) -> Any:
        assert self._process.stdout is not None
        return json.loads(self._process.stdout.readline() or sys.exit("a worker has died; see its output above"))

    def cpu_seconds(self) -> float:
        """With that of its descendants. A child that is reaped during a reading may be missed, so it reads twice."""
        return max(sum(self._cpu_times()) for _ in range(2))

    def _cpu_times(self) -> Iterator[float]:
        root = psutil.Process(self._process.pid)
        for process in (root, *root.children(recursive=True)):
            with contextlib.suppress(psutil.NoSuchProcess):
                yield sum(process.cpu_times()[:4])


@contextlib.contextmanager
def worker_of(tree: Path) -> Iterator[Worker]:
    command, environment = [sys.executable, "-c", _WORKER], {**os.environ, "PYTHONPATH": str(tree)}
    pipe = subprocess.PIPE
    with subprocess.Popen(command, cwd=tree, env=environment, stdin=pipe, stdout=pipe, text=True) as process:
        yield Worker(process)


class Pair(NamedTuple):
    """One test's CPU seconds in the earlier tree and in this one."""

    old: float
    new: float
    has_equal_journals: bool


def pair(old: Worker, new: Worker, part: str, test: str, seed: int, solution: Path) -> Pair:
    before = old.cpu_seconds(), new.cpu_seconds()
    for worker in (old, new):
        worker.ask(part, test, seed, str(solution.resolve()))
    failures, hashes = zip(old.answer(), new.answer(), strict=True)
    if any(failures):
        raise SystemExit(f"{test} did not pass in both trees: {failures}")
    return Pair(old.cpu_seconds() - before[0], new.cpu_seconds() - before[1], hashes[0] == hashes[1])


def compare(old: Worker, new: Worker, solution: Path, *, seed: int, every: int) -> None:
    """Prints a row for each part, and their sum."""
    tests = [(part, name) for part in PARTS for name in old.tests[part] if name in new.tests[part]][::every]
    pair(old, new, *tests[0], seed, solution)  # compiles the solution, which a grading does once for all seeds
    pairs = []
    for part in dict(tests):
        of_part = [pair(old, new, *test, seed, solution) for test in tests if test[0] == part]
        _print_row(f"of {part}", of_part)
        pairs += of_part
    _print_row("in all", pairs)
    _print_row("with equal journals", [each for each in pairs if each.has_equal_journals])


def _print_row(title: str, pairs: list[Pair]) -> None:
    if pairs:
        old, new = sum(each.old for each in pairs), sum(each.new for each in pairs)
        print(f"{old:8.2f} s {new:8.2f} s  {new / old:5.2f}  {len(pairs)} {title}", flush=True)


def main() -> None:
    parser = ArgumentParser(description=__doc__, prog="python -m benchmarks.graded_runs")
    parser.add_argument("solutions", nargs="*", type=Path, help="their folders; by default the commit's reference")
    parser.add_argument("--commit", default="HEAD", help="the commit to compare with; by default HEAD")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--every", type=int, default=1, metavar="N", help="run only every N-th test")
    options = parser.parse_args()
    if options.every < 1:
        parser.error(f"--every {options.every} must be 1 or more")
    if sys.platform != "linux":
        print("graded runs are not measured: the sandbox needs Linux")
        return
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    with TemporaryDirectory(prefix="raftlab-pair-") as temporary:
        earlier = unpack(options.commit, Path(temporary))
        with worker_of(earlier) as old, worker_of(ROOT) as new:
            for solution in options.solutions or [None]:
                print(f"{options.commit:>10} {'this tree':>10}  ratio  graded runs of {solution or 'the reference'}")
                compare(old, new, solution or earlier, seed=options.seed, every=options.every)


if __name__ == "__main__":
    main()
