"""The reports of a seeded sample of mutants pass the audit's checks. `make audit` examines all listed mutants."""

from __future__ import annotations

import contextlib
from functools import partial

import pytest

from benchmarks.mutant_reports import catches
from tests.harness.audit import whole_report
from tests.harness.audit.__main__ import show
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.failures import sample
from tests.harness.audit.whole_report import audit_mutant

HARD_CASES = ["get-joins-one-under-way", "snapshot-and-log-saved-apart"]
"""One request object goes to several servers; a crash prevents a save whose state equals that of an earlier one."""

STUCK_LEADER = "applier-waits-before-it-looks"
"""The server that lacks an entry has never got a request."""

WARNING_AS_A_CLUE = "old-install-obeyed"
"""The clue is a warning that cites an earlier answer."""


@pytest.mark.exhaustive(but=[*sample(6), *HARD_CASES])
@pytest.mark.parametrize("mutant", sorted({*sample(20), *HARD_CASES, STUCK_LEADER, WARNING_AS_A_CLUE}))
def test_the_report_of_a_mutant_is_true(mutant):
    audit = audit_mutant(mutant)

    assert audit.looks
    assert audit.problems == []


def test_a_checkout_without_a_list_of_failing_runs_is_refused(tmp_path):
    with pytest.raises(LookupError, match="make mutants"):
        catches(tmp_path)


@pytest.mark.parametrize(("holds", "code"), [(True, 0), (False, 1)])
def test_the_audit_fails_if_a_check_fails(holds, code):
    audit = Audit()
    audit.add(Check.LEADS, holds, "0 leads term 2")

    assert show({"first": lambda: audit, "second": Audit}) == code


@pytest.mark.parametrize("name", ["double-vote", "no-such-mutant"], ids=["its run passes", "it is not listed"])
def test_the_audit_fails_if_it_cannot_examine_a_mutant(name, monkeypatch, capsys):
    monkeypatch.setattr(whole_report, "plant_mutant", lambda name, folder: folder)
    monkeypatch.setattr(whole_report, "failure_of", lambda *run: contextlib.nullcontext())

    assert show({name: partial(audit_mutant, name), "second": Audit}) == 1
    assert f"{name} was not examined: NotExamined" in capsys.readouterr().out
