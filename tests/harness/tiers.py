"""A pytest plugin that selects the tests of a tier, and names quick tests that have become slow.

A test without a marker is quick. `@pytest.mark.slow` puts it into the second tier, and `@pytest.mark.exhaustive` into
the third. Both take `but`, patterns of the ids of cases that the marker leaves out: `exhaustive(but=["README.md:*"])`.
`@pytest.mark.smoke("tester hunt")` marks a command's test in the first tier. It may take longer than the others there.
"""

from collections.abc import Generator
from fnmatch import fnmatchcase
from time import monotonic  # imported by name, because some tests replace `time.monotonic`

import pytest

TIERS = "quick", "slow", "exhaustive"

MOST_QUICK_S = 1
_TOO_SLOW = "too_slow_s"


def tier_of(item: pytest.Item) -> str:
    """The last of the tiers whose markers apply to `item`."""
    for tier in reversed(TIERS[1:]):
        if any(not _matching(mark, item) for mark in item.iter_markers(tier)):
            return tier
    return TIERS[0]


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
        items[:] = [item for item in items if tier_of(item) in tiers]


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


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, None, None]:
    """Measures wall-clock time, because many tests mostly wait. Fixtures serve many tests, and do not count."""
    before = monotonic()
    try:
        return (yield)
    finally:
        seconds = monotonic() - before
        is_exempt = item.get_closest_marker("smoke") or item.nodeid.startswith("tests/labs/")
        if seconds > MOST_QUICK_S and tier_of(item) == "quick" and not is_exempt:
            item.user_properties.append((_TOO_SLOW, seconds))


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    reports = terminalreporter.stats.get("passed", [])
    slow = [
        (seconds, report.nodeid) for report in reports for name, seconds in report.user_properties if name == _TOO_SLOW
    ]
    if slow:
        terminalreporter.section(f"quick tests that took over {MOST_QUICK_S} s; if they always do, mark them slow")
        for seconds, test in sorted(slow, reverse=True):
            terminalreporter.line(f"{seconds:5.1f} s  {test}")
