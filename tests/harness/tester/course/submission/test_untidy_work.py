"""Untidy work is graded with a note if it has one reading, and refused with the names of both if it has two."""

from __future__ import annotations

import os
import subprocess

import pytest

from tester.course.submission import folders_and_archives
from tester.course.submission.given_files import own_files
from tester.course.submission.read_submission import take_file, take_folder
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.roster.downloads.read_download import take_all
from tester.instructor.spreadsheets.archives import packed, zipped
from tests.harness.conftest import ROOT
from tests.harness.tester.course.handed_in import make_folder, make_zip
from tests.harness.tester.instructor.recorded import of_students
from tests.harness.verdicts import golden

pytestmark = pytest.mark.slow

CODE = b"class Raft: ...\n"
WORK = {"raft/raft.py": CODE}
OLD = {"raft/raft.py": b"class Raft: 'old'\n"}
ANN = "Ann_7_assignsubmission_file"


def below(folder, files):
    return {f"{folder}/{path}": content for path, content in files.items()}


def in_every_form(tmp_path, files, parts=("2A",)):
    """Reads `files` as a folder and as a zip: by the student's check, and in a download that is zipped or not."""
    folder, archive = make_folder(tmp_path / "lab", files), make_zip(tmp_path / "lab.zip", files)
    results = [take_folder(folder, parts=parts), take_file(archive, parts)]
    for number, download in enumerate([below(ANN, files), {f"{ANN}/lab.zip": archive.read_bytes()}]):
        for path in (make_folder(tmp_path / f"{number}", download), make_zip(tmp_path / f"{number}.zip", download)):
            [taken] = take_all([str(path)], parts=parts)
            results.append(taken.result)
    return results


ONE_READING = {
    "a deeper folder": (below("Desktop/lab", WORK), "Desktop/lab/"),
    "from a Mac": (below("a/lab", WORK) | below("__MACOSX/a/lab", OLD) | {"__MACOSX/._a.zip": b""}, "a/lab/"),
    "a virtual environment": (
        below("a/lab", WORK)
        | below("a/env/lib/python3.12/site-packages", OLD | {"x.zip": b""})
        | {"a/env/pyvenv.cfg": b"", "a/env/bin/raft.py": b""},
        "a/lab/",
    ),
    "the harness and a build": (below("a/lab", WORK | below("tests", OLD) | below("build/lib", OLD)), "a/lab/"),
    "an old zip in the lab": (below("a/lab", WORK | {"b/hand-in.zip": zipped(OLD)}), "a/lab/"),
    "an equal copy": (below("a/lab", WORK) | below("a/lab copy", WORK), "a/lab"),
    "a zip of logs": (below("a/lab", WORK) | {"logs.zip": zipped({"log.txt": b""})}, "a/lab/"),
    "a clone called raft": (below("a/b/raft", WORK | {"notes.py": b""}), "a/b/"),
    "a deep archive": ({"a/b/c/lab.zip": zipped(WORK)}, "a/b/c/lab.zip"),
    "a deep folder in an archive": ({"lab.tar.gz": packed(below("a/b", WORK), ".tgz")}, "a/b/"),
    "a single file": ({"raft.py": CODE, "report.pdf": b""}, "raft.py"),
    "a second download": ({"raft (1).py": CODE}, "raft (1).py"),
    "a copy in a folder": ({"lab/Raft - Copy.py": CODE}, "lab/Raft - Copy.py"),
    "another name": ({"solution.py": CODE}, "solution.py"),
}


@pytest.mark.parametrize(("files", "place"), ONE_READING.values(), ids=ONE_READING)
def test_work_with_one_reading_is_graded_with_a_note(tmp_path, files, place):
    for result in in_every_form(tmp_path, files):
        assert isinstance(result, Submission), result
        assert own_files(result.files) == WORK
        assert any(place in note for note in result.notes)


TWO_READINGS = {
    "a backup": (below("a/lab", WORK) | below("a/backup", OLD), "a/lab/", "a/backup/"),
    "a backup inside": (below("a/lab", WORK) | below("a/lab/x/old", OLD), "a/lab/", "a/lab/x/old/"),
    "a faulty folder": (below("a/lab", {"raft/raft.py": b"\xff"}) | below("a/old", OLD), "a/lab/", "a/old/"),
    "a folder and a file": (below("a/lab", WORK) | {"raft.py": b""}, "a/lab/", "raft.py"),
    "a folder and an archive": (below("a/lab", WORK) | {"a/b/c/old.zip": zipped(OLD)}, "a/lab/", "old.zip"),
    "a file and a rar": ({"raft.py": CODE, "lab.rar": b"Rar!"}, "raft.py", "lab.rar"),
    "a file and a cut-off zip": ({"raft.py": CODE, "cut.zip": zipped(WORK)[:60]}, "raft.py", "cut.zip"),
    "two archives": ({"new.zip": zipped(WORK), "old.zip": zipped(OLD)}, "new.zip", "old.zip"),
    "two downloads": ({"raft.py": CODE, "raft (1).py": b""}, "raft.py", "raft (1).py"),
    "two packages": ({"server.py": b""}, "kvraft/server.py", "shardkv/server.py"),
    "files of different packages": ({"raft.py": CODE, "server.py": b""}, "raft.py", "server.py"),
}


@pytest.mark.parametrize(("files", "first", "second"), TWO_READINGS.values(), ids=TWO_READINGS)
def test_work_with_two_readings_is_refused_with_both(tmp_path, files, first, second):
    for result in in_every_form(tmp_path, files, parts=()):
        assert isinstance(result, Refusal), result
        assert first in result.reason
        assert second in result.reason


