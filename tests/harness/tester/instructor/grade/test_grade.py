"""`tester grade` and `tester check`, from the command line to the points."""

from __future__ import annotations

import csv
import json
import os
import re
import shutil
import signal
import sqlite3
import subprocess
import sys
import time
import zipfile
from dataclasses import replace
from pathlib import Path

import openpyxl
import pytest
from typer.testing import CliRunner, Result

from labrpc.errors import UsageError
from tester.cli import app
from tester.course.grading.grades_database import FILE, Store
from tester.course.submission.receipt import Receipt
from tester.engine import sandboxed
from tester.engine.graded import graded_tests
from tester.judge.elections import ONE_VOTE
from tests.harness.report_reading import flattened
from tests.harness.solutions import NOT_OF_THE_LAB
from tests.harness.tester.course import short_parts
from tests.harness.tester.course.a_class import ROOT, Student, make_class
from tests.harness.tester.instructor.roster.downloads.test_downloads import METADATA, unpacked
from tests.harness.verdicts import assert_breaks
from tests.harness.waiting import eventually

SECRET = "correct horse battery staple"
CODE_OF_STOPPED = 130


@pytest.fixture(scope="module")
def students(tmp_path_factory: pytest.TempPathFactory) -> list[Student]:
    """A correct one as a folder, a mistake in an archive each, and one that has the second's."""
    names = ["double-vote", "leader-silent-at-first", "double-vote"]
    return make_class(tmp_path_factory.mktemp("class"), 4, names=names, without=NOT_OF_THE_LAB)


@pytest.fixture
def folder(tmp_path, monkeypatch) -> Path:
    """Where commands are run; it has a secret. Part 2A has one graded test there, which is worth 10 points."""
    monkeypatch.chdir(tmp_path)
    short_parts.choose(monkeypatch, short_parts.ONE)
    monkeypatch.setattr(sandboxed, "why_not_sandboxed", lambda: "")
    (tmp_path / "secret").write_text(SECRET)
    (tmp_path / "seeds").write_text("11\n12\n13\n")
    return tmp_path


@pytest.fixture
def three_tests(folder, monkeypatch) -> None:
    """Part 2A has three graded tests instead, which are worth 25 points."""
    short_parts.choose(monkeypatch, short_parts.THREE)


def command_line(*arguments: object) -> Result:
    return CliRunner().invoke(app, [str(argument) for argument in arguments])


def grade(students: list[Student], *arguments: object, out: str = "out", runs: int = 1, workers: int = 1) -> Result:
    fixed = ("--parts", "2A", "--runs", runs, "--hidden-seed-file", "secret", "--out", out, "-n", workers)
    return command_line("grade", *[student.path for student in students], *fixed, *arguments)


def found(out: str | Path) -> list[object]:
    """All that results are made of, but for what differs from machine to machine."""
    with Store(Path(out)) as store:
        outcomes = [each for submission in store.submissions() for each in store.outcomes(submission.digest)]
        facts = [
            (each.job, each.status, each.verdict, each.journal_hash, each.virtual_s, store.artefacts(each.job))
            for each in outcomes
        ]
        submissions = [replace(each, receipt=Receipt()) for each in store.submissions()]
        return [submissions, [replace(each, receipt=Receipt()) for each in store.refusals()], facts]


# ------------------------------------------------------------------ grading


@pytest.mark.slow
def test_a_class_gets_its_points_and_one_and_two_workers_find_the_same(folder, three_tests, students):
    result = grade(students, "--json", workers=2)
    assert result.exit_code == 0, result.output
    said = json.loads(result.stdout)
    points = {name: each["score"] for name, each in said["submissions"].items()}
    assert points["student-000"] == 25
    assert points["student-002"] <= 20, "no leader at first: test_initial_election fails under any seed"
    assert points["student-001"] == points["student-003"] < 25, "one mistake, as zip and as repository"
    assert set(re.findall(r"\[\d/(\d)\] ", result.stderr)) == {"3"}, "equal submissions are graded once"
    assert "student-001, student-003: 3 runs," in result.stderr
    assert "/3] student-000: 3 runs, all passed" in result.stderr, "whichever worker ends first"
    assert grade(students, out="alone", workers=1).exit_code == 0
    assert found("out") == found("alone")
    assert [file.name for file in (folder / "out").glob(".*")] == [".gitignore"]
    seeds = [fact[0].seed for fact in found("out")[2]]
    assert len(set(seeds)) == len({fact[0] for fact in found("out")[2]}), "each run has a seed of its own"


