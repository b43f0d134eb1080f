"""Removing a whole feature never raises the points of a part.

A solution is a mutant, or the reference without a feature. A correct one has all points, so it can gain none.
It takes hours, so its name keeps `pytest tests` from collecting it.
"""

from __future__ import annotations

import random

import pytest

from tester.engine.graded import graded_tests
from tester.instructor.samples import mutants
from tester.parts import PARTS, packages_of
from tests.fairness.comparison import ROOT, submission, unfair_gains
from tests.fairness.features import FEATURES

pytestmark = pytest.mark.timeout(0)

SOLUTIONS = [
    *((each.name, each, submission(each.name)) for each in mutants.load_all(ROOT / mutants.FOLDER) if not each.of),
    *((f"no-{name}", each, submission("", name)) for name, each in FEATURES.items()),
]


def package(change) -> str:
    return change.file.partition("/")[0]


def cases():
    """Each solution in its own part, and in one more of its package. They are shuffled, so any start is a sample."""
    found = []
    for name, change, whole in SOLUTIONS:
        others = [part for part in PARTS if packages_of(part)[-1] == package(change) and part != change.part]
        parts = change.part, *random.Random(name).sample(others, min(1, len(others)))
        found += [pytest.param(whole, part, package(change), id=f"{part}-{name}") for part in parts]
    return sorted(found, key=lambda case: random.Random(case.id).random())


@pytest.mark.parametrize("name", FEATURES)
def test_a_feature_is_required_in_its_part(name):
    assert any(submission("", name).broken_rule(test, range(1, 4)) for test in graded_tests(FEATURES[name].part))


@pytest.mark.parametrize(("whole", "part", "changed"), cases())
def test_removing_a_feature_earns_no_points(whole, part, changed):
    names = [name for name, each in FEATURES.items() if package(each) in (changed, packages_of(part)[-1])]
    gains = {name: found for name in names if (found := unfair_gains(whole, name, part))}
    assert not gains, str(gains)
