"""A semester of three assignments and six students, from Moodle's downloads to its uploads."""

from __future__ import annotations

import csv
import json
import re
import zipfile
from pathlib import Path

import pytest

from tester.course.settings import course_rules
from tester.course.settings.grading_options import graded_here
from tester.engine import sandboxed
from tester.instructor.samples import correct_designs, mutants
from tests.harness.tester.course.a_class import ROOT
from tests.harness.tester.course.handed_in import make_zip
from tests.harness.tester.instructor.grade.test_grade import SECRET, command_line
from tests.harness.tester.instructor.gradebook.test_feedback import unzipped
from tests.harness.tester.instructor.roster.plain_gradebook import as_stored

pytestmark = pytest.mark.slow

TESTS = {"2A": "test_initial_election", "2B": "test_basic_agree", "2C": "test_persist_basic"}
COURSE = "\n".join(
    [
        "runs = 1\n[late]\npercent_per_day = 10\nslip_days = 2",
        *(f"[part.{part}]\ndue = 2026-10-{day}T23:59:00Z" for part, day in zip(TESTS, (10, 20, 30), strict=True)),
        *(f"[test.{test}]\npoints = 50" for test in TESTS.values()),
    ]
)
GROUPS = {"Ann Ames": "", "Bo Li": "Team Red", "Cid Cole": "Team Red", "Dee Dunn": "", "Eve East": "", "Fay Fox": ""}
COLUMNS = (
    "Identifier,Full name,Status,Group,Grade,Maximum grade,Grade can be changed,Last modified (submission),"
    "Last modified (grade),Feedback comments"
)
LATE_AT_FIRST = {"Dee Dunn": "2 days 20 hours", "Team Red": "5 hours"}
FIRST_EXCEPTIONS = "name,part,extension,points,adjustment,reason\nDee Dunn,2A,3,,,\n"

Work = dict[str, dict[str, bytes]]
"""The files of each student or team, by their paths."""


def raft_in(tree: Path) -> dict[str, bytes]:
    return {path.relative_to(tree).as_posix(): path.read_bytes() for path in (tree / "raft").glob("*.py")}


def hand_in(part: str, work: Work, late: dict[str, str]) -> None:
    """Writes Moodle's download and worksheet. Its numbers are other ones in each assignment."""
    first = 100 * (1 + list(TESTS).index(part))
    numbers = {name: first + place for place, name in enumerate([*GROUPS, "Team Red"])}
    files = {
        f"{name}_{numbers[name]}_assignsubmission_file/{path}": content
        for name, its in work.items()
        for path, content in its.items()
    }
    make_zip(Path(f"{part}.zip"), files)
    lines = [COLUMNS]
    for name, group in GROUPS.items():
        status = "".join(["Submitted for grading", *(f" - {late[it]} late" for it in (name, group) if it in late)])
        lines.append(f"Participant {numbers[name]},{name},{status},{group},,50.00,Yes,-,-,")
    Path(f"{part}.csv").write_text("\n".join(lines))


def succeeds(*arguments: str) -> str:
    result = command_line(*arguments)
    assert result.exit_code == 0, result.output
    return " ".join(result.output.split())


def grade(part: str, *more: str) -> str:
    rules = "--course", "course.toml", "--hidden-seed-file", "secret", "--submitted", f"{part}.csv"
    return succeeds("grade", f"{part}.zip", "--parts", part, *rules, "--out", "grades", "-n", "1", *more)


def uploaded(part: str) -> list[str]:
    """The six grades in the worksheet that goes back."""
    files = "--out", f"{part}-upload.csv", "--feedback", f"{part}-feedback.zip"
    succeeds("gradebook", f"{part}.csv", "--grades", "grades", "--parts", part, *files, "--comments")
    with open(f"{part}-upload.csv", encoding="utf-8") as file:
        rows = list(csv.DictReader(file))
    assert [row["Full name"] for row in rows] == list(GROUPS)
    grades = [f"{as_stored(row['Grade']).normalize():f}" for row in rows]
    assert all(f" {it} of 50. See" in row["Feedback comments"] for it, row in zip(grades, rows, strict=True))
    return grades


def results(name: str) -> dict:
    [file] = Path("grades/results-json").glob(f"{name}*")
    return json.loads(file.read_text())


@pytest.fixture(autouse=True)
def course(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sandboxed, "why_not_sandboxed", lambda: "")
    monkeypatch.setattr(
        course_rules,
        "graded_here",
        lambda part: [it for it in graded_here(part) if it.name == TESTS.get(part, it.name)],
    )
    Path("secret").write_text(SECRET)
    Path("course.toml").write_text(COURSE)


def test_a_term(tmp_path):
    work = work_of_the_class(tmp_path)
    check_first_assignment(work)
    check_resubmissions(work)
    check_second_assignment_and_regrade(work)
    check_last_assignment_and_totals(work)


def work_of_the_class(tmp_path: Path) -> Work:
    designs = {each.name: each for each in correct_designs.load_all(ROOT)}
    own = {"Ann Ames": "actor", "Team Red": "one-thread", "Dee Dunn": "thread-a-peer"}
    work = {name: raft_in(designs[design].plant(ROOT, tmp_path / design)) for name, design in own.items()}
    work["Eve East"] = {
        path: b"# by Eve\n" + text.replace(b"go_back", b"retreat") for path, text in work["Ann Ames"].items()
    }
    work["Fay Fox"] = raft_in(mutants.find(ROOT / mutants.FOLDER, "leader-silent-at-first").plant(ROOT, tmp_path / "f"))
    return work


