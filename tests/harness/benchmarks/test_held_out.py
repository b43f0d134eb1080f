"""The mistakes that are held out to measure the reports. Not even a failing test may show what they are."""

from __future__ import annotations

from labrpc.errors import UsageError
from tester.instructor import mutants
from tests.harness.conftest import ROOT

FOLDER = ROOT / "benchmarks" / "held_out"


def applies(name: str) -> bool:
    try:
        return bool(mutants.find(FOLDER, name).difference(ROOT))
    except UsageError:  # its message and traceback would show where the mistake is
        return False


def test_all_24_mistakes_still_apply():
    names = [f"{number:02}" for number in range(1, 25)]
    outdated_names = [name for name in names if not applies(name)]
    assert outdated_names == []
