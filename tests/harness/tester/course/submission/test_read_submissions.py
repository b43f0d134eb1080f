"""Which files are taken of a submission, and under which name. What is unclear is refused with a sentence."""

from __future__ import annotations

import os
import shutil
import tarfile

import pytest

from labrpc.errors import UsageError
from raftlab.handed_in import ARCHIVES
from tester.course.grading.grades_database import Store
from tester.course.submission import folders_and_archives
from tester.course.submission.given_files import own_files
from tester.course.submission.graded_files import MOST_FILES
from tester.course.submission.read_submission import digest_of
from tester.course.submission.submission import Refusal, Submission
from tester.course.submission.submission_names import is_name, safe_name
from tester.instructor.roster.downloads.read_download import doubtful, passed_over, take_all
from tests.harness.solutions import NOT_OF_THE_LAB
from tests.harness.tester.course.a_class import make_class
from tests.harness.tester.course.handed_in import GOOD, make_folder, make_tar, make_zip, reason, submission
from tests.harness.tester.instructor.recorded import of_students
from tests.harness.verdicts import golden

# ------------------------------------------------------------------ what is taken


@pytest.mark.slow
def test_only_the_students_files_are_taken_whatever_they_come_in(tmp_path):
    files = {**GOOD, "README.md": b"", "tester/cli.py": b"evil", "raft/notes.txt": b"", "setup.py": b"evil"}
    with_folder = {f"student-42/{name}": content for name, content in files.items()}
    paths = [
        make_folder(tmp_path / "folder", files),
        make_zip(tmp_path / "a.zip", files),
        make_zip(tmp_path / "b.zip", {**with_folder, "__MACOSX/student-42/raft/._raft.py": b"\0"}),
        make_tar(tmp_path / "c.tar", {f"./{name}": content for name, content in files.items()}),
        make_tar(tmp_path / "d.tar.gz", with_folder, "w:gz"),
        make_tar(tmp_path / "e.tar.xz", files, "w:xz"),
        make_tar(tmp_path / "f.tar.bz2", files, "w:bz2"),
    ]
    for path in paths:
        taken = submission(path)
        assert taken.files == GOOD
        assert taken.digest == digest_of(GOOD)
        assert [name.removeprefix("student-42/") for name in taken.left_out if "MACOSX" not in name] == sorted(
            set(files) - set(GOOD)
        ) or path.name == "folder"
        assert taken.notes == ()
    assert [submission(path).name for path in paths] == ["folder", "a", "b", "c", "d", "e", "f"]


@pytest.mark.slow
@pytest.mark.parametrize("make", [make_folder, make_zip])
def test_modules_beside_the_packages_are_taken_if_they_are_imported(tmp_path, make):
    helpers = {"util.py": b"from tools import logs\n", "tools/__init__.py": b"", "tools/logs.py": b""}
    files = {**GOOD, "raft/more.py": b"import util, json, labrpc\n", **helpers}
    others = {"unused.py": b"", "json.py": b"", "labrpc/__init__.py": b""}
    assert submission(make(tmp_path / ("a.zip" if make is make_zip else "a"), files | others)).files == files


@pytest.mark.slow
def test_a_lone_file_that_fits_no_package_is_refused_wherever_it_lies(tmp_path):
    make_folder(tmp_path / "class" / "ann", GOOD)
    alone = make_folder(tmp_path / "class", {"zoe.py": b"print(1)"}) / "zoe.py"
    _, zoe = (taken.result for taken in take_all([str(alone.parent)]))
    assert zoe.reason.endswith("move zoe.py into the package folder that it belongs to")
    assert zoe == take_all([str(alone)])[0].result
    assert passed_over([str(alone.parent)]) == []
    many = {f"{name}/{path}": content for name in ("ann", "bob") for path, content in GOOD.items()}
    archive = make_zip(tmp_path / "all.zip", {**many, "zoe.py": b"", "eve.zip": b"", "marks.csv": b"", "._x.py": b""})
    names = {taken.result.name for taken in take_all([str(archive)]) if isinstance(taken.result, Refusal)}
    assert names == {"zoe", "eve"}


@pytest.mark.slow
def test_documents_and_grades_beside_submissions_are_nobodys_work(tmp_path):
    make_folder(tmp_path / "ann", GOOD)
    Store(tmp_path / "grades").close()
    for name in ("marks.xlsx", "Report.DOCX"):
        make_zip(tmp_path / name, {"[Content_Types].xml": b""})
    assert [taken.original for taken in take_all([str(tmp_path)])] == ["ann"]
    assert passed_over([str(tmp_path)]) == [str(tmp_path / name) for name in ("Report.DOCX", "grades", "marks.xlsx")]


