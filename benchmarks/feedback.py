"""How long does a student wait for a verdict? `python -m benchmarks.feedback`

It times the way from saving a file to the repeated failure under `pytest --watch`, for each mutant of 2A and 2B.
"""

from __future__ import annotations

import signal
import statistics
import subprocess
import sys
import time
from argparse import ArgumentParser
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Timer

from tester.instructor import mutants
from tester.plugin.watch import WAITING

ROOT = Path(__file__).parent.parent
PYTEST = [sys.executable, "-m", "pytest", "tests/labs", "-q"]
PATIENCE_S = 20
"""A mutant that has not failed by then is left out."""


def watch_seconds(mutant: mutants.Mutant, folder: Path) -> float | None:
    """From a save that changes a comment to the same failure; None if there is no failure."""
    solution = mutant.plant(ROOT, folder / mutant.name)
    command = [*PYTEST, "--watch", "--seed=1", "-m", mutant.part, f"--solution={solution}", "-p", "no:cacheprovider"]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True) as watch:
        assert watch.stdout is not None
        limit = Timer(PATIENCE_S, watch.kill)
        limit.start()
        try:
            if not any(WAITING in line for line in watch.stdout):
                return None
            with (solution / "raft" / "raft.py").open("a", encoding="utf-8") as file:
                file.write("# saved\n")
            began = time.perf_counter()
            return time.perf_counter() - began if any(WAITING in line for line in watch.stdout) else None
        finally:
            limit.cancel()
            watch.send_signal(signal.SIGINT)


def main() -> None:
    ArgumentParser(description=__doc__, prog="python -m benchmarks.feedback").parse_args()
    with TemporaryDirectory(prefix="raftlab-feedback-") as temporary:
        chosen = [each for each in mutants.load_all(ROOT / mutants.FOLDER) if each.part in ("2A", "2B")]
        times = [seconds for each in chosen if (seconds := watch_seconds(each, Path(temporary))) is not None]
    median, most = statistics.median(times), max(times)
    print(f"save to failure: median {median:.2f} s, at most {most:.2f} s, {len(times)} of {len(chosen)} mutants")


if __name__ == "__main__":
    main()
