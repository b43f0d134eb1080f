"""Compares the CPU time of grading a correct submission as a new course does with that of 20 seeds at a commit.

    python -m benchmarks.new_course                    2A to 4B against 79f6a2d, about 30 CPU minutes
    python -m benchmarks.new_course --old-runs 2       the earlier tree makes 2 of its 20 runs, which count 10 times
    python -m benchmarks.new_course --old-runs 1 --new-runs 1       both sides are extrapolated, test by test

Both trees grade the earlier tree's reference in the sandbox, each with all of its own tests. They take each part at the
same time, so that a machine whose speed varies slows both alike. The time is that of the runs, as the grader counts it.
"""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import sqlite3
import subprocess
import sys
from argparse import ArgumentParser, RawDescriptionHelpFormatter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.against_commit import ROOT, unpack
from tester.course.grade.run_counts import DEFAULT_RUNS, FOR_NEW_COURSES, run_count
from tester.parts import ELECTIVE, PACKAGES, PARTS


def graded_seconds(tree: Path, submission: Path, part: str, runs: int | str) -> dict[str, float]:
    """Test -> the mean CPU time of its runs, graded by the lab in `tree`. The submission must earn all points."""
    with TemporaryDirectory(prefix="raftlab-course-") as folder:
        course, out = Path(folder, "course.toml"), Path(folder, "grades")
        course.write_text(f"runs = {json.dumps(runs)}\n", encoding="utf-8")
        command = [
            sys.executable, "-m", "tester", "grade", str(submission), f"--parts={part}", f"--course={course}",
            "--hidden-seed=the same for both", "-n1", f"--out={out}",
        ]  # fmt: skip
        environment = {**os.environ, "PYTHONPATH": str(tree)}
        done = subprocess.run(command, cwd=tree, env=environment, capture_output=True, text=True, check=False)
        if done.returncode:
            raise SystemExit(f"the grading of {part} in {tree} failed:\n{done.stderr}")
        results = json.loads((out / "class.json").read_bytes())
        (graded,) = results["submissions"].values()
        if not all(test["score"] for test in graded["tests"]):  # a failure ends a test's runs, and so saves time
            raise SystemExit(f"the submission fails a test of {part} in {tree}:\n{done.stdout}")
        with contextlib.closing(sqlite3.connect(out / "grades.sqlite")) as stored:
            return dict(stored.execute("SELECT test, avg(cpu_s) FROM outcomes GROUP BY test"))


def _total(seconds: dict[str, float], part: str, runs: int | str) -> float:
    return sum(mean * run_count(runs, part, test, "all") for test, mean in seconds.items())


def _print_row(name: str, old: float, new: float) -> None:
    print(f"{name:4} {old:8.0f} s {new:8.0f} s  {new / old:5.3f}", flush=True)


def main() -> None:
    parser = ArgumentParser(description=__doc__, formatter_class=RawDescriptionHelpFormatter)
    parser.add_argument("--commit", default="79f6a2d", help="the commit to compare with")
    parser.add_argument("--parts", default=",".join(part for part in PARTS if part not in ELECTIVE))
    parser.add_argument("--old-runs", type=int, metavar="N", help="extrapolate the commit's time from N runs")
    parser.add_argument("--new-runs", type=int, metavar="N", help="extrapolate this tree's time from N runs")
    options = parser.parse_args()
    with TemporaryDirectory(prefix="raftlab-pair-") as folder, ThreadPoolExecutor(2) as pool:
        earlier, submission = unpack(options.commit, Path(folder)), Path(folder, "correct")
        for package in PACKAGES:
            if (earlier / package).is_dir():
                shutil.copytree(earlier / package, submission / package)
        print(f"part {options.commit:>10} {FOR_NEW_COURSES:>10}  ratio")
        times = []
        for part in options.parts.split(","):
            old = pool.submit(graded_seconds, earlier, submission, part, options.old_runs or DEFAULT_RUNS)
            new = pool.submit(graded_seconds, ROOT, submission, part, options.new_runs or FOR_NEW_COURSES)
            times.append((_total(old.result(), part, DEFAULT_RUNS), _total(new.result(), part, FOR_NEW_COURSES)))
            _print_row(part, *times[-1])
    _print_row("all", sum(old for old, _ in times), sum(new for _, new in times))
    for side, runs in ((options.commit, options.old_runs), (FOR_NEW_COURSES, options.new_runs)):
        if runs:
            print(f"the times of {side} are extrapolated from --runs {runs}")


if __name__ == "__main__":
    main()
