"""A class as Moodle, Canvas, Gradescope and GitHub Classroom hand it out: everybody is there once, under one name."""

from __future__ import annotations

import io
import os
import shutil
import subprocess
import tarfile
import tracemalloc
import zipfile
from collections.abc import Mapping
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.course.submission import folders_and_archives
from tester.course.submission.submission import Refusal, Submission
from tester.course.submission.submission_names import alike
from tester.instructor.platforms.gradescope import submitters_in
from tester.instructor.platforms.owner import Owner
from tester.instructor.roster.downloads.download_names import owners_in
from tester.instructor.roster.downloads.read_download import doubtful, passed_over, take_all
from tester.instructor.spreadsheets.archives import packed
from tests.harness.skips import NotApplicable
from tests.harness.tester.instructor.recorded import of_students
from tests.harness.verdicts import golden

Files = Mapping[str, bytes]


def work(who: str) -> dict[str, bytes]:
    return {"raft/__init__.py": b"", "raft/raft.py": f"# {who}\n".encode()}


def zipped(files: Files) -> bytes:
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return data.getvalue()


def below(folder: str, files: Files) -> dict[str, bytes]:
    return {f"{folder}/{name}": content for name, content in files.items()}


METADATA = """\
submission_11:
  :submitters:
  - :name: Zoë Müller
    :sid: '0042'
    :email: zoe@example.edu
  :created_at: 2026-10-01 21:03:26.437107000 Z
  :results: !ruby/object:Result
    tests: []
submission_12:
  :submitters:
  - :name: Jane Doe
    :email: jane@example.edu
  - :name: Li Wei
    :email: li@example.edu
""".encode()

MOODLE = {
    "Zoë Müller_123457_assignsubmission_file/hand-in.zip": zipped(work("zoe")),
    "Jane Doe_123456_assignsubmission_file/lab/hand-in.zip": zipped(below("lab", work("jane"))),
    "Jane Doe_123456_assignsubmission_onlinetext/onlinetext.html": b"see the file",
    **below("Li Wei_123458_assignsubmission_file", work("li")),
}
MOODLE_WITHOUT_FOLDERS = {
    f"{name}_assignsubmission_file_hand-in.zip": zipped(work(who))
    for name, who in (("Zoë Müller_7", "zoe"), ("Jane Doe_8", "jane"), ("Li Wei_9", "li"))
}
CANVAS = {
    "müllerzoë_LATE_12346_678902_hand-in-1.zip": zipped(work("zoe")),
    "doejane_12345_678901_hand-in.zip": zipped(work("jane")),
    "doejane_12345_678905_notes.pdf": b"%PDF",
    "liwei_12347_678903_my_2_3_x.zip": zipped(below("lab", work("li"))),
}
GRADESCOPE = below(
    "assignment_4711_export",
    {
        "submission_metadata.yml": METADATA,
        **below("submission_11", work("zoe")),
        **below("submission_12", work("jane")),
    },
)
GITHUB = below(
    "lab-2a-submissions", {k: v for who in ("zoe", "jane", "li") for k, v in below(f"lab-2a-{who}", work(who)).items()}
)
PLAIN = {f"{who}.zip": zipped(work(who)) for who in ("zoe", "jane", "li")}
IN_FOLDERS = {f"{who}/hand-in.zip": zipped(work(who)) for who in ("zoe", "jane", "li")}

NAMES = ["Jane Doe", "Li Wei", "Zoë Müller"]
SHORT = ["jane", "li", "zoe"]
SYSTEMS = {
    "moodle": (MOODLE, NAMES, SHORT),
    "moodle without folders": (MOODLE_WITHOUT_FOLDERS, NAMES, SHORT),
    "canvas": (CANVAS, ["doejane", "liwei", "müllerzoë"], SHORT),
    "gradescope": (GRADESCOPE, NAMES, ["jane", "jane", "zoe"]),
    "github": (GITHUB, SHORT, SHORT),
    "plain": (PLAIN, SHORT, SHORT),
    "in folders": (IN_FOLDERS, SHORT, SHORT),
    "in one folder": (below("2a", IN_FOLDERS), SHORT, SHORT),
}


def found(path: Path, names: Mapping[str, str] | None = None) -> dict[str, str]:
    """Student -> who wrote the work that is graded, or why it is refused."""
    return {
        taken.original: taken.result.files["raft/raft.py"].decode()[2:-1]
        if isinstance(taken.result, Submission)
        else taken.result.reason
        for taken in of_students(take_all([str(path)]), names)
    }


def unpacked(files: Files, folder: Path) -> Path:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
    return folder


