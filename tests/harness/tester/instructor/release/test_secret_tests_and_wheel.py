"""Students get neither the solution nor a secret test: not in their tree, their wheel, or the report of a grading."""

from __future__ import annotations

import json
import os
import shutil
import sys
import zipfile
from dataclasses import replace
from pathlib import Path

import pytest
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.course_parts import use_course
from tester.course.rules.course_file import load_course
from tester.course.update.marker import MARKER, marker_of, read_marker
from tester.course.update.small_lab import whole_tree
from tester.course.update.students_wheel import wheel_of
from tester.instructor.release.secret_tests import without_secret_tests
from tester.instructor.release.write_release import write_release
from tests.harness.conftest import ROOT
from tests.harness.docs.documents import run
from tests.harness.tester.base.test_course_parts import course as own_course  # noqa: F401
from tests.harness.tester.instructor.release.a_tree import copy_bytecode
from tests.harness.verdicts import golden_error

TESTS = "tests/labs/test_7a_register.py"

SECRET = """

import pytest
from tests.harness.verdicts import golden_error

HUSH = 10_000


@pytest.mark.secret
@part("7A", points=5)
def test_patience(solution_cluster):
    cluster = solution_cluster("quorum:Replica", 3)
    cluster.sleep(HUSH)  # the verdict on a run that is too long quotes this line
"""


def files_in(folder: Path) -> dict[str, bytes]:
    files = (path for path in folder.rglob("*") if path.is_file() and "__pycache__" not in path.parts)
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in files}


def released(folder: Path, source: str) -> str:
    file = folder / "test_2a_more.py"
    file.write_text(source)
    return without_secret_tests(file).decode()


# ------------------------------------------------------------------ one file of tests

MIXED = '''\
"""More tests."""
import pytest
from tests.harness.verdicts import golden_error
import json as hush_json, math
from tester.parts import part

# hush: why these
HUSH = [1]
"""hush: what they are."""
HUSH.append(2)

def shared():
    return math.pi

def leader():
    return hush_json.dumps(HUSH), shared()

@pytest.mark.secret
@part("2A", points=7)
def test_hidden(raft_cluster):
    leader()
    # hush: at its end

# This comment stays.
@part("2A", points=1)
def test_open(raft_cluster):
    leader = shared()
    return leader
'''


def test_a_secret_test_goes_with_all_that_only_it_uses_and_the_rest_keeps_its_lines(tmp_path):
    text = released(tmp_path, MIXED)
    assert "hush" not in text.lower()
    names: dict = {}
    exec(text, names)
    assert names["SECRET_TESTS"] == {"test_hidden": ("2A", 7)}
    assert not names.keys() & {"test_hidden", "leader", "pytest"}
    assert names["test_open"](None) > 3
    assert text.splitlines()[22:27] == MIXED.splitlines()[22:27]


@pytest.mark.parametrize(
    ("above", "mark"),
    [("", "@pytest.mark.secret"), ("hush = pytest.mark.secret", "@hush"), ("pytestmark = pytest.mark.secret", "")],
    ids=["directly", "under another name", "the whole file"],
)
def test_of_a_file_with_only_secret_tests_nothing_but_their_list_is_left(tmp_path, above, mark):
    head = '"""hush"""\nimport pytest\nfrom tester.parts import part\n'
    text = released(tmp_path, f'{head}{above}\n{mark}\n@part("2A", points=7)\ndef test_hidden(raft_cluster): "hush"\n')
    assert "hush" not in text
    assert '"test_hidden": ("2A", 7)' in text


@pytest.mark.parametrize(
    ("more", "complaint"),
    [
        (
            "def test_other(raft_cluster): test_hidden(raft_cluster)",
            "uses the secret test test_hidden; move the shared",
        ),
        ("class TestMore:\n    @pytest.mark.secret\n    def test_more(self): ...", "directly on a function"),
        ("HUSH.append(3); OPEN = 1", "a line of its own"),
    ],
    ids=["called by another test", "a method", "two statements on a line"],
)
def test_a_secret_test_that_cannot_be_taken_out_stops_the_release(tmp_path, more, complaint):
    with pytest.raises(UsageError, match=complaint):
        released(tmp_path, f"{MIXED}{more}\n")


def test_a_part_needs_a_test_that_is_not_secret(own_course):  # noqa: F811
    with (own_course / TESTS).open("a") as file:
        file.write("import pytest\npytestmark = pytest.mark.secret\n")
    use_course(own_course / "course.toml")
    with pytest.raises(UsageError, match="all tests of part 7A are secret"):
        without_secret_tests(own_course / TESTS)


def test_a_corrected_tree_gives_a_wheel_of_another_version():
    tree = {"pyproject.toml": (ROOT / "pyproject.toml").read_bytes(), "README.md": b"a"}
    assert wheel_of(tree) == wheel_of(dict(reversed(tree.items())))
    assert wheel_of(tree).name != wheel_of({**tree, "README.md": b"b"}).name


