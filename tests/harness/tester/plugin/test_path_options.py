"""The lab's options that take a path work after a blank and after =, relative, absolute, from ~, and with blanks."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.harness.conftest import ROOT
from tests.harness.solutions import plant_mutant

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def home(tmp_path_factory) -> Path:
    """A home folder with a solution, which has settings for a pytest of its own."""
    home = tmp_path_factory.mktemp("home")
    plant_mutant("double-vote", home / "my raft")
    (home / "my raft" / "pyproject.toml").write_text('[tool.pytest.ini_options]\naddopts = ["--not-ours"]\n')
    return home


def run(home: Path, *command: str) -> subprocess.CompletedProcess[str]:
    """`python -m command` in the project's folder."""
    environment = {**os.environ, "HOME": str(home), "COLUMNS": "200"}
    for name in ("PYTEST_XDIST_WORKER", "PYTEST_ADDOPTS", "PYTEST_CURRENT_TEST"):
        environment.pop(name, None)
    return subprocess.run([sys.executable, "-m", *command], cwd=ROOT, env=environment, capture_output=True, text=True)


@pytest.mark.parametrize(
    "written",
    [
        ["--solution", "{home}/my raft"],
        ["--solution={home}/my raft"],
        ["--solution", "{relative}/my raft"],
        ["--solution=~/my raft"],
    ],
    ids=["blank", "joined", "relative", "home"],
)
def test_every_way_to_write_a_path_tests_that_solution(home, written):
    places = {"home": home, "relative": os.path.relpath(home, ROOT)}
    arguments = [each.format(**places) for each in written]
    done = run(home, "pytest", "-m", "2A", "--collect-only", "-v", "-p", "no:cacheprovider", *arguments)
    assert done.returncode == 0, done.stderr
    assert f"rootdir: {ROOT}\n" in done.stdout
    assert "my raft; judged by raftlab in" in done.stdout
    assert "test_many_elections" in done.stdout


def test_journals_are_written_into_a_folder_after_a_blank(home, tmp_path):
    folder = tmp_path / "my journals"
    folder.mkdir()
    done = run(home, "pytest", "-k", "initial_election", "--seed=1", "-p", "no:cacheprovider", "--journal", str(folder))
    assert done.returncode == 0, done.stderr
    assert [path.name for path in folder.iterdir()] == ["test_initial_election-seed-1-cluster-0.journal"]


def test_the_solution_is_not_taken_for_the_lab(home, tmp_path):
    """A submission may hold a whole tree, with a lab that passes everything."""
    tree = tmp_path / "tree"
    shutil.copytree(home / "my raft", tree)
    for package in ("tester", "labrpc"):
        (tree / package).mkdir()
        (tree / package / "__init__.py").write_text("")
    (tree / "tester" / "cli.py").write_text("")
    command = ["pytest", f"{ROOT}/tests/labs/test_2a_election.py", "--collect-only", "-p", "no:cacheprovider"]
    done = subprocess.run(
        [sys.executable, "-m", *command, "--solution", str(tree)], cwd=tmp_path, capture_output=True, text=True
    )
    assert f"judged by raftlab in {ROOT}" in done.stdout


def test_commands_of_tester_know_the_home_folder_too(home):
    done = run(home, "tester", "timeline", "--root=~/nowhere")
    assert f"no failing run is saved in {home}/nowhere" in done.stderr


def test_a_program_that_calls_pytest_is_told_to_join_them(home):
    call = f"import pytest; pytest.main(['-m', '2A', '--collect-only', '--solution', {str(home / 'my raft')!r}])"
    done = subprocess.run([sys.executable, "-c", call], cwd=ROOT, capture_output=True, text=True)
    assert f"write --solution={home}/my raft" in done.stderr