@pytest.mark.slow
def test_the_name_it_was_handed_in_under_is_kept(tmp_path):
    odd = submission(make_folder(tmp_path / "Müller, Jörg_123", GOOD))
    assert (odd.name, odd.original) == (safe_name("Müller, Jörg_123"), "Müller, Jörg_123")
    assert submission(make_folder(tmp_path / "ann", GOOD)).original == ""


@pytest.mark.slow
def test_names_of_old_programs_that_are_no_utf_8_can_be_kept(tmp_path):
    """As unzip leaves them of an archive that was packed on Windows."""
    for name in (b"J\xfcrg", b"J\xf6rg"):
        os.makedirs(os.fsencode(tmp_path / "class") + b"/" + name + b"/raft")
        make_folder(tmp_path / "class" / os.fsdecode(name), GOOD)
    (tmp_path / "class" / os.fsdecode(b"Zo\xeb.py")).write_bytes(b"")
    with tarfile.open(tmp_path / "all.tar", "w", format=tarfile.GNU_FORMAT, encoding="latin-1") as archive:
        for name in ("J\xfcrg/raft/__init__.py", "J\xf6rg/raft/__init__.py", "Zo\xeb.py"):
            archive.addfile(tarfile.TarInfo(name))
    for many in (tmp_path / "class", tmp_path / "all.tar"):
        found = take_all([str(many)])
        assert [each.original for each in found] == ["J\\xf6rg", "J\\xfcrg", "Zo\\xeb"]
        assert [type(each.result) for each in found] == [Submission, Submission, Refusal]
        with Store(tmp_path / f"{many.name}-out") as store:
            store.begin([each.result for each in found], [], parts=["2A"], suite="s1", seeds="public 1")
            assert len(store.submissions()) == 2


@pytest.mark.slow
def test_names_in_a_zip_are_utf_8_also_if_it_does_not_say_so(tmp_path):
    """As Debian's zip packs them."""
    path = make_zip(tmp_path / "all.zip", {f"{name}/raft/x.py": name.encode() for name in ("J__rg", "ann")})
    path.write_bytes(path.read_bytes().replace(b"J__rg/", "Jörg/".encode()))
    assert {taken.original: taken.result.files["raft/x.py"] for taken in take_all([str(path)])} == {
        "ann": b"ann",
        "Jörg": b"J__rg",
    }


def test_the_digest_says_which_bytes_are_in_which_file():
    assert digest_of(GOOD) == digest_of(dict(reversed(GOOD.items())))
    assert digest_of({"a": b"bc"}) != digest_of({"ab": b"c"})
    assert digest_of({"a": b"", "b": b"x"}) != digest_of({"a": b"x", "b": b""})


@pytest.mark.slow
def test_many_come_in_a_folder_in_an_archive_or_as_arguments(tmp_path):
    class_folder = tmp_path / "class"
    students = make_class(class_folder, 5, names=["double-vote", "any-log-wins"], without=NOT_OF_THE_LAB)
    (class_folder / "grades.csv").write_text("not a submission")
    (class_folder / "broken.zip").write_bytes(b"PK nonsense")
    (class_folder / "s.rar").write_bytes(b"Rar!")
    (class_folder / "aside").symlink_to(students[0].path)
    found = {taken.result.name: taken.result for taken in take_all([str(class_folder)])}
    assert [name for name, result in found.items() if isinstance(result, Submission)] == [
        each.name for each in students
    ]
    assert found["student-001"].digest == found["student-003"].digest, "the same mistake, as zip and as repository"
    assert found["student-000"].digest != found["student-001"].digest
    assert {name: result.reason for name, result in found.items() if isinstance(result, Refusal)} == {
        "broken": "it is not a zip, tar, tar.gz, tar.xz or tar.bz2, or it is damaged",
        "s": "s.rar is an archive that cannot be read; use one of the formats " + ", ".join(ARCHIVES),
        "aside": "it is a symbolic link",
    }
    given = take_all([str(each.path) for each in students])
    assert [taken.result for taken in given] == [found[each.name] for each in students]

    assert passed_over([str(class_folder), str(students[0].path)]) == [str(class_folder / "grades.csv")]

    many = {f"{name}/{path}": content for name in ("ann", "bob") for path, content in GOOD.items()}
    many["cid/readme"] = b""
    for archive in (make_zip(tmp_path / "all.zip", many), make_tar(tmp_path / "all.tgz", many, "w:gz")):
        ann, bob, cid = (taken.result for taken in take_all([str(archive)]))
        assert (ann.name, bob.name, cid.name) == ("ann", "bob", "cid")
        assert ann.files == bob.files == GOOD
        assert "no Python files in raft/, kvraft/, shardkv/, txnkv/ or mapreduce/" in cid.reason


