"""An unknown mark stops a release, and a mark that the course has registered works in the students' lab."""

from __future__ import annotations

from pathlib import Path

import pytest
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.course_parts import course_files, use_course
from tester.base.material import LABS
from tester.course.settings.course_file import load_course
from tester.instructor.release.own_parts import files_of_own_parts
from tester.instructor.release.pytest_marks import KNOWN, course_marks, name_of
from tester.instructor.release.write_release import write_release
from tests.harness.docs.documents import run

SLOW = "lengthy(seconds): takes 100% of a core"


def make_course(folder: Path, marks: str, files: dict[str, str] | None = None) -> Path:
    test = (
        f'import pytest\nfrom tester.parts import part\n{marks}\n@part("2A", points=1)\ndef test_ours(lab_run): ...\n'
    )
    for name, text in {"course.toml": "", f"{LABS}/test_2a_ours.py": test, **(files or {})}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder / "course.toml"


def marks_of(course: Path) -> list[str]:
    use_course(course)
    return course_marks(files_of_own_parts(), course_files(LABS))


@pytest.mark.parametrize(
    ("marks", "expected"),
    [
        ("@pytest.mark.hidden", "test_ours has the unknown mark hidden; .*pytest.mark.secret"),
        ("@pytest.mark.Secret", r"Secret \(did you mean secret\?\)"),
        ("pytestmark = [pytest.mark.secrets]", r"secrets \(did you mean secret\?\)"),
        ("from pytest import mark as m\n@m.private", "test_ours has the unknown mark private"),
        ("CASE = pytest.param(1, marks=pytest.mark.hidden)", "test_2a_ours.py:3 has the unknown mark hidden"),
    ],
    ids=["another word", "a capital", "the whole file", "under another name", "a parameter"],
)
def test_an_unknown_mark_is_refused(tmp_path, marks, expected):
    with pytest.raises(UsageError, match=expected):
        marks_of(make_course(tmp_path, marks, {"pytest.ini": f"[pytest]\nmarkers = {SLOW}"}))


@pytest.mark.parametrize("marks", ["@pytest.mark.timeout(9)", "@pytest.mark.secret\n@pytest.mark.ours"])
def test_known_marks_and_those_of_secret_tests_need_no_registration(tmp_path, marks):
    assert marks_of(make_course(tmp_path, marks)) == []


def test_pytest_has_each_mark_that_counts_as_known(pytestconfig):
    assert {*map(name_of, pytestconfig.getini("markers"))} >= KNOWN


SETTINGS = {
    "pytest.ini": f"[pytest]\nmarkers =\n    unused: a hint\n    {SLOW}\n",
    "tox.ini": f"[pytest]\nmarkers = {SLOW}\n",
    "setup.cfg": f"[tool:pytest]\nmarkers = {SLOW}\n",
    "pyproject.toml": f'[tool.pytest.ini_options]\nmarkers = ["{SLOW}"]\n',
    "tests/pyproject.toml": f'[tool.pytest]\nmarkers = ["{SLOW}"]\n',
    "pytest.toml": f'[pytest]\nmarkers = ["{SLOW}"]\n',
    "tests/conftest.py": f'def pytest_configure(config):\n    config.addinivalue_line("markers", "{SLOW}")\n',
}


@pytest.mark.parametrize("file", SETTINGS)
def test_a_registered_mark_is_found_wherever_pytest_finds_it(tmp_path, file):
    assert marks_of(make_course(tmp_path, "@pytest.mark.lengthy(3)", {file: SETTINGS[file]})) == [SLOW]


def test_damaged_settings_are_named(tmp_path):
    with pytest.raises(UsageError, match=r"pytest\.ini cannot be read"):
        marks_of(make_course(tmp_path, "@pytest.mark.lengthy", {"pytest.ini": "markers"}))


@pytest.mark.weekly
def test_a_release_stops_until_the_mark_is_registered_and_then_students_can_select_it(tmp_path, capsys):
    course, lab = make_course(tmp_path / "course", "@pytest.mark.lengthy"), tmp_path / "lab"
    with pytest.raises(UsageError, match="unknown mark lengthy"):
        write_release(Console(), out=lab, force=False, git=False, course=load_course(course))
    assert not lab.exists()

    course.with_name("pytest.ini").write_text(SETTINGS["pytest.ini"])
    write_release(Console(), out=lab, force=False, git=False, course=load_course(course))

    assert "(lengthy)" in capsys.readouterr().out
    collected, code = run(lab, "python -m pytest --collect-only -q -m lengthy")
    assert (code, "test_2a_ours.py::test_ours" in collected) == (0, True), collected
