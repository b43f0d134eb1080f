"""A lab records its course's Python, and the check, the grading and the autograders all follow that version."""

from __future__ import annotations

import csv
import json
import runpy
import shutil
import tomllib
import zipfile
from pathlib import Path

import pytest

from labrpc.analysis.replay.recorded_inbox import this_python
from labrpc.errors import UsageError
from raftlab.labs import MARKER, python_of
from tester.course.settings.course_file import load_course
from tests.harness.own_pytest import run_tester
from tests.harness.skips import NotApplicable
from tests.harness.students_labs import marker_text, plain_release
from tests.harness.tester.instructor.echo_course import RULES, echo_course

pytestmark = pytest.mark.slow

GRADE = "grade", "class", "--parts", "7A", "--submitted", "late.csv", "--allow-unsandboxed"
CHECK = "check", "class/ann", "--course", "course.toml", "--parts", "7A", "-n", "1", "--hand-in", "hand-in.zip"


@pytest.fixture(autouse=True)
def course(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(echo_course(tmp_path))
    Path("late.csv").write_text("name,days_late\n")


@pytest.fixture
def too_new() -> str:
    if this_python() >= "3.15":
        pytest.skip(NotApplicable("no syntax is known that is too new for this Python"))
    return "lazy import math"


def set_key(value: object) -> None:
    Path("course.toml").write_text(f"python = {value!r}\n{RULES}")


def record_in_lab(version: str) -> None:
    Path("lab").mkdir()
    Path("lab", MARKER).write_text(json.dumps(json.loads(marker_text([], {})) | {"python": version}))


def add_line(student: str, line: str) -> None:
    with open(f"class/{student}/echo/__init__.py", "a") as file:
        print(line, file=file)


def totals() -> dict[str, tuple[str, str]]:
    with open("grades/class.csv", encoding="utf-8-sig") as file:
        return {row["student"]: (row["status"], row["total"]) for row in csv.DictReader(file)}


def test_a_courses_lab_records_the_running_python_until_the_key_names_another():
    assert plain_release().python == ""
    assert run_tester("release")[0] == 0
    assert python_of(Path("lab")) == this_python()

    set_key("3.99")
    assert run_tester("update", "lab")[0] == 0
    assert python_of(Path("lab")) == "3.99"

    Path("course.toml").write_text(RULES)
    assert run_tester("update", "lab")[0] == 0
    assert python_of(Path("lab")) == "3.99", "an update on another machine does not change the version"


@pytest.mark.parametrize("value", [3.12, "3.12.1", "3.10", ""])
def test_a_wrong_version_is_refused(value):
    set_key(value)
    with pytest.raises(UsageError, match="python is"):
        load_course(Path("course.toml"))


@pytest.mark.parametrize("marker", ["", "[]", "{}", '{"python": "new"}'])
def test_an_old_or_damaged_marker_records_no_version(marker):
    Path(MARKER).write_text(marker)
    assert python_of(Path()) == ""


def test_the_check_packs_no_code_that_is_too_new(too_new):
    set_key(this_python())
    add_line("ann", too_new)

    code, printed = run_tester(*CHECK)

    assert code == 2
    assert "echo/__init__.py:18" in printed
    assert not Path("hand-in.zip").exists()


@pytest.mark.parametrize("version", [this_python(), "3.99"], ids=["the same", "another"])
def test_the_check_says_if_it_has_run_on_another_python(version):
    set_key(version)

    code, printed = run_tester(*CHECK)

    assert code == 0
    assert (f"uv python install {version}" in " ".join(printed.split())) == (version != this_python())


def test_work_that_is_too_new_is_refused_until_it_is_repaired_and_broken_work_gets_0(too_new):
    record_in_lab(this_python())
    shutil.copytree("class/ann", "repaired/ann")
    add_line("ann", too_new)
    add_line("bo", "def broken(:")

    code, printed = run_tester(*GRADE)

    assert code == 1
    assert "echo/__init__.py:18" in printed
    assert totals()["ann"][0] == "refused"
    assert totals()["bo"] == ("final", "0")

    run_tester("grade", "repaired/ann", *GRADE[2:])
    run_tester(*GRADE)
    assert totals()["ann"] == ("final", "100")


def test_a_grader_with_another_python_stops_unless_the_key_names_that_version():
    record_in_lab("3.99")
    assert run_tester(*GRADE)[0] == 2
    assert not Path("grades").exists()

    set_key(this_python())
    assert run_tester(*GRADE)[0] == 0


def test_the_autograders_get_the_labs_version():
    record_in_lab("3.99")

    assert run_tester("gradescope", "--parts", "7A", "--out", "autograder.zip")[0] == 0
    assert run_tester("github", "lab")[0] == 0
    assert run_tester("classroom50", "lab", "--out", "classroom")[0] == 0

    with zipfile.ZipFile("autograder.zip") as archive:
        assert tomllib.loads(archive.read("course.toml").decode())["python"] == "3.99"
    assert 'python-version: "3.99"' in next(Path("lab/.github/workflows").iterdir()).read_text()
    assert runpy.run_path("classroom/autograder.py")["VERSION"] == "3.99"