@pytest.mark.smoke("tester grade")
def test_the_table_has_points_by_part_and_refusals_are_told(folder, students):
    (folder / "bad.zip").write_bytes(b"PK\3\4 nonsense")
    arguments = ("--parts", "2A", "--seeds", "seeds", "--out", "out", "-n", 1, "--all-runs")
    result = command_line("grade", students[2].path, "bad.zip", *arguments)
    assert result.exit_code == 1
    assert "2A of 10" in result.stdout
    assert "student-002" in result.stdout
    assert "refused: bad: the zip is damaged" in result.stderr
    assert "3 runs" in result.stderr, "as many as there are seeds"
    facts = found("out")[2]
    assert {fact[0].seed for fact in facts} == {11, 12, 13}
    failed = next(fact for fact in facts if fact[5])
    assert f"tester replay {failed[0].test} --seed {failed[0].seed}\n" in failed[5]["report.txt"].decode()
    points = json.loads(Path("out/class.json").read_text())["submissions"]["student-002"]["score"]
    assert json.loads(Path("out/results-json/student-002.json").read_text())["score"] == points < 10
    with Path("out/class.csv").open(encoding="utf-8-sig") as table:
        names_in_table = [row[0] for row in csv.reader(table)]
    names_in_workbook = [row[0] for row in openpyxl.load_workbook("out/class.xlsx").active.values]
    assert names_in_table[1:] == names_in_workbook[1:] == ["bad", "student-002"]
    for page in ("index.html", "students.csv", "submissions/student-002/report.html"):
        assert "student-002" in Path("out", page).read_text(encoding="utf-8")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("code", "runs", "why"),
    [
        ("def f(:", 3, "SyntaxError"),
        ("import numpy; numpy.array", 3, "may not import numpy"),
        ("Raft.__init__ = lambda *_: 1 / 0", 9, "ZeroDivisionError"),
        ("Raft.__init__ = lambda *_: time.sleep(100)", 9, "its constructor has not returned"),
    ],
    ids=["syntax", "import", "constructor raises", "constructor stays"],
)
def test_code_that_does_not_start_is_final_after_a_few_runs_and_is_told_why_first(folder, three_tests, code, runs, why):
    shutil.copytree(ROOT / "raft", folder / "ann" / "raft")
    with (folder / "ann" / "raft" / "raft.py").open("a") as file:
        print(code, file=file)
    (folder / "course.toml").write_text('policy = "fraction"')
    arguments = [Student(folder / "ann", "ann", "")], "--course", "course.toml", "--json"

    first, again = (grade(*arguments, runs=20) for _ in range(2))

    assert (first.exit_code, again.exit_code) == (0, 0)
    assert f"ann: {runs} runs, {runs} failed" in first.stderr
    assert "60 of 60 runs are already done, or not needed" in again.stderr
    result = json.loads(first.stdout)["submissions"]["ann"]
    assert (result["score"], result["extra_data"]["raftlab"]["final"]) == (0, True)
    assert why in result["output"].splitlines()[1]
    page = (folder / "out" / "submissions" / "ann" / "report.html").read_text()
    assert page.index(why) < page.index("<table")


@pytest.mark.slow
def test_the_secret_is_in_no_file_and_in_no_output(folder, students):
    failing = students[2:3]
    result = grade(failing, "--json")
    written = [path.read_bytes() for path in (folder / "out").rglob("*") if path.is_file()]
    assert list((folder / "out").rglob("report.txt"))
    assert not any(SECRET.encode() in content for content in written)
    assert SECRET not in result.output
    refused = command_line("grade", failing[0].path, "--parts", "2A", "--hidden-seed", SECRET, "--out", "other")
    assert refused.exit_code == 2
    assert "--hidden-seed-file" in refused.output
    assert SECRET not in refused.output


@pytest.mark.slow
def test_the_courses_rules_count(folder, three_tests, students):
    (folder / "course.toml").write_text(
        'name = "Raft :x: 2026"\nruns = 1\n[test.test_re_election]\npoints = 70\n[late]\npercent_per_day = 50\n'
    )
    (folder / "late.csv").write_text("name,days_late\nstudent-000,0.5\n")
    course = ("--course", "course.toml", "--submitted", "late.csv", "--parts", "2A", "--seeds", "seeds")
    result = command_line("grade", students[0].path, *course, "--out", "out", "-n", 1, "--json")
    assert result.exit_code == 0, result.output
    said = json.loads(result.stdout)
    assert said["course"] == "Raft :x: 2026"
    [result] = said["submissions"].values()
    facts = result["extra_data"]["raftlab"]
    assert (facts["earned"], facts["late"], result["score"]) == (85, {"days": 0.5, "deduction": 42.5}, 42.5)
    assert said == json.loads((folder / "out" / "class.json").read_text())


