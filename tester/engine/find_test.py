"""The test that a command line means."""

from __future__ import annotations

import difflib
import re
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.course_parts import files_of_tests, use_nearest_course
from tester.base.material import LABS
from tester.base.shell_words import relative

__all__ = ["file_name_of", "find_graded_test", "find_test", "has_own_servers", "own_test_files"]

_TEST = re.compile(r"^def (test_\w+)\(", re.MULTILINE)
_EXAMPLE = f"{LABS}/test_2a_election.py::test_re_election"


def find_test(test: str) -> str:
    """`test`, or the test of that name, as pytest has it: one of the project that one stands in, or a graded one.

    The course that pytest will use for it becomes that of this process.

    Raises:
        UsageError: there is none; for a test in a file of its own only that file is looked for.
    """
    file, _, name = test.partition("::")
    use_nearest_course([Path(), Path(file if name else "")])
    if name:
        if not Path(file).is_file():
            raise UsageError(f"there is no test {test}: {file} is no file")
        return test
    own = _own_files_with(test.partition("[")[0])
    if len(own) > 1:
        raise UsageError(f"there is more than one {test}; write {' or '.join(f'{each}::{test}' for each in own)}")
    return f"{own[0]}::{test}" if own else find_graded_test(test)


def find_graded_test(test: str) -> str:
    """The graded test of that name, as pytest has it.

    Raises:
        UsageError: there is none.
    """
    known = {name: path for path in files_of_tests() for name in _TEST.findall(path.read_text(encoding="utf-8"))}
    if test in known:
        return f"{relative(known[test])}::{test}"
    near = difflib.get_close_matches(test, known, n=1, cutoff=0.8)
    hint = f"is {near[0]} meant?" if near else f"name one, or write it as pytest does: {_EXAMPLE}"
    raise UsageError(f"there is no graded test {test}; {hint}")


def file_name_of(test: str) -> str:
    """Names the files of a test's runs: `test_x` itself, and `test_x-2-a_b` for its case `test_x[2-a b]`."""
    name, _, case = test.partition("[")
    safe = re.sub(r"[^\w.-]", "_", case.removesuffix("]"))[:80]
    return "-".join(filter(None, (name.rpartition("::")[2], safe)))


def has_own_servers(file: Path) -> bool:
    """Whether a file of tests, or the conftest.py beside it, uses the fixture for servers of one's own."""
    return any(each.is_file() and b"own_cluster" in each.read_bytes() for each in (file, file.with_name("conftest.py")))


def own_test_files() -> list[Path]:
    """The files here and in tests/ that test servers of one's own."""
    files = sorted((*Path().glob("test_*.py"), *Path("tests").rglob("test_*.py")))
    return [file for file in files if file.is_file() and has_own_servers(file)]


def _own_files_with(test: str) -> list[Path]:
    texts = {file: file.read_text(encoding="utf-8", errors="replace") for file in own_test_files()}
    return [file for file, text in texts.items() if test in _TEST.findall(text)]
