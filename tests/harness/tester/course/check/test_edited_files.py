"""`tester check` names the released files that a student has changed, and its advice restores them."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from raftlab.labs import MARKER
from tester.course.check.edited_files import edited_files, edits_warning
from tests.harness.own_pytest import outside_of_pytest, run_tester
from tests.harness.students_labs import marker_text, students_lab

TEST, RULES = "tests/labs/test_2a_election.py", Path("course.toml")
GRADED = (
    TEST,
    "tests/labs/test_2a_ours.py",
    "tests/labs/cases.txt",
    "tests/conftest.py",
    "course.toml",
)
OTHERS = ("tests/labs/test_2b_log.py", "raft/raft.py", "README.md")


@pytest.fixture
def lab(tmp_path, monkeypatch) -> Path:
    """A release in the current folder, whose files have one line each."""
    monkeypatch.chdir(tmp_path)
    files = dict.fromkeys((*GRADED, *OTHERS), b"released = 1\n")
    for name, content in {**files, MARKER: marker_text(["raft"], files)}.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(content)
    return tmp_path


@pytest.mark.parametrize("name", [*GRADED, *OTHERS, "tests/labs/test_2a_mine.py"])
def test_an_edit_is_named_if_it_can_change_the_points(lab, name):
    Path(name).write_text("edited = 1\n")
    assert [*edited_files(lab, ["2A"], RULES)] == ([name] if name in GRADED else [])


def test_a_deleted_test_is_named(lab):
    Path(TEST).unlink()
    assert [*edited_files(lab, ["2A"], RULES)] == [TEST]


def test_line_ends_and_unused_rules_do_not_count(lab):
    Path(TEST).write_bytes(b"released = 1\r\n")
    RULES.write_text("runs = 1")
    assert edited_files(lab, ["2A"], Path("other.toml")) == []


def test_formatting_and_a_moved_deadline_do_not_count(lab):
    for name in (TEST, "tests/conftest.py"):
        Path(name).write_text("released = (  # once\n    1\n)")
    RULES.write_text("released=1\n[part.2A]\ndue = 2030-10-01T23:59:00")
    assert edited_files(lab) == []


def follow_the_advice(lab: Path) -> tuple[int, str]:
    [advice] = edits_warning(lab, edited_files(lab))
    return run_tester(*advice.rpartition("tester ")[2].split())


def test_a_lab_without_a_history_is_restored_from_a_fresh_copy(lab, monkeypatch, tmp_path_factory):
    fresh = shutil.copytree(lab, tmp_path_factory.mktemp("fresh") / "lab")
    Path(TEST).write_text("edited = 1")
    assert (follow_the_advice(lab)[0], edited_files(lab)) == (2, [TEST])
    monkeypatch.chdir(fresh)
    assert (follow_the_advice(lab)[0], edited_files(lab)) == (0, [])


@pytest.mark.smoke("tester restore")
@pytest.mark.parametrize("here", [".", "raft"])
def test_one_command_undoes_all_edits_and_keeps_them_aside(lab, monkeypatch, here):
    commit = "git add . && git -c user.name=ann -c user.email=ann@localhost commit -qm work"
    edit = f"echo edited | tee raft/raft.py {' '.join(GRADED)}"
    subprocess.run(f"git init -q && {commit} && {edit} && {commit}", shell=True, check=True)
    RULES.unlink()
    monkeypatch.chdir(here)
    assert (follow_the_advice(lab)[0], edited_files(lab)) == (0, [])
    assert (lab / "raft/raft.py").read_text() == (lab / "kept-edits/restored" / TEST).read_text() == "edited\n"


@pytest.mark.weekly
def test_the_advice_for_a_new_lab_restores_its_test(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert run_tester("new", "lab")[0] == 0
    Path("lab", TEST).unlink()
    assert (follow_the_advice(tmp_path / "lab")[0], edited_files(tmp_path / "lab")) == (0, [])


@pytest.mark.slow
@pytest.mark.parametrize(("code", "exit_code"), [("pass", 0), ("(", 2)], ids=["passes", "is broken"])
def test_a_check_of_edited_tests_names_them_and_does_not_advise_to_hand_in(tmp_path, code, exit_code):
    tree = students_lab(tmp_path / "tree")
    (tree / TEST).write_text(f'from tester.parts import part\n@part("2A", points=60)\ndef test_it(lab_run): {code}')
    command = [sys.executable, "-m", "tester", "check", "--parts", "2A", "--runs", "1", "--hand-in", "hand-in.zip"]
    done = subprocess.run(command, cwd=tree, env=outside_of_pytest(), capture_output=True, text=True, check=False)
    assert (done.returncode, f"{TEST} differs" in done.stderr) == (exit_code, True), done.stderr
    assert (TEST in done.stdout, "graded; submit it" in done.stdout) == (exit_code == 0, False)