@pytest.mark.slow
@pytest.mark.parametrize(("files", "students", "authors"), SYSTEMS.values(), ids=SYSTEMS)
def test_everybody_is_graded_once_from_the_zip_and_from_the_folder(tmp_path, files, students, authors):
    expected = dict(zip(students, authors, strict=True))
    (tmp_path / "class.zip").write_bytes(zipped(files))
    (tmp_path / "a folder").mkdir()
    shutil.copy(tmp_path / "class.zip", tmp_path / "a folder")
    with tarfile.open(tmp_path / "class.tar.gz", "w:gz") as archive:
        archive.add(unpacked(files, tmp_path / "class"), ".")
    places = [tmp_path / "class.zip", tmp_path / "class.tar.gz"]
    if students != SHORT or files is GITHUB:  # a course system's
        places.append(tmp_path / "a folder")
    if files is not SYSTEMS["in one folder"][0]:
        places.append(tmp_path / "class")
    for place in places:
        assert found(place) == expected, place


@pytest.mark.slow
def test_a_course_systems_class_is_no_doubtful_one(tmp_path):
    for number, files in enumerate((MOODLE, CANVAS, GRADESCOPE, GITHUB)):
        one = unpacked(files, tmp_path / str(number))
        assert doubtful(take_all([str(one)])) == []
    (tmp_path / "plain.zip").write_bytes(zipped(PLAIN))
    assert (
        "plain.zip is treated as a whole class, with these submissions: jane, li, zoe"
        in doubtful(take_all([str(tmp_path / "plain.zip")]))[0]
    )


@pytest.mark.slow
def test_one_student_of_a_download_has_the_same_name_as_in_the_class(tmp_path):
    moodle, canvas, github = (
        unpacked(files, tmp_path / name) for name, files in (("m", MOODLE), ("c", CANVAS), ("g", GITHUB))
    )
    assert found(moodle / "Zoë Müller_123457_assignsubmission_file") == {"Zoë Müller": "zoe"}
    assert found(canvas / "müllerzoë_LATE_12346_678902_hand-in-1.zip") == {"müllerzoë": "zoe"}
    assert found(github / "lab-2a-submissions" / "lab-2a-zoe") == {"zoe": "zoe"}
    (tmp_path / "one.zip").write_bytes(zipped({"Zoë Müller_5_assignsubmission_file/x.zip": zipped(work("zoe"))}))
    assert found(tmp_path / "one.zip") == {"Zoë Müller": "zoe"}


@pytest.mark.slow
def test_two_students_of_one_name_are_told_apart_by_the_list_of_names(tmp_path):
    files = {f"Bo Li_{number}_assignsubmission_file/x.zip": zipped(work(number)) for number in ("3", "7")}
    folder = unpacked({**files, **MOODLE}, tmp_path / "class")
    assert {"3", "7"} < {*found(folder).values()}
    for three, seven in (("Bo Li_3_assignsubmission_file", "Bo Li_7_assignsubmission_file"), ("Bo Li_3", "7")):
        students = found(folder, {alike(three): "Bo Li, maths", alike(seven): "Bo Li, physics"})
        assert (students["Bo Li, maths"], students["Bo Li, physics"], len(students)) == ("3", "7", 5)


@pytest.mark.slow
def test_names_hold_for_hand_ins_without_a_course_system_too(tmp_path):
    assert found(unpacked(PLAIN, tmp_path), {"zoe": "Zoë", "jane.zip": "Jane"}) == {
        "Zoë": "zoe",
        "Jane": "jane",
        "li": "li",
    }


def test_hidden_names_are_told_apart_by_their_numbers(tmp_path):
    for word, numbers in (("Participant", "1"), ("Teilnehmer", "123")):
        names = [f"{word}_{number}_assignsubmission_file" for number in numbers]
        assert [owner.student for owner in owners_in(names).values()] == [f"{word} {number}" for number in numbers]
    assert owners_in(["LATE_anon_Ab3dE_678_x.zip"]) == {
        "LATE_anon_Ab3dE_678_x.zip": Owner("anon_Ab3dE", "Canvas", "", True, upload=678)
    }


@pytest.mark.parametrize(
    "names", [["lab_2026_10_01_ann.zip", "lab_2026_10_01_bob.zip"], ["Team_1_2_x.zip", "ann_1.zip"]]
)
def test_names_that_only_look_like_canvas_are_left_alone(names):
    assert owners_in(names) == {}