@pytest.mark.slow
def test_a_project_called_raft_is_not_taken_for_the_package(tmp_path):
    files = {
        f"raft/{name}": content for name, content in {**GOOD, "notes.py": b"", "venv/a/b/c/d/e/f/g/h/i/j": b""}.items()
    }
    for name in ("class/ann", "more/bob/lab"):
        make_folder(tmp_path / name, files)
    assert submission(tmp_path / "class").files == GOOD
    assert submission(make_zip(tmp_path / "s.zip", files)).files == GOOD
    assert submission(tmp_path / "more").files == GOOD
    capital = {name.replace("raft/", "Raft/", 1): content for name, content in files.items()}
    assert submission(make_zip(tmp_path / "c.zip", capital)).files == GOOD
    package = {**GOOD, "raft/raft/more.py": b""}
    assert submission(make_zip(tmp_path / "t.zip", package)).files == package


@pytest.mark.slow
def test_one_students_work_that_looks_like_a_class_is_told_of(tmp_path):
    make_folder(tmp_path / "late" / "ann" / "lab", GOOD)
    two = {f"{folder}/{name}": content for folder in ("old", "new") for name, content in GOOD.items()}
    make_zip(tmp_path / "bob.zip", two)
    for name, inside in (("late/ann", "lab"), ("bob.zip", "new, old")):
        (text,) = doubtful(take_all([str(tmp_path / name)]))
        assert text.startswith(
            f"{tmp_path / name} is treated as a whole class, with these submissions: {inside}; "
            "if that path is really one student's work, pass"
        )
    shutil.copytree(tmp_path / "late" / "ann", tmp_path / "late" / "cid")
    assert doubtful(take_all([str(tmp_path / "late"), str(tmp_path / "late" / "ann" / "lab")])) == []


def test_what_is_not_taken_of_raft_is_noted(tmp_path):
    odd = submission(make_folder(tmp_path / "odd", {**GOOD, "raft/my-raft.py": b"", "raft/__pycache__/c.py": b""}))
    assert odd.files == GOOD
    golden("\n".join(odd.notes))


@pytest.mark.slow
def test_of_two_with_one_name_the_first_is_taken(tmp_path):
    a, b = make_folder(tmp_path / "1" / "ann", GOOD), make_folder(tmp_path / "2" / "ann", GOOD)
    first, second = (taken.result for taken in of_students(take_all([str(a), str(b)])))
    assert (first.name, second.name) == ("ann", "ann~2")
    golden(second.reason)


@pytest.mark.slow
def test_a_name_that_is_there_twice_takes_no_other_students_name(tmp_path):
    names = ("1/ann", "2/ann", "2/ann-2")
    for name in names:
        make_folder(tmp_path / name, {"raft/x.py": name.encode()})
    found = {
        taken.result.name: taken.result for taken in of_students(take_all([str(tmp_path / "1"), str(tmp_path / "2")]))
    }
    assert [name for name, result in found.items() if isinstance(result, Submission)] == ["ann", "ann-2"]
    assert isinstance(found["ann~2"], Refusal)
    assert safe_name("ann~2") != "ann~2", "nor that of one who is graded another time"


