"""Students get neither the solution nor a secret test: not in their lab, its wheel, or the report of a grading."""

from __future__ import annotations

import json
import os
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.base.course_parts import use_course
from tester.instructor.release.harness_wheel import with_wheel
from tester.instructor.release.secret_tests import without_secret_tests
from tests.harness.conftest import ROOT
from tests.harness.docs.documents import run
from tests.harness.students_labs import files_in, install_harness, unpacked
from tests.harness.tester.base.test_course_parts import course as own_course  # noqa: F401

TESTS = "tests/labs/test_7a_register.py"

SECRET = """

import pytest

HUSH = 10_000


@pytest.mark.secret
@part("7A", points=5)
def test_patience(solution_cluster):
    cluster = solution_cluster("quorum:Replica", 3)
    cluster.sleep(HUSH)  # the verdict on a run that is too long quotes this line
"""


def released(folder: Path, source: str) -> str:
    file = folder / "test_2a_more.py"
    file.write_text(source)
    return without_secret_tests(file).decode()


# ------------------------------------------------------------------ one file of tests

MIXED = '''\
"""More tests."""
import pytest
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
    assert text.splitlines()[21:26] == MIXED.splitlines()[21:26]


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


@pytest.mark.slow
def test_only_a_corrected_harness_gives_a_wheel_of_another_version():
    def wheel_with(changed: dict[str, bytes]) -> dict[str, bytes]:
        files = with_wheel(replace(unpacked(), files={**unpacked().files, **changed})).files
        return {path: content for path, content in files.items() if path.endswith(".whl")}

    assert wheel_with({"README.md": b"corrected"}) == wheel_with({})
    assert wheel_with({"labrpc/errors.py": b"corrected"}).keys() != wheel_with({}).keys()


# ------------------------------------------------------------------ a course, from the release to the grades


def do(folder: Path, command: str, *, lab: Path = ROOT, expected: int = 0) -> str:
    printed, code = run(lab, command, folder=folder)
    assert code == expected, printed
    return printed


@pytest.fixture(scope="module")
def course(tmp_path_factory) -> Path:
    """The worked example with a secret test that its rules name, released into lab/."""
    folder: Path = shutil.copytree(ROOT / "docs/examples/own_part", tmp_path_factory.mktemp("secret") / "course")
    with (folder / TESTS).open("a") as file:
        file.write(SECRET)
    with (folder / "course.toml").open("a") as file:
        file.write('\n[test.test_patience]\npoints = 8\npolicy = "fraction"\n')
        file.write('[instructor]\nexpected_failures = ["test_patience"]\n')
    assert "not released: test_patience" in do(folder, "tester release lab --course course.toml")
    return folder


@pytest.mark.weekly
def test_a_student_is_told_of_secret_tests(course, tmp_path):
    lab = shutil.copytree(course / "lab", tmp_path / "lab")
    site = install_harness(lab, tmp_path / "site")
    assert not [name for name in files_in(site) if "instructor/" in name or "mutants/" in name]
    assert not [name for name, content in (files_in(site) | files_in(lab)).items() if b"HUSH" in content]

    checked = do(lab, "tester check --parts 7A --runs 1 -n 1", lab=site, expected=1)
    assert "is not implemented yet" in checked
    assert "0 of 30 points" in checked
    assert "1 secret test counts too, for 8 more points" in checked


@pytest.mark.slow
def test_a_secret_test_is_graded_and_its_report_has_neither_source_nor_replay(course, tmp_path):
    shutil.copytree(course / "quorum", tmp_path / "in" / "ann" / "quorum")
    (tmp_path / "secret").write_text("0123456789abcdef")
    options = "--parts 7A --runs 1 -n 1 --hidden-seed-file secret --allow-unsandboxed --out grades"
    do(tmp_path, f"tester grade in --course {course}/course.toml {options}")

    files = files_in(tmp_path / "grades" / "submissions" / "ann")
    files["results.json"] = (tmp_path / "grades/results-json/ann.json").read_bytes()
    tests = {test["name"]: test for test in json.loads(files["results.json"])["tests"]}
    secret = tests["7A test_patience"]
    assert (secret["status"], secret["max_score"]) == ("failed", 8)
    assert "it was still in test_patience" in secret["output"]
    assert {os.path.basename(file) for file in files} >= {"report.html", "report.txt", "timeline.html"}
    assert not [file for file, content in files.items() if b"HUSH" in content or b"replay test_patience" in content]
