"""Do the reports of mutants cite their faulty lines, and how long are they? `python -m benchmarks.mutant_reports`.

Each mutant runs with the test and the seed that mutant_list.md lists. The inputs of its report are cached (see
tests/harness/saved_failures.py), so after a change in tester/report only the reports are made again. To judge a change:

    python -m benchmarks.mutant_reports --save before.json
    python -m benchmarks.mutant_reports --compare before.json

The measured text is what `pytest --keep-no-failures` prints. A hash of their names splits the mutants into two halves:
0 is for work on the reports, and 1 is held out to measure them.

`--folder DIR` measures other mistakes instead. DIR has a file for each, as tests/mutants does, and a mutant_list.md of
its own. The field `of` of such a file may be the absolute path of any whole solution.
"""

from __future__ import annotations

import argparse
import re
import statistics
import sys
import traceback
import zlib
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import msgspec

from tester.instructor.samples import mutants
from tests.harness.rebuilt_reports import RebuiltReport, case_of_mutant
from tests.harness.saved_failures import ROOT, saved_failure
from tests.tools.matrix.report_figures import figures_of

_LISTS = "benchmarks/mutant_list.md", "benchmarks/late_mutants.md"

_ROW = re.compile(r"^\| `([\w-]+)`: .*? \| `(test_\w+)` \| seed (\d+): ", re.MULTILINE)
_FIRST_CALL = re.compile(r"^\[1\] .*?(?=^\[2\] |^$)", re.MULTILINE | re.DOTALL)


class Measured(msgspec.Struct, frozen=True):
    """The figures of one mutant's default report; see `ReportFigures`."""

    part: str
    cites: bool
    cites_in_first_call: bool
    lines: int

    @property
    def citation(self) -> str:
        if self.cites_in_first_call:
            return "first call"
        return "cited" if self.cites else "MISSED"

    def __str__(self) -> str:
        return f"{self.citation:10} {self.lines:3} lines"


def catches(root: Path, lists: Sequence[str] = _LISTS) -> dict[str, tuple[str, int]]:
    """Mutant -> the test and the seed that catch it, according to the `lists` in the folder `root`."""
    pages = [root / name for name in lists if (root / name).exists()]
    rows = [row for page in pages for row in _ROW.findall(page.read_text(encoding="utf-8"))]
    if not rows:
        raise LookupError(f"{root} lists no failing run of a mutant; write the list with `make mutants`")
    return {name: (test, int(seed)) for name, test, seed in rows}


def report_of(mutant: mutants.Mutant, test: str, seeds: range) -> str:
    """Returns the default report of the first of `seeds` with which `mutant` fails, or "" if there is none."""
    for seed in seeds:
        case = case_of_mutant(mutant, test, seed)
        if (failure := saved_failure(case)) is not None:
            return RebuiltReport(case, failure).default()
    return ""


def measure(mutant: mutants.Mutant, report: str) -> Measured:
    solution = mutant.solution(ROOT)
    figures = figures_of(report, solution)
    first_call = _FIRST_CALL.search(report)
    cites_in_first_call = first_call is not None and figures_of(first_call[0], solution).cites
    return Measured(mutant.part, figures.cites, cites_in_first_call, figures.lines)


def table(reports: Sequence[Measured]) -> str:
    """Returns a row of totals for each part, and one for all parts."""
    parts = sorted({report.part for report in reports})
    reports_by_title = {part: [report for report in reports if report.part == part] for part in parts}
    rows = ["part  reports  cited  in the first call  median lines"]
    for title, group in {**reports_by_title, "all": reports}.items():
        cited = sum(report.cites for report in group)
        first = sum(report.cites_in_first_call for report in group)
        median = statistics.median(report.lines for report in group)
        rows.append(f"{title:4}  {len(group):7}  {cited:5}  {first:17}  {median:12g}")
    return "\n".join(rows)


