"""Which commit of a repository counts when the repository, the deadline or the command changes after a grading."""

from __future__ import annotations

import csv
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.harness.own_pytest import run_tester
from tests.harness.tester.course.a_class import GIT
from tests.harness.tester.course.handed_in import make_folder
from tests.harness.tester.instructor.echo_course import SOLUTION, echo_course

pytestmark = pytest.mark.slow

ANN = Path("7A/submissions/ann")
RIGHT, WRONG = 1, 2
"""The answers that earn 100 and 60 points."""


def work_with(answer: int) -> dict[str, bytes]:
    return {"echo/__init__.py": SOLUTION.format(answer=answer).encode()}


def git(folder: Path, *arguments: str, day: int = 1) -> None:
    environment = {**GIT, "GIT_COMMITTER_DATE": f"2030-10-{day:02}T12:00:00Z"}
    subprocess.run(["git", *arguments], cwd=folder, env=environment, check=True, capture_output=True)


def commit(folder: Path, answer: int, day: int) -> None:
    make_folder(folder, work_with(answer))
    for arguments in (["init"], ["add", "-A"], ["commit", "-m", "x"]):
        git(folder, *arguments, day=day)


def grade(*arguments: str) -> None:
    code, printed = run_tester("grade", *arguments, "--parts", "7A", "--allow-unsandboxed")
    assert code in (0, 1), printed


def uploaded() -> dict[str, str]:
    run_tester("gradebook", "--parts", "7A", "--missing-as-zero")
    with open("7A/upload.csv", encoding="utf-8-sig") as file:
        return {row["name"]: row["7A"] for row in csv.DictReader(file)}


@pytest.fixture(autouse=True)
def anns_two_commits(tmp_path, monkeypatch):
    """Ann's first commit is punctual and wrong, and her second is right and a day late."""
    monkeypatch.chdir(echo_course(tmp_path))
    commit(ANN, WRONG, day=1)
    git(ANN, "tag", "first")
    commit(ANN, RIGHT, day=2)
    Path("7A/gradebook.csv").write_text("name,7A\nann,\nbo,\n")


def test_an_extension_and_a_later_clone_withhold_grades_until_they_are_graded():
    grade("--at-deadline")
    Path("exceptions.csv").write_text("name,part,extension\nann,7A,1")
    commit(Path("7A/submissions/bo"), RIGHT, day=1)
    assert uploaded() == {"ann": "", "bo": ""}

    grade("--at-deadline")

    assert uploaded() == {"ann": "100", "bo": "100"}


def test_a_repair_outlasts_another_grading_at_the_deadline():
    grade("--at-deadline")
    make_folder(Path("repaired/ann"), work_with(RIGHT))
    grade("repaired/ann", "--at-deadline")

    grade("--at-deadline")

    assert uploaded()["ann"] == "100"


def test_a_tag_counts_although_a_later_commit_was_graded():
    grade("--late-by-commit")
    assert uploaded()["ann"] == "90"

    grade("7A/submissions@first", "--late-by-commit")

    assert uploaded()["ann"] == "60"


def test_a_branch_that_was_reset_is_in_doubt_until_it_is_graded_on_its_own():
    grade("--late-by-commit")
    git(ANN, "reset", "--hard", "first")
    shutil.copytree(ANN, "7A/submissions/bo")
    grade("--late-by-commit")
    assert uploaded() == {"ann": "", "bo": "60"}

    grade(str(ANN), "--late-by-commit")

    assert uploaded()["ann"] == "60"


@pytest.mark.parametrize(("remedy", "points"), [("a repair", "100"), ("new work", "70")])
def test_a_commit_in_a_copy_is_in_doubt_until_it_is_a_repair_or_new_work(remedy, points):
    git(ANN, "reset", "--hard", "first")
    grade("--late-by-commit")
    copy = Path(shutil.copytree(ANN, "repaired/ann"))
    commit(copy, RIGHT, day=4)
    grade(str(copy), "--late-by-commit")
    assert uploaded()["ann"] == ""

    if remedy == "a repair":
        shutil.rmtree(copy / ".git")
        grade(str(copy), "--late-by-commit")
    else:
        shutil.copytree(copy, ANN, dirs_exist_ok=True)
        grade("--late-by-commit")

    assert uploaded()["ann"] == points


def test_a_list_that_omits_a_late_commit_does_not_make_it_punctual():
    grade("--late-by-commit")
    Path("7A/late.csv").write_text("name,days_late\n")
    grade("--submitted", "7A/late.csv")
    assert uploaded()["ann"] == ""

    Path("7A/late.csv").write_text("name,days_late\nann,0\n")

    assert uploaded()["ann"] == "100"


@pytest.mark.parametrize(("remedy", "points"), [("grade it again", "100"), ("an exception", "0")])
def test_mailed_work_that_only_has_discarded_never_becomes_0(remedy, points):
    commit(Path("mail/bo"), RIGHT, day=1)
    grade("mail/bo", "--late-by-commit")
    grade("--late-by-commit", "--only")
    assert uploaded() == {"ann": "90", "bo": ""}

    if remedy == "grade it again":
        grade("mail/bo", "--late-by-commit")
    else:
        Path("exceptions.csv").write_text("name,part,points,reason\nbo,7A,0,withdrawn")

    assert uploaded()["bo"] == points
