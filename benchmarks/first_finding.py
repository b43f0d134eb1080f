"""Compares with a commit how soon a hunt finds a mutant of parts 4 to 6, and how many runs it makes there.

    python -m benchmarks.first_finding --commit COMMIT [MUTANT…]

The sample is the last 30 of the mutants that both trees have, by the SHA-256 of their names. Tune a hunt on others:
`--skip 30`. Each tree hunts its own version of a mutant in all tests of the mutant's part, in a new process. Both run
at the same time on one CPU. Start-up is Python, the imports and compiling the changed code, without pytest's session.
"""

from __future__ import annotations

import hashlib
import json
import math
import os
import statistics
import subprocess
import sys
from argparse import ArgumentParser
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from benchmarks.against_commit import ROOT, unpack
from tester.instructor import mutants
from tester.parts import PARTS

LABS = ("4", "5", "6")


class Timing(NamedTuple):
    """What `timed_hunt.py` prints. Times are CPU seconds."""

    start_s: float
    search_s: float
    runs: int
    has_found: bool

    def found_after(self, cap_s: float) -> float:
        """The time of the search; infinite if it has found nothing within `cap_s`."""
        return self.search_s if self.has_found and self.search_s <= cap_s else math.inf


def hash_of(name: str) -> int:
    return int.from_bytes(hashlib.sha256(name.encode()).digest())


def shared_mutants(old: Path) -> list[str]:
    """The names of the mutants of `LABS` that the tree `old` has too, ordered by their hashes."""
    names = (each.name for each in mutants.load_all(ROOT / mutants.FOLDER) if each.part.startswith(LABS))
    return sorted((name for name in names if (old / mutants.FOLDER / f"{name}.toml").exists()), key=hash_of)


def hunt_in_each(solutions: dict[Path, Path], parts: Sequence[str], seconds: float, seed: int) -> list[Timing]:
    """Hunts in all trees at once. `solutions` has the code under test for each tree."""
    command = [sys.executable, "-P", str(ROOT / "benchmarks" / "timed_hunt.py"), str(seconds), str(seed)]
    running = [
        subprocess.Popen(
            [*command, str(code), *parts], cwd=tree, env={**os.environ, "PYTHONPATH": str(tree)}, stdout=subprocess.PIPE
        )
        for tree, code in solutions.items()
    ]
    outputs = [each.communicate()[0] for each in running]
    if any(each.returncode for each in running):
        raise SystemExit(f"a hunt in {solutions[ROOT]} ended with an error")
    return [Timing(*json.loads(output.splitlines()[-1])) for output in outputs]


def print_row(title: str, old: float, new: float) -> None:
    ratio = f"{new / old:.2f}" if old and math.isfinite(old + new) else "-"
    print(f"{old:10.3g} {new:10.3g}  {ratio:>5}  {title}", flush=True)


def compare_rates(trees: Sequence[Path], seconds: float) -> None:
    for lab in LABS:
        parts = [part for part in PARTS if part.startswith(lab)]
        pair = hunt_in_each({tree: tree for tree in trees}, parts, seconds, 1)
        if any(each.has_found for each in pair):
            raise SystemExit(f"the reference fails in part {lab}")
        title = f"runs per CPU second in the first {seconds:g} s, part {lab}"
        print_row(title, *(each.runs / each.search_s for each in pair))


def compare_findings(trees: Sequence[Path], names: Sequence[str], seconds: float, folder: Path) -> None:
    pairs = []
    for name in names:
        solutions = {
            tree: mutants.find(tree / mutants.FOLDER, name).plant(tree, folder / f"{name}-{side}")
            for side, tree in enumerate(trees)
        }
        part = mutants.find(ROOT / mutants.FOLDER, name).part
        pairs.append(hunt_in_each(solutions, [part], seconds, hash_of(name) % 1_000_000))
        print_row(f"{part} {name}", *(each.found_after(seconds) for each in pairs[-1]))
    sides = list(zip(*pairs, strict=True))
    searches = [[each.found_after(seconds) for each in side] for side in sides]
    totals = [[each.start_s + each.found_after(seconds) for each in side] for side in sides]
    print_row(f"of {len(names)} found within {seconds:g} s", *(sum(map(math.isfinite, side)) for side in searches))
    print_row("median CPU seconds until the finding", *map(statistics.median, searches))
    print_row("the same with start-up", *map(statistics.median, totals))


def main() -> None:
    parser = ArgumentParser(description=__doc__, prog="python -m benchmarks.first_finding")
    parser.add_argument("mutant", nargs="*", help="hunt only these, in place of the sample and the reference")
    parser.add_argument("--commit", default="HEAD", help="the commit to compare with; by default HEAD")
    parser.add_argument("--seconds", type=float, default=4, help="CPU seconds for each hunt")
    parser.add_argument("--skip", type=int, default=0, help="leave out the last so many mutants")
    options = parser.parse_args()
    if hasattr(os, "sched_setaffinity"):
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    with TemporaryDirectory(prefix="raftlab-hunts-") as temporary:
        os.environ["XDG_CACHE_HOME"] = temporary  # neither tree has compiled a mutant before
        trees = unpack(options.commit, Path(temporary)), ROOT
        shared = shared_mutants(trees[0])
        if unknown := sorted({*options.mutant} - {*shared}):
            parser.error(f"not among the mutants of parts 4 to 6 that both trees have: {', '.join(unknown)}")
        print(f"{options.commit:>10} {'this tree':>10}  ratio")
        if not options.mutant:
            compare_rates(trees, options.seconds)
        names = options.mutant or shared[::-1][options.skip :][:30]
        compare_findings(trees, names, options.seconds, Path(temporary))


if __name__ == "__main__":
    main()
