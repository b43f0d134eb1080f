"""What students have and what is graded cannot drift apart unseen."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from typer.testing import CliRunner

from tester.cli import app
from tests.harness.conftest import ROOT
from tests.harness.students_labs import install_harness
from tests.harness.tester.course.handed_in import make_folder

pytestmark = pytest.mark.slow

COURSE = 'parts = ["2A", "2B"]\nruns = 1\n[instructor]\nlab = "lab"\nresults = "grades"\nsubmissions = "{part}"\n'
TESTS = "tests/labs/test_2a_election.py"


def command(line: str) -> str:
    done = CliRunner().invoke(app, line.split())
    assert done.exit_code == 0, (done.output, done.exception)
    return done.output


def warnings() -> list[str]:
    return [
        line
        for line in command("grade --parts 2A --dry-run").splitlines()
        if re.search("tester (update|restore)", line)
    ]


def edit(path: str, old: str, new: str) -> None:
    assert old in Path(path).read_text()
    Path(path).write_text(Path(path).read_text().replace(old, new, 1))


@pytest.fixture(scope="module")
def released(tmp_path_factory) -> Path:
    folder = make_folder(tmp_path_factory.mktemp("course"), {"course.toml": COURSE.encode(), "2A/ann/raft/x.py": b""})
    command(f"release --course {folder}/course.toml")
    return folder


@pytest.fixture(autouse=True)
def course(released, tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(shutil.copytree(released, tmp_path / "course"))


def test_comments_handouts_and_tests_of_other_parts_are_no_drift():
    edit(f"lab/{TESTS}", "\ndef test_idle", "\n# a hint\ndef test_idle")
    edit("lab/docs/handouts/2a.md", "#", "##")
    edit("lab/course.toml", "runs", "# a hint\nruns")
    make_folder(Path("lab"), {"tests/labs/test_2b_more.py": b"def test_more(): ..."})
    assert warnings() == []


@pytest.mark.parametrize("path", [TESTS, "tests/conftest.py", "tests/labs/test_2a_more.py"])
def test_an_edit_in_the_lab_is_named_and_its_remedy_works(path):
    with Path("lab", path).open("a") as file:
        file.write("\ndef test_more(): ...\n")
    [warning] = warnings()
    assert f"lab/{path} was edited" in warning
    if path == TESTS:
        assert f"`tester grade` ignores the edits in {path}" in command("update lab")
    Path("lab", path).unlink()
    command("update lab")
    assert warnings() == []


def test_a_changed_rule_is_named_until_the_lab_has_it():
    edit("course.toml", "runs = 1", "runs = 1\nlate.percent_per_day = 5")
    [warning] = warnings()
    assert "course.toml (late.percent_per_day); run `tester update`" in warning
    assert "differs" not in command("update")
    assert warnings() == []


def test_a_students_workflow_follows_the_course():
    workflow = ".github/workflows/points.yml"
    command("github lab --parts 2A")
    shutil.copytree("lab", "ann")
    command("github lab --parts 2B --force")
    environment = {**os.environ, "PYTHONPATH": str(install_harness(Path("lab"), Path("site")).resolve())}
    subprocess.run([sys.executable, "-m", "tester", "update", "../ann"], cwd="lab", env=environment, check=True)
    assert "--parts 2B" in Path("ann", workflow).read_text()
    assert not Path("ann/kept-edits").exists()
    command("update ann --course course.toml")
    assert "--parts 2B" in Path("ann", workflow).read_text(), "a package without a workflow leaves hers alone"


def test_a_dead_link_in_a_courses_handout_is_named_by_release_and_update():
    handout = shutil.copytree(ROOT / "docs/examples/own_part", Path("own")) / "docs/handouts/7a.md"
    handout.write_text("# 7A\n\nSee [the rules](../rules.md) and [the gallery](../gallery/README.md).\n")

    for action in ("release", "update"):
        printed = command(f"{action} own-lab --course own/course.toml")
        assert ("../gallery/README.md" in printed, "../rules.md" in printed) == (True, False)