@pytest.mark.slow
def test_of_several_archives_the_one_with_the_work_is_graded(tmp_path):
    one, other = zipped(work("one")), zipped(work("other"))
    empty = zipped({"readme": b""})
    folder = unpacked(
        {
            "ann/a.zip": one,
            "ann/b.zip": empty,
            "bob/a.zip": one,
            "bob/b.zip": other,
            "cid/a.zip": empty,
            "dan/a.zip": one,
            "dan/again.zip": one,
            "eve_1_2_a.py": b"",
            "fay_2_3_a.pdf": b"",
            "fay_2_text.html": b"",
        },
        tmp_path / "class",
    )
    assert found(folder) == {
        "ann": "one",
        "bob": "a.zip and b.zip differ, and each could be the submission: submit only one",
        "cid": "a.zip: there are no Python files in raft/, kvraft/, shardkv/, txnkv/ or mapreduce/; it has readme",
        "dan": "one",
        "eve": "there are no Python files in raft/, kvraft/, shardkv/, txnkv/ or mapreduce/; "
        "move eve_1_2_a.py into the package folder that it belongs to",
        "fay": (
            "fay_2_3_a.pdf is not an archive; submit one with the whole package, such as raft/; fay_2_text.html is "
            "not an archive; submit one with the whole package, such as raft/"
        ),
    }
    [ann, *_] = take_all([str(folder)])
    assert isinstance(ann.result, Submission)
    golden(ann.result.notes[0])
    assert passed_over([str(folder)]) == []


@pytest.mark.slow
def test_what_a_mac_adds_to_a_class_is_nobodys(tmp_path):
    files = {**PLAIN, ".DS_Store": b"", **{f"._{name}": b"\0\5\x16\7" for name in PLAIN}}
    (tmp_path / "2a.zip").write_bytes(zipped({**below("2a", files), **below("__MACOSX/2a", files)}))
    assert set(found(tmp_path / "2a.zip")) == {"jane", "li", "zoe"}


@pytest.mark.slow
def test_a_class_may_be_larger_than_the_work_of_one(tmp_path, monkeypatch):
    monkeypatch.setattr(folders_and_archives, "MOST_MEMBERS", 5)
    monkeypatch.setattr(folders_and_archives, "MOST_ARCHIVE", 1000)
    (tmp_path / "class.zip").write_bytes(zipped({**IN_FOLDERS, **{f"jane/{n}": b"" for n in range(20)}}))
    assert (tmp_path / "class.zip").stat().st_size > 1000
    assert found(tmp_path / "class.zip") == {"jane": "jane", "li": "li", "zoe": "zoe"}
    (tmp_path / "one.zip").write_bytes(zipped({**work("one"), **{f"{n}": b"" for n in range(20)}}))
    assert "the archive has" in found(tmp_path / "one.zip")["one"]


def test_what_is_nobodys_in_a_class_is_named(tmp_path):
    files = {**PLAIN, "marks.csv": b"", "fay_2_3_a.pdf": b""}
    (tmp_path / "class.zip").write_bytes(zipped(below("2a", files)))
    assert passed_over([str(tmp_path / "class.zip")]) == [f"{tmp_path / 'class.zip'}: marks.csv"]
    assert passed_over([str(unpacked(files, tmp_path / "class"))]) == [str(tmp_path / "class" / "marks.csv")]


@pytest.mark.slow
def test_a_repository_of_github_has_its_students_name_in_any_form(tmp_path):
    files = {"lab-2a-zoe.zip": zipped(below("lab-2a-zoe-main", work("zoe"))), **below("lab-2a-li", work("li"))}
    folder = unpacked(files, tmp_path / "lab-2a-submissions")
    assert found(folder) == {"zoe": "zoe", "li": "li"}
    assert owners_in(["lab-2a-zoe.git"], "lab-2a-submissions")["lab-2a-zoe.git"].student == "zoe"


@pytest.mark.slow
def test_a_zip_made_on_windows_has_folders(tmp_path):
    (tmp_path / "ann.zip").write_bytes(
        zipped({name.replace("/", "\\"): content for name, content in work("ann").items()})
    )
    assert found(tmp_path / "ann.zip") == {"ann": "ann"}


@pytest.mark.slow
def test_a_python_file_in_capitals_is_not_lost_without_a_word(tmp_path):
    (tmp_path / "ann.zip").write_bytes(zipped({**work("ann"), "raft/LOG.PY": b""}))
    [ann] = take_all([str(tmp_path / "ann.zip")])
    assert isinstance(ann.result, Submission)
    golden("\n".join(ann.result.notes))


@pytest.mark.slow
def test_a_git_bundle_is_refused_with_what_to_do(tmp_path):
    folder = unpacked({"ann.bundle": b"# v2 git bundle\n", **below("bob", work("bob"))}, tmp_path / "class")
    [ann, _] = take_all([str(folder)])
    assert ann.result == Refusal(
        "ann", "ann.bundle is a git bundle; clone it (git clone ann.bundle), and submit the clone"
    )


