"""Compares the CPU time of graded tests in this tree with that at a commit, to show what a change costs.

    python -m benchmarks.against_commit                                 all tests on the reference, against HEAD
    python -m benchmarks.against_commit --commit COMMIT --solution DIR -m "2B or 2C" --servers processes

Other options go to pytest. Both trees run at the same time on one CPU, so that a machine whose speed varies slows both
alike. Each runs its own version of the tests, and none may fail. A test whose journal has changed does other work, so
the last row sums only the tests with equal journals.
"""

from __future__ import annotations

import compileall
import json
import os
import shutil
import subprocess
import sys
from argparse import ArgumentParser, RawDescriptionHelpFormatter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

ROOT = Path(__file__).parent.parent


class Timed(NamedTuple):
    """The result of one test in one tree."""

    cpu_s: float
    journal_hash: str


def unpack(commit: str, folder: Path) -> Path:
    """Writes the tree of `commit` into `folder`/old, and returns that."""
    if subprocess.run(["git", "archive", "-o", str(folder / "old.zip"), commit], cwd=ROOT, check=False).returncode:
        raise SystemExit(f"cannot read the commit {commit}")
    shutil.unpack_archive(folder / "old.zip", folder / "old")
    for package in ("kvraft", "labrpc", "raft", "tester"):  # or one tree would start much later than the other
        for tree in (folder / "old", ROOT):
            compileall.compile_dir(tree / package, quiet=1)
    return folder / "old"


def timed_tests(tree: Path, arguments: list[str]) -> dict[str, Timed]:
    """Runs the graded tests of `tree` with these arguments of pytest, and returns their results by name."""
    with TemporaryDirectory(prefix="raftlab-times-") as folder:
        file = Path(folder, "times.json")
        command = [sys.executable, "-P", str(ROOT / "benchmarks" / "timed_tests.py"), str(file), "tests/labs"]
        command += ["-qx", "-n0", "-pno:cacheprovider", "--keep-no-failures", *arguments]
        environment = {**os.environ, "PYTHONPATH": str(tree)}
        done = subprocess.run(command, cwd=tree, env=environment, capture_output=True, text=True, check=False)
        if done.returncode:
            raise SystemExit(f"{done.stdout}{done.stderr}pytest has exit code {done.returncode} in {tree}")
        return {name: Timed(*result) for name, result in json.loads(file.read_bytes()).items()}


def print_comparison(old: dict[str, Timed], new: dict[str, Timed]) -> None:
    """Prints a row for each test that both trees have, and the sums."""

    def print_row(title: str, tests: list[str]) -> None:
        before, after = (sum(tree[test].cpu_s for test in tests) for tree in (old, new))
        ratio = f"{after / before:5.2f}" if before else "    -"
        print(f"{before:8.2f} s {after:8.2f} s  {ratio}  {title}")

    common = [test for test in new if test in old]
    equal = [test for test in common if old[test].journal_hash == new[test].journal_hash]
    for test in common:
        print_row(test if test in equal else f"{test} (another journal)", [test])
    print_row(f"{len(common)} in all", common)
    print_row(f"{len(equal)} with equal journals", equal)


def main() -> None:
    parser = ArgumentParser(
        description=__doc__,
        prog="python -m benchmarks.against_commit",
        formatter_class=RawDescriptionHelpFormatter,
        allow_abbrev=False,
    )
    parser.add_argument("--commit", default="HEAD", help="the commit to compare with; by default HEAD")
    parser.add_argument(
        "--solution", type=Path, help="the folder of the code to test; by default each tree's reference"
    )
    parser.add_argument("--seed", type=int, default=1, help="by default 1")
    options, arguments = parser.parse_known_args()
    arguments.append(f"--seed={options.seed}")
    if options.solution is not None:
        arguments.append(f"--solution={options.solution.resolve()}")
    if hasattr(os, "sched_setaffinity"):
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    with TemporaryDirectory(prefix="raftlab-pair-") as folder, ThreadPoolExecutor(2) as pool:
        old, new = pool.map(timed_tests, (unpack(options.commit, Path(folder)), ROOT), (arguments, arguments))
    print(f"{options.commit:>10} {'this tree':>10}  ratio")
    print_comparison(old, new)


if __name__ == "__main__":
    main()
