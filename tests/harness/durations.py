"""A pytest plugin that measures how long the tests take, which decides their tiers and shards.

`--store-durations` updates durations.json with the tests that have run. That file lists only the tests that are too
slow for the quick tier, so a new test is quick until it is measured. If all measured cases of a test are slow, the file
also has their median as `test_name[*]`, which stands for any new or renamed case.

pytest-split stores similar data, but it charges a shared fixture to the first test that uses the fixture. If that test
left the quick tier, the next one would build the fixture instead. Here, the tests of a file share that cost equally.
"""

import json
from collections import Counter, defaultdict
from collections.abc import Generator
from statistics import median
from time import perf_counter  # imported by name, because some tests replace the clocks in `time`

import pytest

FILE = "tests/harness/durations.json"
MOST_QUICK_S = 0.05
_ANY_CASE = "[*]"


def stored(config: pytest.Config) -> dict[str, dict[str, float]]:
    """Returns the wall-clock seconds of the slow tests, by file and name."""
    path = config.rootpath / FILE
    return json.loads(path.read_text(encoding="utf-8")) if path.exists() else {}


def of_tests(config: pytest.Config, items: list[pytest.Item]) -> dict[pytest.Item, float]:
    """Returns the seconds of each test, or 0 if the test is quick or new."""
    seconds_by_file, seconds = stored(config), {}
    for item in items:
        file, name = file_and_name(item)
        listed = seconds_by_file.get(file, {})
        seconds[item] = listed.get(name) or listed.get(_any_case_of(name), 0)
    return seconds


def of_files(config: pytest.Config) -> dict[str, float]:
    """Returns the total seconds of each file's slow tests."""
    return {
        file: sum(seconds for name, seconds in tests.items() if not name.endswith(_ANY_CASE))
        for file, tests in stored(config).items()
    }


def has_whole_files(config: pytest.Config) -> bool:
    """Whether pytest collects all tests of each file. Options such as -k deselect tests only after the collection."""
    return not any("::" in argument for argument in config.args)


def _any_case_of(name: str) -> str:
    return name.partition("[")[0] + _ANY_CASE


def file_and_name(test: pytest.Item | pytest.TestReport) -> tuple[str, str]:
    file, _, name = test.nodeid.partition("::")
    return file, name


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--store-durations", action="store_true", help=f"Write the durations of these tests to {FILE}.")


def pytest_configure(config: pytest.Config) -> None:
    if config.option.store_durations:
        config.pluginmanager.register(_ReportExtender())
        if not hasattr(config, "workerinput"):
            config.pluginmanager.register(_Recorder())


class _ReportExtender:
    """Adds to each report which fixtures its test uses, and how long it has taken to build the shared ones.

    The first report of a file also gets the names of all its tests, because only xdist's workers collect them.
    """

    def __init__(self) -> None:
        self._built: dict[str, float] = {}
        self._names_by_file: defaultdict[str, list[str]] = defaultdict(list)

    def pytest_itemcollected(self, item: pytest.Item) -> None:
        if has_whole_files(item.config):
            file, name = file_and_name(item)
            self._names_by_file[file].append(name)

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
        report.tests_of_file = self._names_by_file.pop(file_and_name(item)[0], [])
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
            files[file] = _updated(files.get(file, {}), reports)
        kept = {file: tests for file, tests in files.items() if tests and (root / file).exists()}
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


def _updated(earlier_seconds: dict[str, float], reports: list[pytest.TestReport]) -> dict[str, float]:
    """Returns the entries of one file, without the tests that are quick and those that no longer exist."""
    seconds = earlier_seconds | _seconds_by_test(reports)
    if existing_names := {name for report in reports for name in report.tests_of_file}:
        # A case that ran earlier and is not listed was quick, unless `[*]` stood for it.
        unlisted_names = {name for name in existing_names - seconds.keys() if _any_case_of(name) not in seconds}
        seconds = {name: seconds[name] for name in existing_names & seconds.keys()}
        seconds |= _medians_of_slow_tests(seconds | dict.fromkeys(unlisted_names, 0))
    return {name: seconds[name] for name in seconds if seconds[name] > MOST_QUICK_S}


def _medians_of_slow_tests(seconds_by_name: dict[str, float]) -> dict[str, float]:
    """Returns the entry `[*]` for each test whose cases are all slow."""
    seconds_by_test = defaultdict(list)
    for name, seconds in seconds_by_name.items():
        if "[" in name:
            seconds_by_test[_any_case_of(name)].append(seconds)
    return {test: round(median(cases), 2) for test, cases in seconds_by_test.items() if min(cases) > MOST_QUICK_S}
