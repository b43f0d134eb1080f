"""Lists the lines of the code under test that no run of a hunt has reached."""

from __future__ import annotations

import itertools
import math
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from labrpc.base.project import Project
from labrpc.compiler.coverage import Lines
from tester.clusters.run import Options
from tester.parts import packages_of

_MOST_FUNCTIONS = 30


def never_ran(
    options: Options, branches: Mapping[Project | None, Collection[int]], parts: Collection[str] = ()
) -> list[Lines]:
    """Returns the lines that never ran. Files in which nothing ran at all are skipped.

    Args:
        branches: see `Hunt.branches`. It has several keys if the user's own tests load different sets of files.
        parts: the parts that the hunt covers. They order the files: for part 4, kvraft/ comes before raft/.
    """
    missed: dict[str, dict[int, str]] = {}
    """For each file, the numbers of the lines that never ran, each with the name of its function."""
    for project, hit in branches.items():
        coverage = replace(options, project=project, covers=True).coverage()
        # A server class may be defined in a test file. The tests in that file never run on a host, so skip them.
        unreached = [span for span in coverage.never_ran(hit) if not span.function.startswith("test_")]
        for file in coverage.files:
            if any(probe in hit for probe in coverage.probes_in(file)):
                own = (span for span in unreached if span.file == file)
                lines = {line: span.function for span in own for line in range(span.first, span.last + 1)}
                missed[file] = {line: lines[line] for line in missed.get(file, lines) if line in lines}
    files = sorted(missed, key=lambda file: (_depth(file.partition("/")[0], parts), file))
    return [span for file in files for span in _stretches(file, missed[file])]


def _depth(package: str, parts: Collection[str]) -> float:
    """Returns the sort key of `package`: 0 for a part's own package, 1 for the package below it, and so on."""
    return min((stack[::-1].index(package) for stack in map(packages_of, parts) if package in stack), default=math.inf)


def _stretches(file: str, lines: Mapping[int, str]) -> Iterator[Lines]:
    for (_, function), group in itertools.groupby(enumerate(sorted(lines)), lambda at: (at[1] - at[0], lines[at[1]])):
        numbers = [line for _, line in group]
        yield Lines(file, numbers[0], numbers[-1], function)


def never_ran_lines(missed: list[Lines]) -> list[str]:
    """Formats `missed` for the report, one line per function: `raft/raft.py:120-124, 131  in Raft.start`."""
    if not missed:
        return ["every line has run, in the files that these tests use"]
    rows = []
    for (file, function), group in itertools.groupby(missed, lambda span: (span.file, span.function)):
        spans = (f"{span.first}-{span.last}" if span.last > span.first else str(span.first) for span in group)
        rows.append((f"{file}:{', '.join(spans)}", function))
    more = [f"    and lines of {len(rows) - _MOST_FUNCTIONS} more functions"] if len(rows) > _MOST_FUNCTIONS else []
    rows = rows[:_MOST_FUNCTIONS]
    width = min(60, max(len(place) for place, _ in rows))
    head = "these lines never ran, so they were not tested:"
    return [head, *(f"    {place:{width}}  in {function}" for place, function in rows), *more]
