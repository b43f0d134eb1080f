"""Grading on GitHub: what the commands write is run in a students' tree, and read as each service reads it."""

import json
import os
import re
import runpy
import shutil
import subprocess
import sys
from decimal import Decimal
from pathlib import Path
from unittest import mock

import pytest
import yaml
from typer.testing import CliRunner

from labrpc.errors import UsageError
from tester.cli import app
from tester.course.check.github_report import GitHubReport
from tester.course.grading.progress import GradingProgress
from tester.course.grading.scores import score_submission
from tester.course.update.changes import WORKFLOW
from tester.instructor.platforms.classroom50 import write_autograder
from tester.instructor.platforms.github import PushCheck
from tests.harness.solutions import plant_mutant
from tests.harness.students_labs import students_lab
from tests.harness.tester.course.made_up import FAILED, PASSED, a_rule, outcomes, submission
from tests.harness.tester.instructor.echo_course import echo_course
from tests.harness.verdicts import golden_error


def command(*arguments):
    return CliRunner().invoke(app, list(map(str, arguments)), catch_exceptions=False)


@pytest.fixture
def step(tmp_path, monkeypatch):
    """The folder with the files of a step."""
    monkeypatch.delenv("CLASSROOM", raising=False)
    monkeypatch.setenv("GITHUB_OUTPUT", str(tmp_path / "output"))
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", str(tmp_path / "summary"))
    return tmp_path


@pytest.fixture
def classroom50(step, monkeypatch):
    """The same, with the variables of Classroom 50's runner."""
    runner = {"CLASSROOM": "ds", "ASSIGNMENT": "lab2a", "ASSIGNMENT_TYPE": "individual", "USERNAME": "ann"}
    links = {"SUBMISSION_TAG": "submit/1", "COMMIT_URL": "c", "RELEASE_URL": "r", "REVIEW_URL": "v"}
    for name, value in {**runner, **links}.items():
        monkeypatch.setenv(name, value)
    monkeypatch.chdir(step)
    return step


def outputs(step):
    return dict(line.split("=", 1) for line in (step / "output").read_text().splitlines())


@pytest.mark.slow
def test_a_push_gets_its_points(step):
    tree = students_lab(step / "lab")
    shutil.copytree(plant_mutant("double-vote", step / "work") / "raft", tree / "raft", dirs_exist_ok=True)
    command("github", tree, "--parts", "2A", "--runs", 1)
    *_, grade, show = yaml.safe_load((tree / WORKFLOW).read_text())["jobs"]["grade"]["steps"]
    (step / "gh").write_text('#!/bin/sh\nprintf "%s\\n" "$@"')
    (step / "gh").chmod(0o755)
    path = os.pathsep.join([str(step), str(Path(sys.executable).parent), os.environ["PATH"]])

    def variables(of):
        names = {name: re.search(rf"steps\.{grade['id']}\.outputs\.(\w+)", text) for name, text in of.items()}
        return {name: outputs(step)[found[1]] for name, found in names.items() if found}

    def run(its):
        environment = {**os.environ, "PATH": path, **variables(its.get("env", {}))}
        return subprocess.check_output(["bash", "-ec", its["run"]], cwd=tree, env=environment, text=True)

    printed, status = run(grade), run(show).splitlines()

    points = float(outputs(step)["summary"].split()[0])
    assert 0 < points < 60
    assert f"{points:g} of 60 points" in printed
    assert {"state=failure", f"description={points:g} of 60 points"} < set(status)
    assert (step / "summary").read_text().startswith(f"## {points:g} of 60 points\n")


@pytest.mark.smoke("tester classroom50")
def test_classroom50_gets_a_result_from_the_autograder(classroom50, monkeypatch):
    tree = students_lab(classroom50 / "lab")
    command("classroom50", tree, "--parts", "2A", "--runs", 1, "--out", "ds/autograders/lab2a")
    autograder = runpy.run_path("ds/autograders/lab2a/autograder.py")
    shutil.rmtree(tree / "raft")  # so that no run is needed
    monkeypatch.chdir(tree)

    assert autograder["grade"](sys.executable) == 0

    result = json.loads((tree / "result.json").read_text())
    assert (result["score"], result["max-score"]) == (0, 60)


