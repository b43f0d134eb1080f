"""Compares the output of a MapReduce job with that of a sequential run."""

from __future__ import annotations

from collections.abc import Mapping

from labrpc.base.host_names import host_title
from labrpc.base.verdict import Rule, Verdict
from tester.base.text import contrasted
from tester.programs.mapreduce_jobs import JOBS

__all__ = ["ALL_KEYS", "KEY_ONCE", "OUTPUT_FILES", "RIGHT_LINES", "WHOLE_FILES", "ExpectedOutput"]

WHOLE_FILES = Rule(
    "whole-files",
    "When a job is done, none of its output files is only partly written.",
    "handout 1A",
    kind="safety",
    part="1A",
    observes="The stored files after the coordinator's `done()` method has returned true.",
)
OUTPUT_FILES = Rule(
    "output-files",
    "A job produces one output file for each reduce task.",
    "handout 1A",
    kind="safety",
    part="1A",
    observes="The stored files after the coordinator's `done()` method has returned true.",
)
KEY_ONCE = Rule(
    "key-once",
    "No key has more than one line in a job's output.",
    "handout 1A",
    kind="safety",
    part="1A",
    observes="The output files.",
)
RIGHT_LINES = Rule(
    "right-lines",
    "Every line of a job's output would also be produced if the job ran sequentially on one machine.",
    "handout 1A",
    kind="safety",
    part="1A",
    observes="The output files.",
)
ALL_KEYS = Rule(
    "all-keys",
    "A job's output has a line for every key.",
    "handout 1A",
    kind="safety",
    part="1A",
    observes="The output files.",
)


class ExpectedOutput:
    """The correct output of `job` for `inputs`. Any key may be in any of the `reduces` files, in any order.

    Other files are no output, even with a name such as out-17 or out-01. They only help to explain a missing file.
    """

    def __init__(self, job: str, inputs: Mapping[str, str], reduces: int) -> None:
        map_file, reduce_key = JOBS[job]
        grouped: dict[str, list[str]] = {}
        for pair in (pair for file in inputs.items() for pair in map_file(*file)):
            grouped.setdefault(pair[0], []).append(pair[1])
        self._lines = {key: f"{key} {reduce_key(key, found)}" for key, found in grouped.items()}
        self._files = [f"out-{number}" for number in range(reduces)]

    def fault_in(self, outputs: Mapping[str, tuple[str, str]]) -> Verdict | None:
        """Returns a verdict on the first mistake in `outputs`, or None. `outputs` is a result of `Storage.outputs`."""
        others = sorted(outputs.keys() - self._files)
        outputs = {name: file for name, file in outputs.items() if name in self._files}
        for name, (_, writer) in sorted(outputs.items()):
            if writer:
                text = f"{name} is incomplete: {host_title(str(writer))} has begun to write it, and has not finished"
                return WHOLE_FILES.broken(text, str(writer))
        lines = [(name, line) for name, (text, _) in sorted(outputs.items()) for line in str(text).split("\n") if line]
        absent = " and no ".join(name for name in self._files if name not in outputs)
        if absent and others:
            text = (
                f"there is no {absent}; the workers wrote the file {others[0]}, but this job must write "
                f"{', '.join(self._files)}"
            )
            return OUTPUT_FILES.broken(text)
        if sorted(line for _, line in lines) == sorted(self._lines.values()):
            text = f"there is no {absent} (a reduce task without keys must write an empty file)"
            return OUTPUT_FILES.broken(text) if absent else None
        found: dict[str, tuple[str, str]] = {}
        for name, line in lines:
            key = max((key for key in self._lines if line.startswith(f"{key} ")), key=len, default=None)
            if key is None:
                text = (
                    f"{name} has the line {line[:80]!r}, but each line must be a key of the job, a space and a result"
                )
                return RIGHT_LINES.broken(text)
            if key in found:
                text = (
                    f"key {key!r} is in {found[key][0]} and again in {name} (all values of a key must go to one "
                    "reduce task)"
                )
                return KEY_ONCE.broken(text)
            found[key] = name, line
        for key, (name, line) in found.items():
            if line != self._lines[key]:
                written, right = contrasted(line, self._lines[key], 80)
                text = f"{name} has the line {written}, but a sequential run gives {right}"
                return RIGHT_LINES.broken(text)
        lacking = sorted(self._lines.keys() - found.keys())
        text = f"the output lacks {len(lacking)} of {len(self._lines)} keys, such as {lacking[0]!r}"
        return ALL_KEYS.broken(f"{text}; there is no {absent}" if absent else text)
