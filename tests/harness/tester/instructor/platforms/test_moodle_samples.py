"""From the downloads of a running Moodle to their uploads.

The samples come from Moodle 4.5.6, in the zone Europe/Berlin, with invented people. Each worksheet is Moodle's file,
byte for byte. Each zip has Moodle's names in Moodle's order, but a stub of the part below replaces each student's code:
a right one earns 100 points, and a wrong one 60.
"""

from __future__ import annotations

import csv
import shutil
import subprocess
import sys
import zipfile
from decimal import Decimal
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.course.settings.course_rules import Rules
from tester.instructor.roster.downloads.late_list import parse_late_list
from tests.harness.tester.instructor.roster.plain_gradebook import as_stored

SAMPLES = Path(__file__).with_name("moodle_samples")
COURSE = {
    "course.toml": """
parts = ["7A"]
runs = 1
timezone = "Europe/Berlin"
late.percent_per_day = 10

[part.7A]
title = "an echo"
packages = ["echo"]
due = 2026-12-20T23:59:00

[instructor]
results = "grades"
hidden_seed_file = "secret"
workers = 1

[instructor.7A]
submissions = "submissions.zip"
submitted = "worksheet.csv"
gradebook = "worksheet.csv"
feedback = "feedback.zip"
upload = "upload.csv"
""",
    "secret": "0123456789abcdef" * 2,
    "docs/handouts/7a.md": "# Part 7A",
    "echo/__init__.py": "",
    "tests/labs/test_7a_echo.py": """
from tester.parts import part

@part("7A", points=60)
def test_answers(solution_cluster):
    assert solution_cluster("echo:Server", 1).client("echo:Client").ask() > 0

@part("7A", points=40)
def test_answer_is_one(solution_cluster):
    assert solution_cluster("echo:Server", 1).client("echo:Client").ask() == 1
""",
}
THREE = {"ann": 100, "bo2": 60, "zoe": 80}
SINGLE = {**dict.fromkeys(["bo1", "wei", "sean", "eve", "dar"], 100), **THREE, "fay": 60, "raj": 90}
GROUPS = {"ann": 100, "bo1": 100, "wei": 100, "bo2": 48, "zoe": 48, "eve": 100, "dar": 100}


class Term:
    """A course's folder, and what the latest commands have printed."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.printed = folder, ""
        for name, text in COURSE.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text)

    def download(self, sample: str, *files: str) -> None:
        for file in files or ("submissions.zip", "worksheet.csv"):
            shutil.copy(SAMPLES / sample / file, self.folder)

    def run(self, *arguments: str) -> int:
        command = [Path(sys.executable).with_name("tester"), *arguments, "--parts", "7A"]
        done = subprocess.run(command, cwd=self.folder, capture_output=True, encoding="utf-8", check=False)
        self.printed += " ".join((done.stdout + done.stderr).split())
        return done.returncode

    def grade_and_upload(self, *options: str, code: int = 0) -> dict[str, int]:
        """Returns the uploaded grades, by the first part of the address, or by Moodle's number."""
        self.printed = ""
        assert self.run("grade", "--allow-unsandboxed", *options) == 0, self.printed
        return self.upload(code=code)

    def upload(self, *options: str, code: int = 0) -> dict[str, Decimal]:
        assert self.run("gradebook", "--missing-as-zero", *options) == code, self.printed
        rows = self.rows("upload.csv")
        assert all(set(row) - {"Full name", "Email address", "Username", "ID number"} == NEEDED for row in rows)
        return {row.get("Email address", row["Identifier"]).partition("@")[0]: as_stored(row["Grade"]) for row in rows}

    def rows(self, name: str) -> list[dict[str, str]]:
        with (self.folder / name).open(encoding="utf-8-sig", newline="") as file:
            return list(csv.DictReader(file))

    def reported_numbers(self) -> list[int]:
        with zipfile.ZipFile(self.folder / "feedback.zip") as archive:
            return sorted(int(name.split("_")[1]) for name in archive.namelist())


NEEDED = {"Identifier", "Grade", "Last modified (grade)"}


def earned(grades: dict[str, int]) -> dict[str, int]:
    return {who: grade for who, grade in grades.items() if grade}


