"""A load generator for clusters of the service, and its results.

    from kvraft.load import Load, run

    result = run(Load(clients=50, read_share=0.5, seconds=10), ["a:7000", "b:7000", "c:7000"])
    result.throughput, result.kinds["put"].times.percentile(99)

`runner.py` starts worker processes, whose clients send the operations that a `Load` describes. The workers report their
counts and times each second, and the runner merges them into a `Result`.

It may import the rest of `kvraft`, including the service's client, but not the tester.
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
