"""Submissions with the folders of parts that not every course grades."""

from __future__ import annotations

import pytest

from tester.grade.read_submissions import take_all
from tests.harness.tester.grade.handed_in import GOOD, make_tar, make_zip


@pytest.mark.parametrize("other", ["lab1/mapreduce/w.py", "MapReduce/w.py", "mapreduce/w.py"])
@pytest.mark.parametrize(("make", "name"), [(make_zip, "ada.zip"), (make_tar, "ada.tar")])
def test_a_faulty_folder_of_an_elective_part_does_not_cost_the_others(tmp_path, make, name, other):
    good = {**GOOD, "shardkv/__init__.py": b""}
    (taken,) = take_all([str(make(tmp_path / name, {**good, other: b"# caf\xe9"}))])
    assert taken.result.files == good
    assert "nothing of mapreduce/ was taken: " in repr(taken)
