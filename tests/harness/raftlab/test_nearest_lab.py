"""The commands of an environment in another tree than the one that is installed there: which lab, and which code?"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import raftlab
from tester.course.update.apply import write_lab
from tests.harness.conftest import ROOT
from tests.harness.students_labs import copy_bytecode, unpacked

ELECTION = ("-m", "2A", "-k", "test_initial_election", "-p", "no:cacheprovider", "--keep-no-failures", "--seed", "1")

WHAT_IS_REWRITTEN = """
import sys

def test_it(lab_run):
    assert "@pytest_ar" in globals()
    # pytest takes this module for a test because of its name, so it would rewrite it however the lab is installed.
    assert "@pytest_ar" not in vars(sys.modules["tester.plugin.collected_test"])
"""


def tree_with_harness(folder: Path) -> Path:
    """Writes starter code beside the source of the harness, as in a clone whose solution has been removed."""
    write_lab(folder, unpacked())
    copy_bytecode(folder)
    return folder


@pytest.fixture(scope="module")
def skeleton(tmp_path_factory) -> Path:
    """A student's tree, in which nothing is written yet."""
    return tree_with_harness(tmp_path_factory.mktemp("student") / "tree")


def run(command: str, *arguments: str, cwd: Path, installed: Path = ROOT) -> str:
    """What a command of the environment prints in the folder `cwd`, if the lab in `installed` is installed there."""
    environment = {**os.environ, "PYTHONPATH": str(installed)}
    program = Path(sys.executable).with_name(command)
    done = subprocess.run(
        [program, *arguments], cwd=cwd, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    )
    return done.stdout


@pytest.mark.slow
def test_a_skeleton_gets_no_points_though_the_reference_is_installed(skeleton):
    told = run("pytest", *ELECTION, "-v", cwd=skeleton)
    assert "0 of 10 points in 1 test" in told
    assert f"code under test: {skeleton}; judged by raftlab in {skeleton}" in told


@pytest.mark.slow
def test_finished_work_gets_its_points_though_a_skeleton_is_installed(skeleton):
    told = run("pytest", *ELECTION, "-v", cwd=ROOT, installed=skeleton)
    assert "10 of 10 points in 1 test" in told
    assert f"code under test: {ROOT}; judged by raftlab in {ROOT}" in told


@pytest.mark.slow
def test_workers_and_folders_below_test_the_same_tree(skeleton):
    tests = str(skeleton / "tests" / "labs")
    assert "0 of 10 points in 1 test" in run("pytest", tests, *ELECTION, "-n", "1", cwd=skeleton / "raft")


@pytest.mark.slow
def test_elsewhere_the_tests_that_are_named_belong_to_their_tree(skeleton, tmp_path):
    told = run("pytest", str(skeleton / "tests" / "labs"), *ELECTION, cwd=tmp_path)
    assert "0 of 10 points in 1 test" in told
    assert f"code under test: {skeleton}; judged by raftlab in {skeleton}" in told


@pytest.mark.slow
def test_from_the_folder_above_a_lab_its_tests_are_its_own(skeleton):
    told = run("pytest", *ELECTION, cwd=skeleton.parent)
    assert "0 of 10 points in 1 test" in told
    assert f"code under test: {skeleton}; judged by raftlab in {skeleton}" in told


@pytest.mark.slow
def test_where_there_is_none_a_student_is_sent_to_the_installed_one(skeleton, tmp_path):
    told = run("pytest", "-m", "2A", cwd=tmp_path, installed=skeleton)
    assert f"there is no lab in {tmp_path}; run pytest in yours: {skeleton}" in told


@pytest.mark.slow
def test_code_without_a_lab_is_judged_by_the_installed_one(skeleton, tmp_path):
    shutil.copytree(skeleton / "raft", tmp_path / "raft")
    (tmp_path / "test_mine.py").write_text("def test_leads(raft_cluster):\n    raft_cluster(servers=3).one_leader()\n")
    told = run("pytest", "-p", "no:cacheprovider", "--keep-no-failures", "-v", cwd=tmp_path)
    assert f"code under test: {tmp_path}; judged by raftlab in {ROOT}" in told
    assert "is not implemented yet" in told


