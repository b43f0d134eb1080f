"""Compares the service's rates of writes and reads in this tree with those of a commit.

    python -m benchmarks.service_rates [--commit COMMIT] [--only put,index,lease,log]

Each tree runs its own three nodes and its own 50 clients, which have a connection each or share one. The trees take
turns of 0.1 s, so that a machine whose speed varies slows both alike. The ratio is that of the mean rates, with two
standard errors. With `--commit HEAD` it shows the noise.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from statistics import fmean, median, stdev
from tempfile import TemporaryDirectory

from benchmarks.against_commit import ROOT, unpack
from benchmarks.service_load import MODES, Cluster, status_when
from benchmarks.service_turns import CLIENTS
from kvraft.grpc_environment import grpc_environment

TURN_SECONDS = 0.1
OPTIONS = ("--election", "1-2")
"""A busy machine causes no election."""


@contextlib.contextmanager
def taking_turns(tree: Path) -> Iterator[Callable[[str, int], float]]:
    """Starts the nodes and clients of `tree`. Yields a function that does one turn and returns its rate."""
    with (
        Cluster(3, *OPTIONS, tree=tree) as cluster,
        subprocess.Popen(
            [sys.executable, "-P", str(ROOT / "benchmarks" / "service_turns.py"), *cluster.peers],
            env={**grpc_environment(), "PYTHONPATH": str(tree)},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        ) as clients,
    ):

        def turn(kind: str, connections: int) -> float:
            assert clients.stdout is not None
            print(json.dumps([kind, connections, TURN_SECONDS]), file=clients.stdin, flush=True)
            return float(clients.stdout.readline())

        for node in cluster.peers:
            asyncio.run(status_when(node, lambda status: not status.problem, seconds=30))
        for _ in range(5):  # connects, creates the keys and warms up
            turn("put", CLIENTS)
        yield turn


def describe(old: list[float], new: list[float]) -> str:
    ratio, pairs = fmean(new) / fmean(old), list(zip(old, new, strict=True))
    error = stdev(ours - ratio * theirs for theirs, ours in pairs) / fmean(old) / len(pairs) ** 0.5
    middle = median(ours / theirs for theirs, ours in pairs)
    return f"{fmean(old):10,.0f} {fmean(new):10,.0f}  {ratio:.3f} ± {2 * error:.3f}  {middle:.3f} of {len(pairs)} pairs"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--commit", default="79f6a2d")
    parser.add_argument("--seconds", type=float, default=75.0, help="the time for all turns together")
    parser.add_argument("--only", default="put,index", help=f"of put, {', '.join(MODES)}; by default put,index")
    arguments = parser.parse_args()
    kinds = arguments.only.split(",")
    if unknown := set(kinds) - {"put", *MODES}:
        parser.error(f"there is no {', '.join(sorted(unknown))}; there are put, {', '.join(MODES)}")
    loads = [(kind, connections) for kind in kinds for connections in (CLIENTS, 1)]
    with (
        TemporaryDirectory(prefix="kvraft-rates-") as folder,
        taking_turns(unpack(arguments.commit, Path(folder))) as old,
        taking_turns(ROOT) as new,
    ):
        print(f"op/s  connections {arguments.commit:>10} {'this tree':>10}  {'ratio':13}  median")
        for kind, connections in loads:
            rates: tuple[list[float], list[float]] = [], []
            end = time.monotonic() + arguments.seconds / len(loads)
            while time.monotonic() < end:
                for side in (0, 1, 1, 0):
                    rates[side].append((old, new)[side](kind, connections))
            print(f"{kind:5} {connections:11} {describe(*rates)}", flush=True)


if __name__ == "__main__":
    main()
