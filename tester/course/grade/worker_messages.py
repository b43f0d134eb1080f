"""The messages between a pool and its workers: msgpack, framed by `labrpc.wire.socket_messages`, over a socket pair.

pool --Task--> worker        pool <--Beat-- worker, once a second        pool <--Result-- worker, once for each Task
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

import msgspec

from tester.clusters.run import Options
from tester.course.grade.jobs_and_outcomes import Job
from tester.engine.result import Result

__all__ = ["TOKEN", "Beat", "Task", "decode_answer", "decode_task", "encode"]

TOKEN = "RAFTLAB_WORKER_TOKEN"
"""On Windows: the environment variable with what a worker says first, when it has connected to its pool."""


class Task(msgspec.Struct, frozen=True):
    """A job with all that a worker needs for it.

    Attributes:
        files: the submission's files. In a message, None means the same as for the previous job.
        explain: whether to return artefacts if the run fails.
        schedule: as in `Options`. Submissions are always graded under the default.
        wall_limit_s: the most seconds of real time for the run; the pool sets it.
    """

    job: Job
    files: Mapping[str, bytes] | None
    explain: bool = True
    schedule: str = Options.schedule
    wall_limit_s: float = 0.0


class Beat(NamedTuple):
    """A sign of life, with the worker's memory in bytes."""

    memory: int


encode = msgspec.msgpack.Encoder().encode
decode_task = msgspec.msgpack.Decoder(Task).decode
decode_answer = msgspec.msgpack.Decoder(Beat | Result).decode
