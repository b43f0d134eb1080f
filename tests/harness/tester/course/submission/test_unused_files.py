"""A fault in a file or folder that a part does not use does not cost the points of that part."""

from __future__ import annotations

import pytest

from tester.course.submission.given_files import own_files
from tester.instructor.roster.downloads.read_download import take_all
from tests.harness.tester.course.handed_in import GOOD, make_tar, make_zip

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("other", ["lab1/mapreduce/w.py", "MapReduce/w.py", "mapreduce/w.py"])
@pytest.mark.parametrize(("make", "name"), [(make_zip, "ada.zip"), (make_tar, "ada.tar")])
def test_a_faulty_folder_of_an_elective_part_does_not_cost_the_others(tmp_path, make, name, other):
    good = {**GOOD, "shardkv/__init__.py": b""}
    (taken,) = take_all([str(make(tmp_path / name, {**good, other: b"# caf\xe9"}))])
    assert taken.result.files == good
    assert "ignored mapreduce/: " in repr(taken)


LATIN = b"# caf\xe9"


@pytest.mark.parametrize(
    ("path", "content", "part"),
    [
        ("kvraft/__init__.py", LATIN, "2A"),
        ("raft/__init__.py", LATIN, "3A"),
        ("raft/scratch.py", LATIN, "3B"),
        ("raft/Übung.py", b"", "2A"),
        ("raft/output.py", b"#" * 600_000, "2A"),
        ("KVraft/server.py", b"", "2A"),
        ("shardkv/old.py", b"\0", "5A"),
    ],
    ids=["other package", "3A", "scratch file", "name", "size", "folder's name", "elective"],
)
def test_a_faulty_file_that_the_part_does_not_import_is_left_out_with_a_note(tmp_path, path, content, part):
    good = {**GOOD, "shardkv/__init__.py": b""}
    inner = make_zip(tmp_path / "x.zip", {**good, path: content}).read_bytes()
    (taken,) = take_all(
        [str(make_zip(tmp_path / "class.zip", {"Ada_1_assignsubmission_file/x.zip": inner}))], parts=[part]
    )
    lost = "kvraft/__init__.py" if path.startswith("KV") else path
    assert own_files(taken.result.files) == {name: text for name, text in good.items() if name != lost}
    assert len(taken.result.notes) == 1


@pytest.mark.parametrize(
    ("imports", "faulty", "part"),
    [
        ({}, "kvraft/__init__.py", "3B"),
        ({"kvraft/__init__.py": b"import raft.log.entry"}, "raft/__init__.py", "3A"),
        ({"raft/__init__.py": b"from .log import a", "raft/log/a.py": b"from .. import x"}, "raft/x.py", "2A"),
    ],
    ids=["its package", "another package", "indirectly"],
)
def test_a_faulty_file_that_the_part_imports_is_refused(tmp_path, imports, faulty, part):
    (taken,) = take_all([str(make_zip(tmp_path / "ada.zip", {**GOOD, **imports, faulty: LATIN}))], parts=[part])
    assert taken.result.reason.startswith(f"{faulty} is not UTF-8")
