"""Compares the CPU time of this tree with that of a commit, to show what a change costs.

    python -m benchmarks.against_commit [WORK…] [--commit COMMIT]        by default HEAD

Both trees do the same work at the same time on one CPU, so that a machine whose speed varies slows both alike. The work
is in `paired_work.py`. Each tree runs its own version of the graded tests that the earlier commit has. Both trees must
come to the same result.
"""

from __future__ import annotations

import compileall
import json
import os
import shutil
import subprocess
import sys
from argparse import ArgumentParser
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.paired_work import WORKS
from tester.instructor import correct_designs
from tests.harness.solutions import plant_mutant

ROOT = Path(__file__).parent.parent
CORRECT = ("reference", "a-thread-a-call", "thread-a-peer", "actor")
BROKEN = ("busy-election-timer", "double-vote")


def unpack(commit: str, folder: Path) -> Path:
    """Writes the tree of `commit` into `folder`/old, and returns that."""
    subprocess.run(["git", "archive", "-o", str(folder / "old.zip"), commit], cwd=ROOT, check=True)
    shutil.unpack_archive(folder / "old.zip", folder / "old")
    for package in ("kvraft", "labrpc", "raft", "tester"):  # or one tree would start much later than the other
        for tree in (folder / "old", ROOT):
            compileall.compile_dir(tree / package, quiet=1)
    return folder / "old"


def prepare(folder: Path, commit: str) -> None:
    """Writes the earlier tree into `folder`/old, and a class of six into `folder`/class."""
    unpack(commit, folder)
    for design in correct_designs.load_all(ROOT):
        if design.name in CORRECT:
            design.plant(ROOT, folder / "class" / design.name)
    for name in BROKEN:
        plant_mutant(name, folder / "class" / name)


def pair(work: str, folder: Path, seed: int = 1) -> tuple[float, float]:
    """The CPU seconds of the earlier tree and of this one."""
    command = [sys.executable, "-P", str(ROOT / "benchmarks" / "paired_work.py"), work, str(folder), str(seed)]
    running = [
        subprocess.Popen(command, cwd=tree, env={**os.environ, "PYTHONPATH": str(tree)}, stdout=subprocess.PIPE)
        for tree in (folder / "old", ROOT)
    ]
    outputs = [each.communicate()[0] for each in running]
    if any(each.returncode for each in running):
        raise SystemExit(f"{work} failed")
    (old, old_result), (new, new_result) = (json.loads(output.splitlines()[-1]) for output in outputs)
    if old_result != new_result:
        raise SystemExit(f"{work}: the results differ: {old_result} and {new_result}")
    return old, new


def main() -> None:
    parser = ArgumentParser(description=__doc__, prog="python -m benchmarks.against_commit")
    parser.add_argument("work", nargs="*", help=f"of {', '.join(WORKS)}; by default all but grading")
    parser.add_argument("--commit", default="HEAD", help="the commit to compare with; by default HEAD")
    parser.add_argument("--seed", type=int, default=1, help="of the work `reference`")
    options = parser.parse_args()
    if unknown := set(options.work) - WORKS.keys():
        parser.error(f"there is no work {', '.join(sorted(unknown))}")
    if hasattr(os, "sched_setaffinity"):
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    with TemporaryDirectory(prefix="raftlab-pair-") as temporary:
        prepare(Path(temporary), options.commit)
        print(f"{options.commit:>10} {'this tree':>10}  ratio")
        for work in options.work or [name for name in WORKS if name != "grading"]:
            old, new = pair(work, Path(temporary), options.seed)
            print(f"{old:8.2f} s {new:8.2f} s  {new / old:5.2f}  {WORKS[work].__doc__}", flush=True)


if __name__ == "__main__":
    main()
