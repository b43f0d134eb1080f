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

pytest_plugins = [f"tests.harness.{name}" for name in ("leaks", "shards", "skips")]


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
