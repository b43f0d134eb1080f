"""Keeps functions simple, by radon's measure of complexity: python -m tests.harness.complexity, or `make lint`.

Radon counts conditional expressions, comprehensions and each `and` and `or`. Ruff's C901 counts none of them, so it
would reward a function that is packed into long lines. Radon's own command can neither fail nor make an exception.

A function that is one flat dispatch, or a hot loop, may exceed the limit if a comment within it gives the reason:

    # Complex on purpose: each case is one kind of message, and no case depends on another.
"""

from __future__ import annotations

import gc
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

from radon.visitors import ComplexityVisitor

MOST_COMPLEX = 20
MOST_EXCEPTIONS = 5
MARK = "# Complex on purpose: "

INTRICATE = 10
MOST_INTRICATE_SHARE = 0.08
KEPT_PLAIN = ("tester/report", "tester/instructor", "tests/tools")
"""The folders whose functions tend to gain an `if` for each bug. Only a small share may be above `INTRICATE`."""

_ROOT = Path(__file__).parents[2]
_GENERATED = "_pb2"


class Function(NamedTuple):
    file: str
    line: int
    name: str
    complexity: int
    is_marked: bool

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: {self.name} has a complexity of {self.complexity}"


def functions_in(file: str, source: str) -> Iterator[Function]:
    """Yields the functions and methods of a module, including nested functions."""
    module = ComplexityVisitor.from_code(source)
    lines = source.split("\n")
    pending = [*module.functions, *(method for each in module.classes for method in each.methods)]
    while pending:
        block = pending.pop()
        pending += block.closures
        is_marked = any(line.lstrip().startswith(MARK) for line in lines[block.lineno - 1 : block.endline])
        yield Function(file, block.lineno, block.name, block.complexity, is_marked)


def problems(functions: list[Function]) -> Iterator[str]:
    too_complex = [function for function in functions if function.complexity > MOST_COMPLEX]
    for function in too_complex:
        if not function.is_marked:
            yield f"{function}, but the limit is {MOST_COMPLEX}; give its steps or its cases names of their own"
    exceptions = [function for function in too_complex if function.is_marked]
    if len(exceptions) > MOST_EXCEPTIONS:
        yield _listing(f"only {MOST_EXCEPTIONS} functions may be complex on purpose; simplify one of these", exceptions)

    for folder in KEPT_PLAIN:
        inside = [function for function in functions if function.file.startswith(f"{folder}/")]
        intricate = [function for function in inside if function.complexity > INTRICATE]
        if len(intricate) > MOST_INTRICATE_SHARE * len(inside):
            limit = f"at most {MOST_INTRICATE_SHARE:.0%} of the functions in {folder} may be above {INTRICATE}"
            yield _listing(f"{limit}, but {len(intricate)} of {len(inside)} are; simplify some of these", intricate)


def _listing(heading: str, functions: Iterable[Function]) -> str:
    return "\n  ".join([f"{heading}:", *map(str, sorted(functions))])


def _sources() -> Iterator[Path]:
    """Yields the project's Python files. Hidden folders, such as .venv, and built packages do not belong to it."""
    yield from _ROOT.glob("*.py")
    for folder in _ROOT.iterdir():
        is_environment = (folder / "pyvenv.cfg").exists()
        if folder.name.startswith(".") or folder.name in ("build", "dist") or is_environment:
            continue
        yield from (file for file in folder.rglob("*.py") if _GENERATED not in file.name)


def main() -> int:
    gc.disable()  # searching the syntax trees for garbage would take much of the time
    functions: list[Function] = []
    for file in sorted(_sources()):
        functions += functions_in(file.relative_to(_ROOT).as_posix(), file.read_text(encoding="utf-8"))
    found = list(problems(functions))
    print("\n".join(found) or f"the complexity of {len(functions)} functions is within the limits")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
