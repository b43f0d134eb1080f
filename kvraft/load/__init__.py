"""A load generator for clusters of the service, and its results.

from kvraft.load import Load, run

result = run(Load(clients=50, read_share=0.5, seconds=10), ["a:7000", "b:7000", "c:7000"])
result.throughput, result.kinds["put"].times.percentile(99)

run ──load, addresses──> worker processes ──operations──> the nodes
    <──each second───── (counts, times, records)

load.py       Load: which operations are sent, how often and for how long
result.py     Result: counts and times; Second; Recorded: a single operation
clients.py    the clients of one process, on one event loop
worker.py     a worker process, which runs some of the clients
frames.py     the messages between `run` and the workers
runner.py     run: starts the workers, and merges their results
"""

from kvraft.load.load import Load
from kvraft.load.result import ANSWERS, Kind, Recorded, Result, Second
from kvraft.load.runner import LoadFailed, run
from labrpc.base.histogram import RELATIVE_ERROR, Histogram

__all__ = [
    "ANSWERS",
    "RELATIVE_ERROR",
    "Histogram",
    "Kind",
    "Load",
    "LoadFailed",
    "Recorded",
    "Result",
    "Second",
    "run",
]
