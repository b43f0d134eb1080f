"""Measures a mutant's failure report: its length, how many functions it cites, and whether it cites the mistake.

Only the printed text is measured. So the figures describe what a student reads, and can be compared between versions of
the lab.
"""

from __future__ import annotations

import difflib
import os
import re
import shutil
import statistics
import subprocess
import xml.etree.ElementTree as ElementTree
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from msgspec import Struct

from tester.engine.graded import GradedTest
from tester.engine.pytest_command import start_pytest
from tester.instructor.samples.planted_changes import ChangedSolution
from tester.report.compose.report_sections import height
from tester.trace.source_lines import SourceLines

COLUMNS = 100

_SITE = re.compile(r'([\w/.-]+\.py)(?::|", line )(\d+)')
_IN_THE_MARGIN = re.compile(r"[ ⋮►]{0,6}(\d+) ")
_FILE_OF_A_CALL = re.compile(r"(?:^ {4,}|  )([\w/.-]+\.py)(?::\d+)?(?:$|; as\b|;$)")
"""A call's heading ends with its file, and a line of its own names any other file that the call passes through."""
_METHOD = re.compile(r"\w+(?:\.\w+)+")
_TIMEOUT_S = 300


class ReportFigures(Struct, frozen=True):
    """The measurements of one failure report.

    Attributes:
        cites: whether the report points to the mistake. It must cite either a statement that the mutant changed, or a
            function from which the mutant removed code.
        lines: the report's length in a terminal that is `COLUMNS` wide.
        functions: how many of the solution's functions the report cites, by `file:line` or as `Class.method`.
    """

    cites: bool
    lines: int
    functions: int


class ReportSummary(NamedTuple):
    """Statistics over several reports. `citing` is the number of reports that point to the mistake.

    If pytest did not reproduce a failure, there is no text to measure. That failure counts in `reports` only.
    """

    reports: int
    citing: int
    median_lines: float
    median_functions: float

    @classmethod
    def of(cls, reports: Sequence[ReportFigures | None]) -> ReportSummary:
        known = [report for report in reports if report is not None]
        lines, functions = [report.lines for report in known], [report.functions for report in known]
        citing = sum(report.cites for report in known)
        return cls(len(reports), citing, statistics.median(lines or [0]), statistics.median(functions or [0]))

    def __str__(self) -> str:
        return (
            f"{self.citing} of {self.reports} reports cite the faulty line ({100 * self.citing // self.reports} %); "
            f"median {self.median_lines:g} lines, {self.median_functions:g} functions"
        )


def printed_report(
    solution: ChangedSolution,
    test: GradedTest,
    *options: str,
    start: Callable[..., subprocess.Popen[Any]] = start_pytest,
    folder: Path | None = None,
    planted_in: str = "mine",
) -> str:
    """Runs `test` on `solution` with pytest, in a temporary folder. Returns the failure report as a student sees it.

    The text excludes pytest's header and summary. It is "" if the test does not fail.

    Args:
        options: further arguments for pytest, such as `--seed=2`.
        start: a replacement for `start_pytest`.
        folder: where to take the test's file from. Set it to use the tests of another version of the lab.
        planted_in: the relative path at which the solution is written. It appears in the report's replay command.
    """
    with TemporaryDirectory(prefix="raftlab-report-") as name:
        lab = Path(name)
        solution.write(lab / planted_in)
        shutil.copytree(
            folder or test.path.parent, (lab / test.file).parent, ignore=shutil.ignore_patterns("__pycache__")
        )
        (lab / "pytest.ini").write_text("[pytest]\naddopts = -p no:hypothesispytest\n", encoding="utf-8")
        arguments = [f"{test.file}::{test.name}", f"--solution={planted_in}", "--junitxml=results.xml", *options]
        arguments += ["-n0", "--color=no", "--import-mode=importlib", f"--timeout={_TIMEOUT_S}"]
        env = {**os.environ, "COLUMNS": str(COLUMNS)}
        if start(arguments, env=env, cwd=lab, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL).wait() != 1:
            return ""
        results = lab / "results.xml"
        return ElementTree.parse(results).findtext(".//failure", "").rstrip() if results.exists() else ""


def figures_of(report: str, solution: ChangedSolution) -> ReportFigures:
    """Measures `report`, the text that pytest printed for a failure of `solution`."""
    sources, faulty = solution.sources(), faulty_lines(solution)
    lines = SourceLines(sources)
    sites = {
        (file, f"{file}:{line}")
        for path, line in _sites_in(report)
        for file in sources
        if f"/{path}".endswith(f"/{file}")
    }
    functions = {(file, lines[site].function) for file, site in sites if lines[site].function}
    functions |= _methods(set(_METHOD.findall(report)) - {name for _, name in functions}, sources)
    cites = any(site in faulty.changed for _, site in sites) or not functions.isdisjoint(faulty.removed_from)
    return ReportFigures(cites, height(report, COLUMNS), len(functions))