def test_a_tree_whose_lab_has_no_tester_new_is_to_be_updated_first(tmp_path):
    (tmp_path / "release.json").write_bytes(marker_of((), {}).text())
    with golden_error():
        write_release(Console(), out=tmp_path, force=False, git=False, wheel=tmp_path / "dist")


# ------------------------------------------------------------------ a course, from the release to the grades


def do(folder: Path, command: str, *, lab: Path = ROOT, expected: int = 0) -> str:
    printed, code = run(lab, command, folder=folder)
    assert code == expected, printed
    return printed


@pytest.fixture(scope="module")
def course(tmp_path_factory) -> Path:
    """The worked example with a secret test that its rules name, released into lab/ and dist/."""
    folder: Path = shutil.copytree(ROOT / "docs/examples/own_part", tmp_path_factory.mktemp("secret") / "course")
    with (folder / TESTS).open("a") as file:
        file.write(SECRET)
    with (folder / "course.toml").open("a") as file:
        file.write('\n[test.test_patience]\npoints = 8\npolicy = "fraction"\n')
    assert "not released: test_patience" in do(folder, "tester release lab --course course.toml --wheel dist")
    return folder


@pytest.mark.weekly
def test_a_student_starts_from_the_wheel_and_is_told_of_secret_tests(course, tmp_path):
    [wheel] = (course / "dist").iterdir()
    with zipfile.ZipFile(wheel) as archive:
        assert not [name for name in archive.namelist() if "instructor/" in name or "mutants/" in name]
        assert not [name for name in archive.namelist() if b"HUSH" in archive.read(name)]
    site, lab = tmp_path / "site", tmp_path / "lab"
    do(tmp_path, f"{sys.executable} -m pip install -q --no-index --no-deps --no-compile --target site {wheel}")
    copy_bytecode(site)

    do(tmp_path, "site/bin/tester new lab", lab=site)
    small, whole = whole_tree(files_in(lab)), files_in(course / "lab")
    # The wheel's marker lacks only the hashes that tell formatting from other changes.
    assert small.pop(MARKER) == replace(read_marker(whole.pop(MARKER)), contents={}).text()
    assert small == whole
    (lab / TESTS).unlink()
    assert TESTS in do(lab, "../site/bin/tester update", lab=site)

    checked = do(lab, "../site/bin/tester check --parts 7A --runs 1 -n 1", lab=site, expected=1)
    assert "is not implemented yet" in checked
    assert "0 of 30 points" in checked
    assert "1 secret test counts too, for 8 more points" in checked


@pytest.mark.weekly
def test_an_earlier_release_is_packed_as_it_is_unless_it_now_has_secrets(course, tmp_path):
    lab = shutil.copytree(course / "lab", tmp_path / "lab")
    (lab / "notes.txt").write_text("not of the release")

    def pack(rules: Path | None) -> None:
        try:
            write_release(
                Console(), out=lab, force=False, git=False, course=load_course(rules), wheel=tmp_path / "dist"
            )
        finally:
            use_course(None)

    pack(None)
    assert files_in(tmp_path / "dist") == files_in(course / "dist")

    shutil.rmtree(tmp_path / "dist")
    for file in ("quorum/__init__.py", TESTS):
        shutil.copyfile(course / file, lab / file)
    with pytest.raises(UsageError, match="give --course"):
        pack(None)
    with (lab / "README.md").open("a") as readme:
        readme.write("".join((ROOT / "raft/log.py").read_text().splitlines(keepends=True)[:20]))
    refused = do(tmp_path, f"tester release lab --course {course}/course.toml --wheel dist", expected=2)
    for complaint in (
        "solution (from raft/log.py",
        "solution (from quorum/__init__.py",
        "the secret test test_patience",
    ):
        assert complaint in refused
    assert not (tmp_path / "dist").exists()


@pytest.mark.slow
def test_a_secret_test_is_graded_and_its_report_has_neither_source_nor_replay(course, tmp_path):
    shutil.copytree(course / "quorum", tmp_path / "in" / "ann" / "quorum")
    options = "--parts 7A --runs 1 -n 1 --hidden-seed 0123456789abcdef --allow-unsandboxed --out grades"
    do(tmp_path, f"tester grade in --course {course}/course.toml {options}")

    files = files_in(tmp_path / "grades" / "submissions" / "ann")
    tests = {test["name"]: test for test in json.loads(files["results.json"])["tests"]}
    secret = tests["7A test_patience"]
    assert (secret["status"], secret["max_score"]) == ("failed", 8)
    assert "it was still in test_patience" in secret["output"]
    assert {os.path.basename(file) for file in files} >= {"report.html", "report.txt", "timeline.html"}
    assert not [file for file, content in files.items() if b"HUSH" in content or b"replay test_patience" in content]
