"""`tester check` names the released files that a student has changed, and its advice restores them."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tester.course.check.edited_files import edited_files
from tester.course.update.marker import MARKER, marker_of
from tests.harness.own_pytest import outside_of_pytest, run_tester
from tests.harness.tester.instructor.release.a_tree import students_tree

TEST, RULES = "tests/labs/test_2a_election.py", Path("course.toml")
GRADED = (TEST, "tests/labs/test_2a_ours.py", "tester/run.py", "labrpc/__init__.py", "course.toml")
OTHERS = ("tests/labs/test_2b_log.py", "raft/raft.py", "README.md")


@pytest.fixture
def lab(tmp_path, monkeypatch) -> Path:
    """A release in the current folder, whose files have one line each."""
    monkeypatch.chdir(tmp_path)
    files = dict.fromkeys((*GRADED, *OTHERS), b"released = 1\n")
    for name, content in {**files, MARKER: marker_of(["raft"], files).text()}.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(content)
    return tmp_path


@pytest.mark.parametrize("name", [*GRADED, *OTHERS, "tests/labs/test_2a_mine.py"])
def test_an_edit_is_named_if_it_can_change_the_points(lab, name):
    Path(name).write_text("edited = 1\n")
    assert [*edited_files(lab, ["2A"], RULES)] == [name] * (name in GRADED)


def test_a_deleted_test_is_named(lab):
    Path(TEST).unlink()
    assert [*edited_files(lab, ["2A"], RULES)] == [TEST]


def test_line_ends_and_unused_rules_do_not_count(lab):
    Path(TEST).write_bytes(b"released = 1\r\n")
    RULES.write_text("runs = 1")
    assert edited_files(lab, ["2A"], Path("other.toml")) == {}


@pytest.mark.parametrize("here", [".", "raft"])
def test_the_advice_undoes_an_edit_that_was_committed(lab, monkeypatch, here):
    commit = "git add . && git -c user.name=ann -c user.email=ann@localhost commit -qm work"
    subprocess.run(f"git init -q && {commit} && echo >> {TEST} && {commit}", shell=True, check=True)
    monkeypatch.chdir(here)
    [advice] = edited_files(lab, ["2A"], None).values()
    subprocess.run(advice.partition("run: ")[2], shell=True, check=True)
    assert edited_files(lab, ["2A"], None) == {}


@pytest.mark.exhaustive
def test_the_advice_for_a_small_lab_restores_its_test(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert run_tester("new", "lab")[0] == 0
    Path("lab", TEST).unlink()
    [advice] = edited_files(tmp_path / "lab", ["2A"], None).values()
    assert run_tester(*advice.partition("run: tester ")[2].split())[0] == 0
    assert edited_files(tmp_path / "lab", ["2A"], None) == {}


@pytest.mark.slow
@pytest.mark.exhaustive(but=["passes"])
@pytest.mark.parametrize(("code", "exit_code"), [("pass", 0), ("(", 2)], ids=["passes", "is broken"])
def test_a_check_of_edited_tests_names_them_and_does_not_advise_to_hand_in(tmp_path, code, exit_code):
    tree = students_tree(tmp_path / "tree")
    (tree / TEST).write_text(f'from tester.parts import part\n@part("2A", points=60)\ndef test_it(lab_run): {code}')
    command = [sys.executable, "-m", "tester", "check", "--parts", "2A", "--runs", "1", "--hand-in", "hand-in.zip"]
    variables = outside_of_pytest() | {"PYTHONPATH": os.fspath(tree)}
    done = subprocess.run(command, cwd=tree, env=variables, capture_output=True, text=True, check=False)
    assert (done.returncode, f"{TEST} differs" in done.stderr) == (exit_code, True), done.stderr
    assert (TEST in done.stdout, "hand it in" in done.stdout) == (exit_code == 0, False)
