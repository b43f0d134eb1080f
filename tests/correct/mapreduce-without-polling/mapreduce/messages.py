"""What the coordinator and its workers tell each other."""

from dataclasses import dataclass

from labrpc import message

__all__ = ["JobDone", "MapTask", "ReduceTask"]


@message
@dataclass
class MapTask:
    """Map `file`, and split its pairs into `reduces` buckets."""

    attempt: int
    file: str
    reduces: int


@message
@dataclass
class ReduceTask:
    """Reduce bucket `index` of `map_attempts`: for each map task, the one attempt that counts."""

    attempt: int
    index: int
    map_attempts: list[int]


@message
@dataclass
class JobDone:
    """The whole output is there."""
