"""Measures the failure report that each caught mutant produces; `report_figures.py` defines the figures.

The figures are cached until the mutant or the lab changes.
"""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import msgspec
from rich.console import Console

from labrpc.storage.files import replacing
from tester.engine.deciding_code import own_sources
from tester.engine.graded import graded_test
from tester.engine.progress_line import ProgressLine
from tests.tools.matrix.mutant_result import MutantResult
from tests.tools.matrix.planned_runs import keys_of_tests
from tests.tools.matrix.report_figures import ReportFigures, figures_of, printed_report

_Kept = dict[str, tuple[str, ReportFigures]]
"""Maps each mutant's name to (cache key, figures). The key covers the code, the test, the seed and the schedule."""


def with_reports(
    err: Console, root: Path, findings: Sequence[MutantResult], file: Path, *, workers: int, fresh: bool
) -> list[MutantResult]:
    """Returns copies of `findings` in which `report` holds the figures of the mutant's failure report.

    Args:
        file: the cache of the figures.
        fresh: whether to ignore the cache and measure again.
    """
    code = [source.code for _, source in sorted(own_sources().items())]
    code.append(Path(__file__).with_name("report_figures.py").read_bytes())
    lab = hashlib.sha256(b"\0".join(code)).hexdigest()[:16]
    kept, tests, pool, missing = _load(file), keys_of_tests(), ThreadPoolExecutor(workers), []
    try:
        for finding in findings:
            if finding.catch is None:
                continue
            name, solution, run = finding.mutant.name, finding.mutant.solution(root), finding.catch.trial
            options = f"--seed={run.seed}", f"--schedule={finding.schedule}"
            key = " ".join([lab, solution.fingerprint()[:16], tests[run.test], run.test, *options])
            if fresh or name not in kept or kept[name][0] != key:
                kept.pop(name, None)
                printed = pool.submit(printed_report, solution, graded_test(run.test), *options)
                missing.append((name, key, solution, printed))
        with ProgressLine(err, f"0 of {len(missing)} reports") as progress:
            for done, (name, key, solution, printed) in enumerate(missing, 1):
                if text := printed.result():
                    kept[name] = key, figures_of(text, solution)
                    with replacing(file) as written:
                        written.write_bytes(msgspec.json.encode(kept))
                progress.update(f"{done} of {len(missing)} reports", done, len(missing))
    finally:
        pool.shutdown(cancel_futures=True)
    figures = {name: report for name, (_, report) in kept.items()}
    return [replace(old, report=figures.get(old.mutant.name)) if old.catch else old for old in findings]


def _load(file: Path) -> _Kept:
    try:
        return msgspec.json.decode(file.read_bytes(), type=_Kept)
    except FileNotFoundError, msgspec.DecodeError:
        return {}