def test_gradescopes_list_that_cannot_be_read_stops_the_grading(tmp_path):
    folder = unpacked({**GRADESCOPE, "assignment_4711_export/submission_metadata.yml": b"a: [b"}, tmp_path)
    with pytest.raises(UsageError, match=r"submission_metadata\.yml cannot be read: while parsing"):
        found(folder)
    assert submitters_in(io.BytesIO(METADATA))["submission_11"] == [("Zoë Müller", "zoe@example.edu", "0042")]


def with_history(megabytes: int) -> bytes:
    """Returns `METADATA` with the output of earlier uploads, whose other submitters must not count, in its middle."""
    upload = b"  - :submitters: [{':name': Eve}]\n    :output: " + b"x" * 100_000 + b"\n"
    return METADATA.replace(b"submission_12:", b"  :history:\n" + upload * 10 * megabytes + b"submission_12:")


@pytest.mark.slow
@pytest.mark.parametrize("form", ["folder", "export.zip", "export.tar"])
def test_gradescopes_list_is_read_to_its_end(tmp_path, form):
    files = {**GRADESCOPE, "assignment_4711_export/submission_metadata.yml": with_history(70)}
    if form == "folder":
        unpacked(files, tmp_path / form)
    else:
        (tmp_path / form).write_bytes(packed(files, form))

    owners = {owner.student for taken in take_all([str(tmp_path / form)]) for owner in taken.owners}

    assert owners == {"Zoë Müller", "Jane Doe", "Li Wei"}


@pytest.mark.slow
def test_the_results_in_gradescopes_list_are_not_held_in_memory():
    expected, file = submitters_in(io.BytesIO(METADATA)), io.BytesIO(with_history(10))

    tracemalloc.start()
    submitters = submitters_in(file)
    _, most = tracemalloc.get_traced_memory()
    tracemalloc.stop()

    assert submitters == expected
    assert most < 2_000_000


@pytest.mark.parametrize(("depth", "cause"), [(101, "more than 100 levels"), (100_000, "maximum nesting depth")])
def test_gradescopes_list_may_not_be_nested_without_end(depth, cause):
    with pytest.raises(folders_and_archives.Refused, match=cause):
        submitters_in(io.BytesIO(b"submission_1: {':results': " + b"[" * depth + b"]" * depth + b"}"))


@pytest.fixture
def nest():
    """Returns a function that creates 1,200 nested folders."""
    return lambda folder: subprocess.run(["mkdir", "-p", f"{folder}/{'a/' * 1200}"], check=True)


def reasons_in(download: Path) -> list[str]:
    """Returns why each submission is refused, or "" for one that is read."""
    return [taken.result.reason if isinstance(taken.result, Refusal) else "" for taken in take_all([str(download)])]


@pytest.mark.slow
@pytest.mark.parametrize("metadata", [{}, {"submission_metadata.yml": METADATA}], ids=["plain", "Gradescope"])
def test_deep_folders_refuse_only_their_submission(tmp_path, nest, metadata):
    unpacked({**below("submission_11", work("zoe")), **below("submission_12", work("jane")), **metadata}, tmp_path)
    nest(tmp_path / "submission_11" / "raft")

    read, refused = sorted(set(reasons_in(tmp_path)))

    assert (read, "more than 64 folders deep" in refused) == ("", True)


@pytest.mark.slow
@pytest.mark.parametrize("path", ["raft/" + "a/" * 100 + "x.py", "raft\\log.py", "../x"], ids=["deep", "Windows", "up"])
def test_a_bad_path_in_a_classs_archive_refuses_only_its_submission(tmp_path, path):
    files = {**below("ann", work("ann")), **below("bob", {**work("bob"), path: b""})}
    (tmp_path / "class.zip").write_bytes(zipped(files))

    assert [bool(reason) for reason in reasons_in(tmp_path / "class.zip")] == [False, True]


@pytest.mark.slow
@pytest.mark.skipif(os.getuid() == 0, reason=NotApplicable("root may read every folder"))
def test_a_folder_that_may_not_be_read_refuses_only_its_submission(tmp_path):
    unpacked({**below("ann", work("ann")), **below("bob", work("bob"))}, tmp_path)
    (tmp_path / "bob").chmod(0)

    reasons = reasons_in(tmp_path)

    (tmp_path / "bob").chmod(0o700)
    assert reasons == ["", "bob/ cannot be read: Permission denied"]