@pytest.mark.slow
def test_who_hands_in_again_what_could_not_be_taken_is_graded(tmp_path):
    (tmp_path / "ann.rar").write_bytes(b"Rar!")
    make_zip(tmp_path / "ann.zip", GOOD)
    first, second = (taken.result for taken in of_students(take_all([str(tmp_path)])))
    assert isinstance(first, Submission)
    assert (first.name, second.name) == ("ann", "ann~2")
    assert isinstance(second, Refusal)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "expected"),
    [
        (
            {},
            "there are no Python files in raft/, kvraft/, shardkv/, txnkv/ or mapreduce/",
        ),
        ({"raft.rar": b"", "a.py": b""}, "raft.rar is an archive that cannot be read"),
        ({"a/raft/x.py": b"", "b/raft/x.py": b""}, "raft/ is in several folders, a/ and b/"),
        ({"a/mapreduce/x.py": b"", "b/mapreduce/x.py": b""}, "mapreduce/ is in several folders, a/ and b/"),
        ({"a/raft/x.py": b"", "b/kvraft/x.py": b""}, "raft/ or kvraft/ is in several folders, a/ and b/"),
        (
            {"raft/x.py": b"", "b/kvraft/x.py": b""},
            "raft/ is at the submission's top level, but kvraft/ is in b/: put both at the top level",
        ),
        ({"Raft/x.py": b""}, "the folder 'Raft' must be called raft"),
        ({"raft": b"", "kvraft/x.py": b""}, "raft is a file but must be a folder"),
        ({"raft/größe.py": b""}, "has characters other than A-Z"),
        (
            {"raft/Log.py": b"", "raft/log.py": b""},
            "raft/Log.py and raft/log.py are the same name on some systems",
        ),
        ({"raft/x.py": b"\xff"}, "raft/x.py is not UTF-8 (byte 0)"),
        ({"raft/x.py": "# ä".encode("utf-16")}, "raft/x.py is not UTF-8"),
        ({"raft/x.py": b"a\0b"}, "raft/x.py contains a NUL byte"),
        ({"raft/x.py": b"#!/usr/bin/python\n# -*- coding: utf-7 -*-\n"}, "declares the encoding b'utf-7'"),
        ({"raft/x.py": b"\r# coding=rot13\r"}, "declares the encoding b'rot13'"),
        ({"raft/x.py": b"#" * (folders_and_archives.MOST_FILE + 1)}, "raft/x.py has more than 512 KiB"),
        ({f"raft/x{n}.py": b"" for n in range(MOST_FILES + 1)}, "has 301 Python files"),
        (
            {f"raft/x{n}.py": b"#" * folders_and_archives.MOST_FILE for n in range(9)},
            "the files to grade exceed the limit of 4 MiB",
        ),
    ],
    ids=lambda value: value[:30] if isinstance(value, str) else "",
)
def test_what_cannot_be_understood_or_is_too_large_is_refused(tmp_path, files, expected):
    inside = tmp_path / "class" / "s"
    inside.mkdir(parents=True)
    assert expected in reason(make_folder(inside, files).parent)
    if files and not any("/" in name and name.split("/")[0] in ("a", "b") for name in files):
        assert expected in reason(make_tar(tmp_path / "s.tar", files))
        assert expected in reason(make_zip(tmp_path / "s.zip", files))


@pytest.mark.slow
@pytest.mark.parametrize("file", ["mine.py", "lab/mine.py"])
def test_code_in_another_place_is_pointed_at(tmp_path, file):
    expected = f"; move {file} into the package folder that it belongs to"
    folder = make_folder(tmp_path / "class" / "s", {file: b""})
    assert reason(folder.parent).endswith(expected)
    assert reason(make_zip(tmp_path / "s.zip", {file: b""})).endswith(expected)


@pytest.mark.slow
def test_a_comment_below_code_declares_no_encoding(tmp_path):
    files = {"raft/x.py": b"import os\n# Encoding: entries are tuples\n"}
    compile(files["raft/x.py"], "x.py", "exec")
    assert own_files(submission(make_zip(tmp_path / "s.zip", files)).files) == files


# ------------------------------------------------------------------ mistakes of the user, names


@pytest.mark.parametrize("argument", ["no-such", "no-such@HEAD", "empty"])
def test_what_is_not_there_is_told(tmp_path, monkeypatch, argument):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "empty").mkdir()
    with pytest.raises(UsageError, match=r"no-such(@HEAD)? does not exist|empty contains no submission"):
        take_all([argument])


def test_names_are_safe_as_folders_names():
    assert safe_name("student-42") == "student-42"
    odd = ["../etc", "Müller", "Muller", "李", "王", "a b", ".hidden", "-rf", "x" * 300, "a/b", "", "con\0"]
    safe = [safe_name(name) for name in odd]
    assert len(set(safe)) == len(odd)
    assert all(name.isascii() and "/" not in name and name[0] not in ".-" and len(name) <= 110 for name in safe)
    assert safe[1].startswith("Muller-")


def test_names_of_files_that_are_taken():
    assert is_name("raft/raft.py")
    assert is_name("kvraft/a/b/_c1.py")
    bad = [
        "queue.py",
        "raft/../x.py",
        "raft//x.py",
        "/raft/x.py",
        "raft/x.pyc",
        "raft/x.py\n",
        "raft/.x.py",
        "tester/x.py",
    ]
    assert not any(map(is_name, [*bad, "raft/1.py", "raft/ä.py", "raft/a.b/x.py", "raft/__pycache__/x.py"]))
