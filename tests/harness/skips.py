"""A pytest plugin that turns skipped tests into errors if pytest is given `--strict-skips`, as it is in CI.

Every skip is an error unless its reason is a `NotApplicable`. So when a new test needs a program that CI does not
install, CI fails even if the author of that test has never heard of this plugin.
"""

from collections.abc import Generator

import pytest


class NotApplicable(str):
    """The reason for a skip that no installation could prevent, so that `--strict-skips` accepts the skip.

    Use it if a test needs another version of Python, another kernel, other hardware or another user's rights. Do not
    use it for a missing sandbox or missing namespaces, because CI must fail if it cannot test the sandbox.
    """


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--strict-skips",
        action="store_true",
        help="Report an error instead of skipping a test that needs a missing program, package or git commit.",
    )


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Covers a file that skips all its tests while it is being imported, for example with `pytest.importorskip`."""
    report = yield
    if collector.config.option.strict_skips and report.skipped:
        _reject_skip(report, report.call)
    return report


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    # Students run the graded tests without this module. `journal_hashes.py` notices if one of those tests did not run.
    is_graded = item.nodeid.startswith("tests/labs/")
    if item.config.option.strict_skips and report.skipped and not hasattr(report, "wasxfail") and not is_graded:
        _reject_skip(report, call)
    return report


def _reject_skip(report: pytest.CollectReport | pytest.TestReport, call: pytest.CallInfo[object]) -> None:
    skip = call.excinfo.value
    reason = getattr(skip, "msg", skip)  # unittest's SkipTest has no `msg`
    if not isinstance(reason, NotApplicable):
        report.outcome = "failed"
        report.longrepr = (
            f"could not run: {reason}\n"
            "With --strict-skips, which .ci/run uses, a skipped test is an error. Install what is missing.\n"
            "If no installation can help, wrap the reason for the skip in NotApplicable from tests/harness/skips.py."
        )
