"""Extensions, slip days, points by hand, deadlines of repositories, seeds of later submissions, and dry runs."""

from __future__ import annotations

import json
import subprocess
import tomllib
from dataclasses import replace
from pathlib import Path

import pytest

from tester.course.grading.allowances import Allowance, with_slip_days
from tester.course.grading.grades_database import Store
from tester.course.grading.job_plan import jobs_of
from tester.course.settings.arrival import Arrival
from tester.course.settings.course_file import NO_COURSE
from tester.course.settings.point_rules import LateRule
from tester.course.settings.seeds import HiddenSeeds
from tester.course.submission.submission import Submission
from tester.instructor.autograders.gradescope_run import _secret_of_students
from tester.instructor.results.write_results import write
from tester.instructor.roster.exceptions_list import apply_exceptions
from tester.instructor.roster.findings import Findings
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.roster.standings import derive
from tester.instructor.roster.unknown_names import OtherSections, UnknownNames
from tests.harness.courses import rules_from
from tests.harness.tester.course.a_class import GIT
from tests.harness.tester.course.handed_in import make_folder
from tests.harness.tester.course.made_up import PASSED, MadeUpStore, a_rule, outcomes
from tests.harness.tester.instructor.grade.test_grade import command_line
from tests.harness.tester.instructor.recorded import by_file, recorded
from tests.harness.tester.instructor.roster.downloads.test_lists import hand_ins
from tests.harness.verdicts import golden

RULES = """
timezone = "America/New_York"
[part.2A]
due = 2026-10-31T20:00:00
[part.2B]
due = 2026-11-20T20:00:00
[part.3A]
due = 2026-10-10T20:00:00
[late]
percent_per_day = 10
grace_hours = 1
slip_days = 3
"""
HEAD = "name,part,extension,points,adjustment,reason\n"
PARTS = ["2A", "2B", "3A"]


@pytest.fixture(scope="module")
def course():
    """Three parts of 50 points, of which 3A is due first."""
    rules = rules_from(tomllib.loads(RULES), PARTS)
    return replace(rules, tests=tuple(a_rule(part, f"test_{part}", points=50, runs=1) for part in PARTS))


def work(days: dict[str, float], digest: str = "") -> list[Submission]:
    files = {"raft/a.py": b"", "kvraft/a.py": b""}
    return [Submission("ann", digest or part, files, days_late=late, parts=(part,)) for part, late in days.items()]


def exceptions(tmp_path, course, text: str | bytes, names=("ann", "bob")):
    path = tmp_path / "exceptions.csv"
    path.write_bytes(text if isinstance(text, bytes) else (HEAD + text).encode())
    recorded(
        replace(course, late=LateRule()), hand_ins(list(names)), facts := SemesterRecords()
    )  # so no list is needed
    unknown = UnknownNames(facts.roster, OtherSections(NO_COURSE, tmp_path), findings := Findings())
    apply_exceptions(facts, tmp_path / "course.toml", course, unknown)
    return facts.exceptions, [*findings.notes, *(str(doubt) for own in findings.doubts.values() for doubt in own)]


@pytest.mark.parametrize(
    ("days", "extensions", "spent", "left"),
    [
        ({"2A": 2, "2B": 1, "3A": 1.5}, {}, {"3A": 2, "2A": 1, "2B": 0}, 0),
        ({"2A": 2.5}, {"2A": 2}, {"2A": 1}, 2),
        ({"2A": 0.04, "2B": 0}, {}, {}, 3),
    ],
    ids=["in the order of the due dates", "after the extension", "not within the grace period"],
)
def test_slip_days_are_spent(course, days, extensions, spent, left):
    allowed, found = with_slip_days({part: Allowance(more) for part, more in extensions.items()}, work(days), course)
    assert ({part: each.slip_days for part, each in allowed.items()}, found) == (spent, left)


def test_no_slip_day_is_spent_on_a_part_whose_points_are_set_by_hand(course):
    allowed, left = with_slip_days({"2A": Allowance(points=40)}, work({"2A": 3, "2B": 2}), course)
    assert (allowed["2A"].slip_days, allowed["2B"].slip_days, left) == (0, 2, 1)


def test_parts_that_are_handed_in_together_spend_their_days_once(course):
    together = replace(course, due=dict.fromkeys(PARTS, course.due["2A"]))
    assert with_slip_days({}, work({"2A": 1, "2B": 1}, "same"), together)[1] == 2
    assert with_slip_days({}, work({"2A": 1, "2B": 1}, "same"), course)[1] == 1


