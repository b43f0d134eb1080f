"""Generates solutions that are safe by construction, to test that the lab never calls such a solution unsafe.

    a correct design + small changes that cannot break safety --graded tests--> no verdict of a safety rule

A change refuses, delays, repeats or omits something, and comes with the reason why that is safe. The result may be too
slow, or may even stall, so it may fail a rule of progress. That verdict must not blame a host whose code is unchanged.

A *delay* is a change that only makes the code wait, possibly forever. It needs no reason of its own, because safety
does not depend on timing. A delay upsets what a test assumes about time, so it is tried on all tests of its parts.
"""

from __future__ import annotations

import itertools
import random
import textwrap
from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from labrpc.base.host_names import CLERKS, is_clerk
from labrpc.base.verdict import RULES, Verdict
from tester.clusters.run import Options
from tester.engine.attempt import execute
from tester.engine.graded import all_tests
from tester.engine.result import Result, warnings_of
from tester.engine.run_spec import RunSpec
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB

__all__ = ["FOREVER", "Change", "Family", "Place", "accusations", "verdicts"]

FOREVER = "threading.Event().wait()"
"""A statement that never ends."""

_HOSTS_BY_FILE = {
    "mapreduce/worker.py": {"worker"},
    "kvraft/clerk.py": {"clerk"},
    "kvraft/lock.py": {"clerk"},
    "shardkv/clerk.py": {"clerk"},
    "shardkv/controller.py": {"controller"},
    "shardkv/group_clerk.py": {"clerk", "controller"},
    "txnkv/clerk.py": {"clerk"},
}
"""The kinds of hosts that run each file. Servers run all other files."""


class Place(NamedTuple):
    """A place at which changes insert lines: just before `text`, which starts a line and occurs once in `file`."""

    file: str
    text: str


class Change(NamedTuple):
    """A safe change. `code` maps the name of a place to the lines that the change inserts there."""

    reason: str
    code: dict[str, str]


class DelayedCase(NamedTuple):
    """One run of `test` on the solution with the changes `names`, the first of which is a delay."""

    names: tuple[str, ...]
    test: str
    seed: int


@dataclass
class Family:
    """The safe changes to one design, any of which can be combined.

    Attributes:
        design: the name of a folder in tests/correct, or "" for the reference.
        tests: the graded tests that each generated solution without a delay runs.
        parts: the parts from which the tests for a delay are chosen.
        groundwork: replacements that prepare the design for the changes, without altering what it does.
    """

    name: str
    design: str
    tests: Sequence[str]
    parts: Sequence[str]
    places: dict[str, Place]
    groundwork: Sequence[Replacement] = ()
    changes: dict[str, Change] = field(default_factory=dict)
    delays: dict[str, Change] = field(default_factory=dict)

    def add(self, name: str, reason: str, /, **code: str) -> None:
        """Adds a change. At each place, the lines of changes run in the order in which the changes were added."""
        self._check_new(name, code)
        self.changes[name] = Change(reason, code)

    def add_delay(self, name: str, /, **code: str) -> None:
        """Adds a delay. At each place, its lines run after those of the other changes."""
        self._check_new(name, code)
        self.delays[name] = Change("Safety does not depend on timing.", code)

    def _check_new(self, name: str, code: dict[str, str]) -> None:
        assert name not in self.changes | self.delays, f"there is already a change {name}"
        assert code.keys() <= self.places.keys(), f"{name} uses an unknown place"

    def pairs(self, count: int, seed: int) -> list[tuple[str, ...]]:
        """Returns `count` random pairs of changes, or all pairs if there are fewer."""
        pairs = list(itertools.combinations(self.changes, 2))
        return random.Random(seed).sample(pairs, min(count, len(pairs)))

    def delayed_cases(self, seed: int) -> list[DelayedCase]:
        """Returns a case for each delay and each test of the family's parts. A quarter also have another change."""
        draws = random.Random(seed)
        tests = [test.name for test in all_tests() if test.part in self.parts]
        cases = []
        for delay, test in itertools.product(self.delays, tests):
            other_changes = [draws.choice(list(self.changes))] if draws.random() < 0.25 else []
            cases.append(DelayedCase((delay, *other_changes), test, draws.randrange(1, 10_000)))
        return cases

    def changed_hosts(self, names: Sequence[str]) -> set[str]:
        """Returns the kinds of hosts, such as "server" or "clerk", whose code these changes alter."""
        change_by_name = self.changes | self.delays
        files = {self.places[place].file for name in names for place in change_by_name[name].code}
        return {kind for file in files for kind in _HOSTS_BY_FILE.get(file, {"server"})}

    def solution(self, names: Sequence[str]) -> ChangedSolution:
        replacements = list(self.groundwork)
        change_by_name = self.changes | self.delays
        for name in sorted(names, key=list(change_by_name).index):
            for place, code in change_by_name[name].code.items():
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


def accusations(solution: Path, tests: Sequence[str], seed: int, changed_hosts: Set[str]) -> list[str]:
    """Runs each test once, and describes each verdict or warning that a safe solution does not deserve.

    Such a verdict says that `solution` violates safety, or it blames a kind of host that is not in `changed_hosts`.
    """
    return [
        f"{test} --seed {seed}: {verdict.rule}: {verdict.text}"
        for test, verdict in verdicts(solution, tests, seed)
        if _is_about_safety(verdict) or _blames_another_host(verdict, changed_hosts)
    ]


def _is_about_safety(verdict: Verdict) -> bool:
    return verdict.rule in RULES and RULES[verdict.rule].kind == "safety"


def _blames_another_host(verdict: Verdict, changed_hosts: Set[str]) -> bool:
    if not verdict.hosts:
        return False
    culprit = verdict.hosts[0]
    kind = CLERKS[culprit[0]] if is_clerk(culprit) else "server"
    return kind not in changed_hosts
