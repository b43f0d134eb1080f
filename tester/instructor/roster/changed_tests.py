"""Records which version of a part's tests each submission was graded with, and finds the results that are outdated."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path

from tester.course.grading.grades_database import Store
from tester.course.update.content_hash import content_hash
from tester.engine.graded import all_tests
from tester.engine.run_inputs import data_of_tests

_FACT = "tests"
"""The name of the stored fact: {part: {a submission's digest: the version of the part's tests}}."""


def record_tests(store: Store, parts: Iterable[str], digests: Collection[str]) -> None:
    """Records that the submissions with these `digests` are graded with the current tests of `parts`."""
    versions = json.loads(store.fact(_FACT, "{}"))
    for part in parts:
        versions.setdefault(part, {}).update(dict.fromkeys(digests, _version(part)))
    store.set_fact(_FACT, json.dumps(versions))


def outdated_work(store: Store, parts: Collection[str]) -> set[tuple[str, str]]:
    """Returns (part, digest) for each submission that was graded with other tests than one of `parts` has now.

    The course of these parts must be the current one. Older gradings have no version, so their tests never count as
    changed.
    """
    versions = json.loads(store.fact(_FACT, "{}"))
    now = {part: _version(part) for part in parts if part in versions}
    return {(part, digest) for part in now for digest, version in versions[part].items() if version != now[part]}


def _version(part: str) -> Sequence[str]:
    """Returns the hash of each file that has tests of `part`, and of each data file, which any part's test may read."""
    files = [*sorted(_test_files(part), key=lambda file: file.name), *(file for _, file in data_of_tests())]
    return [content_hash(file.name, file.read_bytes()) for file in files]


def _test_files(part: str) -> set[Path]:
    return {test.path for test in all_tests() if test.part == part}
