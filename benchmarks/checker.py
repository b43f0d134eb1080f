"""How long does the checker take? `python -m benchmarks.checker`.

Each history is generated and checked in a process of its own. The CPU time is the best of three. The memory is the most
that Python allocated for one check, without the history. A row that says "plain model" uses a model with only `init`,
`step` and `partition`, like one that a user writes. The other rows use the built-in models.
"""

from __future__ import annotations

import gc
import random
import subprocess
import sys
import time
import tracemalloc
from argparse import ArgumentParser
from collections.abc import Callable
from dataclasses import dataclass, replace
from itertools import product
from pathlib import Path

from rich.console import Console
from rich.progress import track
from rich.table import Table

from tester.porcupine import CheckResult, Model, Operation, check_operations, check_operations_verbose
from tests.harness.tester.porcupine.compare_methods import bare
from tests.harness.tester.porcupine.generated_histories import MODELS, corrupt, simulate

REPETITIONS = 3
TIMEOUT_S = 60.0


type _Histories = list[tuple[list[Operation], bool | None]]
type _Make = Callable[[], _Histories]


@dataclass(frozen=True, slots=True)
class Case:
    """A row of the table.

    Attributes:
        make: generates the histories, each with whether it is meant to be legal; None: either.
        search: whether to search for a linearization, though the model can decide without.
        verbose: whether to ask for the linearization, or the explanation, as well.
        plain: whether to leave out everything that makes the built-in model faster.
    """

    title: str
    kind: str
    make: _Make
    search: bool = False
    verbose: bool = False
    plain: bool = False


def _kv(operations: int, clients: int, keys: int, *, legal: bool = True) -> _Make:
    def make() -> _Histories:
        history = simulate("kv", seed=1, operations=operations, clients=clients, keys=keys, lost=0.0005, maybe=0.02)
        return [(history if legal else corrupt(history, random.Random(2)), legal)]

    return make


