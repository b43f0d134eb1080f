"""No safe change, alone or in a random pair, fails a rule of safety: `make safe-changes`.

It takes several minutes, so its name keeps `pytest tests` from collecting it. SAFE_CHANGES_SEED selects other pairs and
other runs.
"""

from __future__ import annotations

import os

import pytest

from tests.safe_changes.families import FAMILIES
from tests.safe_changes.family import accusations

SEED = int(os.environ.get("SAFE_CHANGES_SEED", "1"))

CASES = [
    pytest.param(family, names, id=f"{family.name}:{'+'.join(names)}")
    for family in FAMILIES
    for names in [*((name,) for name in family.changes), *family.pairs(100 if family.name == "raft" else 10, SEED)]
]


@pytest.mark.parametrize(("family", "names"), CASES)
def test_a_safe_solution_fails_no_rule_of_safety(family, names, tmp_path):
    assert accusations(family.write(names, tmp_path), family.tests, SEED) == [], f"the solution is in {tmp_path}"
