"""A pytest plugin that splits the tests into shards: `--shard 2/8` runs the second of eight.

A test's shard depends only on the path of its file. So the tests of a file share their fixtures, and no test moves to a
shard that has already run if you add or change other tests in between.
"""

import argparse
import hashlib
import re

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--shard", type=_parse, metavar="K/N", help="Split the test files into N shards, and run only shard number K."
    )


def _parse(text: str) -> tuple[int, int]:
    found = re.fullmatch(r"([1-9][0-9]*)/([1-9][0-9]*)", text)
    if found is None or int(found[1]) > int(found[2]):
        raise argparse.ArgumentTypeError(f"{text} is not a shard; to run eight shards, write 1/8, 2/8 and so on to 8/8")
    return int(found[1]), int(found[2])


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.option.shard:
        number, count = config.option.shard
        items[:] = [item for item in items if _shard_of(item, count) == number]


def _shard_of(item: pytest.Item, count: int) -> int:
    file = item.nodeid.partition("::")[0]
    return int(hashlib.sha256(file.encode()).hexdigest(), 16) % count + 1
