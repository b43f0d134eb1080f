"""A pytest plugin that selects the tests of a tier.

A test is slow if durations.json lists it, and otherwise quick. These tests are quick even if they are listed:

- those marked `quick`, such as one real grading;
- a command's test, such as one marked `smoke("tester hunt")`, if it takes at most a second;
- the fastest listed test of each graded part, and of each folder that would otherwise have no quick test.

The markers `exhaustive` and `slow` override all this. Both take `but`, patterns of the ids of cases that the marker
leaves out: `exhaustive(but=["README.md:*"])`.
"""

from collections import defaultdict
from fnmatch import fnmatchcase
from pathlib import Path

import pytest

from tests.harness import durations

TIERS = "quick", "slow", "exhaustive"

MOST_SMOKE_S = 1


def _tiers_of(items: list[pytest.Item], measured: dict[str, dict[str, float]]) -> dict[pytest.Item, str]:
    def seconds(item: pytest.Item) -> float:
        file, name = durations.file_and_name(item)
        return measured.get(file, {}).get(name, 0)

    tiers = {}
    slow: defaultdict[Path, list[pytest.Item]] = defaultdict(list)
    for item in items:
        if marked := _marked_tier(item):
            tiers[item] = marked
        elif seconds(item) <= (MOST_SMOKE_S if item.get_closest_marker("smoke") else 0):
            tiers[item] = "quick"
        else:
            tiers[item] = "slow"
            slow[item.path if item.nodeid.startswith("tests/labs/") else item.path.parent].append(item)
    folders = {item.path.parent for item in items if tiers[item] == "quick"}
    return tiers | {min(tests, key=seconds): "quick" for place, tests in slow.items() if place not in folders}


def _marked_tier(item: pytest.Item) -> str | None:
    """Returns the last of the tiers whose markers apply to `item`."""
    for tier in reversed(TIERS):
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


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if tiers := config.option.tier:
        if not any("::" in argument for argument in config.args):  # else not all cases of a test are here
            _check_exceptions(items)
        tier_of = _tiers_of(items, durations.stored(config))
        items[:] = [item for item in items if tier_of[item] in tiers]


def _check_exceptions(items: list[pytest.Item]) -> None:
    """Refuses a `but` that names no case. Otherwise a renamed case would leave its tier unnoticed."""
    named, found = set(), set()
    for item in items:
        test = item.nodeid.partition("[")[0]
        for mark in (mark for tier in TIERS[1:] for mark in item.iter_markers(tier)):
            named.update(f"{test}[{pattern}]" for pattern in mark.kwargs.get("but", ()))
            found.update(f"{test}[{pattern}]" for pattern in _matching(mark, item))
    if missing := sorted(named - found):
        raise pytest.UsageError(f"`but` names cases that do not exist: {', '.join(missing)}")
