"""Nothing in the reports of a seeded sample of mutants is false. `make audit` examines all mutants."""

from __future__ import annotations

import pytest

from tests.harness.audit.failures import sample
from tests.harness.audit.sentences import CHECKS, writers
from tests.harness.audit.whole_report import audit_mutant

HARD_CASES = ["get-joins-one-under-way", "snapshot-and-log-saved-apart"]
"""One request object goes to several servers; a crash prevents a save whose state equals that of an earlier one."""

STUCK_LEADER = "applier-waits-before-it-looks"
"""The server that lacks an entry has never got a request."""


@pytest.mark.slow
@pytest.mark.exhaustive(but=[*sample(6), *HARD_CASES])
@pytest.mark.parametrize("mutant", sorted({*sample(20), *HARD_CASES, STUCK_LEADER}))
def test_the_report_of_a_mutant_is_true(mutant):
    found = audit_mutant(mutant)

    assert found.looks["failures"], "the mutant passes under its listed seed; run `make mutants`"
    assert found.problems == []


@pytest.mark.slow
def test_each_function_that_writes_of_an_order_in_time_has_a_check():
    """For a new sentence, add a `check` or a `claims_no_order`; see sentences.py."""
    assert writers() - {check.writer for check in CHECKS} == set()
