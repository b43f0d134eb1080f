"""Do the reports of mutants cite their faulty lines, and what do they cost? `python -m benchmarks.mutant_reports 0`.

It measures as `tester mutants` does, but starts from the failing test and seed that mutant_list.md lists. A hash of
their names splits the mutants into two halves: 0 is for work on the reports, and 1 is held out to measure them.
"""

from __future__ import annotations

import argparse
import functools
import os
import re
import statistics
import subprocess
import zlib
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

from tester.engine.graded import graded_test
from tester.instructor import mutants
from tester.instructor.matrix.report_figures import ReportFigures, ReportSummary, figures_of, printed_report

ROOT = Path(__file__).resolve().parent.parent

_LISTS = "benchmarks/mutant_list.md", "benchmarks/late_mutants.md", "docs/mutants.md"
"""The pages that list failing runs. Only checkouts before 0.4.0 have the last one."""

_ROW = re.compile(r"^\| `([\w-]+)`: .*? \| `(test_\w+)` \| seed (\d+): ", re.MULTILINE)


class Measured(NamedTuple):
    """A failing run. `cpu_s` is that of the run, its report and its page, without the start of pytest."""

    part: str
    text: str
    figures: ReportFigures
    cpu_s: float


def catches(root: Path) -> dict[str, tuple[str, int]]:
    """Mutant -> the test and the seed that catch it in that checkout."""
    pages = [root / name for name in _LISTS if (root / name).exists()]
    rows = [row for page in pages for row in _ROW.findall(page.read_text(encoding="utf-8"))]
    if not rows:
        raise LookupError(f"{root} lists no failing run of a mutant; write the list with `make mutants`")
    return {name: (test, int(seed)) for name, test, seed in rows}


def measure(name: str, root: Path, more_seeds: int) -> Measured | None:
    """The first failure of a mutant in the checkout `root`, from the listed seed on; None if there is none."""
    test, seed = catches(root)[name]
    mutant = mutants.find(root / mutants.FOLDER, name)
    text, cpu_s = _run(root, mutant, test, f"--seed={seed}")
    for other in range(seed + 1, seed + 1 + more_seeds):
        if not text:
            text, cpu_s = _run(root, mutant, test, f"--seed={other}")
    if not text:
        return None
    return Measured(mutant.part, text, figures_of(text, mutant.solution(root)), cpu_s - _start_s(root))


def _run(root: Path, mutant: mutants.Mutant, name: str, option: str) -> tuple[str, float]:
    def start(arguments: Sequence[str], **options: Any) -> subprocess.Popen[Any]:
        env = {**options.pop("env"), "PYTHONPATH": str(root)}  # two checkouts may share one environment
        return subprocess.Popen([root / ".venv" / "bin" / "pytest", *arguments], env=env, **options)

    before = sum(os.times()[2:4])
    test = graded_test(name)
    text = printed_report(mutant.solution(root), test, option, start=start, folder=(root / test.file).parent)
    return text, sum(os.times()[2:4]) - before


@functools.cache
def _start_s(root: Path) -> float:
    mutant = mutants.find(root / mutants.FOLDER, "double-vote")
    return min(_run(root, mutant, "test_initial_election", "--collect-only")[1] for _ in range(2))


def _chosen(options: argparse.Namespace, roots: Sequence[Path]) -> list[str]:
    parts = {mutant.name: mutant.part for mutant in mutants.load_all(ROOT / mutants.FOLDER)}
    known = set(options.only or parts).intersection(parts, *map(catches, roots))
    names = [name for name in catches(ROOT) if name in known and zlib.crc32(name.encode()) % 2 == options.half]
    names = [name for name in names if not options.part or parts[name] in options.part]
    count = min(options.sample or len(names), len(names))
    return [names[number * len(names) // count] for number in range(count)]


def _cell(run: Measured | None) -> str:
    if run is None:
        return "does not fail"
    cites = "cites " if run.figures.cites else "MISSES"
    return f"{run.part} {cites} {run.figures.lines:3} lines {run.figures.functions:2} functions {run.cpu_s:5.1f} s"


def _print_summary(root: Path, runs: Sequence[Measured]) -> None:
    print(f"\n{root}")
    for part in dict.fromkeys(run.part for run in runs):
        print(f"  {part}: {ReportSummary.of([run.figures for run in runs if run.part == part])}")
    times = [run.cpu_s for run in runs]
    print(f" all: {ReportSummary.of([run.figures for run in runs])}")
    print(f" CPU: {sum(times):.1f} s in all, median {statistics.median(times):.2f} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("half", type=int, choices=(0, 1))
    parser.add_argument("-n", "--workers", type=int, default=2)
    parser.add_argument("--sample", type=int, help="only so many mutants, spread evenly over the list")
    parser.add_argument("--part", nargs="+", help="only the mutants of these parts")
    parser.add_argument("--only", nargs="+", metavar="NAME", help="only these mutants")
    parser.add_argument("--more-seeds", type=int, default=3, help="seeds to try if the listed one passes today")
    parser.add_argument("--against", type=Path, metavar="DIR", help="also measure this checkout, which has a .venv")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="write each report and its mutant's diff into DIR")
    options = parser.parse_args()
    roots = [ROOT, *([options.against.resolve()] if options.against else [])]
    names, rows = _chosen(options, roots), []
    with ProcessPoolExecutor(options.workers) as pool:
        pending = {name: [pool.submit(measure, name, root, options.more_seeds) for root in roots] for name in names}
        for name, futures in pending.items():
            runs = [future.result() for future in futures]
            print(f"{name:48}", "  |  ".join(map(_cell, runs)), flush=True)
            if all(runs):
                rows.append(list(filter(None, runs)))
            if options.keep and runs[0]:
                options.keep.mkdir(parents=True, exist_ok=True)
                difference = mutants.find(ROOT / mutants.FOLDER, name).difference(ROOT)
                (options.keep / f"{name}.txt").write_text(f"{runs[0].text}\n\n{difference}\n", encoding="utf-8")
    where = " in both checkouts" if len(roots) > 1 else ""
    print(f"\n{len(rows)} of {len(names)} mutants fail{where}")
    for number, root in enumerate(roots if rows else ()):
        _print_summary(root, [row[number] for row in rows])
    if options.against and rows:
        ratio = sum(ours.cpu_s for ours, _ in rows) / sum(theirs.cpu_s for _, theirs in rows)
        print(f"\nthe failing runs and their reports take {ratio:.2f} times the CPU time of {roots[1]}")


if __name__ == "__main__":
    main()
