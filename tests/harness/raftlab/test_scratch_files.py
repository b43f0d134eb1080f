"""The search path changes only for a lab that has a file with the name of a standard module."""

import os
import sys

import pytest

from raftlab.scratch_files import prefer_standard_library, python_path


@pytest.mark.parametrize(("name", "clashes"), [("notes.py", False), ("random.py", True)], ids=["harmless", "clashing"])
def test_only_a_clashing_file_puts_the_standard_library_first(tmp_path, capsys, name, clashes):
    (tmp_path / name).touch()
    before = [str(tmp_path), *sys.path]
    path, variables = list(before), {}

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "path", path)
        patch.setattr(os, "environ", variables)
        for_children = python_path(tmp_path)
        prefer_standard_library(tmp_path)

    assert (path != before) == clashes
    assert (for_children != str(tmp_path)) == clashes
    assert bool(variables) == clashes
    assert bool(capsys.readouterr().err) == clashes
