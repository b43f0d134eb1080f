"""Plans which tests run on a solution under which seeds, and computes the keys under which results are cached."""

from __future__ import annotations

import ast
import hashlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from tester.base.material import material_root
from tester.clusters.run import Options
from tester.engine import code_fingerprint as fingerprint
from tester.engine.deciding_code import modules_named
from tester.engine.graded import graded_parts, graded_tests
from tester.instructor.samples.planted_changes import Planted
from tests.tools.matrix.kept_results import Known, StoredRun, Subject

WORKER = "tests.tools.matrix.worker"
"""The module that the worker processes run."""
_WORKER_FILE = Path(__file__).with_name("worker.py")


Group = Sequence[tuple[str, int]]
"""The runs of one part's tests, as (test, seed) pairs in the order in which they are to be made."""


def order(tests: Sequence[str], seeds: Iterable[int]) -> list[tuple[str, int]]:
    """Returns the runs of a part in order: all tests under the first seed, then all under the second, and so on."""
    return [(test, seed) for seed in seeds for test in tests]


def key_of(planted: Planted, root: Path) -> str:
    """Returns the cache key of a solution's results: "<hash of the simulator and the judge>-<hash of the solution>"."""
    # The harness's fingerprint knows only the product's modules, and would silently ignore the worker's own name.
    harness = fingerprint.without_tests(*worker_imports())
    with_worker = hashlib.sha256(harness.encode() + _WORKER_FILE.read_bytes()).hexdigest()
    return f"{with_worker[:16]}-{planted.fingerprint(root)[:16]}"


def worker_imports() -> list[str]:
    """Returns the names that the worker imports. All the code of the harness that it runs is reached from them."""
    return list(modules_named(ast.parse(_WORKER_FILE.read_bytes())))


def keys_of_tests() -> dict[str, str]:
    """Maps each graded test to a hash of its file, so that editing one file invalidates only the runs of its tests."""
    files = {test.name: test.file for part in graded_parts() for test in graded_tests(part)}
    keys = {file: fingerprint.file_of_tests(material_root() / file)[:16] for file in set(files.values())}
    return {test: keys[file] for test, file in files.items()}


@dataclass(frozen=True)
class PlannedRuns[P: Planted]:
    """A solution and the runs to make on it.

    Attributes:
        planted: the solution, which is a mutant or a correct design.
        groups: maps each part's name to the runs of its tests.
        runs: the number of seeds for each test.
        full: whether a part's runs continue after one of them has failed.
    """

    planted: P
    groups: Mapping[str, Group]
    runs: int
    full: bool
    schedule: str = Options.schedule

    @property
    def subject(self) -> Subject:
        return self.planted.name, self.schedule

    def missing(self, known: Known) -> list[Group]:
        """Returns, for each part, the runs that have no result in `known`.

        Unless `full` is set, runs after the part's first known failure are not needed, and are left out.
        """
        groups: list[Group] = []
        for group in self.groups.values():
            todo = []
            for run in group:
                trial = known.get(run)
                if trial is None:
                    todo.append(run)
                elif trial.verdict and not self.full:
                    break
            groups.append(todo)
        return groups

    def to_make(self, known: Callable[[], Known]) -> Iterator[tuple[str, str, int]]:
        """Yields (part, test, seed) for each run to make.

        The caller must add each run's result to `known()` before it asks for the next run.
        """
        for part, group in zip(self.groups, self.missing(known()), strict=True):
            for test, seed in group:
                yield part, test, seed
                if not self.full and known()[test, seed].verdict:
                    break

    def counted(self, known: Known) -> dict[str, list[StoredRun]]:
        """Returns each part's results in the planned order. Unless `full` is set, they end at the first failure.

        `known` may hold further results from earlier commands. These are ignored, so that the answer does not depend on
        what happens to be cached.
        """
        return {part: list(self._counted(group, known)) for part, group in self.groups.items()}

    def _counted(self, group: Group, known: Known) -> Iterator[StoredRun]:
        for run in group:
            trial = known.get(run)
            if trial is None or trial.skipped:
                continue
            yield trial
            if trial.verdict and not self.full:
                break
