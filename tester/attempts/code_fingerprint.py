"""What verdicts depend on, hashed: a run that is kept counts for as long as it would end the same.

judge()                 the simulated world, the judge, the graded tests
without_tests()         the same without the graded tests
file_of_tests(FILE)     the graded tests in one file
solution(RAFT, KVRAFT)  the code under test: of kvraft/ the lab's modules, without the service that stands on them

What files say counts, not where they lie: when a module of the judge moves, nothing has to run again. Nor when a
docstring is worded better. Verdicts name lines of the tests and of the solution, so there the line numbers count.
"""

from __future__ import annotations

import ast
import functools
import hashlib
import threading
from collections.abc import Iterable, Iterator
from itertools import accumulate
from pathlib import Path

import labrpc
import tester
from labrpc.code.disk_cache import cached
from tester.material import LABS, material_root

__all__ = ["file_of_tests", "judge", "solution", "without_tests"]

_ROOMS = ("attempts", "judge", "porcupine", "programs")
"""Of `tester/`: what has a say in a verdict. The other rooms show runs, keep them or have them made."""

_SILENT = {"cli.py", "export_jsonl.py", "plugin.py"}
"""Loose modules of `tester/` that have none either."""

_PACKAGES = {"labrpc", "tester"}


_parsing = threading.Lock()
"""Up to Python 3.11.4, two threads that make syntax trees at once can fail with a SystemError."""


@functools.cache
def judge(*more: str) -> str:
    """Of this process's code.

    Args:
        more: files in other rooms of `tester/` that have a say, too, as "grade/grading_options.py".
    """
    labs = sorted((material_root() / LABS).rglob("test_*.py"))
    return _digest(((path.name, path) for path in labs), without_tests(*more))


def file_of_tests(file: Path) -> str:
    """Of a file of graded tests. Such files do not import each other."""
    return _digest([(file.name, file)])


@functools.cache
def without_tests(*more: str) -> str:
    """As `judge`, without the graded tests. Other modules in their folder count, since any test may import them."""
    judge, world = Path(tester.__file__).parent, Path(labrpc.__file__).parent
    files = [
        *world.rglob("*.py"),
        *(path for path in judge.glob("*.py") if path.name not in _SILENT),
        *(path for room in _ROOMS for path in (judge / room).rglob("*.py")),
        *(judge / name for name in more),
    ]
    sources = sorted(path.read_bytes() for path in files)  # this file is among them

    def said() -> bytes:
        return "".join(sorted(hashlib.sha256(_without_places(each)).hexdigest() for each in sources)).encode()

    shared = sorted(path for path in (material_root() / LABS).rglob("*.py") if not path.match("test_*.py"))
    return _digest(((path.name, path) for path in shared), cached(said, *sources).decode())


def solution(raft: Path, kvraft: Path, change: str = "", *more: Path) -> str:
    """Of the packages in these folders, and of a change that is made to them."""
    files = (
        *sorted(raft.rglob("*.py")),
        *sorted(kvraft.glob("*.py")),
        *sorted(path for each in more for path in each.rglob("*.py")),
    )
    return _digest(((f"{path.parent.name}/{path.name}", path) for path in files), change)


def _parse(source: bytes) -> ast.Module:
    with _parsing:
        return ast.parse(source)


def _without_places(source: bytes) -> bytes:
    """Python code without docstrings, line numbers and imports of our own packages: the same wherever modules lie."""
    tree = _parse(source)
    for node in ast.walk(tree):
        if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            node.body = [each for each in node.body if not _says_a_place(each)]
    return ast.dump(tree).encode()


def _says_a_place(statement: ast.stmt) -> bool:
    match statement:
        case ast.Expr(value=ast.Constant(value=str())):
            return True
        case ast.ImportFrom(module=str(module)):
            return module.partition(".")[0] in _PACKAGES
        case ast.Import(names=names):
            return all(name.name.partition(".")[0] in _PACKAGES for name in names)
    return False


def _digest(files: Iterable[tuple[str, Path]], text: str = "") -> str:
    digest = hashlib.sha256(text.encode())
    for name, path in files:
        digest.update(f"\0{name}\0".encode())
        digest.update(_without_words(path.read_bytes()))
    return digest.hexdigest()[:32]


@functools.cache
def _without_words(source: bytes) -> bytes:
    """Python code with its docstrings emptied, each followed by as many lines as it had; other text as it is."""
    try:
        tree = _parse(source)
    except (SyntaxError, ValueError):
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
