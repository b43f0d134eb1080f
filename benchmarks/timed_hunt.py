"""One hunt of `first_finding.py`, in the tree that is the current folder. Prints its figures as JSON.

    python -P timed_hunt.py SECONDS SEED SOLUTION PART…

It runs in earlier trees too, so it imports modules by their released paths.
"""

from __future__ import annotations

import json
import sys
import time
from importlib import import_module
from pathlib import Path


def main(seconds: str, seed: str, solution: str, *parts: str) -> None:
    search = import_module("tester.hunt.search")
    options = search.Options(solution=Path(solution), covers=True)
    options.bundle()
    search.graded_tests(parts[0])
    start_s = time.process_time()
    hunt = search.hunt_graded(parts, options, seconds=float(seconds), seed=int(seed))
    print(json.dumps([start_s, time.process_time() - start_s, hunt.runs, hunt.finding is not None]))


if __name__ == "__main__":
    main(*sys.argv[1:])