@pytest.mark.parametrize("extended", ["2A", "2B"])
def test_an_extension_of_one_part_costs_no_slip_days_of_work_that_came_together(course, extended):
    together = replace(course, due=dict.fromkeys(PARTS, course.due["2A"]))
    allowed, left = with_slip_days({extended: Allowance(1)}, work({"2A": 3, "2B": 3}, "same"), together)
    assert ([each.extension + each.slip_days for each in allowed.values()], left) == ([3, 3], 0)


def test_the_report_tells_every_exception_and_the_total_follows_them(tmp_path, course):
    lines = "ann,2A,1,,,\nann,2A,,,2.5,<b>typo</b>\nann,2a,,,-1,style\nann,2B,,30,,oral exam\n"
    store = MadeUpStore(work({"2A": 5.5, "2B": 4}), exceptions=exceptions(tmp_path, course, lines)[0])
    store.known = {rule.part: outcomes(rule.part, rule, [PASSED]) for rule in course.tests}
    [score] = write(store, course, tmp_path / "out").scores.values()
    assert (score.total, score.bounds, score.deduction, score.by_hand) == (71.5, (71.5, 71.5), 10, -18.5)
    golden("\n".join(json.loads((tmp_path / "out/results-json/ann.json").read_text())["output"].splitlines()[:5]))
    assert "&lt;b&gt;typo" in (tmp_path / "out/submissions/ann/report.html").read_text(encoding="utf-8")
    head, line = (tmp_path / "out/class.csv").read_text(encoding="utf-8").splitlines()
    assert (head.split(",")[-2:], line.split(",")[-2:]) == (["by hand", "slip days left"], ["-18.5", "0"])


def test_a_total_does_not_fall_below_zero(tmp_path, course):
    store = MadeUpStore(work({"2A": 0}), exceptions=exceptions(tmp_path, course, "ann,2A,,,-300,copied\n")[0])
    store.known = {rule.part: outcomes(rule.part, rule, [PASSED]) for rule in course.tests}
    [score] = write(store, course, tmp_path / "out").scores.values()
    assert (score.total, score.by_hand) == (0, -50)
    assert "1 at 0 to 10 %" in (tmp_path / "out/index.html").read_text(encoding="utf-8")


def test_points_by_hand_do_not_wait_for_runs(tmp_path, course):
    store = MadeUpStore(work({"2A": 0}), exceptions=exceptions(tmp_path, course, "ann,2A,,40,,oral exam\n")[0])
    [score] = write(store, course, tmp_path / "out").scores.values()
    assert (score.total, score.is_final) == (40, True)


