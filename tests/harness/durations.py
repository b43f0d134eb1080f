"""A pytest plugin that measures how long the tests take, which decides their tiers and shards.

`--store-durations` updates durations.json with the tests that have run. That file lists only the tests that are too
slow for the quick tier, so a new test is quick until it is measured.

pytest-split stores similar data, but it charges a shared fixture to the first test that uses the fixture. If that test
left the quick tier, the next one would build the fixture instead. Here, the tests of a file share that cost equally.
"""

import json
from collections import Counter, defaultdict
from collections.abc import Generator
from pathlib import Path
from time import perf_counter  # imported by name, because some tests replace the clocks in `time`

import pytest

FILE = "tests/harness/durations.json"
MOST_QUICK_S = 0.05


def stored(config: pytest.Config) -> dict[str, dict[str, float]]:
    """Returns the wall-clock seconds of the slow tests, by file and name."""
    path = config.rootpath / FILE
    return json.loads(path.read_text(encoding="utf-8")) if path.exists() else {}


def of_files(config: pytest.Config) -> dict[str, float]:
    """Returns the total seconds of each file's slow tests."""
    return {file: sum(tests.values()) for file, tests in stored(config).items()}


def file_and_name(test: pytest.Item | pytest.TestReport) -> tuple[str, str]:
    file, _, name = test.nodeid.partition("::")
    return file, name


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--store-durations", action="store_true", help=f"Write the durations of these tests to {FILE}.")


def pytest_configure(config: pytest.Config) -> None:
    if config.option.store_durations:
        config.pluginmanager.register(_FixtureTimer())
        if not hasattr(config, "workerinput"):
            config.pluginmanager.register(_Recorder())


class _FixtureTimer:
    """Adds to each report which fixtures its test uses, and how long it has taken to build the shared ones."""

    def __init__(self) -> None:
        self._built: dict[str, float] = {}

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef[object]) -> Generator[None, object, object]:
        before = perf_counter()
        value = yield
        if fixturedef.scope != "function":
            self._built[fixturedef.argname] = perf_counter() - before
        return value

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Function) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        report.fixtures_used = [*item.fixturenames, *self._built]
        report.fixtures_built, self._built = self._built, {}
        return report


class _Recorder:
    """Collects the reports of all workers, and updates the file at the end."""

    def __init__(self) -> None:
        self._reports: defaultdict[str, list[pytest.TestReport]] = defaultdict(list)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if hasattr(report, "fixtures_used"):  # the report of a crashed worker has none
            self._reports[file_and_name(report)[0]].append(report)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        root, files = session.config.rootpath, stored(session.config)
        for file, reports in self._reports.items():
            files[file] = files.get(file, {}) | _seconds_by_test(reports)
        kept = {file: slow for file, tests in files.items() if (slow := _still_slow(root / file, tests))}
        (root / FILE).write_text(json.dumps(kept, indent=1, sort_keys=True) + "\n", encoding="utf-8")


def _seconds_by_test(reports: list[pytest.TestReport]) -> dict[str, float]:
    """Adds up the reports of one file. A test that has failed or was skipped may have ended early, and is left out."""
    seconds, fixtures, users = Counter(), {}, defaultdict(set)
    for report in reports:
        name = file_and_name(report)[1]
        seconds[name] += report.duration - sum(report.fixtures_built.values())
        fixtures |= report.fixtures_built
        for fixture in report.fixtures_used:
            users[fixture].add(name)
    for fixture, cost in fixtures.items():
        seconds.update(dict.fromkeys(users[fixture], cost / len(users[fixture])))
    unfinished = {file_and_name(report)[1] for report in reports if not (report.passed or hasattr(report, "wasxfail"))}
    return {name: float(f"{total:.2g}") for name, total in seconds.items() if name not in unfinished}


def _still_slow(file: Path, tests: dict[str, float]) -> dict[str, float]:
    """Leaves out the tests that are quick, and those that are no longer in `file`."""
    source = file.read_text(encoding="utf-8") if file.exists() else ""
    return {
        name: seconds
        for name, seconds in tests.items()
        if seconds > MOST_QUICK_S and name.partition("[")[0].rpartition("::")[2] in source
    }
