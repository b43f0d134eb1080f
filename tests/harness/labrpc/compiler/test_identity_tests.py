"""Only code that applies `is` to a growing number gets a warning, and pays for the tests' high numbers."""

from __future__ import annotations

import pytest

from labrpc.base.code_rules import NUMBER_IDENTITY
from labrpc.wire.journal import Reported
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.report.compose.short_report import short_report
from tests.harness.audit.failures import failure_of
from tests.harness.conftest import header_line
from tests.harness.solutions import changed_reference, plant_mutant

SERVER = """
import enum, operator
class Role(enum.IntEnum):
    LEADER = 100
class Server:
    def __init__(self, peers, me, persister):
        self.role, self.state = Role.LEADER, 2
    def compare(self, term, other):
        {}
"""
SITE = f"raft/__init__.py:{header_line(8)}"

ON_NUMBERS = [
    "return term is other",
    "return term is not other + 1",
    "return 0 < term is other",
    "return [1 for each in (term, other) if each is term]",
    "return operator.is_(term, other)",
    "return id(term) == id(other)",
]
ON_OTHER_THINGS = [
    "return term == other",
    "return term is None",
    "return self.role is Role.LEADER",
    "return self.state is self.state",
    "return type(term) is int",
    "print(term is other)",
]


def warned_sites(lab, statement):
    cluster = lab(SERVER.format(statement), servers=1)
    for _ in range(2):
        cluster.server(0).call("compare", 57, 57)
    return [event.site for event in cluster.journal if type(event) is Reported and event.kind == NUMBER_IDENTITY]


@pytest.mark.parametrize("statement", ON_NUMBERS)
def test_a_test_of_a_number_s_identity_gives_one_warning(lab, statement):
    assert warned_sites(lab, statement) == [SITE]


@pytest.mark.parametrize("statement", ON_OTHER_THINGS)
def test_other_comparisons_give_no_warning(lab, statement):
    assert warned_sites(lab, statement) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("condition", "is_long"),
    [("args.version != version or args is self", False), ("args.version != version or version + 1 is version", True)],
    ids=["objects", "numbers"],
)
def test_a_graded_test_goes_to_high_numbers_only_after_the_warning(tmp_path, condition, is_long):
    solution = changed_reference(tmp_path, "args.version != version", condition, "kvraft/store.py")

    with attempt(graded_test("test_busy_server"), Run(1, Options(solution=solution))) as made:
        _, operations = made.run.clusters[0].operations()

        assert made.error is None
        assert any(operation.input.key == "new" for operation in operations) == is_long


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"races": "note"}, {"servers": "processes"}], ids=str)
def test_the_mistake_is_caught_however_the_code_is_run(tmp_path, options):
    solution = plant_mutant("versions-compared-with-is", tmp_path)

    with attempt(graded_test("test_busy_server"), Run(1, Options(solution=solution, **options))) as made:
        assert "version 1025" in str(made.error)


@pytest.mark.slow
def test_the_report_names_the_line_although_another_host_is_blamed(tmp_path):
    with failure_of(plant_mutant("versions-compared-with-is", tmp_path), "test_busy_server", 1) as failure:
        box = short_report(failure.report, place="", columns=200).partition("╰")[0]

        assert failure.report.causes.chain
        assert "instead of `is` at kvraft/store.py:35" in box
