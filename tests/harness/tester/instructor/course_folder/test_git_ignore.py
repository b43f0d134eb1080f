"""Private files stay out of git, and a user's .gitignore never changes in silence."""

from __future__ import annotations

import io
import subprocess
from pathlib import Path

import pytest
from rich.console import Console

from tester.instructor.course_folder.git_ignore import ignore_file

GITIGNORE = Path(".gitignore")


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    git("init", "-q")


def git(*arguments: str) -> list[str]:
    return subprocess.check_output(["git", *arguments], text=True).splitlines()


def ignore(name: str = "secret") -> str:
    Path(name).touch()
    printed = io.StringIO()
    ignore_file(Console(file=printed), Path(name), None)
    return printed.getvalue()


@pytest.mark.parametrize("name", ["secret", "#a [1].zip"])
@pytest.mark.parametrize("before", [b"", b"*.pyc", b"\xef\xbb\xbf*.pyc\r\n", b"# secret\n"])
def test_a_line_is_added_once_and_announced(name, before):
    GITIGNORE.write_bytes(before)

    assert ".gitignore" in ignore(name)
    assert ignore(name) == ""

    assert GITIGNORE.read_bytes().startswith(before)
    assert git("ls-files", "--others", "--exclude-standard") == [".gitignore"]


@pytest.mark.parametrize("before", ["sec*\n", "!/secret\n"])
def test_the_users_own_rule_is_left_alone(before):
    GITIGNORE.write_text(before)
    assert (ignore(), GITIGNORE.read_text()) == ("", before)


def test_a_gitignore_that_git_cannot_read_is_left_alone():
    GITIGNORE.write_text("*.pyc\n", "utf-16")
    assert "take care not to commit secret" in ignore()
    assert GITIGNORE.read_text("utf-16") == "*.pyc\n"


def test_a_file_that_git_has_already_taken_is_named():
    ignore()
    git("add", "--force", "secret")
    assert "git rm -r --cached secret" in ignore()