@pytest.mark.slow
def test_classroom50s_autograder_finds_the_courses_python_or_names_the_setting(tmp_path, monkeypatch, capsys):
    script = write_autograder(tmp_path, PushCheck([], "", "3.99"), minutes=1, force=False)
    find_python = runpy.run_path(str(script))["find_python"]
    monkeypatch.setenv("RUNNER_TOOL_CACHE", str(tmp_path))
    assert find_python() == sys.executable, "another version that can run the lab still gives feedback"

    with monkeypatch.context() as runner:
        runner.setattr(sys, "version_info", (3, 14, 2))
        with pytest.raises(SystemExit, match="2"):
            find_python()
    [sentence] = capsys.readouterr().out.splitlines()
    assert "type 3.99 as the assignment's Python" in sentence

    broken, cached = (tmp_path / f"Python/3.99.1/{machine}/bin/python3.99" for machine in ("arm64", "x64"))
    for python in (broken, cached):
        python.parent.mkdir(parents=True)
    broken.touch()
    cached.symlink_to(sys.executable)
    assert find_python() == str(cached)

    monkeypatch.setattr(sys, "version", "3.99.1 (main)")
    assert find_python() == sys.executable, "the assignment has the setting"


@pytest.mark.parametrize(
    ("statuses", "score", "status", "summary"),
    [
        ([PASSED, PASSED], 8, "success", "7.5 of 7.5 points"),
        ([PASSED, FAILED], 3, "failure", "3.75 of 7.5 points"),
        ([PASSED], 0, "error", "0 of 7.5 points so far"),
    ],
    ids=["full", "a part", "pending"],
)
def test_classroom50s_result_has_whole_points(classroom50, statuses, score, status, summary):
    rule, ann = a_rule("2A", "test_x", points=7.5, runs=2, policy="fraction"), submission("ann")

    GitHubReport().write(score_submission(ann, [rule], outcomes(ann.digest, rule, statuses)))

    result = json.loads((classroom50 / "result.json").read_text(), parse_float=pytest.fail)
    assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ", result.pop("datetime"))
    assert result == {
        "schema": "classroom50/result/v1",
        "classroom": "ds",
        "assignment": "lab2a",
        "assignment_type": "individual",
        "owner": "ann",
        "submission": "submit/1",
        "commit": "c",
        "release": "r",
        "review": "v",
        "score": score,
        "max-score": 8,
        "tests": [{"test-name": "2A test_x", "passed": score == 8, "score": score, "max-score": 8}],
    }
    assert outputs(classroom50) == {"status": status, "summary": summary}
    assert (classroom50 / "release-body.md").read_text().startswith(f"## {summary}\n")


@pytest.mark.smoke("tester new", "tester github")
def test_a_new_lab_gets_a_workflow_which_only_force_replaces(tmp_path):
    tree = tmp_path / "lab"
    assert "is your lab" in command("new", tree).output
    command("github", tree, "--parts", "2A", "--runs", 1)
    assert "--parts 2A --runs 1 " in (tree / WORKFLOW).read_text()
    with pytest.raises(UsageError, match="replace it with --force"):
        command("github", tree, "--parts", "2B")
    command("github", tree, "--parts", "2B", "--force")
    assert "--parts 2B " in (tree / WORKFLOW).read_text()
    assert "--runs" not in (tree / WORKFLOW).read_text(), "a new lab's workflow follows the course"


@pytest.mark.slow
def test_a_verdict_stays_text_and_is_shortened(step):
    rules = [a_rule("2A", f"test_{number}", runs=1) for number in range(100)]
    known = [each for rule in rules for each in outcomes("d", rule, [FAILED], "a|b <img> [x](y)\n# z" + "§" * 2000)]

    GitHubReport().write(score_submission(submission("ann"), rules, known))

    assert r"| a\|b \<img\> \[x\](y)\\n\# z" in (step / "summary").read_text()
    assert (step / "summary").stat().st_size < 128 << 10


def test_other_places_are_refused(tmp_path, monkeypatch):
    monkeypatch.delenv("GITHUB_OUTPUT", raising=False)
    with golden_error():
        command("github", tmp_path)
    with pytest.raises(UsageError, match="--github works only in GitHub Actions"):
        command("check", tmp_path, "--github")


def test_the_status_mentions_secret_tests(step):
    rule = a_rule("2A", "test_x", points=60, runs=1)
    GitHubReport().write(score_submission(submission("ann"), [rule], outcomes("d", rule, [PASSED])), Decimal(40))
    assert all("40 more" in text for text in (outputs(step)["summary"], (step / "summary").read_text()))


@pytest.mark.slow
def test_a_push_that_runs_out_of_time_is_scored_by_one_run_of_each_test_of_each_part(step, monkeypatch):
    monkeypatch.chdir(echo_course(step))
    monkeypatch.setattr(GradingProgress, "outcome", mock.Mock(side_effect=[None, None, None, KeyboardInterrupt]))

    assert command("check", "class/ann", "--course", "course.toml", "--github", "--runs", 5, "--workers", 1).exit_code

    assert outputs(step)["summary"] == "200 of 200 points (provisional); time ran out"
    assert "after 4 of 20 runs" in (step / "summary").read_text()