def comparison(before: Mapping[str, Measured], now: Mapping[str, Measured]) -> str:
    """Lists the mutants whose citation has changed, and the totals of those mutants that both measurements have."""
    names = [name for name in now if name in before]
    if not names:
        return "none of these mutants is among the saved figures"
    changed_names = [name for name in names if before[name].citation != now[name].citation]
    return "\n".join(
        [
            f"{len(changed_names)} of the {len(names)} mutants in both measurements are cited differently",
            *(f"{now[name].part} {name:56} {before[name]}  ->  {now[name]}" for name in changed_names),
            f"\nbefore\n{table([before[name] for name in names])}",
            f"\nnow\n{table([now[name] for name in names])}",
        ]
    )


def _measure_one(mutant: mutants.Mutant, test: str, seeds: range, keep: Path | None) -> Measured | None:
    report = report_of(mutant, test, seeds)
    if not report:
        return None
    if keep is not None:
        keep.mkdir(parents=True, exist_ok=True)
        (keep / f"{mutant.name}.txt").write_text(f"{report}\n{mutant.difference(ROOT)}\n", encoding="utf-8")
    return measure(mutant, report)


def _chosen(options: argparse.Namespace, listed_names: Iterable[str]) -> list[mutants.Mutant]:
    mutant_by_name = {mutant.name: mutant for mutant in mutants.load_all(options.folder or ROOT / mutants.FOLDER)}
    names = [name for name in listed_names if name in mutant_by_name]
    if unknown := set(options.only or ()).difference(names):
        sys.exit(f"no failing run is listed for {', '.join(sorted(unknown))}; see {_LISTS[0]}")
    if options.only:
        names = [name for name in names if name in options.only]
    if options.half is not None:
        names = [name for name in names if zlib.crc32(name.encode()) % 2 == options.half]
    if options.part:
        names = [name for name in names if mutant_by_name[name].part in options.part]
    count = min(options.sample or len(names), len(names))
    return [mutant_by_name[names[number * len(names) // count]] for number in range(count)]


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("half", type=int, choices=(0, 1), nargs="?", help="only the mutants of this half")
    parser.add_argument("-n", "--workers", type=int, default=2)
    parser.add_argument("--folder", type=Path, metavar="DIR", help="the mistakes in DIR, instead of tests/mutants")
    parser.add_argument("--sample", type=int, help="only so many mutants, spread evenly over the list")
    parser.add_argument("--part", nargs="+", help="only the mutants of these parts")
    parser.add_argument("--only", nargs="+", metavar="NAME", help="only these mutants")
    parser.add_argument("--more-seeds", type=int, default=3, help="seeds to try if the listed one passes today")
    parser.add_argument("--save", type=Path, metavar="FILE", help="write the figures of each mutant into FILE")
    parser.add_argument("--compare", type=Path, metavar="FILE", help="compare with the figures that --save wrote")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="write each report and its mutant's diff into DIR")
    return parser.parse_args()


def main() -> int:
    options = _options()
    before = msgspec.json.decode(options.compare.read_bytes(), type=dict[str, Measured]) if options.compare else None
    run_by_name = catches(options.folder, ["mutant_list.md"]) if options.folder else catches(ROOT)
    chosen_mutants = _chosen(options, run_by_name)
    measured_by_name: dict[str, Measured] = {}
    errors = 0
    with ProcessPoolExecutor(options.workers) as pool:
        futures = []
        for mutant in chosen_mutants:
            test, seed = run_by_name[mutant.name]
            seeds = range(seed, seed + 1 + options.more_seeds)
            futures.append(pool.submit(_measure_one, mutant, test, seeds, options.keep))
        for mutant, future in zip(chosen_mutants, futures, strict=True):
            if (error := future.exception()) is not None:  # one broken report must not cost the figures of the others
                errors += 1
                print(f"{mutant.part} {mutant.name:56} ERROR", flush=True)
                traceback.print_exception(error)
                continue
            measured = future.result()
            print(f"{mutant.part} {mutant.name:56} {measured or 'does not fail'}", flush=True)
            if measured is not None:
                measured_by_name[mutant.name] = measured

    print(f"\n{len(measured_by_name)} of {len(chosen_mutants)} mutants have a report, and {errors} had an error\n")
    if options.save:
        options.save.write_bytes(msgspec.json.format(msgspec.json.encode(measured_by_name)))
    if before is not None:
        print(comparison(before, measured_by_name))
    elif measured_by_name:
        print(table(list(measured_by_name.values())))
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
