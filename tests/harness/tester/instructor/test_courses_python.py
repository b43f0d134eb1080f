"""A lab records its course's Python, and the check, the grading and the autograders all follow that version."""

from __future__ import annotations

import json
import runpy
import tomllib
import zipfile
from pathlib import Path

import pytest

from labrpc.analysis.replay.recorded_inbox import this_python
from labrpc.errors import UsageError
from raftlab.labs import MARKER, python_of
from tester.course.settings.course_file import load_course
from tests.harness.own_pytest import run_tester
from tests.harness.students_labs import marker_text, plain_release
from tests.harness.tester.instructor.echo_course import RULES, echo_course

pytestmark = pytest.mark.slow

GRADE = "grade", "class", "--parts", "7A", "--submitted", "late.csv", "--allow-unsandboxed"
CHECK = "check", "class/ann", "--course", "course.toml", "--parts", "7A", "-n", "1", "--hand-in", "hand-in.zip"


@pytest.fixture(autouse=True)
def course(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(echo_course(tmp_path))
    Path("late.csv").write_text("name,days_late\n")


def set_key(value: object) -> None:
    Path("course.toml").write_text(f"python = {value!r}\n{RULES}")


def record_in_lab(version: str) -> None:
    Path("lab").mkdir()
    Path("lab", MARKER).write_text(json.dumps(json.loads(marker_text([], {})) | {"python": version}))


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


@pytest.mark.parametrize("value", [3.15, "3.15.1", ""])
def test_a_wrong_version_is_refused(value):
    set_key(value)
    with pytest.raises(UsageError, match="python is"):
        load_course(Path("course.toml"))


@pytest.mark.parametrize("command", [GRADE, CHECK, ["release"], ["gradescope", "--parts", "7A"]], ids=lambda it: it[0])
def test_a_version_that_is_too_old_is_refused_before_anything_is_written(command):
    set_key("3.14")
    before = set(Path().iterdir())

    code, printed = run_tester(*command)

    assert code == 2
    assert "too old" in " ".join(printed.split())
    assert set(Path().iterdir()) == before


@pytest.mark.parametrize("marker", ["", "[]", "{}", '{"python": "new"}', '{"python": "3.14"}'])
def test_an_old_or_damaged_marker_records_no_version(marker):
    Path(MARKER).write_text(marker)
    assert python_of(Path()) == ""


@pytest.mark.parametrize("version", [this_python(), "3.99"], ids=["the same", "another"])
def test_the_check_says_if_it_has_run_on_another_python(version):
    set_key(version)

    code, printed = run_tester(*CHECK)

    assert code == 0
    assert (f"uv python install {version}" in " ".join(printed.split())) == (version != this_python())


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
