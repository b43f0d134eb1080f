"""Finds the test that a command line names."""

from __future__ import annotations

import re
from pathlib import Path

from labrpc.base.folder_walk import files_below
from labrpc.errors import UsageError
from raftlab.handed_in import is_handed_in
from tester.base.course_parts import use_nearest_course


def find_test(test: str) -> str:
    """Returns the pytest node ID for `test`.

    `test` may be a node ID, the name of a graded test, or the name of one of the project's own tests. This also
    activates the course that pytest will use for the test.

    Raises:
        UsageError: the name is unknown or ambiguous. For a node ID, only the existence of its file is checked.
    """
    file, _, name = test.partition("::")
    use_nearest_course([Path(), Path(file if name else "")])
    if name:
        if not Path(file).is_file():
            raise UsageError(f"there is no test {test}: {file} is not a file")
        return test
    from tester.engine.graded import graded_test  # imported late: it loads pytest, and `tester --help` must be quick

    function = test.partition("[")[0]  # a project's files may need its conftest.py, so they are not imported here
    own = [file for file in own_test_files() if f"\ndef {function}(".encode() in b"\n" + file.read_bytes()]
    if len(own) > 1:
        raise UsageError(
            f"there is more than one test named {test}; write {' or '.join(f'{path}::{test}' for path in own)}"
        )
    return f"{own[0]}::{test}" if own else graded_test(function).node_id + test.removeprefix(function)


def file_name_of(test: str) -> str:
    """Returns a test's name in a form that is safe in file names. `test_x[2-a b]` becomes `test_x-2-a_b`."""
    name, _, case = test.partition("[")
    safe = re.sub(r"[^\w.-]", "_", case.removesuffix("]"))[:80]
    return "-".join(filter(None, (name.rpartition("::")[2], safe)))


def has_own_servers(file: Path) -> bool:
    return any(path.is_file() and b"own_cluster" in path.read_bytes() for path in (file, file.with_name("conftest.py")))


def own_test_files() -> list[Path]:
    """Returns the test files in the current folder and below tests/ that use the `own_cluster` fixture."""
    files = sorted((*Path().glob("test_*.py"), *files_below(Path("tests"), "test_*.py")))
    return [file for file in files if file.is_file() and has_own_servers(file) and not is_handed_in(file)]
