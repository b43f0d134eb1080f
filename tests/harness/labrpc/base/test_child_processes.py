"""No process outlives the one that has started it."""

import subprocess

import pytest

from labrpc.base.child_processes import start_python

pytestmark = pytest.mark.slow

CHAIN = """
import sys, threading
from labrpc.base.child_processes import start_python
if int(sys.argv[1]):
    start_python("chain", str(int(sys.argv[1]) - 1), sees_folder=True)
else:
    print(__name__, flush=True)
threading.Event().wait(600)
"""


def test_children_and_grandchildren_end_when_their_parent_is_killed(tmp_path):
    (tmp_path / "chain.py").write_text(CHAIN)
    with start_python("chain", "2", sees_folder=True, cwd=tmp_path, stdout=subprocess.PIPE) as top:
        assert top.stdout.readline() == b"__main__\n"
        top.kill()
        assert top.communicate(timeout=120)[0] == b""  # the pipe ends with the last process that has it


def test_a_child_imports_nothing_from_its_folder_unless_it_is_told_to(tmp_path):
    (tmp_path / "near.py").write_text("raise SystemExit(7)")
    assert [start_python("near", sees_folder=sees, cwd=tmp_path).wait() for sees in (True, False)] == [7, 1]
