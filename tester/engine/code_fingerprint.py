"""Hashes the code that can affect the outcome of runs. A stored run is reused as long as the hashes stay the same.

with_tests(ENTRY, …)      these modules with all that they need for a run (`deciding_code.py`), and the graded tests
                          with their data (`run_inputs.py`)
without_tests(ENTRY, …)   the same without the graded tests
file_of_tests(FILE)       the graded tests in one file
solution(RAFT, KVRAFT)    the code under test, without the subpackages of kvraft/, such as the service

Each hash is the same on every version of Python, and ignores the text of docstrings. In the simulator and the tester,
comments and layout are ignored too. They count in the tests, the solution and the programs that run on hosts, because
verdicts name line numbers in those files.
"""

from __future__ import annotations

import ast
import functools
import hashlib
from collections.abc import Iterable, Iterator, Mapping
from itertools import accumulate
from pathlib import Path

from labrpc.compiler.disk_cache import cached
from tester.engine.deciding_code import deciding_code, modules_named, own_sources
from tester.engine.run_inputs import code_of_tests, hashes_of_data

_PROGRAMS = "tester.programs."
"""The prefix of the programs that hosts load with the code under test. No import leads to them."""


def with_tests(*entries: str, with_data: bool = True) -> str:
    """Returns a hash of the graded tests, of their data, and of all code that can affect their runs.

    Args:
        entries: the names of the modules that execute the runs, such as "tester.course.grading.worker".
        with_data: if False, the hash covers only code.
    """
    return _with_tests(entries, code_of_tests(), with_data)


def file_of_tests(file: Path) -> str:
    """Returns the hash of one file of tests, as older gradings store it. Such files do not import each other."""
    return _digest([(file.name, file)], with_line_ends=True)


def without_tests(*entries: str) -> str:
    """Like `with_tests`, but ignores the test_*.py files. Helper modules, data and the tests' imports still count."""
    return _without_tests(entries, code_of_tests(), with_data=True)


def forget() -> None:
    """Clears the cached hashes, so that the next call reads the files again."""
    _with_tests.cache_clear()
    _without_tests.cache_clear()


@functools.cache
def _with_tests(entries: tuple[str, ...], labs: tuple[Path, ...], with_data: bool) -> str:
    tests = ((path.name, path) for path in labs if path.match("test_*.py"))
    return _digest(tests, _without_tests(entries, labs, with_data=with_data))


@functools.cache
def _without_tests(entries: tuple[str, ...], labs: tuple[Path, ...], with_data: bool) -> str:
    sources = own_sources()  # includes this file, so changing how hashes are made invalidates the cache
    tests = [path.read_bytes() for path in labs]

    def hashed() -> bytes:
        programs = [name for name in sources if name.startswith(_PROGRAMS)]
        imported = [name for code in tests for name in _imported_by_test(code)]
        hashes = deciding_code(sources, [*entries, *programs, *imported])
        hashes |= {name: hashlib.sha256(_no_docstrings(sources[name].code)).hexdigest() for name in programs}
        return hashlib.sha256(repr(sorted(hashes.items())).encode()).hexdigest().encode()

    names = sorted(sources)
    text = cached(hashed, repr((entries, names)).encode(), *(sources[name].code for name in names), *tests).decode()
    if with_data:
        text += "".join(f"\0{name!a}\0{digest}" for name, digest in hashes_of_data())
    return _digest(((path.name, path) for path in labs if not path.match("test_*.py")), text)


def solution(raft: Path, kvraft: Path, change: str = "", *more: Path, shared: Mapping[Path, Path] = {}) -> str:
    """Returns a hash of the code under test: the packages in the folders `raft`, `kvraft` and `more`.

    If the code is edited before it runs, `change` describes the edit, and is hashed too. `shared` has the source
    of each further file that is copied into these folders first.
    """

    def modules(folder: Path, pattern: str = "**/*.py") -> list[Path]:
        return sorted({*folder.glob(pattern), *(path for path in shared if path.is_relative_to(folder))})

    files = *modules(raft), *modules(kvraft, "*.py"), *sorted(path for folder in more for path in modules(folder))
    return _digest(((f"{path.parent.name}/{path.name}", shared.get(path, path)) for path in files), change)


def _imported_by_test(code: bytes) -> Iterable[str]:
    try:
        return modules_named(ast.parse(code))
    except SyntaxError, ValueError:  # importing the file reports it
        return ()


def _digest(files: Iterable[tuple[str, Path]], text: str = "", *, with_line_ends: bool = False) -> str:
    digest = hashlib.sha256(text.encode())
    for name, path in files:
        digest.update(f"\0{name}\0".encode())
        source = path.read_bytes()
        digest.update(_no_docstrings(source if with_line_ends else source.replace(b"\r\n", b"\n")))
    return digest.hexdigest()[:32]


@functools.cache
def _no_docstrings(source: bytes) -> bytes:
    """Empties the docstrings in `source`, keeping all line numbers. Returns invalid Python unchanged."""
    try:
        tree = ast.parse(source)
    except SyntaxError, ValueError:
        return source
    starts = [0, *accumulate(map(len, source.splitlines(keepends=True)))]
    kept: list[bytes] = []
    end = 0
    for text in _docstrings(tree.body):
        assert text.end_lineno is not None
        assert text.end_col_offset is not None
        kept += source[end : starts[text.lineno - 1] + text.col_offset], b'""', b"\n" * (text.end_lineno - text.lineno)
        end = starts[text.end_lineno - 1] + text.end_col_offset
    return b"".join((*kept, source[end:]))


def _docstrings(body: Iterable[ast.stmt]) -> Iterator[ast.Constant]:
    for statement in body:
        match statement:
            case ast.Expr(value=ast.Constant(value=str()) as text):
                yield text
            case ast.ClassDef() | ast.FunctionDef() | ast.AsyncFunctionDef():
                yield from _docstrings(statement.body)
