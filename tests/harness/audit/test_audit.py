"""The reports of a fixed sample of mutants pass the audit's checks. `make audit` examines all listed mutants."""

from __future__ import annotations

import contextlib
from functools import partial

import pytest

from benchmarks.mutant_reports import catches
from tester.instructor.samples import mutants
from tests.harness.audit import whole_report
from tests.harness.audit.__main__ import _piece, show
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.whole_report import audit_mutant
from tests.harness.conftest import ROOT
from tests.harness.marks import weekly

OF_EACH_PART = [
    "reports-counted",
    "majority-of-an-even-cluster",
    "commit-needs-all",
    "saves-entries-when-they-are-committed",
    "joined-snapshot-not-handed-on",
    "never-maybe",
    "future-found-by-its-index",
    "lease-without-a-promise",
    "restore-keeps-what-it-has",
    "every-group-starts-with-all-shards",
    "movers-delete-after-the-publication",
    "one-key-compared-by-number",
    "empty-value-not-written",
    "decision-forgotten-at-finish",
]

OF_OTHER_DESIGNS = [
    "actor-cuts-at-every-append",
    "cleared-vote-saved-before-the-new-term",
    "coroutine-commits-an-older-term",
    "heartbeat-commits-without-log-check",
    "log-compacted-up-to-last-applied",
    "own-copy-counted-before-its-batch",
    "stable-leader-commits-an-older-term",
    "two-replies-count-the-same-entries-twice",
    "vote-not-flushed",
    "votes-asked-one-after-the-other",
]
"""With these, each reader of designs.py is used."""

HARD_CASES = [
    "get-joins-one-under-way",  # one request object goes to several servers
    "snapshot-and-log-saved-apart",  # a crash prevents a save whose state equals that of an earlier one
    "own-vote-not-restored",  # one server restarts in the instant in which another one crashes
    "submit-ignores-kill",  # all servers are shut down in one instant
    "votes-as-freely-as-it-pre-votes",  # a former leader's next message is a pre-vote
    "candidate-defies-the-leader",  # the verdict blames an earlier event than the one that reveals the bug
    "lock-named-after-its-clerk",  # the run cannot be repeated
]

STUCK_LEADER = "applier-waits-before-it-looks"
"""The server that lacks an entry has never got a request."""

WARNING_AS_A_CLUE = "old-install-obeyed"
"""The clue is a warning that cites an earlier answer."""


@pytest.mark.slow
@pytest.mark.parametrize(
    "mutant", [*OF_EACH_PART, *weekly(*OF_OTHER_DESIGNS, *HARD_CASES, STUCK_LEADER, WARNING_AS_A_CLUE)]
)
def test_the_report_of_a_mutant_is_true(mutant):
    audit = audit_mutant(mutant)

    assert audit.looks
    assert audit.problems == []


@pytest.mark.slow
def test_the_sample_has_a_mutant_of_each_part():
    part_by_name = {mutant.name: mutant.part for mutant in mutants.load_all(ROOT / mutants.FOLDER)}

    assert {part_by_name[name] for name in OF_EACH_PART} == set(part_by_name.values())


def test_the_pieces_have_each_mutant_once():
    assert ["abcde"[_piece(f"{number}/3")] for number in (1, 2, 3)] == ["ad", "be", "c"]


@pytest.mark.slow
def test_the_audit_says_how_much_the_reports_show(capsys):
    show({"first": partial(audit_mutant, "commit-needs-all")})

    assert "1 reports have a picture of the real logs, and 0 of sent entries\n100.0% of" in capsys.readouterr().out


def test_the_audit_says_how_many_sentences_it_has_checked_and_skipped(capsys):
    audit = Audit(is_checked_by_sentence={"a known verdict": True, "a known clue": True, "a new verdict": False})

    assert show({"first": lambda: audit}) == 0
    assert "checked 2 verdicts and clues at least in part, and skipped 1 " in capsys.readouterr().out


def test_a_checkout_without_a_list_of_failing_runs_is_refused(tmp_path):
    with pytest.raises(LookupError, match="make mutants"):
        catches(tmp_path)


@pytest.mark.parametrize(("holds", "code"), [(True, 0), (False, 1)])
def test_the_audit_fails_if_a_check_fails(holds, code):
    audit = Audit()
    audit.add(Check.ROLE_ROW, holds, "0 leads term 2")

    assert show({"first": lambda: audit, "second": Audit}) == code


@pytest.mark.parametrize("name", ["double-vote", "no-such-mutant"], ids=["its run passes", "it is not listed"])
def test_the_audit_fails_if_it_cannot_examine_a_mutant(name, monkeypatch, capsys):
    monkeypatch.setattr(whole_report, "plant_mutant", lambda name, folder: folder)
    monkeypatch.setattr(whole_report, "witnessed_failures", lambda *run: contextlib.nullcontext([]))

    assert show({name: partial(audit_mutant, name), "second": Audit}) == 1
    assert f"{name} was not examined: NotExamined" in capsys.readouterr().out
