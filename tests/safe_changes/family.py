"""Generates solutions that are safe by construction, to test that the lab never calls such a solution unsafe.

    a correct design + small changes that cannot break safety --graded tests--> no verdict of a safety rule

A change refuses, delays, repeats or omits something, and comes with the reason why that is safe. The result may be too
slow, or may even stall, so it may fail a rule of progress.
"""

from __future__ import annotations

import itertools
import random
import textwrap
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from labrpc.base.verdict import RULES, Verdict
from tester.clusters.run import Options
from tester.engine.attempt import execute
from tester.engine.result import Result, warnings_of
from tester.engine.run_spec import RunSpec
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB

__all__ = ["Change", "Family", "Place", "accusations", "verdicts"]


class Place(NamedTuple):
    """A place at which changes insert lines: just before `text`, which starts a line and occurs once in `file`."""

    file: str
    text: str


class Change(NamedTuple):
    """A safe change. `code` maps the name of a place to the lines that the change inserts there."""

    reason: str
    code: dict[str, str]


@dataclass
class Family:
    """The safe changes to one design, any of which can be combined.

    Attributes:
        design: the name of a folder in tests/correct, or "" for the reference.
        tests: the graded tests that each generated solution runs.
        groundwork: replacements that prepare the design for the changes, without altering what it does.
    """

    name: str
    design: str
    tests: Sequence[str]
    places: dict[str, Place]
    groundwork: Sequence[Replacement] = ()
    changes: dict[str, Change] = field(default_factory=dict)

    def add(self, name: str, reason: str, /, **code: str) -> None:
        """Adds a change. At each place, the lines of changes run in the order in which the changes were added."""
        assert name not in self.changes, f"there is already a change {name}"
        assert code.keys() <= self.places.keys(), f"{name} uses an unknown place"
        self.changes[name] = Change(reason, code)

    def pairs(self, count: int, seed: int) -> list[tuple[str, ...]]:
        """Returns `count` random pairs of changes, or all pairs if there are fewer."""
        pairs = list(itertools.combinations(self.changes, 2))
        return random.Random(seed).sample(pairs, min(count, len(pairs)))

    def solution(self, names: Sequence[str]) -> ChangedSolution:
        replacements = list(self.groundwork)
        for name in sorted(names, key=list(self.changes).index):
            for place, code in self.changes[name].code.items():
                file, text = self.places[place]
                lines = f"# {name}\n{textwrap.dedent(code).strip()}\n"
                indent = text[: len(text) - len(text.lstrip())]
                replacements.append(Replacement(file, f"\n{text}", f"\n{textwrap.indent(lines, indent)}{text}"))
        return ChangedSolution("+".join(names) or self.name, ROOT, self.design, replacements)

    def write(self, names: Sequence[str], folder: Path) -> Path:
        """Writes the design with these changes into `folder`, for use with `--solution`, and returns `folder`."""
        return self.solution(names).write(folder, without=NOT_OF_THE_LAB)


def verdicts(solution: Path, tests: Sequence[str], seed: int) -> Iterator[tuple[str, Verdict]]:
    """Runs each test once, and yields the test's name with its verdict and with each of its warnings."""
    for test in tests:
        with execute(RunSpec(test, seed, Options(solution=solution), cpu_s=20)) as made:
            result, warnings = Result.of(made), warnings_of(made.run)
        assert not result.fault, result.fault
        yield from ((test, verdict) for verdict in (result.verdict, *warnings) if verdict)


def accusations(solution: Path, tests: Sequence[str], seed: int) -> list[str]:
    """Runs each test once, and describes the verdicts and warnings that say that `solution` violates safety."""
    return [
        f"{test} --seed {seed}: {verdict.rule}: {verdict.text}"
        for test, verdict in verdicts(solution, tests, seed)
        if verdict.rule in RULES and RULES[verdict.rule].kind == "safety"
    ]