@pytest.mark.weekly
def test_who_is_late_and_what_is_due_later_is_added_to_what_was_graded(folder, students):
    (folder / "course.toml").write_text("runs = 1\ninstructor.submitted = false\n[late]\npercent_per_day = 10\n")
    (folder / "late.csv").write_text("name,days_late\nstudent-002,1\n")
    fixed = ("--course", "course.toml", "--seeds", "seeds", "--out", "out", "-n", 1)

    def table() -> dict[str, dict[str, str]]:
        with (folder / "out" / "class.csv").open(newline="") as file:
            return {row["submission"]: row for row in csv.DictReader(file)}

    first = command_line("grade", students[0].path, students[1].path, "--parts", "2A", *fixed)
    assert not any(word in first.stderr for word in ("before", "graded earlier"))
    before = table()
    late = command_line("grade", students[2].path, "--parts", "2A", "--submitted", "late.csv", *fixed)
    assert "earlier results are kept for: student-000, student-001 (not graded this time; --only" in late.stderr
    assert table().keys() == {"student-000", "student-001", "student-002"}
    assert "the new rules" not in late.stderr
    assert [table()[name] for name in before] == list(before.values())
    in_time = command_line("grade", students[2].path, "--parts", "2A", *fixed)
    replaced = r"student-002, 2A: submission (\w{8}) \(0 days late\) replaces submission \1 \(1 day late\)"
    assert re.search(replaced, in_time.stderr)
    assert "replaces" not in first.stderr + late.stderr
    next_part = command_line("grade", students[0].path, "--parts", "3A", *fixed)
    assert "earlier results are kept for part 2A" in next_part.stderr
    total = table()["student-000"]
    assert (total["2A"], total["status"]) == ("10", "final")
    assert float(total["total"]) == 10 + float(total["3A"]) > 10
    command_line("grade", students[0].path, "--parts", "2A", "--only", *fixed)
    assert table() == {"student-000": total}
    stricter = command_line("grade", students[2].path, "--parts", "2A", "--runs", 2, *fixed)
    assert (
        "2A have changed, and the new rules also apply to the students who were graded earlier; use the earlier"
        in stricter.stderr
    )
    assert table()["student-000"]["status"] == "pending"


def canvas(folder: Path, *files: str) -> Path:
    """A download with empty work under these names."""
    folder.mkdir()
    for name in files:
        with zipfile.ZipFile(folder / name, "w") as archive:
            archive.writestr("raft/__init__.py", "")
    return folder


@pytest.mark.slow
def test_a_student_is_one_in_all_assignments_of_a_course_system(folder):
    first = canvas(folder / "2a", "doejane_5_61_x.zip", "liwei_7_62_x.zip", "mullerzoe_LATE_6_63_x.zip")
    second = canvas(folder / "3a", "doejane_LATE_5_71_x.zip", "liwei_7_72_x.zip", "mullerzoe_6_73_x.zip")
    (folder / "names.csv").write_text("name,student\nliwei_7,Li Wei\nliwei_9,Li Wei (maths)\n")
    fixed = ("--runs", 1, "--seeds", "seeds", "--out", "out", "-n", 1)

    def students() -> list[str]:
        with (folder / "out" / "class.csv").open(encoding="utf-8-sig", newline="") as file:
            return [row["student"] for row in csv.DictReader(file)]

    for place, part in ((first, "2A"), (second, "3A")):
        result = command_line("grade", place, "--parts", part, *fixed)
        assert result.exit_code == 0, result.output
    assert students() == ["doejane", "liwei", "mullerzoe"]

    other = canvas(folder / "other", "liwei_9_81_x.zip")
    doubted = command_line("grade", other, "--parts", "3A", *fixed)
    assert "the student ID of liwei_9_81_x.zip differs" in doubted.stderr
    assert students() == ["doejane", "liwei", "liwei (9)", "mullerzoe"]
    for place, part in ((first, "2A"), (second, "3A"), (other, "3A")):
        assert command_line("grade", place, "--parts", part, "--names", "names.csv", *fixed).exit_code == 0
    assert students() == ["Li Wei", "Li Wei (maths)", "doejane", "mullerzoe"]


