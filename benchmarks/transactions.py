"""Is the checker of transactions right, and how fast is it? `python -m benchmarks.transactions`.

It checks long histories in which some commits got no answer. Every second one is illegal by construction. With
`--small N` it first compares N small histories with brute force. A wrong or late verdict gives exit code 1.
The times include the evidence: a replay of the order, or the explanation and the longest legal beginning.
"""

from __future__ import annotations

from argparse import ArgumentParser
from collections import defaultdict
from random import Random
from statistics import median
from time import process_time

from rich.console import Console
from rich.progress import track
from rich.table import Table

from tester.porcupine import CheckResult, check_operations_verbose, transaction_model
from tests.harness.tester.porcupine.brute_force import is_linearizable
from tests.harness.tester.porcupine.transaction_histories import FAULTS, long_history, small_history

LIMIT_S = 10
CLIENTS, KEYS = (3, 10, 30, 100, 300), (3, 10, 30, 100, 300)


def main() -> None:
    parser = ArgumentParser(description=__doc__, prog="python -m benchmarks.transactions")
    parser.add_argument("--histories", type=int, default=100)
    parser.add_argument("--operations", type=int, default=5000)
    parser.add_argument("--lost", type=float, default=0.1, help="the share of the commits without an answer")
    parser.add_argument("--small", type=int, default=0)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    console, model = Console(), transaction_model()
    for number in track(range(options.small), "comparing", console=console, transient=True):
        history = small_history(Random(f"{options.seed} {number}"), 3 + number % 6)
        if (check_operations_verbose(model, history)[0] is CheckResult.OK) != is_linearizable(model, history):
            raise SystemExit(f"brute force disagrees on small history {number}: {history}")
    times: dict[str, list[float]] = defaultdict(list)
    for number in track(range(options.histories), "checking", console=console, transient=True):
        draw = Random(f"{options.seed} {number}")
        fault = list(FAULTS)[number // 2 % len(FAULTS)] if number % 2 else None
        clients, keys = draw.choice(CLIENTS), draw.choice(KEYS)
        history = long_history(
            draw, clients=clients, keys=keys, length=options.operations, lost=options.lost, fault=fault
        )
        began = process_time()
        verdict, _ = check_operations_verbose(model, history, timeout=6 * LIMIT_S)
        seconds = process_time() - began
        if verdict is not (CheckResult.ILLEGAL if fault else CheckResult.OK) or seconds > LIMIT_S:
            shape = f"{fault or 'legal'}, {clients} clients, {keys} keys"
            raise SystemExit(f"history {number} ({shape}): {verdict.value} after {seconds:.1f} s")
        times[fault or "legal"].append(seconds)
    table = Table("history", "decided rightly", "median CPU s", "most")
    for name, its in times.items():
        table.add_row(name, str(len(its)), f"{median(its):.2f}", f"{max(its):.2f}")
    console.print(table)


if __name__ == "__main__":
    main()
