"""A pytest plugin that splits the tests into shards: `--shard 2/8` runs the second of eight.

A test's shard depends only on the path of its file and on durations.json. So the tests of a file share their fixtures,
and no test moves to a shard that has already run if you add or change other tests in between.
"""

import argparse
import hashlib
import re

import pytest

from tests.harness import durations


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--shard", type=_parse, metavar="K/N", help="Split the test files into N shards, and run only shard number K."
    )


def _parse(text: str) -> tuple[int, int]:
    found = re.fullmatch(r"([1-9][0-9]*)/([1-9][0-9]*)", text)
    if found is None or int(found[1]) > int(found[2]):
        raise argparse.ArgumentTypeError(f"{text} is not a shard; to run eight shards, write 1/8, 2/8 and so on to 8/8")
    return int(found[1]), int(found[2])


def pytest_configure(config: pytest.Config) -> None:
    if config.option.shard and config.option.store_durations:
        raise pytest.UsageError("new durations would move tests between the shards; measure without a shard")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.option.shard:
        number, count = config.option.shard
        shards = _balanced(durations.of_files(config), count)
        files = {item: durations.file_and_name(item)[0] for item in items}
        items[:] = [item for item, file in files.items() if (shards.get(file) or _by_hash(file, count)) == number]


def _balanced(seconds: dict[str, float], count: int) -> dict[str, int]:
    """Gives each file, the longest first, to the shard that has the least work so far."""
    shards, work = {}, dict.fromkeys(range(1, count + 1), 0.0)
    for file in sorted(seconds, key=seconds.get, reverse=True):
        shards[file] = min(work, key=work.get)
        work[shards[file]] += seconds[file]
    return shards


def _by_hash(file: str, count: int) -> int:
    return int(hashlib.sha256(file.encode()).hexdigest(), 16) % count + 1
