"""Compares the output of a MapReduce job with that of a sequential run."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from labrpc.base.host_names import host_title
from labrpc.base.verdict import Rule, Verdict
from tester.base.text import contrasted
from tester.programs.mapreduce_jobs import JOBS

# Facts: `file` is the output file that is wrong or missing, or "" if that is not known.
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
        texts: dict[str, str] = {}
        for name in sorted(outputs.keys() & self._files):
            content, writer = outputs[name]
            if writer:
                text = f"{name} is incomplete: {host_title(str(writer))} has begun to write it, and has not finished"
                return WHOLE_FILES.broken(text, str(writer), file=name)
            texts[name] = str(content)

        missing_files = [name for name in self._files if name not in texts]
        absent = " and no ".join(missing_files)
        others = sorted(outputs.keys() - self._files)
        if absent and others:  # the workers have probably misnamed their files
            text = (
                f"there is no {absent}; the workers wrote the file {others[0]}, but this job must write "
                f"{', '.join(self._files)}"
            )
            return OUTPUT_FILES.broken(text, file=others[0])

        lines = _lines_of(texts)
        if sorted(line.text for line in lines) != sorted(self._lines.values()):
            return self._fault_in_lines(lines, missing_files)
        if absent:
            text = f"there is no {absent} (a reduce task without keys must write an empty file)"
            return OUTPUT_FILES.broken(text, file=missing_files[0])
        return None

    def _fault_in_lines(self, lines: list[_Line], missing_files: list[str]) -> Verdict:
        """Explains how `lines` differ from the correct ones."""
        found: dict[str, _Line] = {}
        for line in lines:
            key = self._key_of(line.text)
            if key is None:
                return RIGHT_LINES.broken(
                    f"{line.file} has the line {line.text[:80]!r}, but each line must be a key of the job, a space "
                    "and a result",
                    file=line.file,
                )
            if key in found:
                return KEY_ONCE.broken(
                    f"key {key!r} is in {found[key].file} and again in {line.file} (all values of a key must go to "
                    "one reduce task)",
                    file=line.file,
                )
            found[key] = line

        for key, line in found.items():
            if line.text != self._lines[key]:
                written, right = contrasted(line.text, self._lines[key], 80)
                text = f"{line.file} has the line {written}, but a sequential run gives {right}"
                return RIGHT_LINES.broken(text, file=line.file)

        # Every line is right, so some must be missing.
        lacking = sorted(self._lines.keys() - found.keys())
        text = f"the output lacks {len(lacking)} of {len(self._lines)} keys, such as {lacking[0]!r}"
        if missing_files:
            return ALL_KEYS.broken(f"{text}; there is no {' and no '.join(missing_files)}", file=missing_files[0])
        return ALL_KEYS.broken(text, file="")

    def _key_of(self, line: str) -> str | None:
        """Returns the longest key that begins `line`. Splitting the line would fail for a key with a space in it."""
        return max((key for key in self._lines if line.startswith(f"{key} ")), key=len, default=None)


class _Line(NamedTuple):
    file: str
    text: str


def _lines_of(texts: Mapping[str, str]) -> list[_Line]:
    return [_Line(file, line) for file, text in texts.items() for line in text.split("\n") if line]
