"""A pytest plugin that selects the tests of a tier.

A test is slow if durations.json lists it, and otherwise quick. These tests are quick even if they are listed:

- those marked `quick`, and each command's test, which has a marker such as `smoke("tester hunt")`;
- the fastest listed test of each graded part, and of each folder that would otherwise have no quick test.

The markers `exhaustive` and `slow` override all this. Both take `but`, patterns of the ids of cases that the marker
leaves out: `exhaustive(but=["README.md:*"])`.

A test with the marker `matrix` repeats one check on many mutants, designs or releases. Only a fixed part of its
exhaustive cases stays in that tier, and the others form the tier "matrices".
"""

import hashlib
import math
from collections import defaultdict
from fnmatch import fnmatchcase
from pathlib import Path

import pytest

from tests.harness import durations

_MARKED_TIERS = "quick", "slow", "exhaustive"
TIERS = (*_MARKED_TIERS, "matrices")

_ONE_CASE_IN = 4
"""The exhaustive tier keeps one in so many cases of a matrix, unless the marker says `matrix(one_in=…)`."""


def _tiers_of(items: list[pytest.Item], seconds: dict[pytest.Item, float]) -> dict[pytest.Item, str]:
    tiers = {}
    slow: defaultdict[Path, list[pytest.Item]] = defaultdict(list)
    for item in items:
        if marked := _marked_tier(item):
            tiers[item] = marked
        elif not seconds[item] or item.get_closest_marker("smoke"):
            tiers[item] = "quick"
        else:
            tiers[item] = "slow"
            slow[item.path if item.nodeid.startswith("tests/labs/") else item.path.parent].append(item)
    folders = {item.path.parent for item in items if tiers[item] == "quick"}
    tiers |= {min(tests, key=seconds.get): "quick" for place, tests in slow.items() if place not in folders}
    exhaustive_items = [item for item in items if tiers[item] == "exhaustive"]
    return tiers | dict.fromkeys(_rest_of_matrices(exhaustive_items), "matrices")


def _rest_of_matrices(exhaustive_items: list[pytest.Item]) -> list[pytest.Item]:
    """Returns the cases that are not in the fixed part of their matrix.

    A hash of the name chooses the fixed part, so a new case displaces at most one other, wherever it is inserted.
    """
    cases_by_test = defaultdict(list)
    for item in exhaustive_items:
        if item.get_closest_marker("matrix"):
            cases_by_test[item.nodeid.partition("[")[0]].append(item)
    rest = []
    for cases in cases_by_test.values():
        one_in = cases[0].get_closest_marker("matrix").kwargs.get("one_in", _ONE_CASE_IN)
        cases.sort(key=lambda case: hashlib.sha256(case.name.encode()).digest())
        rest += cases[math.ceil(len(cases) / one_in) :]
    return rest


def _marked_tier(item: pytest.Item) -> str | None:
    """Returns the last of the tiers whose markers apply to `item`."""
    for tier in reversed(_MARKED_TIERS):
        if any(not _matching(mark, item) for mark in item.iter_markers(tier)):
            return tier
    return None


def _matching(mark: pytest.Mark, item: pytest.Item) -> list[str]:
    """The patterns in the `but` of `mark` that fit `item`."""
    case = item.callspec.id if hasattr(item, "callspec") else ""
    return [pattern for pattern in mark.kwargs.get("but", ()) if fnmatchcase(case, pattern)]


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--tier", action="append", choices=TIERS, help="Run only the tests of this tier. You can repeat this option."
    )
    parser.addoption(
        "--slow-up-to",
        type=float,
        default=0,
        metavar="SECONDS",
        help="With --tier, also run the slow tests that took at most this long when they were measured.",
    )


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if tiers := config.option.tier:
        if durations.has_whole_files(config):
            _check_exceptions(items)
        seconds = durations.of_tests(config, items)
        tier_of = _tiers_of(items, seconds)
        brief_items = {
            item for item in items if tier_of[item] == "slow" and 0 < seconds[item] <= config.option.slow_up_to
        }
        items[:] = [item for item in items if tier_of[item] in tiers or item in brief_items]


def _check_exceptions(items: list[pytest.Item]) -> None:
    """Refuses a `but` that names no case. Otherwise a renamed case would leave its tier unnoticed."""
    named, found = set(), set()
    for item in items:
        test = item.nodeid.partition("[")[0]
        for mark in (mark for tier in _MARKED_TIERS[1:] for mark in item.iter_markers(tier)):
            named.update(f"{test}[{pattern}]" for pattern in mark.kwargs.get("but", ()))
            found.update(f"{test}[{pattern}]" for pattern in _matching(mark, item))
    if missing := sorted(named - found):
        raise pytest.UsageError(f"`but` names cases that do not exist: {', '.join(missing)}")
