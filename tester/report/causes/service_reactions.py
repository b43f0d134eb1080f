"""Finds what a service did with a message that it took out of `apply_ch`.

A server that ignores a command or a snapshot writes nothing, so no dependence leads from a wrong result to its mistake.
"""

from __future__ import annotations

from labrpc.analysis.recording.trail import Handed
from tester.report.causes.steps import Step, Steps

_LONGEST_REACTION = 400


def handling_of_index(steps: Steps, index: int) -> list[Step]:
    """Returns the conditions that the service evaluated when it took log entry `index` out of `apply_ch`.

    The entry may have come as a part of a snapshot.
    """
    reader = _first_reader(steps, index)
    if reader is None:
        return []
    handling = [reader, *steps.rest_of_the_iteration(reader, _LONGEST_REACTION)]
    return [step for step in handling if step.decides and step.code.file == reader.code.file]


def _first_reader(steps: Steps, index: int) -> Step | None:
    """Returns the first step outside Raft that looked at the message which brought `index`."""
    message = 0
    for position, entry in enumerate(steps.trail):
        if not message:
            if type(entry) is Handed and entry.log_index >= index:
                message = entry.value
        elif type(entry) is tuple and entry[0] == message:
            reader = steps.before(position + 1)
            if reader is not None and not reader.code.file.startswith("raft/"):
                return reader
    return None