def test_the_graded_parts_decide_which_package_holds_a_file(tmp_path):
    file = make_folder(tmp_path, {"server.py": b""}) / "server.py"
    assert own_files(take_file(file, ["3A"]).files) == {"kvraft/server.py": b""}
    assert isinstance(take_file(file, ["2A"]), Refusal)


def test_the_contents_of_a_package_are_graded_as_that_package(tmp_path):
    files = {"__init__.py": b"", "raft.py": CODE, "messages.py": b"", "log/entries.py": b""}
    for result in in_every_form(tmp_path, files):
        assert own_files(result.files) == below("raft", files)


def test_a_deeper_folder_keeps_its_helpers(tmp_path):
    files = {"raft/raft.py": b"import tools.log\n", "tools/log.py": b""}
    for result in in_every_form(tmp_path, below("a/b", files)):
        assert own_files(result.files) == files


def test_the_examples_of_the_handouts_are_no_second_reading(tmp_path):
    examples = {file.relative_to(ROOT).as_posix(): file.read_bytes() for file in ROOT.glob("docs/handouts/**/*.py")}
    assert any("/raft/" in path for path in examples)
    work = take_folder(make_folder(tmp_path, below("Desktop/lab", WORK | examples)), parts=["2A"])
    assert own_files(work.files) == WORK


def test_only_one_inner_archive_is_opened(tmp_path):
    once = make_zip(tmp_path / "once.zip", {"lab.tar.gz": packed(WORK, ".tgz"), "__MACOSX/._lab.tar.gz": b""})
    work = take_file(once, ["2A"])
    assert own_files(work.files) == WORK
    twice = take_file(make_zip(tmp_path / "twice.zip", {"once.zip": once.read_bytes()}), ["2A"])
    golden(f"{work.notes[0]}\n{twice.reason}")


@pytest.mark.parametrize("limit", ["MOST_MEMBERS", "MOST_ARCHIVE"])
def test_both_archives_share_the_limits(tmp_path, monkeypatch, limit):
    inner = zipped(WORK | {"a": b"", "b": b""})
    outer = make_zip(tmp_path / "outer.zip", {"inner.zip": inner, "c": b""})
    together = 5 if limit == "MOST_MEMBERS" else len(inner) + outer.stat().st_size
    monkeypatch.setattr(folders_and_archives, limit, together)
    assert isinstance(take_file(outer, ["2A"]), Submission)
    monkeypatch.setattr(folders_and_archives, limit, together - 1)
    assert "the inner and outer archives together" in take_file(outer, ["2A"]).reason


@pytest.mark.parametrize(
    "files",
    [
        below(ANN, WORK | below("a/b", OLD) | {"raft.py": b"", "old.zip": zipped(OLD)}),
        below(ANN, {"lab.zip": zipped(WORK), "raft.py": b""} | below("a/b", OLD)),
        below(ANN, {"a.zip": zipped(below("a/b", OLD)), "b.zip": zipped(WORK)}),
        {"ann_1_2_raft.py": b"class Raft: 1\n", "ann_1_3_lab.zip": zipped(WORK)},
        {"ann.py": b"class Raft: 1\n", "ann.zip": zipped(WORK), "bob.zip": zipped(WORK), "cid.zip": zipped(WORK)},
    ],
    ids=["packages", "a zip", "two zips", "Canvas's files", "plain names"],
)
def test_tidy_work_comes_before_untidy_work(tmp_path, files):
    for path in (make_folder(tmp_path / "class", files), make_zip(tmp_path / "class.zip", files)):
        first, *_ = of_students(take_all([str(path)], parts=["2A"]))
        assert own_files(first.result.files) == WORK


@pytest.mark.parametrize(
    ("files", "is_graded"),
    [
        ({"ann_1_2_raft-1.py": CODE, "ann_1_3_report.pdf": b""}, True),
        ({f"{ANN}_raft.py": CODE, "Ann_7_assignsubmission_onlinetext_onlinetext.html": b""}, True),
        ({"ann_1_2_raft.py": CODE, "ann_1_3_log.py": b""}, False),
        ({"ann_1_2_test_raft.py": b"def test_it(): ...\n"}, False),
    ],
    ids=["with a PDF", "with online text", "with another module", "a test"],
)
def test_a_single_file_with_the_course_systems_name(tmp_path, files, is_graded):
    for path in (make_folder(tmp_path / "class", files), make_zip(tmp_path / "class.zip", files)):
        [taken] = take_all([str(path)], parts=["2A"])
        assert (own_files(taken.result.files) == WORK) if is_graded else isinstance(taken.result, Refusal)


def test_a_deeper_folder_in_a_repository_has_the_date_of_its_code(tmp_path):
    def commit(files, at):
        make_folder(tmp_path, files)
        for command in (["init"], ["add", "."], ["-c", "user.name=a", "-c", "user.email=a@b", "commit", "-m", "work"]):
            environment = os.environ | {"GIT_COMMITTER_DATE": f"{at} +0000"}
            subprocess.run(["git", *command], cwd=tmp_path, env=environment, check=True, capture_output=True)

    commit(below("labs/two", WORK), 1_700_000_000)
    commit({"labs/two/kvraft/server.py": b""}, 1_800_000_000)
    [taken] = take_all([str(tmp_path)], parts=["2A"])
    assert (taken.result.files["raft/raft.py"], taken.committed_at) == (CODE, 1_700_000_000)
