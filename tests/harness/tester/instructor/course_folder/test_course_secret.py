"""When `tester release` creates the secret, and when a missing secret stays an error."""

from __future__ import annotations

import io
from pathlib import Path

import pytest
from rich.console import Console

from raftlab.labs import MARKER
from tester.course.settings.course_file import load_course
from tester.course.settings.seeds import read_secret
from tester.instructor.course_folder.course_secret import create_secret, keep_private
from tests.harness.own_pytest import run_tester
from tests.harness.students_labs import marker_text
from tests.harness.tester.course.handed_in import make_folder

SECRET = Path("secret")


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def create(rules: str = "", lab: str = "lab") -> str:
    Path("course.toml").write_text(rules)
    printed = io.StringIO()
    keep_private(Console(file=printed), load_course(Path("course.toml")))
    create_secret(Console(file=printed), load_course(Path("course.toml")), Path(lab))
    return printed.getvalue()


@pytest.mark.slow
def test_a_secret_is_created_once_and_only_its_owner_can_read_it():
    assert "a new secret" in create()
    first = read_secret(SECRET).seed("ann", "test", 0)
    assert SECRET.stat().st_mode & 0o777 == 0o600
    assert create() == ""
    assert read_secret(SECRET).seed("ann", "test", 0) == first


def test_a_link_to_a_missing_secret_is_not_followed():
    SECRET.symlink_to("on-a-stick")
    create()
    assert not Path("on-a-stick").exists()


@pytest.mark.parametrize(
    ("rules", "lab"),
    [('instructor.hidden_seed_file = "secret"', "lab"), ('instructor.seeds = "seeds"', "lab"), ("", ".")],
    ids=["a given path", "public seeds", "inside the lab"],
)
def test_no_secret_is_created(rules, lab):
    create(rules, lab)
    assert not SECRET.exists()


@pytest.mark.parametrize(
    ("rules", "used"),
    [("", "grades/grades.sqlite"), ('instructor.results = "out"', "out/grades.sqlite"), ("", "autograder.zip")],
)
def test_a_secret_that_is_lost_after_a_grading_is_not_replaced(rules, used):
    make_folder(Path(), {used: b""})
    assert "already has a secret" in create(rules)
    code, printed = run_tester("grade", "--parts", "2A")
    assert (code, "restore the secret" in printed, SECRET.exists()) == (2, True, False)


@pytest.mark.slow
@pytest.mark.parametrize("command", ["grade", "gradescope", "grade --hidden-seed-file secret"])
def test_a_clone_is_told_to_fetch_the_secret(command):
    create()
    SECRET.unlink()

    assert "already has a secret" in create(lab="elsewhere")
    code, printed = run_tester(*command.split(), "--parts", "2A")

    assert (code, "already has a secret" in printed, SECRET.exists()) == (2, True, False)


@pytest.mark.slow
@pytest.mark.parametrize("lab", ["lab", "elsewhere"])
@pytest.mark.parametrize(("files", "is_created"), [({"course.toml": b""}, False), ({}, True)])
def test_a_lab_that_was_released_for_the_course_shows_that_there_is_a_secret(lab, files, is_created):
    make_folder(Path(), {f"{lab}/{MARKER}": marker_text([], files)})
    create(lab=lab)
    assert SECRET.exists() == is_created


@pytest.mark.slow
def test_a_second_secret_is_noticed():
    create()
    SECRET.write_text("0123456789abcdef")
    assert "differs from the course's original secret" in create()
