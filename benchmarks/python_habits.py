"""Compares the CPU time of graded tests on a solution with and without ordinary habits of Python programmers.

    python -m benchmarks.python_habits [--solution FOLDER] [--patches FILE …]

None of the habits does any work to speak of, so a ratio well above 1 is a cost of the lab. A patch may do real work.
"""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

from tester.parts import PACKAGES

ROOT = Path(__file__).parents[1]
TESTS = "test_many_elections or test_backup or test_persist_more or test_figure8_unreliable or test_snapshot_basic"

_IN_CONSTRUCTOR = (
    "_construct = Raft.__init__\ndef _init(self, *args):\n    {}\n    _construct(self, *args)\nRaft.__init__ = _init"
)

HABITS = {
    "a logger": "import logging\n_logger = logging.getLogger(__name__)",
    "a configured logger": "import logging\nlogging.basicConfig(level=logging.WARNING)\n_logger = logging.getLogger()",
    "a lock for printing": "import threading\n_print_lock = threading.Lock()",
    "a random generator": "import random\n_generator = random.Random()",
    "a counter of requests": "import itertools\n_request_ids = itertools.count()",
    "statistics": "import collections\n_counts, _last = collections.Counter(), collections.deque(maxlen=100)",
    "a cached function": "import functools\n@functools.cache\ndef _majority(n):\n    return n // 2 + 1",
    "a constant with slots": "from dataclasses import *\n@dataclass(slots=True)\nclass _S:\n    n: int\n_s = _S(0)",
    "a path and a start time": "import datetime, pathlib\n_here, _began = pathlib.Path('.'), datetime.datetime.now()",
    "unused imports": "import asyncio, concurrent.futures, json, os, pprint, sys, traceback",
    "an import in a function": _IN_CONSTRUCTOR.format("import logging"),
}
"""Code that is added to the end of raft/__init__.py."""


def add_habit(code: str, solution: Path) -> None:
    with (solution / "raft" / "__init__.py").open("a", encoding="utf-8") as file:
        file.write(f"\n{code}\n")


def apply_patch(patch: Path, solution: Path) -> None:
    subprocess.run(["git", "apply", str(patch.resolve())], cwd=solution, check=True)


def cpu_seconds(solution: Path, change: Callable[[Path], None], tests: str) -> float:
    """Runs `tests` under one seed on a changed copy of `solution`. They must pass."""
    with tempfile.TemporaryDirectory() as folder:
        for package in (solution / name for name in PACKAGES if (solution / name).is_dir()):
            shutil.copytree(package, Path(folder, package.name), copy_function=shutil.copyfile)
        change(Path(folder))
        options = "-q", "-n0", "-pno:cacheprovider", "--seed=1", "--keep-no-failures", f"--solution={folder}"
        before = os.times()
        run = subprocess.run([sys.executable, "-m", "pytest", *options, "-k", tests], cwd=ROOT, capture_output=True)
        if run.returncode:
            sys.exit(run.stdout.decode() + run.stderr.decode())
        return sum(os.times()[2:4]) - sum(before[2:4])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--solution", type=Path, default=ROOT, help="the folder with raft/ (default: the reference)")
    parser.add_argument("--patches", type=Path, nargs="+", help="patches of the solution, instead of the habits")
    parser.add_argument("--tests", default=TESTS, help="an expression for pytest's -k")
    options = parser.parse_args()
    changes = {name: partial(add_habit, code) for name, code in HABITS.items()}
    if options.patches:
        changes = {patch.stem: partial(apply_patch, patch) for patch in options.patches}
    plain = min(cpu_seconds(options.solution, partial(add_habit, ""), options.tests) for _ in range(3))
    print(f"unchanged: {plain:.1f} CPU s")
    for name, change in changes.items():
        print(f"{cpu_seconds(options.solution, change, options.tests) / plain:5.2f}  {name}", flush=True)


if __name__ == "__main__":
    main()
