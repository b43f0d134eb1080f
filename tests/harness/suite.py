"""A pytest plugin for the project's own tests: it orders them, and keeps garbage collection cheap.

The Makefile loads it with `-p tests.harness.suite`. The pytests that tests start do not load it.
"""

import gc
import random
from collections.abc import Generator

import pytest

from raftlab.plain_imports import import_lab_plainly

import_lab_plainly()  # pytest loads this plugin before the lab's own, and rewritten asserts would lengthen verdicts

from labrpc.virtual import interpreter_state  # noqa: E402
from tests.harness import shell_variables  # noqa: E402

pytest_plugins = ["tests.harness.durations", "tests.harness.shards", "tests.harness.skips", "tests.harness.tiers"]

LONGEST = (
    "test_docs.py",
    "test_packages.py",
    "test_real_process_clusters.py",
    "test_docs_clusters.py",
    "test_site.py",
    "test_scenarios.py",
    "test_grade.py",
    "test_html_page_in_a_browser.py",
    "test_released_tree.py",
    "test_worker_pool.py",
    "test_correct_designs.py",
    "test_hostile.py",
    "test_debugging.py",
    "test_story.py",
    "test_clues.py",
    "test_play_page.py",
    "test_replay.py",
)
"""The files whose slow tests take longest. They start first, so that no core is idle at the end."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--shuffle", type=int, metavar="SEED", help="Run the test files, and the tests in each file, in a random order."
    )


@pytest.hookimpl(tryfirst=True)
def pytest_sessionstart() -> None:
    """Runs before the workers start, so that Python's own variables do not reach them either."""
    shell_variables.replace()


def pytest_report_header(config: pytest.Config) -> list[str]:
    return [] if config.option.shuffle is None else [f"order: --shuffle {config.option.shuffle}"]


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """The tests and their imports live until the end, and each search for garbage among them takes about a second."""
    interpreter_state._LOOKS_AT_ALL_EACH_S = 60.0
    gc.set_threshold(20_000)
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Keeps the tests of a file together, because they share fixtures.

    A test's place depends only on the seed and its name, so a selection of tests keeps the order of the whole suite.
    """
    seed = config.option.shuffle

    def place(item: pytest.Item) -> list[float]:
        return [random.Random(f"{seed} {name}").random() for name in (item.nodeid.partition("::")[0], item.name)]

    if seed is not None:
        items.sort(key=place)
    # xdist hides --dist from its workers, so look for --no-loadscope-reorder, which its older versions lack.
    elif not config.getoption("loadscopereorder", default=True):
        items.sort(key=lambda item: (*LONGEST, item.path.name).index(item.path.name))