@pytest.mark.slow
def test_what_is_not_taken_is_named(folder, students):
    make = folder / "class"
    shutil.copytree(students[3].path, make / "ann")
    (make / "ann" / "raft" / "later.py").write_text("")
    (make / "readme.md").write_text("")
    result = command_line("grade", make, "--parts", "2A", "--runs", 1, "--seeds", "seeds", "--out", "out", "-n", 1)
    assert "ignored: class/readme.md; only folders, archives" in result.stderr.replace(f"{folder}/", "")
    assert "refused: ann: raft/later.py in the folder differs from the last commit" in result.stderr


@pytest.mark.slow
def test_what_the_instructor_wrote_is_used_or_named(folder):
    export = {"submission_metadata.yml": METADATA, "submission_11/kvraft/x.py": b"", "submission_12/kvraft/x.py": b""}
    unpacked(export, folder / "export")
    (folder / "course.toml").write_text("runs = 1\nthreshold = 0.5\n[late]\npercent_per_day = 10")
    (folder / "late.csv").write_text("name,days_late\n")
    (folder / "names.csv").write_text("name,student\nLi Wie,Wei Li")
    command = ("grade", "export", "--parts", "2A", "--seeds", "seeds", "--out", "out")
    assert "would ignore the course.toml" in str(command_line(*command).exception)
    command += ("--course", "course.toml", "--submitted", "late.csv")
    command_line(*command)
    (folder / "out" / "class.csv").write_text("my points")
    said = command_line(*command, "--names", "names.csv").stderr
    for text in (
        "threshold has no effect",
        "names.csv names Wei Li",
        "kept-edits/class.csv",
    ):
        assert text in said
    (folder / "list.csv").write_text("name,email,2A\nLi Wei,wei@example.edu,\nWei Lee,li@example.edu,\n")
    command_line("gradebook", "list.csv", "--grades", "out", "--parts", "2A", "--out", "up.csv")
    assert (folder / "up.csv").read_text() == "name,email,2A\nLi Wei,wei@example.edu,\nWei Lee,li@example.edu,0\n"


@pytest.mark.slow
def test_files_of_others_among_the_results_are_left_alone(folder, students):
    (folder / "out").mkdir(mode=0o700)
    (folder / "out" / "work").mkdir()
    for name in ("class.csv", "work/thesis.txt"):
        (folder / "out" / name).write_text("all my work")
    refused = grade(students[:1])
    assert "out holds class.csv, which `tester grade` did not write; name another folder" in str(refused.exception)
    assert {path.name for path in (folder / "out").iterdir()} == {"class.csv", "work"}
    (folder / "out" / "class.csv").unlink()
    assert [grade(students[:1]).exit_code for _ in range(2)] == [0, 0]
    assert (folder / "out" / "work" / "thesis.txt").read_text() == "all my work"


# ------------------------------------------------------------------ going on


def process(students: list[Student], *tester: str, runs: int) -> subprocess.Popen[str]:
    """A grading by `tester`, Python's arguments for it."""
    command = [
        sys.executable,
        *(tester or ("-c", short_parts.main(short_parts.ONE))),
        "grade",
        *[str(student.path) for student in students],
        "--parts",
        "2A",
        "--runs",
        str(runs),
        "--hidden-seed-file",
        "secret",
        "--out",
        "out",
        "-n",
        "2",
        "--allow-unsandboxed",
    ]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    return subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def rows() -> list[tuple[object, ...]]:
    """What is kept now."""
    if not Path("out", FILE).exists():
        return []
    with sqlite3.connect(Path("out", FILE)) as database:
        try:
            return database.execute("SELECT * FROM outcomes ORDER BY digest, test, run").fetchall()
        except sqlite3.OperationalError:
            return []


def wait_for(count: int, running: subprocess.Popen[str]) -> None:
    while len(rows()) < count:
        assert running.poll() is None, running.communicate()
        time.sleep(0.02)


KILLED = f"""
import os, signal
import psutil
from tester.course.grading.grades_database import Store

keep = Store.add

def keep_two(self, outcome):
    keep(self, outcome)
    if len(self.outcomes(outcome.job.digest)) == 2:
        print(*(each.pid for each in psutil.Process().children(recursive=True)), flush=True)
        os.kill(os.getpid(), signal.SIGKILL)

Store.add = keep_two
{short_parts.main(short_parts.TWO)}
"""