def _sites_in(report: str) -> Iterator[tuple[str, str]]:
    """Yields the path and the line number of each place that `report` names, or shows with a number in the margin."""
    yield from _SITE.findall(report)
    for section in (section for section in report.split("\n\n") if section.startswith("[")):
        path = ""
        for line in section.splitlines():
            if found := _FILE_OF_A_CALL.search(line):
                path = found[1]
            elif found := _IN_THE_MARGIN.match(line):
                yield path, found[1]


def _methods(names: set[str], sources: Mapping[str, str]) -> set[tuple[str, str]]:
    """Returns (file, name) for each of the dotted `names` that is a method defined in `sources`."""
    lines, files = SourceLines(sources), dict[str, str]()
    for name in names:
        owner, _, method = name.rpartition(".")
        for file, text in sources.items():
            numbers = (text.count("\n", 0, found.start()) + 1 for found in re.finditer(rf"def {method}\(", text))
            if any(lines[f"{file}:{number}"].function == owner for number in numbers):
                files.setdefault(name, file)
    return {(file, name) for name, file in files.items()}


class FaultyLines(NamedTuple):
    """Where a mutant's code differs from the correct solution in which it was planted.

    Attributes:
        changed: `file:line` of every line of the statements that the mutant adds or changes.
        removed_from: the functions from which the mutant deletes statements without replacing them. Each is a pair such
            as ("raft/raft.py", "Raft.persist").
    """

    changed: frozenset[str]
    removed_from: frozenset[tuple[str, str]]

    def includes(self, site: str, function: str) -> bool:
        """Whether `site`, a `file:line` inside `function`, is one of the places of the mistake."""
        return site in self.changed or (site.rpartition(":")[0], function) in self.removed_from


class _Statement(NamedTuple):
    function: str
    text: str
    indent: int
    sites: list[str]


def faulty_lines(solution: ChangedSolution) -> FaultyLines:
    """Compares the changed files with the originals, statement by statement, to locate the mistake.

    A statement that is only re-indented counts as changed if nothing else in its function differs.

    Raises:
        UsageError: one of the solution's changes cannot be applied to the original file.
    """
    changed: set[str] = set()
    removed_from: set[tuple[str, str]] = set()
    for file, text in solution.changed_files().items():
        old = _statements(file, solution.original(file))
        blocks = list(_blocks(old, _statements(file, text)))
        changed.update(site for stmt in _changed_statements(blocks) for site in stmt.sites)
        removed_from.update((file, function) for block in blocks for function in block.shortened_functions())
    return FaultyLines(frozenset(changed), frozenset(removed_from))


class _Block(NamedTuple):
    """Consecutive statements `before` and `after` the change. If `is_equal`, they differ at most in indentation."""

    is_equal: bool
    before: list[_Statement]
    after: list[_Statement]

    def shortened_functions(self) -> set[str]:
        """Returns the functions that lose statements in this block, and get nothing but `pass` in their place."""
        if self.is_equal:
            return set()
        replaced = {stmt.function for stmt in self.after if stmt.text != "pass"}
        return {stmt.function for stmt in self.before if stmt.function} - replaced


def _changed_statements(blocks: list[_Block]) -> list[_Statement]:
    """Returns the new statements, and the re-indented statements of functions in which nothing else differs."""
    new: list[_Statement] = []
    indented: list[_Statement] = []
    differing_functions: set[str] = set()
    for block in blocks:
        if block.is_equal:
            indented += (now for was, now in zip(block.before, block.after, strict=True) if was.indent != now.indent)
        else:
            new += block.after
            differing_functions |= {stmt.function for stmt in (*block.before, *block.after)}
    return new + [stmt for stmt in indented if stmt.function not in differing_functions]


def _blocks(old: list[_Statement], new: list[_Statement]) -> Iterator[_Block]:
    before, after = ([(stmt.function, stmt.text) for stmt in side] for side in (old, new))
    for tag, start, stop, new_start, new_stop in difflib.SequenceMatcher(None, before, after, False).get_opcodes():
        yield _Block(tag == "equal", old[start:stop], new[new_start:new_stop])


def _statements(file: str, text: str) -> list[_Statement]:
    """Splits `text` into statements, and drops comments and docstrings.

    A clause's header, such as `except KeyError:`, also counts as a statement.
    """
    source, found, function = SourceLines({file: text}), dict[str, _Statement](), ""
    for number, line in enumerate(text.split("\n"), 1):
        statement = source[site := f"{file}:{number}"]
        function = statement.function if statement.text else function
        code = statement.text or line.strip()
        if "  # " in line:
            code = code.removesuffix(line[line.index("  # ") :])
        if code and not code.startswith(("#", '"""')):
            indent = len(line) - len(line.lstrip())
            found.setdefault(statement.site, _Statement(function, code, indent, [])).sites.append(site)
    return list(found.values())
