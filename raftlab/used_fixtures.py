"""Finds out whether tests use the lab's fixtures, by parsing their source before pytest imports them.

A project may have its own fixture called `raft_cluster`, for example. If one of its files defines, imports or
parametrizes such a name, the name does not count as a use of the lab's fixture.
"""

from __future__ import annotations

import ast
import fnmatch
import glob
import os
import re
import warnings
from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path

import pytest

FIXTURES = frozenset(
    {
        "kv_cluster",
        "lab_run",
        "mapreduce_cluster",
        "own_cluster",
        "play_cluster",
        "raft_cluster",
        "replicated_kv_cluster",
        "rsm_cluster",
        "shard_cluster",
        "solution_cluster",
        "txn_cluster",
    }
)
"""The lab's fixtures. `run_number` is left out, since a test has no use for it without one of these."""

_COMMON_TO_ALL = (b"_cluster", b"lab_run")
"""Every name in `FIXTURES` contains one of these."""

_MOST_FILES = 1000
"""The most test files to read. No lab has this many, and reading more would slow down other projects."""


class UsedFixtures:
    """Collects the lab's fixtures that test files use."""

    def __init__(self) -> None:
        self._requested: set[str] = set()
        self._defined: set[str] = set()

    @property
    def names(self) -> frozenset[str]:
        """The lab's fixtures that are requested, and not defined, in the files read so far."""
        return FIXTURES & (self._requested - self._defined)

    def read(self, files: Iterable[Path]) -> None:
        """Scans Python files for fixtures. Skips a file that cannot be read or parsed, since pytest will report it."""
        for file in files:
            try:
                source = file.read_bytes()
                if any(text in source for text in _COMMON_TO_ALL):
                    with warnings.catch_warnings(action="ignore"):
                        self._scan(ast.parse(source))
            except OSError, SyntaxError, ValueError, RecursionError:
                continue

    def _scan(self, tree: ast.Module) -> None:
        for node in ast.walk(tree):
            match node:
                case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
                    arguments = {arg.arg for arg in ast.walk(node.args) if isinstance(arg, ast.arg)}
                    if name.startswith("test") or node.decorator_list:
                        self._requested |= arguments
                    if name not in arguments:  # otherwise it overrides the lab's fixture, but also uses it
                        self._defined.add(name)
                case ast.ImportFrom(names=names):
                    self._defined |= {alias.asname or alias.name for alias in names}
                case ast.Call(func=ast.Attribute(attr="parametrize"), args=[ast.Constant(value=str(names)), *_]):
                    self._defined |= set(re.findall(r"\w+", names))
                case ast.keyword(arg="name", value=ast.Constant(value=str(name))):  # fixture(name=…)
                    self._defined.add(name)
                case ast.Call(func=ast.Attribute(attr="usefixtures" | "getfixturevalue"), args=arguments):
                    self._requested |= {str(arg.value) for arg in arguments if isinstance(arg, ast.Constant)}


def files_of_tests(config: pytest.Config) -> list[Path]:
    """Returns the test files and conftest.py files that pytest will find by name, at most `_MOST_FILES`."""
    here = config.invocation_params.dir
    named = [str(here / path.partition("::")[0]) for path in config.known_args_namespace.file_or_dir]
    named = [path for path in named if os.path.exists(path)]
    if not named and here == config.rootpath:
        patterns = (str(here / pattern) for pattern in config.getini("testpaths"))
        named = [path for pattern in patterns for path in glob.iglob(pattern, recursive=True)]
    names = [*config.getini("python_files"), "conftest.py"]
    found = (file for path in named or [str(here)] for file in _files(config, path, names))
    return list(islice(found, _MOST_FILES))


def has_other_tests(config: pytest.Config) -> bool:
    """Whether the current folder may contain tests in other languages, which a pytest plugin could run."""
    return any(_files(config, str(config.invocation_params.dir), ["test*", "*test.*", "*tests.*"]))


def _files(config: pytest.Config, path: str, patterns: list[str]) -> Iterator[Path]:
    avoided = [*config.getini("norecursedirs"), "__pycache__"]
    if os.path.isfile(path):
        yield Path(path)
    for folder, folders, files in os.walk(path):
        if "pyvenv.cfg" in files or "conda-meta" in folders:  # a virtual environment
            folders.clear()
            continue
        folders[:] = [name for name in folders if not any(fnmatch.fnmatch(name, pattern) for pattern in avoided)]
        yield from (Path(folder, file) for file in files if any(fnmatch.fnmatch(file, p) for p in patterns))
