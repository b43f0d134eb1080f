"""A pytest plugin that orders the project's own tests. The Makefile loads it with `-p tests.harness.ordering`.

The pytests that tests start do not load it.
"""

import random

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--shuffle", type=int, metavar="SEED", help="shuffle the test files, and the tests of each file")


def pytest_report_header(config: pytest.Config) -> list[str]:
    return [] if config.option.shuffle is None else [f"order: --shuffle {config.option.shuffle}"]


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