@pytest.fixture
def term(tmp_path) -> Term:
    return Term(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("second", ["single-second-round", "no-folders-other-zone"])
def test_a_second_round_has_the_new_attempt_and_keeps_the_reopened_one(term, second):
    term.download("single")
    assert term.grade_and_upload() == {**SINGLE, "cid": 0}
    assert term.reported_numbers() == [*range(13, 22), 23]
    term.download(second)
    assert term.grade_and_upload("--only") == ({"bo2": 90} if second == "single-second-round" else {})  # it has the 90
    assert f"Fay Frost ({60 if second == 'single-second-round' else '58.33 instead of 60'})" in term.printed
    assert term.upload("--all-rows") == {**SINGLE, "cid": 0, "bo2": 90}
    assert "withheld" not in term.printed


@pytest.mark.weekly
@pytest.mark.parametrize("files", [["worksheet.csv"], ["worksheet.csv", "submissions.zip"]], ids=["old zip", "new zip"])
def test_an_attempt_that_the_upload_has_reopened_keeps_its_points(term, files):
    term.download("until-pass")
    assert term.run("grade", "--allow-unsandboxed") == 0
    assert term.run("gradebook") == 0  # the sample was uploaded without zeros
    term.download("until-pass-after-upload", *files)
    assert earned(term.grade_and_upload()) == {}
    assert earned(term.upload("--all-rows")) == THREE


@pytest.mark.weekly
def test_a_reopened_attempt_that_was_never_graded_does_not_get_0(term):
    term.download("until-pass-after-upload")
    assert "bo2" not in term.grade_and_upload(code=1)
    assert "an earlier attempt was not graded" in term.printed


@pytest.mark.weekly
def test_the_marking_workflow_is_left_alone(term):
    term.download("workflow")
    assert earned(term.grade_and_upload()) == THREE
    assert "set the marking workflow state to Released" in term.printed


@pytest.mark.weekly
def test_the_default_group_counts_only_for_those_whom_the_instructor_names(term):
    term.download("groups")
    assert term.grade_and_upload(code=1) == {**GROUPS, "cid": 0, "fay": 0}
    assert "Seán O'Brien, Raj . are in no group" in term.printed
    assert (
        "team 3 has one submission, but its members are listed with different lateness (2 days 2 hours and 0 days)"
        in term.printed
    )
    assert "Red & Blue" in [row["student"] for row in term.rows("grades/class.csv")]
    assert term.reported_numbers() == [1, 2, 3]
    (term.folder / "teams.csv").write_text("name,team\nsean@example.edu,Default group\n")
    assert earned(term.grade_and_upload("--teams", "teams.csv", code=1)) == {**GROUPS, "sean": 100}
    assert earned(term.grade_and_upload(code=1)) == {**GROUPS, "sean": 100}
    assert "Moodle accepts no reports for Default group" in term.printed


@pytest.mark.weekly
@pytest.mark.parametrize("download", ["anonymous", "russian-anonymous"])
def test_anonymous_work_keeps_its_points_when_the_names_are_revealed(term, download):
    term.download("anonymous")
    term.download(download, "submissions.zip")
    assert earned(term.grade_and_upload()) == {"Participant 11": 100, "Participant 1": 60, "Participant 2": 80}
    term.download("anonymous-revealed")
    assert earned(term.grade_and_upload()) == {}, "the worksheet shows that the grades have arrived"
    assert earned(term.upload("--all-rows")) == THREE
    assert len(term.rows("grades/class.csv")) == 3


@pytest.mark.weekly
def test_comments_are_uploaded_only_on_request_and_with_a_warning(term):
    term.download("single")
    term.grade_and_upload()
    assert "erases that student's grade" not in term.printed
    assert term.run("gradebook", "--comments") == 0
    assert term.rows("upload.csv")[0]["Feedback comments"].endswith(
        "Tess    [Points: 7A 100 of 100. See the attached report.]"
    )
    assert "erases that student's grade" in term.printed


@pytest.mark.weekly
def test_both_commands_ask_for_english(term):
    term.download("single")
    term.grade_and_upload()
    term.download("russian", "worksheet.csv")
    for command in (["grade", "--allow-unsandboxed"], ["gradebook"]):
        term.printed = ""
        assert term.run(*command) == 2
        assert "is not in English; switch Moodle to English" in term.printed


@pytest.mark.parametrize(
    ("text", "is_translated"),
    [
        ((SAMPLES / "russian/worksheet.csv").read_text(encoding="utf-8"), True),
        ('ID,Name,Status,Bewertung,Bestwertung,Geändert\nTeilnehmer/in7,Ann,Keine Abgabe,,"100,00",-\n', True),
        ("name,a,b,c,d,e\nAnn,1,2,3,4,5\n", False),
        ("name,a,b,c,d,e\nstudent7,1,2,3,4,5\n", False),
    ],
    ids=["Russian", "German", "a list", "a list of numbered students"],
)
def test_only_a_translated_worksheet_is_refused_for_its_language(tmp_path, text, is_translated):
    (path := tmp_path / "list.csv").write_text(text, encoding="utf-8")
    with pytest.raises(UsageError) as caught:
        parse_late_list(path, path.read_bytes(), Rules("course", ()))
    assert ("switch Moodle to English" in str(caught.value)) == is_translated