def _register(operations: int, clients: int, values: int | None, *, legal: bool = True) -> _Make:
    def make() -> _Histories:
        history = simulate("register", seed=clients, operations=operations, clients=clients, values=values)
        rng = random.Random(5)
        for _ in range(0 if legal else 1 if values is None else operations // 20):
            history = corrupt(history, rng)
        return [(history, True if legal else None)]

    return make


def _cas(operations: int, *, lost: float = 0.0) -> _Make:
    return lambda: [(simulate("cas", seed=1, operations=operations, values=5, lost=lost), True)]


def _appends(operations: int, clients: int, keys: int, *, writes: float = 0.5) -> _Make:
    return lambda: [
        (simulate("string", seed=1, operations=operations, clients=clients, keys=keys, writes=writes), True)
    ]


def _etcd() -> _Histories:
    """Histories with as many operations as Jepsen's logs of etcd, and as many that never returned, on average."""
    histories: _Histories = []
    for seed in range(102):
        history = simulate("cas", seed=seed, operations=95, clients=5, values=5, writes=0.66, lost=0.12)
        for number in range(3 if seed % 3 == 0 else 0):
            history = corrupt(history, random.Random(seed + number))
        histories.append((history, None if seed % 3 == 0 else True))
    return histories


def _strings() -> _Histories:
    """Histories as long as porcupine's logs of a store of strings, with 1, 10 and 50 clients."""
    histories: _Histories = []
    for seed, (clients, operations) in enumerate(((1, 56), (10, 400), (50, 1500))):
        history = simulate("string", seed=seed, operations=operations, clients=clients, keys=10, writes=0.6)
        histories += [(history, True), (corrupt(history, random.Random(seed)), False)]
    return histories


def _with_both_models() -> list[Case]:
    """The shapes for which the manual compares the checker with the Go library porcupine."""
    cases = [
        Case("102 register logs like Jepsen's of etcd, sum", "cas", _etcd),
        Case("appends, 400 operations, 10 keys, 10 clients", "string", _appends(400, 10, 10)),
        Case("appends, 1,700 operations, 10 keys, 50 clients", "string", _appends(1_700, 50, 10, writes=0.45)),
        Case("appends, 10,000 operations, 10 keys, 5 clients", "string", _appends(10_000, 5, 10)),
        Case("appends, 2,000 operations, 1 key, 10 clients", "string", _appends(2_000, 10, 1, writes=0.3)),
        Case("versioned kv, 1,000 operations, 1 key, 15 clients", "kv", _kv(1_000, 15, 1)),
        Case("versioned kv, 1,000 operations, 1 key, 15 clients, illegal", "kv", _kv(1_000, 15, 1, legal=False)),
        Case("versioned kv, 20,000 operations, 10 keys, 15 clients", "kv", _kv(20_000, 15, 10)),
        Case("register, 1,000 operations, 20 clients, 5 values", "register", _register(1_000, 20, 5)),
        Case("register with cas, 10,000 operations, 5 clients, 5 values", "cas", _cas(10_000)),
    ]
    return [each for case in cases for each in (case, replace(case, title=f"{case.title}, plain model", plain=True))]


def _cases() -> list[Case]:
    cases = [*_with_both_models(), Case("6 logs of appends, 1 to 50 clients, sum", "string", _strings)]
    sizes = [(1_000, 50, 1), (10_000, 15, 1), *product([100_000], (5, 15, 50), (1, 10))]
    for operations, clients, keys in sizes:
        noun = "keys" if keys > 1 else "key"
        title = f"versioned kv, {operations:,} operations, {keys} {noun}, {clients} clients"
        cases.append(Case(title, "kv", _kv(operations, clients, keys)))
    for clients in (5, 15, 50):
        title = f"versioned kv, 100,000 operations, 1 key, {clients} clients"
        illegal = _kv(100_000, clients, 1, legal=False)
        cases.append(Case(f"{title}, illegal, explained", "kv", illegal, verbose=True))
    for clients in (5, 15, 50):
        title = f"versioned kv, 100,000 operations, 1 key, {clients} clients, search alone"
        cases.append(Case(title, "kv", _kv(100_000, clients, 1), search=True))
    for values in (None, 5):
        for clients in (10, 20, 30):
            for operations in (1_000, 5_000):
                for legal in (True, False):
                    written = "distinct values" if values is None else f"{values} values"
                    title = f"register, {operations:,} operations, {clients} writers, {written}"
                    title += "" if legal else ", 1 answer changed" if values is None else ", 1 in 20 answers changed"
                    make = _register(operations, clients, values, legal=legal)
                    cases.append(Case(title, "register", make))
    for operations in (100_000, 1_000_000):
        title = f"register, {operations:,} operations, 1 % of unknown outcomes"
        cases.append(Case(title, "cas", _cas(operations, lost=0.01)))
    return cases


CASES = _cases()


def _check(case: Case, model: Model, history: list[Operation]) -> CheckResult:
    if case.verbose:
        return check_operations_verbose(model, history, timeout=TIMEOUT_S)[0]
    return check_operations(model, history, timeout=TIMEOUT_S)


def _measure(case: Case) -> tuple[str, float, float]:
    """Returns the verdicts, the CPU time in ms, and the peak memory in MB without the history."""
    model: Model = MODELS[case.kind]()
    if case.search:
        model = replace(model, decide=None)
    if case.plain:
        model = bare(model)
    histories = case.make()
    best = float("inf")
    for _ in range(REPETITIONS):
        verdicts = []
        spent = 0.0
        for history, legal in histories:
            gc.collect()
            began = time.process_time()
            verdict = _check(case, model, history)
            spent += time.process_time() - began
            if legal is not None and verdict is not (CheckResult.OK if legal else CheckResult.ILLEGAL):
                raise SystemExit(f"{case.title}: {verdict.value}, but legal is {legal}")
            verdicts.append(verdict.value)
        best = min(best, spent)
    said = verdicts[0] if len(verdicts) == 1 else f"{verdicts.count('ok')} ok, {verdicts.count('illegal')} illegal"
    tracemalloc.start()
    for history, _ in histories:
        _check(case, model, history)
    return said, 1000 * best, tracemalloc.get_traced_memory()[1] / 1e6


def main() -> None:
    parser = ArgumentParser(description=__doc__, prog="python -m benchmarks.checker")
    parser.add_argument("--only", default="", help="only rows whose title contains this")
    parser.add_argument(
        "--case", type=int, help="measure one row and print its figures; used for each row of the table"
    )
    options = parser.parse_args()
    if options.case is not None:
        print(*_measure(CASES[options.case]), sep="\t")
        return
    console = Console()
    table = Table("history", "verdict", "CPU ms", "peak MB", title="verdicts on this machine")
    rows = [number for number, case in enumerate(CASES) if options.only in case.title]
    for number in track(rows, "checking", console=console, transient=True):
        command = [sys.executable, "-m", "benchmarks.checker", "--case", str(number)]
        done = subprocess.run(command, cwd=Path(__file__).parent.parent, capture_output=True, text=True, check=True)
        verdict, milliseconds, megabytes = done.stdout.strip().split("\t")
        table.add_row(CASES[number].title, verdict, f"{float(milliseconds):,.1f}", f"{float(megabytes):.1f}")
    console.print(table)


if __name__ == "__main__":
    main()
