"""A course's test travels with its data, but students never get a file that a secret test may read."""

from __future__ import annotations

import json
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from tester.base.course_parts import use_course
from tester.course.check.edited_files import edited_files
from tester.course.settings.course_file import load_course
from tester.instructor.release.drift import drift
from tester.instructor.release.students_data import students_data
from tests.harness.own_pytest import outside_of_pytest, run_tester
from tests.harness.tester.course.handed_in import make_folder
from tests.harness.tester.instructor.echo_course import echo_course

TESTS = """
from pathlib import Path
import pytest
from tester.parts import part

HERE = Path(__file__).parent
SHARED = HERE / "a.txt"

def load(name):
    return (HERE / "cases" / f"{{name}}.json").read_text()

@part("7A", points=5)
def test_public(lab_run):
    {public}

@pytest.mark.secret
@part("7A", points=5)
def test_hidden(lab_run):
    {secret}
"""
DATA = ("a.txt", "b.txt", "cases/1.json", "cases/2.json", "other/a.txt")
RULES = Path("course.toml")


@pytest.fixture(autouse=True)
def course(tmp_path, monkeypatch):
    monkeypatch.chdir(echo_course(tmp_path))
    make_folder(tmp_path / "tests/labs", dict.fromkeys(DATA, b"1\n"))


def add_tests(public: str, secret: str) -> None:
    text = TESTS
    if "SHARED" not in public + secret:
        text = text.replace('HERE / "a.txt"', "0")
    if "load" not in public + secret:
        text = text.replace('"cases"', "name").replace(".json", "")
    Path("tests/labs/test_7a_data.py").write_text(text.format(public=public, secret=secret))
    use_course(RULES)


@pytest.mark.parametrize(
    ("public", "secret", "given"),
    [
        ('HERE / "a.txt"', 'HERE / "b.txt"', ["a.txt"]),
        ('open("tests/labs/cases/1.json")', 'HERE / "cases" / "2.json"', ["cases/1.json"]),
        ("SHARED", "SHARED", []),
        ("pass", "SHARED", []),
        ('HERE / "a.txt"', 'HERE.glob("*.txt")', []),
        ('HERE / "cases/1.json"', '(HERE / "cases").iterdir()', []),
        ("load(1)", "load(2)", ["cases/1.json"]),
        ('load(name="1")', 'load(name="2")', ["cases/1.json"]),
        ("load(1), load(2)", "load(2)", ["cases/1.json"]),
        ("load(1)", "load(2), load(lab_run.name)", []),
        ("load(1)", "load(2), map(load, [1])", []),
        ("load(1)", "load(*[1])", []),
        ("load(lab_run.name)", "load(2)", []),
        ("load(1)", "pass", ["cases/1.json", "cases/2.json"]),
        ('(HERE / "other").iterdir()', "pass", ["other/a.txt"]),
        ('HERE.glob("*.txt")', "open(lab_run.name)", []),
    ],
)
def test_a_file_is_given_only_if_it_is_certainly_public_and_is_named_otherwise(public, secret, given):
    add_tests(public, secret)
    data = students_data()
    assert [*data.given] == [f"tests/labs/{name}" for name in given]
    assert [name for name in DATA if f"tests/labs/{name}" not in " ".join(data.warnings())] == given


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("def load(name):", "def load(name):\n    name = 3 - name"),
        ("def load(name):", "@(lambda inner: lambda name: inner(3 - name))\ndef load(name):"),
        ("{name}", "{name:.0f}"),
    ],
    ids=["assignment", "decorator", "format"],
)
def test_a_shared_loader_that_may_change_its_argument_releases_nothing(before, after):
    add_tests('load(1), HERE / "cases/1.json"', "load(2)")
    file = Path("tests/labs/test_7a_data.py")
    file.write_text(file.read_text().replace(before, after))
    assert students_data().given == {}


def test_a_string_that_happens_to_name_the_courses_secret_does_not_release_it():
    add_tests('HERE, {"secret": 1}', "pass")
    data = students_data()
    assert (data.given, ["secret"] in data.withheld.values()) == ({}, True)


@pytest.mark.slow
def test_a_lab_gets_its_data_keeps_it_in_an_update_and_is_compared_with_the_course(tmp_path):
    add_tests('HERE / "a.txt"', 'HERE / "b.txt"')
    lab = tmp_path / "lab"
    code, printed = run_tester("release", "lab", "--course", "course.toml")
    assert (code, "b.txt" in printed) == (0, True), printed
    assert run_tester("update", "lab")[0] == 0
    assert [name for name in DATA if (lab / "tests/labs" / name).exists()] == ["a.txt"]
    use_course(RULES)
    assert drift(lab, load_course(RULES), ["7A"]) == []

    for folder in (tmp_path, lab):  # after the second edit, only the lab's record of its files is outdated
        (folder / "tests/labs/a.txt").write_text("2")
        assert ["a.txt" in warning for warning in drift(lab, load_course(RULES), ["7A"])] == [True]
    assert run_tester("update", "lab", "--course", "course.toml")[0] == 0
    assert (drift(lab, load_course(RULES), ["7A"]), edited_files(lab)) == ([], [])


@pytest.mark.slow
def test_the_autograder_has_the_data_of_all_tests_but_no_solution(tmp_path):
    make_folder(tmp_path, {"data/c.txt": b"1"})
    add_tests('load(1), Path("tests/labs/a.txt").stat()', '(HERE.parents[1] / "data/c.txt").stat(), HERE / "echo"')
    code, printed = run_tester("gradescope", "--parts", "7A", "--allow-unsandboxed")
    with zipfile.ZipFile("autograder.zip") as archive:
        archive.extractall("try/source")
    Path("class/ann").rename("try/submission")

    variables = outside_of_pytest() | {"AUTOGRADER_ROOT": "try", "AUTOGRADER_PYTHON": sys.executable}
    subprocess.run(["bash", "try/source/run_autograder"], env=variables, check=True)

    assert json.loads(Path("try/results/results.json").read_bytes())["score"] == 110
    assert (code, "echo/__init__.py" in printed, Path("try/source/echo").exists()) == (0, True, False)
