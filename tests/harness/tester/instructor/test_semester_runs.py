"""A semester keeps the default number of runs with which its lab or its results folder began."""

from __future__ import annotations

import json
import tomllib
import zipfile
from pathlib import Path

import pytest

from tester.course.check import command as check
from tester.course.rules.course_file import load_course
from tester.course.rules.run_counts import DEFAULT_RUNS
from tester.course.rules.runs_sentence import runs_sentence
from tester.course.runs.grades_database import Store
from tester.course.update.marker import MARKER, default_runs_of
from tester.instructor.lists.archives import zipped
from tester.instructor.platforms.github import push_check
from tester.instructor.term.facts import stored_course
from tests.harness.courses import rules_in
from tests.harness.own_pytest import run_tester
from tests.harness.students_labs import marker_text
from tests.harness.tester.instructor.term.quick_commands import File, QuickCourse, stand_ins


def marked_lab(folder: Path, *, is_old: bool) -> Path:
    """Makes `folder` look like a lab of today, or of version 0.7.0."""
    marker = json.loads(marker_text(["raft"], {}))
    if is_old:
        del marker["default_runs"]
    (folder / "tests" / "labs").mkdir(parents=True, exist_ok=True)
    (folder / MARKER).write_text(json.dumps(marker))
    return folder


@pytest.fixture
def course(tmp_path):
    with stand_ins():
        course = QuickCourse(tmp_path)
        course.write("seeds", "\n".join(map(str, range(20))))
        course.write("course.toml", "")
        yield course


def make_results_old(course: QuickCourse) -> None:
    with Store(course.folder / "grades") as store:
        stored = json.loads(store.fact("course"))
        del stored["default_runs"]
        store.set_fact("course", json.dumps(stored))


def runs_of(course: QuickCourse, part: str) -> set[int]:
    with Store(course.folder / "grades") as store:
        return {rule.runs for rule in stored_course(store).of_part(part)}


@pytest.mark.slow
def test_an_older_results_folder_keeps_20_runs_through_the_semester(course):
    course.grade("2A", [File("Ann")], runs=20)
    make_results_old(course)

    course.upload("2A", "name,2A\nAnn,")
    course.grade("2B", [File("Ann")])
    said = course.grade("2C", [File("Ann")])

    assert runs_of(course, "2B") == runs_of(course, "2C") == {20}
    assert any("an earlier version" in line for line in said)


@pytest.mark.slow
def test_an_explicit_number_overrides_that_of_an_older_folder(course):
    course.grade("2A", [File("Ann")])
    make_results_old(course)
    course.write("course.toml", "runs = 2")

    said = course.grade("2B", [File("Ann")])

    assert runs_of(course, "2B") == {2}
    assert not any("an earlier version" in line for line in said)


@pytest.mark.slow
@pytest.mark.parametrize(("is_old", "runs"), [(True, 20), (False, DEFAULT_RUNS)])
def test_a_new_results_folder_follows_the_courses_lab(course, is_old, runs):
    marked_lab(course.folder / "lab", is_old=is_old)
    course.grade("2A", [File("Ann")])
    assert runs_of(course, "2A") == {runs}


@pytest.mark.slow
@pytest.mark.parametrize(("is_old", "runs", "options"), [(True, 20, ["--runs", "3"]), (False, DEFAULT_RUNS, [])])
def test_a_check_and_a_workflow_follow_their_lab(tmp_path, monkeypatch, is_old, runs, options):
    lab = marked_lab(tmp_path, is_old=is_old)
    monkeypatch.setattr(check, "material_root", lambda: lab)
    assert check._load(None, None, ["2A"], None)[1].tests[0].runs == runs
    assert push_check(lab, [], None).options == options
    assert push_check(lab, [], 7).options == ["--runs", "7"]


@pytest.mark.slow
@pytest.mark.parametrize(("is_old", "rules", "packed"), [(True, "", 20), (True, "runs = 2", 2), (False, "", None)])
def test_gradescope_follows_the_courses_lab(tmp_path, monkeypatch, is_old, rules, packed):
    monkeypatch.chdir(tmp_path)
    marked_lab(tmp_path / "lab", is_old=is_old)
    Path("course.toml").write_text(rules)
    Path("secret").write_text("0123456789abcdef")

    code, _ = run_tester("gradescope", "--parts", "2A", "--minutes", "20")

    with zipfile.ZipFile("autograder.zip") as archive:
        assert (code, tomllib.loads(archive.read("course.toml").decode()).get("runs")) == (0, packed)


@pytest.mark.slow
def test_an_older_lab_keeps_20_runs_when_it_is_updated_or_released_again(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("course.toml").write_text("")
    marked_lab(Path("lab"), is_old=True)

    for command in ("update lab --course course.toml", "release other --course course.toml"):
        code, printed = run_tester(*command.split())

        lab = Path(command.split()[1])
        assert (code, default_runs_of(lab)) == (0, 20), printed
        assert "each test runs 20 times" in printed
        assert "Each test runs 20 times" in (lab / "docs/handouts/2a.md").read_text()


@pytest.mark.parametrize(
    ("rules", "said"),
    [
        ("", "tests run 4 times (raftlab's default)"),
        ("", "20 times (the default for tests that depend on chance)"),
        ("part.2A.runs = 1", "each test runs once (set by `runs` in"),
        ("test.test_re_election.runs = 7", "1 test runs 7 times (set by `runs` in"),
        ('policy = "fraction"', 'each test runs 20 times (the default for the policy "fraction")'),
    ],
)
def test_each_number_of_runs_is_given_with_its_source(tmp_path, rules, said):
    file = tmp_path / "course.toml"
    file.write_text(rules)
    assert said in runs_sentence(rules_in(file, parts=["2A"]), load_course(file))


@pytest.mark.slow
@pytest.mark.parametrize("command", ["github", "classroom50 --out out"])
@pytest.mark.parametrize(("is_old", "said"), [(True, "3 times (set by the earlier"), (False, "4 times (raftlab's")])
def test_an_autograder_for_github_names_its_runs(tmp_path, monkeypatch, command, is_old, said):
    monkeypatch.chdir(tmp_path)
    marked_lab(Path("lab"), is_old=is_old)
    assert said in run_tester(*command.split(), "lab")[1]


@pytest.mark.slow
@pytest.mark.parametrize(("version", "is_warned"), [("0.7.0", True), ("0.8.0", False), ("0.10.0", False)])
def test_gradescope_says_if_the_previous_autograder_made_more_runs(tmp_path, monkeypatch, version, is_warned):
    monkeypatch.chdir(tmp_path)
    Path("course.toml").write_text("")
    Path("secret").write_text("0123456789abcdef")
    previous = {"course.toml": b"", "raftlab/pyproject.toml": f'project.version = "{version}"'.encode()}
    Path("autograder.zip").write_bytes(zipped(previous))

    printed = run_tester("gradescope", "--parts", "2A")[1]

    assert "4 times (raftlab's default)" in printed
    assert ("`runs = 20`" in printed) == is_warned