@pytest.mark.slow
def test_a_killed_grading_goes_on_where_it_was_and_repeats_nothing(folder, students, monkeypatch):
    short_parts.choose(monkeypatch, short_parts.TWO)
    some = [students[0], students[2]]
    with process(some, "-c", KILLED, runs=1) as running:
        workers, _ = running.communicate()
    killed = rows()
    assert 2 <= len(killed) < 4
    assert workers.split()
    eventually(
        lambda: not any(Path(f"/proc/{pid}").exists() for pid in workers.split()),
        why=lambda: "a worker outlives its grading",
    )
    result = grade(some)
    assert result.exit_code == 0, result.output
    assert f"{len(killed)} of 4 runs are already done" in result.stderr
    now = rows()
    assert len(now) == 4
    assert set(killed) <= set(now), "with their CPU times: none was run again"
    assert grade(some, out="whole").exit_code == 0
    assert found("out") == found("whole")


@pytest.mark.weekly
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_stopped_it_says_so_and_keeps_what_was_done(folder, students, number):
    with process(students[:1], runs=360) as running:
        wait_for(2, running)
        running.send_signal(number)
        _, said = running.communicate(timeout=60)
    assert running.returncode == CODE_OF_STOPPED
    assert "stopped; the results are saved; to continue, run the same command again" in said
    assert "Traceback" not in said
    assert 2 <= len(rows()) < 360
    assert [path.name for path in (folder / "out").glob(".*")] == [".gitignore"]


@pytest.mark.slow
def test_two_cannot_grade_into_one_folder(folder, students):
    with process(students[:1], runs=360) as running:
        wait_for(1, running)
        result = grade(students[:1])
        assert isinstance(result.exception, UsageError)
        assert "another process is grading into out" in str(result.exception)
        running.kill()


@pytest.mark.slow
def test_another_secret_is_refused(folder, students):
    assert grade(students[:1]).exit_code == 0
    (folder / "secret").write_text(SECRET + "?")
    result = grade(students[:1])
    assert isinstance(result.exception, UsageError)
    assert "holds results that were graded with another secret: use the same" in str(result.exception)


# ------------------------------------------------------------------ mistakes of the user


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["no-such", "--seeds", "seeds"], "no-such does not exist"),
        (["."], "one source of seeds; give either --hidden-seed-file FILE"),
        ([".", "--seeds", "seeds", "--hidden-seed-file", "secret"], "exactly one source of seeds"),
        ([".", "--seeds", "seeds", "--parts", "2E"], "there is no part 2E; there are 1A, 2A, 2B"),
        ([".", "--seeds", "seeds", "--runs", "4"], "4 runs of a test need 4 seeds, but the list of seeds has only 3"),
        ([".", "--seeds", "seeds", "--course", "none.toml"], "none.toml cannot be read"),
        ([".", "--seeds", "seeds", "--submitted", "a", "--late-by-commit"], "each say how late a submission is"),
        ([".", "--seeds", "none"], "--seeds none cannot be read"),
        (["folder", "--seeds", "seeds"], "folder contains no submission"),
    ],
)
def test_a_mistake_of_the_user_is_told(folder, arguments, expected):
    (folder / "folder").mkdir()
    result = command_line("grade", *arguments, "--out", "out")
    assert isinstance(result.exception, UsageError), result.output
    assert expected in str(result.exception)


@pytest.mark.slow
def test_without_a_sandbox_it_is_refused_unless_allowed(folder, students, monkeypatch):
    monkeypatch.setattr(sandboxed, "why_not_sandboxed", lambda: "no seccomp")
    result = grade(students[:1])
    assert isinstance(result.exception, UsageError)
    assert "would not be sandboxed (no seccomp); grade on Linux on x86_64 or ARM, or add" in str(result.exception)
    allowed = grade(students[:1], "--allow-unsandboxed")
    assert allowed.exit_code == 0
    assert "not sandboxed: no seccomp" in allowed.stderr


@pytest.mark.slow
def test_the_help_teaches():
    text = " ".join(command_line("grade", "--help").output.replace("\\", "").split())
    assert "tester grade hand-ins/ --parts 2A,2B --hidden-seed-file secret --out grades" in text
    assert "run the command again, without --fresh, to continue" in text
    assert "tester check --parts 2A --hand-in hand-in.zip" in command_line("check", "--help").output


# ------------------------------------------------------------------ tester check