def check_first_assignment(work: Work) -> None:
    # Dee has an extension, the team spends a slip day, Eve has copied, and Fay's leaders are silent.
    Path("exceptions.csv").write_text(FIRST_EXCEPTIONS)
    hand_in("2A", work, LATE_AT_FIRST)
    assert "Fay Fox" in grade("2A", "--dry-run")
    assert not Path("grades").exists()
    assert "tester similar" in grade("2A")
    assert "100 % Ann Ames and Eve East" in succeeds("similar", "--grades", "grades")
    assert uploaded("2A") == ["50", "50", "50", "50", "50", "0"]
    with zipfile.ZipFile("2A-feedback.zip") as feedback:
        assert {name.partition("_")[0] for name in feedback.namelist()} == set(work)


def check_resubmissions(work: Work) -> None:
    # Fay hands in again: first with a new comment, which meets the same seed, then a day late with a correction.
    failed = results("Fay")["tests"][0]["extra_data"]["failing_seeds"]
    hand_in("2A", {"Fay Fox": {path: text + b"# again\n" for path, text in work["Fay Fox"].items()}}, LATE_AT_FIRST)
    grade("2A")
    assert results("Fay")["tests"][0]["extra_data"]["failing_seeds"] == failed != []
    work["Fay Fox"] = raft_in(ROOT)
    hand_in("2A", {"Fay Fox": work["Fay Fox"]}, LATE_AT_FIRST | {"Fay Fox": "23 hours"})
    grade("2A")
    assert uploaded("2A") == ["50"] * 6


def check_second_assignment_and_regrade(work: Work) -> None:
    # The team has one slip day left for three late days, and asks for a regrade.
    hand_in("2B", work, {"Team Red": "2 days 1 hour"})
    grade("2B")
    assert uploaded("2B") == ["50", "40", "40", "50", "50", "50"]
    exceptions = FIRST_EXCEPTIONS + "Team Red,2B,,,5,Moodle was down\nEve East,2A 2B,,0,,copied\n"
    Path("exceptions.csv").write_text(exceptions)
    said = succeeds("gradebook", "2B.csv", "--grades", "grades", "--parts", "2B", "--out", "early.csv")
    assert "Eve East, 2A: now 0 points instead of 50" in said
    assert results("Eve")["score"] == 0
    assert "5 of 5 runs are already done" in grade("2B")
    assert uploaded("2B") == ["50", "45", "45", "50", "0", "50"]


def check_last_assignment_and_totals(work: Work) -> None:
    hand_in("2C", work, {"Dee Dunn": "1 day 1 hour", "Fay Fox": "1 day 1 hour"})
    grade("2C")
    assert uploaded("2C") == ["50", "50", "50", "50", "50", "45"]
    totals = {name: results(name)["score"] for name in ("Ann", "Team", "Dee", "Eve", "Fay")}
    assert totals == {"Ann": 150, "Team": 145, "Dee": 150, "Eve": 50, "Fay": 145}
    assert results("Team")["output"].splitlines()[1:] == [
        "2A: 5 hours late, less 1 slip day: 0 of 50 points are deducted",
        "2B: 2 days 1 hour late, less 1 slip day: 10 of 50 points are deducted",
        "slip days left: 0",
        "2B: the instructor adjusted the points by +5: Moodle was down",
    ]


@pytest.mark.weekly
def test_the_work_of_a_team_counts_for_each_member_in_a_term_with_work_alone():
    hand_in("2A", {"Bo Li": raft_in(ROOT), "Cid Cole": raft_in(ROOT)}, {"Bo Li": "1 day 1 hour"})
    grade("2A")
    Path("exceptions.csv").write_text(
        "name,part,extension,adjustment,reason\nTeam Red,2B,1,,\nCid Cole,2B,,-3,absent\n"
    )
    hand_in("2B", {"Team Red": raft_in(ROOT)}, {"Team Red": "1 day 1 hour"})
    grade("2B", "--teams", "2B.csv")
    assert {path.name[:2] for path in Path("grades/submissions").iterdir()} == {"Bo", "Ci"}
    assert (results("Bo")["score"], results("Cid")["score"]) == (95, 97), "Bo has no slip day left"
    files = "--out", "upload.csv", "--feedback", "feedback.zip"
    result = command_line("gradebook", "2B.csv", "--grades", "grades", "--parts", "2B", *files)
    assert [row["Grade"] for row in csv.DictReader(Path("upload.csv").read_text().splitlines())] == ["45", "47"]
    assert result.exit_code == 0
    [report] = unzipped(Path("feedback.zip").read_bytes()).values()
    page = unzipped(report)["report.html"].decode()
    assert [word for word in ("Team Red", "2A", "absent", "Cid Cole", "Bo Li") if word in page] == ["Team Red"]


def test_work_that_is_newer_than_the_worksheet_is_named():
    code, worksheet = raft_in(ROOT), Path(__file__).with_name("moodle_worksheet.csv")
    for name in ("Ann Ames", "Bo Li"):
        make_zip(Path(f"{name}.zip"), code)
    table = f"[instructor]\nresults = 'grades'\nhidden_seed_file = 'secret'\n2A.submitted = '{worksheet}'"
    Path("course.toml").write_text(f"{COURSE.replace('10-10', '10-01')}\n{table}")
    command = "grade", "--parts", "2A", "-n", "1", "Ann Ames.zip", "Bo Li.zip"
    succeeds(*command)
    for name in ("Ann Ames", "Cid Cole"):
        make_zip(Path(f"{name}.zip"), {**code, "raft/raft.py": code["raft/raft.py"] + b"VERSION = 2\n"})
    said = command_line(*command, "Cid Cole.zip", "--dry-run").output
    assert re.findall(r"in doubt +(\w+)", said) == ["Ann", "Cid"]
