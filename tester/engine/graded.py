"""A graded test without pytest: called on a run, as often as wanted.

    graded_test("test_many_elections").attempt(Run(seed=2))     what it raised, None if it passed

`tester.base.course_parts.files_of_tests` says where the tests lie.
"""

from __future__ import annotations

import contextlib
import functools
import importlib.util
import inspect
import linecache
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from labrpc.errors import HarnessError, UsageError
from tester.base.course_parts import files_of_tests
from tester.base.material import LABS, material_root
from tester.clusters.cluster_table import CLUSTERS
from tester.clusters.run import Options, Run
from tester.engine.find_test import find_graded_test
from tester.parts import PARTS, TABLE

__all__ = ["WITHHELD", "GradedTest", "graded_parts", "graded_test", "graded_tests", "secret_tests_in", "withheld_tests"]

WITHHELD = "SECRET_TESTS"
"""In a released file of tests, the variable that lists the secret tests taken out of it: name -> (part, points)."""


@dataclass(frozen=True)
class GradedTest:
    """One graded test.

    Attributes:
        name: of its function.
        file: of that, seen from the project's root.
        points: what it is worth.
        is_secret: whether it is marked `secret`: students are not given it.
    """

    name: str
    file: str
    points: int
    _function: Callable[..., None]
    _arguments: tuple[str, ...]
    is_secret: bool = False

    def attempt(self, run: Run) -> Exception | None:
        """Runs it on `run`; what it raised."""
        try:
            self._function(**{name: _argument(name, run) for name in self._arguments})
        except Exception as error:
            return error
        return None

    @contextlib.contextmanager
    def source_hidden_if_secret(self) -> Iterator[None]:
        """In this block, verdicts and tracebacks quote no line of a secret test's file."""
        if not self.is_secret:
            yield
            return
        file = inspect.unwrap(self._function).__code__.co_filename
        linecache.cache[file] = (0, None, [], file)  # without a time of modification, the entry is never renewed
        try:
            yield
        finally:
            linecache.cache.pop(file, None)

    def runs_in(self, options: Options) -> bool:
        """Whether it runs in the mode of `options`. Nothing is run: it is called up to its first cluster."""

        def build(*_: Any, **__: Any) -> None:
            raise _ClusterWanted

        run = Run(0, options)
        try:
            self._function(**{name: run if name == "lab_run" else build for name in self._arguments})
        except pytest.skip.Exception:
            return False
        except _ClusterWanted:
            pass
        return True


class _ClusterWanted(Exception):
    pass


@functools.cache
def graded_test(name: str) -> GradedTest:
    """The graded test of that name.

    Raises:
        UsageError: there is none.
    """
    return _test_in(Path(find_graded_test(name).partition("::")[0]).resolve(), name)


@functools.cache
def _test_in(path: Path, name: str) -> GradedTest:
    function = getattr(_module(path), name)
    arguments = tuple(inspect.signature(function).parameters)
    if unknown := [each for each in arguments if each not in (*CLUSTERS, "lab_run")]:
        raise UsageError(
            f"{name} in {path} takes {unknown[0]}, but a grading has no fixtures and no parameters; "
            f"take only lab_run or some of {', '.join(CLUSTERS)}"
        )
    return GradedTest(
        name, f"{LABS}/{path.name}", _points(function), function, arguments, name in secret_tests_in(path)
    )


def secret_tests_in(path: Path) -> dict[str, tuple[str, int]]:
    """Name -> (part, points) of the secret tests in a file. The part is "" for a test that is not graded."""
    module = _module(path)
    return {
        name: (next((part for part in PARTS if part in _marks(function)), ""), _points(function))
        for name, function in vars(module).items()
        if name.startswith("test_") and callable(function) and "secret" in _marks(function) | _marks(module)
    }


def withheld_tests() -> dict[str, tuple[str, int]]:
    """Name -> (part, points) of the secret tests that a release has taken out of the files here."""
    return {name: its for path in files_of_tests() for name, its in getattr(_module(path), WITHHELD, {}).items()}


def _marks(marked: Any) -> set[str]:
    """The names of the marks of a function or a module."""
    marks = getattr(marked, "pytestmark", [])
    return {mark.name for mark in (marks if isinstance(marks, list | tuple) else [marks])}


def _points(function: Any) -> int:
    return next((mark.args[0] for mark in getattr(function, "pytestmark", ()) if mark.name == "points"), 0)


def _argument(name: str, run: Run) -> Any:
    """What a graded test is given as its argument of that name."""
    return run if name == "lab_run" else functools.partial(CLUSTERS[name].cls, run)


def graded_tests(part: str) -> list[GradedTest]:
    """The graded tests of a part, in their order there.

    Raises:
        UsageError: there are none.
    """
    tests = _tests_of(part)
    if not tests:
        folder = (part in TABLE and TABLE[part].folder) or material_root()
        raise UsageError(f"there are no graded tests of part {part} in {folder / LABS}")
    return tests


def graded_parts() -> list[str]:
    """The parts that have graded tests here: a course may hand out only some, or one after the other."""
    return [part for part in PARTS if _tests_of(part)]


@functools.cache
def _tests_of(part: str) -> list[GradedTest]:
    tests = []
    for path in files_of_tests():
        for name, function in vars(_module(path)).items():
            if name.startswith("test_") and part in _marks(function):
                tests.append(_test_in(path, name))
    return tests


@functools.cache
def _module(path: Path) -> Any:
    spec = importlib.util.spec_from_file_location(f"graded_{path.stem}", path)
    if spec is None or spec.loader is None:
        raise HarnessError(f"{path} cannot be imported")
    module = importlib.util.module_from_spec(spec)
    try:
        spec.loader.exec_module(module)
    except (ImportError, NameError, SyntaxError) as error:
        raise UsageError(f"{path} cannot be imported: {error}; correct that file of graded tests") from None
    return module