@pytest.mark.smoke("tester check")
def test_a_student_checks_the_tree_they_stand_in(folder, three_tests, students, monkeypatch):
    monkeypatch.chdir(students[0].path)
    result = command_line("check", "--parts", "2A", "--runs", 1, "-n", 1)
    assert result.exit_code == 0, result.output
    assert "part 2A, leader election: 25 of 25 points" in result.stdout
    assert "test_re_election: 1 of 1 runs passed, 10 of 10 points" in result.stdout


@pytest.mark.weekly
def test_what_fails_can_be_had_again_with_the_command_that_is_printed(folder, students, monkeypatch):
    short_parts.choose(monkeypatch, ("test_many_elections",))
    tree = folder / "mine"
    shutil.unpack_archive(students[1].path, tree)
    (solution,) = tree.iterdir()
    stored, add = [], Store.add
    monkeypatch.setattr(Store, "add", lambda store, outcome: (stored.append(outcome), add(store, outcome)))
    result = command_line("check", solution, "--parts", "2A", "--runs", 2, "-n", 1)
    assert result.exit_code == 1, result.output
    lines = result.stdout.splitlines()
    place = next(number for number, line in enumerate(lines) if "tester replay" in line)
    verdict = next(outcome.verdict for outcome in stored if outcome.verdict)
    assert_breaks(verdict, ONE_VOTE)
    assert lines[place - 1].strip() == verdict.text
    arguments = lines[place].split()[1:]
    assert arguments[-2:] == ["--solution", str(solution)]
    again = subprocess.run(
        [sys.executable, "-m", "tester", *arguments],
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert again.returncode == 1
    assert flattened(verdict.text) in flattened(again.stdout), "the same verdict, with servers as threads"


ANNOUNCES_2B = f"""
import os
from tester.course.grading.worker_pool import Worker

do = Worker.do

def announce(self, task):
    if task.job.part == "2B":
        os.write(1, b"a run of 2B begins\\n")
    return do(self, task)

Worker.do = announce
{short_parts.main(short_parts.ONE)}
"""


@pytest.mark.weekly
def test_a_check_tells_part_by_part_and_stopped_what_it_knows(students):
    command = [sys.executable, "-u", "-c", ANNOUNCES_2B, "check", str(students[0].path)]
    command += ["--parts", "2A,2B", "--runs", "3", "-n", "1"]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True) as running:
        assert running.stdout is not None
        assert running.stdout.readline().startswith("part 2A, leader election: 10 of 10 points")
        assert running.stdout.readline().split()[1] == "3"
        assert "a run of 2B begins\n" in running.stdout
        time.sleep(0.1)  # so that the signal usually interrupts the middle of a run
        running.send_signal(signal.SIGINT)
        rest = running.stdout.read()
    assert running.returncode == CODE_OF_STOPPED
    assert re.search(
        rf"part 2B, log replication: \d+ of {sum(test.points for test in graded_tests('2B'))} points", rest
    )
    assert re.search(r"test_backup: unresolved: \d+ of 3 runs were not carried out; points pending: 0 to 5", rest)


@pytest.mark.slow
def test_what_would_be_refused_is_told_to_the_student(folder):
    (folder / "raft").mkdir()
    (folder / "raft" / "__init__.py").symlink_to("/etc/passwd")
    result = command_line("check", ".", "--parts", "2A")
    assert isinstance(result.exception, UsageError)
    assert ". would be refused as a submission: 'raft/__init__.py' is a link" in str(result.exception)


@pytest.mark.slow
def test_a_part_of_which_nothing_is_written_is_told_in_one_line(folder, three_tests):
    (folder / "raft").mkdir()
    (folder / "raft" / "__init__.py").write_text(
        "ApplyMsg = dict\n\n\nclass Raft:\n    def __init__(self, peers, me, persister, apply_ch):\n"
        "        raise NotImplementedError('2A: begin')\n"
    )
    result = command_line("check", ".", "--parts", "2A", "--runs", 1, "-n", 1)
    assert result.exit_code == 1
    assert result.stdout.splitlines()[0] == "part 2A, leader election: 0 of 25 points"
    assert result.stdout.splitlines()[1].startswith(
        "  every test fails in the same way: Raft.__init__ is not implemented yet; 2A: begin"
    )
    assert len(result.stdout.splitlines()) == 2


@pytest.mark.slow
def test_a_part_whose_folder_is_not_there_is_told_in_one_line(folder):
    (folder / "raft").mkdir()
    (folder / "raft" / "__init__.py").write_text("")
    result = command_line("check", ".", "--parts", "3A", "--runs", 1, "-n", 1)
    assert result.stdout.splitlines()[1:] == ["  not run: kvraft/ is not in the submission"]