@pytest.mark.slow
def test_points_by_hand_count_for_a_refused_submission(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    make_folder(tmp_path / "class", {"cid.zip": b"PK\3\4 cut off", "dee.zip": b"PK\3\4 cut off"})
    Path("course.toml").write_text('parts = ["2A"]\n')
    Path("exceptions.csv").write_text(HEAD + "cid,2A,,40,,oral exam\n")
    Path("list.csv").write_text("name,2A\ncid,\ndee,\n")
    Path("secret").write_text("x" * 16)
    rules = "--course", "course.toml", "--hidden-seed-file", "secret", "--allow-unsandboxed"

    command_line("grade", "class", *rules, "--out", "out")
    result = command_line("gradebook", "list.csv", "--grades", "out", "--parts", "2A", "--out", "upload.csv")

    assert "dee: the submission was refused" in result.output
    assert Path("upload.csv").read_text().splitlines()[1:] == ["cid,40", "dee,"]
    golden("\n".join(json.loads(Path("out/results-json/cid.json").read_text())["output"].splitlines()))


def test_stored_exceptions_follow_a_student_who_is_renamed(tmp_path, course):
    recorded(course, hand_ins(["ann_1_2_lab.zip"]), facts := SemesterRecords())
    facts.exceptions = {"ann": {"2A": Allowance(2)}}
    (tmp_path / "names.csv").write_text("name,student\nann_1_2_lab.zip,Ann Lee\n")
    recorded(course, hand_ins(["ann_1_2_lab.zip"]), facts, names_file=tmp_path / "names.csv")
    [score] = derive(facts, course, lambda _: []).scores.values()
    assert (score.original, score.parts[0].allowed) == ("Ann Lee", Allowance(2))


@pytest.mark.parametrize(
    "content",
    [
        f"{HEAD}Zoë,2A,1.5,,,\n".encode("utf-16"),
        "Name;Part;Extension\r\nZoë;2a;1,5\r\n;;\r\n".encode("utf-8-sig"),
        "team,part,extension\nZoë,2A,1.5 days\n".encode("utf-8-sig"),
        f"{HEAD}Zoë,2A,2026-11-02 08:00,,,\n".encode(),
        f"{HEAD}Zoë,2A,1.5E+00,,,\n".encode(),
    ],
    ids=["UTF-16", "German Excel", "a team", "a deadline after the end of summer time", "an exponent"],
)
def test_the_list_is_read_as_people_save_it(tmp_path, course, content):
    found, said = exceptions(tmp_path, course, content, ["Zoë"])
    [allowed] = (its["2A"] for its in found.values())
    days = allowed.extension + Arrival().days_until(allowed.until, course.due_at("2A"), course.timezone)
    assert (days, said) == (1.5, [])


def test_a_line_names_a_team_or_one_member_where_moodle_has_a_folder_for_each(tmp_path, course):
    folders = [f"{name}_{n}_assignsubmission_file" for n, name in enumerate(["Red-Bo Li", "Red-Cy Yu", "Blue-Al Ng"])]
    found, _ = exceptions(tmp_path, course, "Red,2A,1,,,\nCy Yu,2B,1,,,\n", folders)
    assert {name[:6]: [*its] for name, its in found.items()} == {"Red-Bo": ["2A"], "Red-Cy": ["2A", "2B"]}


@pytest.mark.parametrize(
    ("lines", "error"),
    [
        ("ann,2A,,,3,\n", "need a reason"),
        ("ann,2A,,51,,why\n", "expected 0 to 50"),
        ("ann,2A,,,nan,why\n", "expected a number"),
        ("ann,2X,1,,,\n", "the part is '2X'"),
        ("ann,,1,,,\n", "the part is ''"),
        ("ann,2A,-1,,,\n", "ends before the due date"),
    ],
)
def test_an_invalid_line_puts_only_that_students_grade_in_doubt(tmp_path, course, lines, error):
    found, [doubt, *_] = exceptions(tmp_path, course, f"{lines}bob,2A,1,,,\n")
    assert ([*found], error in doubt) == (["bob"], True)


def test_two_extensions_for_one_part_put_its_grade_in_doubt(tmp_path, course):
    _, [doubt] = exceptions(tmp_path, course, "ann,2A,1,,,\nann,2A 2B,2,,,\n")
    assert "line 3 and another line both give ann an extension for 2A" in doubt


def test_a_line_without_effect_is_named_unless_its_part_is_not_graded_yet(tmp_path, course):
    found, [nothing, nobody] = exceptions(tmp_path, course, "anm,2A,1,,,\nann,2A,,,,ill\ncid,4A,1,,,\n")
    assert not found
    assert nobody.endswith("nobody is called anm (did you mean ann?)")
    assert "line 3 has no effect" in nothing


def test_the_list_of_late_students_may_have_extensions(tmp_path):
    path = tmp_path / "late.csv"
    path.write_text("name,timestamp,extension\nann,2026-11-01 19:30,2026-11-03 20:00\nbob,2026-11-03 08:00,1\n")
    found, said = by_file(path, rules_from(tomllib.loads(RULES), ["2A"]), hand_ins(["ann", "bob"]))
    assert ([each.result.days_late for each in found], said) == ([0, 1.5], [])


# ------------------------------------------------------------------ seeds


def test_a_student_keeps_the_seeds_in_later_submissions_and_under_another_name(tmp_path, course):
    seeds = HiddenSeeds(b"correct horse battery staple")

    def seeds_of(name: str, digest: str, out: str) -> list[int]:
        submission = replace(work({"2A": 0})[0], name=name, digest=digest)
        with Store(tmp_path / out) as store:
            plan = jobs_of(course, [submission], seeds, store.seeds_before)
            jobs = list(plan)
            store.replace_all(each for each in store.handed_in() if name != "Ann_Lee")
            store.begin([submission], jobs, parts=PARTS, suite="s", seeds="hidden x")
            return [job.seed for job in store.missing()]

    first = seeds_of("ann", "first", "out")
    assert len(set(first)) == 3
    assert seeds_of("ann", "changed", "elsewhere") == first
    assert seeds_of("Ann_Lee", "first", "out") == first
    assert seeds_of("Ann_Lee", "changed", "out") == first
    own = seeds_of("bob", "other", "out")
    assert set(own).isdisjoint(first)
    assert seeds_of("bob", "changed", "out") == first, "identical code is run once"
    assert seeds_of("bob", "other", "out") == own


def test_on_gradescope_each_student_has_seeds_of_their_own(tmp_path):
    (tmp_path / "course").write_text("correct horse battery staple")

    def secret_of(*ids: int) -> str:
        (tmp_path / "metadata").write_text(json.dumps({"users": [{"id": each} for each in ids]}))
        return _secret_of_students(tmp_path / "course", tmp_path / "metadata", tmp_path).read_text()

    assert secret_of(1, 2) == secret_of(2, 1) != secret_of(3)


# ------------------------------------------------------------------ repositories, in dry runs


def commit(folder: Path, date: str, *paths: str, tag: str = "") -> None:
    make_folder(folder, {path: f"# {date}\n".encode() for path in paths})
    environment = {**GIT, "GIT_COMMITTER_DATE": f"2026-{date}:00:00-05:00"}
    for arguments in (["init", "-q"], ["add", "-A"], ["commit", "-qm", "x"], *([["tag", tag]] if tag else [])):
        subprocess.run(["git", *arguments], cwd=folder, env=environment, check=True)


@pytest.fixture(scope="module")
def repositories(tmp_path_factory) -> Path:
    """2B is due on 11-20 at 20. Ann works on other things later, Bob on Raft; Cid begins late, and has no tag."""
    folder = tmp_path_factory.mktemp("term")
    (folder / "course.toml").write_text(RULES.replace("slip_days = 3", ""))
    commit(folder / "class/ann", "11-20T20", "raft/a.py", tag="lab2b")
    commit(folder / "class/ann", "11-24T12", "README.md", "kvraft/k.py")
    commit(folder / "class/bob", "11-19T12", "raft/a.py", tag="lab2b")
    commit(folder / "class/bob", "11-22T08", "raft/b.py")
    commit(folder / "class/cid", "11-21T20", "raft/a.py")
    return folder


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "lines", "rows"),
    [
        (
            ["class", "--late-by-commit"],
            "",
            [
                "late bob 1.5 days late: 20 % off; 2 files",
                "late cid 1 day late: 10 % off; 1 file",
                "ok ann on time; 2 files",
            ],
        ),
        (
            ["class@lab2b", "--late-by-commit"],
            "",
            ["refused cid the repository has no commit 'lab2b'", "ok ann on time; 1 file", "ok bob on time; 1 file"],
        ),
        (
            ["class", "--at-deadline"],
            "bob,2B,1,,,\n",
            [
                "refused cid the repository has no commit from before the deadline",
                "ok ann on time; 1 file",
                "ok bob on time; 1 file",
            ],
        ),
        (
            ["class", "--at-deadline"],
            "bob,2B,2,,,\ncid,2B,2026-11-21 20:00,,,\n",
            [
                "ok ann on time; 1 file",
                "ok bob 1.5 days late, less an extension of 2 days: 0 % off; 2 files",
                "ok cid 1 day late, less an extension of 1 day: 0 % off; 1 file",
            ],
        ),
    ],
    ids=["lateness follows the graded files", "at a tag", "at the deadline", "at each student's deadline"],
)
def test_a_dry_run_lists_repositories(repositories, monkeypatch, arguments, lines, rows):
    monkeypatch.chdir(repositories)
    monkeypatch.setenv("COLUMNS", "200")
    Path("exceptions.csv").write_text(HEAD + lines)
    result = command_line("grade", *arguments, "--parts", "2B", "--course", "course.toml", "--out", "out", "--dry-run")
    assert [" ".join(line.split()) for line in result.stdout.splitlines()[:-1]] == rows
    assert result.exit_code == any("refused" in row for row in rows)
    assert not Path("out").exists()


@pytest.mark.slow
@pytest.mark.parametrize("days", [(2, 1), (1, 2)])
def test_a_teams_repository_is_read_at_the_latest_deadline_of_its_members(repositories, monkeypatch, days):
    monkeypatch.chdir(repositories)
    monkeypatch.setenv("COLUMNS", "200")
    Path("teams.csv").write_text("name,team\nUli,bob\nVi,bob\n")
    Path("exceptions.csv").write_text(f"{HEAD}Uli,2B,{days[0]},,,\nVi,2B,{days[1]},,,\n")
    rules = "--parts", "2B", "--course", "course.toml", "--teams", "teams.csv"
    result = command_line("grade", "class", "--at-deadline", *rules, "--out", "out", "--dry-run")
    assert result.stdout.count("2 files; submitted as bob") == 2
