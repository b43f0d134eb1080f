"""`tester replay --student` repeats a graded run from the results, in the sandbox."""

from __future__ import annotations

import contextlib
import re
import shutil
from pathlib import Path

import pytest
from typer.testing import CliRunner

from raftlab.handed_in import is_handed_in
from tester.base.course_parts import use_course
from tester.cli import app
from tester.course.grading.grades_database import Store
from tests.harness.own_pytest import run_tester
from tests.harness.report_reading import flattened
from tests.harness.tester.instructor.vote_course import FAULTY_NAME, faulty_work, write_course

pytestmark = pytest.mark.slow

IS_SAME = "exactly the events of the graded run"


@pytest.fixture(scope="module")
def graded(tmp_path_factory):
    """A graded course whose results are not in the default folder. Only the results still have the students' files."""
    folder = tmp_path_factory.mktemp("course")
    with contextlib.chdir(folder):
        write_course(Path(), more="instructor.results = 'results'")
        faulty_work("Ann Ames", "# by Ann")
        shutil.make_archive("download/Ann Ames", "zip", "Ann Ames")
        faulty_work("download/Red", "# by the team")
        Path("download/eve.zip").write_text("no zip")
        Path("teams.csv").write_text("name,email,team\nBo Booth,bo@uni.edu,Red\nCid Cole,cid@uni.edu,Red")
        Path("class.csv").write_text("name\nAnn Ames\nDee Dunn")
        lists = ["--teams", "teams.csv", "--class-list", "class.csv"]
        result = CliRunner().invoke(app, ["grade", "download", "--parts", "7A", "-n", "1", *lists])
        assert result.exit_code == 1, result.output
        assert is_handed_in(Path("download/Red"))
        shutil.rmtree("download")
        shutil.rmtree("Ann Ames")
    use_course(None)
    return folder


@pytest.fixture(autouse=True)
def in_a_copy(graded, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(graded, tmp_path / "course"))


def replay(student, *arguments, test="test_votes"):
    code, printed = run_tester("replay", test, "--student", student, *arguments)
    return code, flattened(printed)


def test_the_graded_run_is_repeated_with_its_code_and_its_page_even_during_a_grading():
    [saved] = Path("results/submissions").glob("Ann*/failures/*")
    seed = saved.name.rpartition("-")[2]

    with Store(Path("results")):
        code, printed = replay("ames, ann")

    assert (code, FAULTY_NAME in printed, IS_SAME in printed) == (1, True, True), printed
    assert re.search(rf"--seed {seed} --solution=results/replayed/Ann", printed)
    assert Path(f".raftlab/failures/{saved.name}/timeline.html").is_file()
    assert run_tester("logs", "test_votes")[0] == 0


@pytest.mark.parametrize("name", ["Red", "Cid Cole", "bo@uni.edu"])
def test_a_team_is_found_by_its_name_and_by_its_members(name):
    code, printed = replay(name, "--until", "0.05")
    assert (code, "server 2: up" in printed) == (0, True), printed
    [raft] = Path("results/replayed").glob("*/raft/raft.py")
    assert raft.read_text(encoding="utf-8").endswith("# by the team")


def test_a_run_that_has_passed_can_be_repeated_too():
    code, printed = replay("Ann Ames", test="test_one_server")
    assert (code, "which passed" in printed, IS_SAME in printed) == (0, True, True), printed


def test_another_seed_is_not_called_the_graded_run():
    code, printed = replay("Ann Ames", "--seed", "1")
    assert (code, "seed 1 was not among them" in printed, "the graded run" in printed) == (1, True, False), printed


def test_a_test_that_has_changed_since_the_grading_is_noticed():
    test = Path("tests/labs/test_7a_votes.py")
    test.write_text(test.read_text().replace("raft_cluster(3)", "raft_cluster(5)"))
    assert "differs from the graded run" in replay("Ann Ames")[1]


@pytest.mark.parametrize(
    ("arguments", "cause"),
    [
        (["Ann Amos"], "did you mean Ann Ames?"),
        (["Dee Dunn"], "no work of Dee Dunn"),
        (["eve"], "was refused"),
        (["Ann Ames", "--results", "nowhere"], "nowhere has no results"),
        (["Ann Ames", "--solution", "."], "leave out --solution"),
        (["Ann Ames", "--break", "server=0,time=0.1"], "--break does not work in the sandbox"),
    ],
)
def test_a_mistake_is_named(arguments, cause):
    code, printed = replay(*arguments)
    assert (code, cause in printed) == (2, True), printed