@pytest.mark.slow
def test_where_two_trees_could_be_meant_it_asks_which(skeleton):
    tests = str(skeleton / "tests" / "labs")
    told = run("pytest", tests, *ELECTION, cwd=ROOT)
    assert f"there is code to test in {ROOT} and in {skeleton}: name one with --solution={ROOT} or" in told
    assert "10 of 10 points in 1 test" in run("pytest", tests, *ELECTION, f"--solution={ROOT}", cwd=ROOT)


@pytest.mark.slow
@pytest.mark.parametrize("place", ["in a lab", "elsewhere"])
def test_pytest_rewrites_the_assertions_of_tests_and_not_those_of_the_lab(skeleton, tmp_path, place):
    (tmp_path / "test_mine.py").write_text(WHAT_IS_REWRITTEN)
    cwd = skeleton if place == "in a lab" else tmp_path
    assert "1 passed" in run("pytest", str(tmp_path / "test_mine.py"), "-p", "no:cacheprovider", cwd=cwd)


@pytest.mark.slow
def test_own_runs_are_looked_into_with_the_lab_of_the_tree_and_nobody_is_graded_with_it(tmp_path):
    tree = tree_with_harness(tmp_path / "tree")
    (tree / "tester" / "cli.py").write_text("def main():\n    print('the lab of the tree')\n")
    assert run("tester", "failures", cwd=tree) == "the lab of the tree\n"
    assert "Usage: tester grade" in run("tester", "grade", "--help", cwd=tree)


@pytest.mark.parametrize(
    ("command", "is_told"), [("release", True), ("grade", True), ("gradescope", True), ("update", False)]
)
def test_a_command_that_ignores_the_clone_one_stands_in_says_so(tmp_path, monkeypatch, capsys, command, is_told):
    for file in ("tester/cli.py", "tester/instructor/cli.py", "labrpc/__init__.py"):
        (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / file).touch()
    monkeypatch.setattr("tester.cli.main", lambda: None)
    monkeypatch.setattr(sys, "argv", ["tester", command])
    told = {}
    for folder in (tmp_path / "labrpc", ROOT, tmp_path.parent):
        monkeypatch.chdir(folder)
        raftlab.main()
        told[folder] = capsys.readouterr().err

    in_the_clone = told.pop(tmp_path / "labrpc")
    assert all(part in in_the_clone for part in (str(ROOT), str(tmp_path), f"python -m tester {command}")) is is_told
    assert set(told.values()) == {""}


SCRATCH_COMMANDS = {
    "pytest": ("pytest", *ELECTION, "-n", "0", "--servers", "processes"),
    "workers": ("pytest", *ELECTION, "-n", "1"),
    "check": ("tester", "check", "--parts", "2A", "--runs", "1", "--workers", "1"),
    "replay": ("tester", "replay", "test_initial_election", "--seed", "1"),
}


@pytest.mark.slow
@pytest.mark.parametrize(("command", "lab"), [*((name, "other") for name in SCRATCH_COMMANDS), ("check", "installed")])
def test_a_file_with_the_name_of_a_standard_module_is_named_once_and_never_run(tmp_path, command, lab):
    tree, words = tree_with_harness(tmp_path / "tree"), SCRATCH_COMMANDS[command]
    (tree / "queue").mkdir()
    for name in ("random.py", "queue/__init__.py", "notes.py"):
        (tree / name).write_text("raise SystemExit('a scratch file ran')")
    told = run(*words, cwd=tree, installed=tree if lab == "installed" else ROOT)
    assert "is not implemented yet" in told
    assert [told.count(f"{tree / name} has") for name in ("random.py", "queue", "notes.py")] == [1, 1, 0]
