"""Finds the test that a command line names."""

from __future__ import annotations

import re
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.course_parts import use_nearest_course

__all__ = ["file_name_of", "find_test", "has_own_servers", "own_test_files"]


def find_test(test: str) -> str:
    """The pytest node ID for `test`: a node ID, or the name of a test of the current project or of a graded test.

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
    from tester.engine.graded import graded_test  # not above: it imports pytest, and `tester --help` must be quick

    function = test.partition("[")[0]  # a project's files may need its conftest.py, so they are not imported here
    own = [file for file in own_test_files() if f"\ndef {function}(".encode() in b"\n" + file.read_bytes()]
    if len(own) > 1:
        raise UsageError(f"there is more than one {test}; write {' or '.join(f'{each}::{test}' for each in own)}")
    return f"{own[0]}::{test}" if own else graded_test(function).node_id + test.removeprefix(function)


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
