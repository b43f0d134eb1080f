"""Compares the points of a solution with those that it gets without one of its features."""

from __future__ import annotations

import functools
import shutil
import tempfile
import warnings
from pathlib import Path

from labrpc.base.verdict import RULES
from tester.clusters.run import Options
from tester.engine.attempt import execute
from tester.engine.graded import GradedTest, graded_tests
from tester.engine.result import Result
from tester.engine.run_spec import RunSpec
from tester.instructor.samples import mutants
from tester.parts import LAB_PACKAGES
from tests.fairness.features import FEATURES

__all__ = ["Submission", "submission", "unfair_gains"]

ROOT = Path(__file__).parents[2]
SEEDS = range(1, 21)
"""As in a grading, a test's points need all these runs."""

_FOLDER = tempfile.TemporaryDirectory(prefix="fairness-")


class Submission:
    """The reference or a `mutant`, `without` some features. It makes each run once, when that is first needed."""

    def __init__(self, mutant: str, without: tuple[str, ...]) -> None:
        self.mutant, self.without = mutant, without
        self._rules: dict[tuple[str, int], str] = {}

    @functools.cached_property
    def options(self) -> Options:
        folder = Path(tempfile.mkdtemp(dir=_FOLDER.name))
        for file in (file for package in LAB_PACKAGES for file in (ROOT / package).glob("*.py")):
            (folder / file.parent.name).mkdir(exist_ok=True)
            shutil.copy(file, folder / file.parent.name)
        if self.mutant:
            for name, text in mutants.find(ROOT / mutants.FOLDER, self.mutant).solution(ROOT).changed_files().items():
                (folder / name).write_text(text, encoding="utf-8")
        for feature in self.without:
            FEATURES[feature].remove_from(folder)
        return Options(solution=folder)

    def broken_rule(self, test: GradedTest, seeds=SEEDS[:1]) -> str:
        """The rule by which it first fails `test`; "" if it does not."""
        for seed in seeds:
            if (test.name, seed) not in self._rules:
                spec = RunSpec(test.name, seed, self.options, cpu_s=10)
                with warnings.catch_warnings(action="ignore"), execute(spec, test) as made:
                    result = Result.of(made)
                assert not result.fault, result.fault
                self._rules[test.name, seed] = result.verdict.rule if result.verdict else ""
            if rule := self._rules[test.name, seed]:
                return rule
        return ""

    def points(self, tests: list[GradedTest]) -> int:
        """Under the first seed."""
        return sum(test.points for test in tests if not self.broken_rule(test))


@functools.cache
def submission(mutant: str = "", *without: str) -> Submission:
    return Submission(mutant, without)


def unfair_gains(whole: Submission, feature: str, part: str) -> dict[str, str]:
    """test -> the rule that `whole` breaks there, if removing `feature` raises its points in `part`; else nothing.

    A test does not count if the removal ends a breach of safety in it. Any change of the code changes which seeds show
    a rare mistake, so a rise must show in two gradings under different seeds. To save time, a test that the reference
    fails without the feature is taken to fail `whole` without it too.
    """
    less, tests = submission(whole.mutant, *whole.without, feature), graded_tests(part)
    failed = {test: rule for test in tests if (rule := whole.broken_rule(test)) and RULES[rule].kind != "safety"}
    for other, seeds in ((submission("", feature), SEEDS[:1]), (less, SEEDS[:1]), (less, SEEDS[:3]), (less, SEEDS)):
        failed = {test: rule for test, rule in failed.items() if not other.broken_rule(test, seeds)}
        rise = sum(test.points for test in failed)
        for test in tests:
            if rise > 0 and not whole.broken_rule(test) and other.broken_rule(test, seeds):
                rise -= 0 if whole.broken_rule(test, seeds) else test.points
        if rise <= 0:
            return {}
    again = [seed + len(SEEDS) for seed in SEEDS]
    gains = (test for test in failed if whole.broken_rule(test, again) and not less.broken_rule(test, again))
    return {test.name: failed[test] for test in gains}
