"""Compares the output of a MapReduce job with that of a run without machines."""

from __future__ import annotations

from collections.abc import Mapping

from labrpc.host_names import host_title
from tester.programs.mapreduce_jobs import JOBS

__all__ = ["ExpectedOutput"]


class ExpectedOutput:
    """What `job` makes of `inputs`. Any key may be in any of the `reduces` files, in any order."""

    def __init__(self, job: str, inputs: Mapping[str, str], reduces: int) -> None:
        map_file, reduce_key = JOBS[job]
        grouped: dict[str, list[str]] = {}
        for pair in (pair for each in inputs.items() for pair in map_file(*each)):
            grouped.setdefault(pair[0], []).append(pair[1])
        self._lines = {key: f"{key} {reduce_key(key, found)}" for key, found in grouped.items()}
        self._files = [f"out-{number}" for number in range(reduces)]

    def fault_in(self, outputs: Mapping[str, tuple[str, str]]) -> str:
        """What is wrong with `outputs`, as `Storage.outputs` returns them; "" if nothing is."""
        for name, (_, writer) in sorted(outputs.items()):
            if writer:
                return f"{name} is half a file: {host_title(str(writer))} has begun to write it, and has not finished"
            if name not in self._files:
                return f"there is a file {name}, but the output of this job is {', '.join(self._files)}"
        lines = [(name, line) for name, (text, _) in sorted(outputs.items()) for line in str(text).split("\n") if line]
        absent = " and no ".join(name for name in self._files if name not in outputs)
        if sorted(line for _, line in lines) == sorted(self._lines.values()):
            return absent and f"there is no {absent} (a reduce task without keys writes an empty file)"
        found: dict[str, tuple[str, str]] = {}
        for name, line in lines:
            key = max((key for key in self._lines if line.startswith(f"{key} ")), key=len, default=None)
            if key is None:
                return f"{name} has the line {line[:80]!r}, which is not a key of the job, a blank and a result"
            if key in found:
                return f"key {key!r} is in {found[key][0]} and again in {name} (all its values belong to one reduce)"
            found[key] = name, line
        for key, (name, line) in found.items():
            if line != self._lines[key]:
                return f"{name} has the line {line[:80]!r}, but a run without machines gives {self._lines[key]!r}"
        lacking = sorted(self._lines.keys() - found.keys())
        text = f"the output lacks {len(lacking)} of {len(self._lines)} keys, such as {lacking[0]!r}"
        return f"{text}; there is no {absent}" if absent else text
