"""raftlab beside two simulators for asyncio: the same two small protocols in each, in one run.

    pip install simloop seedloop           they need Python 3.12 or newer
    python -m benchmarks.simulators

round trips   one server sends another a number, and gets it back plus one
lost update   two clients each read a counter and write it back plus one. The second begins 1.5 mean round trips after
              the first, so they overlap only if the first is unusually slow
"""

from __future__ import annotations

import importlib
import statistics
import sys
import time
from types import ModuleType

from rich.console import Console
from rich.table import Table

SIMULATORS = ("raftlab", "seedloop", "simloop")
TRIPS = 3000
SAMPLES = 9
SEEDS = 1000


def main() -> None:
    try:
        modules = {name: importlib.import_module(f"benchmarks.simulators.in_{name}") for name in SIMULATORS}
    except ModuleNotFoundError as error:
        sys.exit(f"error: {error.name} is not installed; on Python 3.12 or newer: pip install simloop seedloop")
    rates: dict[str, list[float]] = {name: [] for name in modules}
    for seed in range(1, SAMPLES + 1):  # in turns, so that a machine whose speed changes treats all alike
        for name, module in modules.items():
            began = time.process_time()
            assert module.round_trips(seed, TRIPS) == TRIPS
            rates[name].append(TRIPS / (time.process_time() - began))
    table = Table("", "round trips/s", "raftlab / it", "first failing seed", f"of {SEEDS} fail", "seeds/s", box=None)
    for name, module in modules.items():
        ratio = statistics.median(ours / its for ours, its in zip(rates["raftlab"], rates[name], strict=True))
        table.add_row(name, f"{statistics.median(rates[name]):,.0f}", f"{ratio:.2f}", *_search(module))
    Console().print(table)


def _search(module: ModuleType) -> tuple[str, str, str]:
    began = time.process_time()
    failing = [seed for seed in range(1, SEEDS + 1) if module.two_increments(seed) != 2]
    return str(min(failing, default="none")), str(len(failing)), f"{SEEDS / (time.process_time() - began):,.0f}"


if __name__ == "__main__":
    main()
