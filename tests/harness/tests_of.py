"""Prints the tests that belong to some folders or files, for `make test ONLY=…`.

The tests of a folder of the product are:

- the folder with the same path below tests/harness, or else the nearest folder above that one;
- every test file that imports from the product's folder;
- whatever `_ELSEWHERE` lists.

A file of the product has the tests of its folder. make runs this script before it has created the environment, so the
script must need only the standard library, and must work with an old Python.
"""

from __future__ import annotations

import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
_HARNESS = Path("tests/harness")

_ELSEWHERE = {
    "mapreduce": ["labs/test_1*.py", "harness/tester/clusters/test_mapreduce_cluster.py"],
    "raft": ["labs/test_2*.py"],
    "kvraft": ["labs/test_3*.py", "labs/test_4*.py"],
    "shardkv": ["labs/test_5*.py", "harness/tester/clusters/test_shard_cluster.py"],
    "txnkv": ["labs/test_6*.py"],
    "tester/clusters": ["labs"],
    "tester/judge": ["labs"],
    "tester/programs": ["labs"],
    "deploy": ["harness/kvraft/monitoring"],
    "simulator": ["harness/raftlab/test_simulator_package.py", "harness/raftlab/test_packages.py"],
    "hatch_build.py": ["harness/raftlab"],
    "install.py": ["harness/raftlab"],
    "pyproject.toml": ["harness/raftlab", "harness/test_repository.py"],
    "Makefile": ["harness/test_suite.py"],
    "CHANGELOG.md": ["harness/docs"],
    "CONTRIBUTING.md": ["harness/docs"],
    "README.md": ["harness/docs"],
    "tests/correct": ["harness/tester/instructor/samples/test_correct_designs.py"],
    "tests/mutants": ["harness/tester/instructor/samples/test_planted_changes.py", "harness/tools/test_mutants.py"],
    "tests/safe_changes": ["harness/tester/judge/test_safe_changes.py"],
    "tests/tools": ["harness/tools"],
}
"""Patterns below tests/, for code that the tests run without importing it, such as the code that runs on hosts."""


def tests_of(names: list[str]) -> list[str]:
    """Returns test files and folders, none of which lies in another. All paths are relative to the repository.

    Raises:
        ValueError: a name does not exist, or has no tests.
    """
    places = {place for name in names for place in _tests_of_one(name)}
    return sorted(place.as_posix() for place in places if places.isdisjoint(place.parents))


def _tests_of_one(name: str) -> list[Path]:
    whole_path = (ROOT / name).resolve()
    if not whole_path.exists() or ROOT not in whole_path.parents:
        raise ValueError(f"there is no folder or file {name} in the repository; name one such as ONLY=tester/report")
    path = whole_path.relative_to(ROOT)
    if path.parts[0] == "tests" and (path.match("test_*.py") or any(whole_path.rglob("test_*.py"))):
        return [path]
    folder = path if whole_path.is_dir() else path.parent
    places = [*_counterpart(folder), *_importers(folder), *_listed_elsewhere(path)]
    if not places:
        raise ValueError(f"no tests belong to {name}; name a folder of tests instead, or run `make test` without ONLY")
    return places


def _counterpart(folder: Path) -> list[Path]:
    """Returns the nearest folder of tests, but never the whole of tests/harness."""
    candidates = [_HARNESS / above for above in (folder, *folder.parents) if above.parts]
    return [candidate for candidate in candidates if any((ROOT / candidate).rglob("test_*.py"))][:1]


def _importers(folder: Path) -> list[Path]:
    if not folder.parts:
        return []
    an_import = re.compile(rf"^\s*(from|import) {re.escape('.'.join(folder.parts))}\b", re.MULTILINE)
    test_files = (ROOT / _HARNESS).rglob("test_*.py")
    return [file.relative_to(ROOT) for file in test_files if an_import.search(file.read_text(encoding="utf-8"))]


def _listed_elsewhere(path: Path) -> list[Path]:
    patterns = [pattern for above in (path, *path.parents) for pattern in _ELSEWHERE.get(above.as_posix(), [])]
    return [place.relative_to(ROOT) for pattern in patterns for place in (ROOT / "tests").glob(pattern)]


if __name__ == "__main__":
    try:
        print(*tests_of(sys.argv[1:]))
    except ValueError as error:
        sys.exit(str(error))
