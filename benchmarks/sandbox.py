"""How much time does the sandbox take? `python -m benchmarks.sandbox`.

It measures the start of a cluster with each server in a child process, and the graded tests of parts 2A to 2D under one
seed. The servers run in this process, in plain child processes and in sandboxed ones. The hashes of the journals must
be equal. The figures are medians of wall times, since other work on the machine can only add to them.
"""

from __future__ import annotations

import statistics
import time
from collections.abc import Callable

from rich.console import Console
from rich.progress import track
from rich.table import Table

from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run, protections
from tester.engine.graded import GradedTest, graded_tests

MODES = {
    "in this process": Options(),
    "in processes": Options(servers="processes"),
    "in sandboxed processes": Options(servers="processes", sandbox=True),
}
PARTS = ("2A", "2B", "2C", "2D")
SEED = 1
STARTS = 11
REPETITIONS = 3


def start_seconds(options: Options, servers: int = 5) -> float:
    """Wall seconds until `servers` servers have taken their first step."""
    run = Run(SEED, options)
    try:
        began = time.perf_counter()
        RaftCluster(run, servers).sleep(0.0)
        return time.perf_counter() - began
    finally:
        run.close()


def attempt(test: GradedTest, options: Options) -> tuple[float, str]:
    """Runs `test`, and returns the wall seconds and the hash of the journal.

    Raises:
        SystemExit: the reference did not pass.
    """
    run = Run(SEED, options)
    try:
        began = time.perf_counter()
        error = test.attempt(run)
        seconds = time.perf_counter() - began
        if error is not None:
            raise SystemExit(f"{test.name} failed: {error}")
        return seconds, run.journal_hash
    finally:
        run.close()
        for cluster in run.clusters:
            cluster.journal.close()


def median(measure: Callable[[], float], times: int) -> float:
    return statistics.median(measure() for _ in range(times))


def main() -> None:
    console = Console()
    missing = {name: reason for name, reason in protections().items() if reason}
    if missing:
        console.print(f"this machine's sandbox lacks parts: {missing}")
    rows: list[tuple[str, str]] = []
    for mode, options in MODES.items():
        start_seconds(options)
        milliseconds = median(lambda options=options: start_seconds(options), STARTS) * 1e3  # type: ignore[misc]
        rows.append((f"start of 5 servers, {mode}", f"{milliseconds:.0f} ms"))
    tests = [test for part in PARTS for test in graded_tests(part)]
    totals = dict.fromkeys(MODES, 0.0)
    for test in track(tests, "measuring", console=console, transient=True):
        hashes = set()
        for mode, options in MODES.items():
            attempts = [attempt(test, options) for _ in range(REPETITIONS)]
            totals[mode] += statistics.median(seconds for seconds, _ in attempts)
            hashes |= {digest for _, digest in attempts}
        if len(hashes) != 1:
            raise SystemExit(f"{test.name} is not the same run in all modes: {hashes}")
    base = totals["in this process"]
    for mode, seconds in totals.items():
        rows.append((f"2A to 2D, seed {SEED}, {mode}", f"{seconds:.1f} s, {seconds / base:.1f} ×"))
    table = Table("what", "measured", title=f"the sandbox on this machine ({len(tests)} graded tests)")
    for row in rows:
        table.add_row(*row)
    console.print(table)


if __name__ == "__main__":
    main()
