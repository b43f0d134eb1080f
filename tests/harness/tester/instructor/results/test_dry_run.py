"""A dry run gives each submission one line, with its problem first."""

from __future__ import annotations

from pathlib import Path

import pytest
from typer.testing import CliRunner

from tester.cli import app
from tests.harness.tester.course.handed_in import make_folder, make_zip
from tests.harness.verdicts import golden

pytestmark = pytest.mark.slow

WORK = {"raft/raft.py": b"class Raft: ...\n"}


@pytest.fixture(autouse=True)
def in_a_narrow_terminal(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "40")
    Path("course.toml").write_text("[late]\npercent_per_day = 10")


def listing(*options: str) -> list[str]:
    """Returns the lines without the last one, which estimates the CPU time."""
    result = CliRunner().invoke(app, ["grade", "class", "--parts", "2A,2B", "--dry-run", *options])
    assert "nothing was graded" in result.stderr, result.output
    return result.stdout.splitlines()[:-1]


def test_the_worst_problem_comes_first_in_a_line_and_in_the_list():
    make_folder(Path("class/ann"), WORK)
    make_zip(Path("class/bo.zip"), WORK)
    make_folder(Path("class/dee"), {"raft/raft.py": b"import numpy\nnumpy.zeros(3)\n"})
    Path("class/eve.zip").write_text("no zip")
    Path("late.csv").write_text("name,days_late\nbo,1\ndee,2")
    golden("\n".join(listing("--submitted", "late.csv")))


def test_a_team_has_one_line_and_namesakes_have_one_each():
    for folder in ("Red_1", "Wei Li_2", "Wei Li_3"):
        make_folder(Path("class", f"{folder}_assignsubmission_file"), WORK)
    Path("teams.csv").write_text("name,team\nAnn,Red\nBo,Red")
    Path("names.csv").write_text("name,student\nWei Li_3_assignsubmission_file,Wei Li (physics)")
    Path("late.csv").write_text("name,days_late")
    golden("\n".join(listing("--teams", "teams.csv", "--names", "names.csv", "--submitted", "late.csv")))


def test_a_name_cannot_add_a_line_or_a_colour():
    make_folder(Path("class", "[red]a\nok  b\x1b[2J"), WORK)
    [line] = listing()
    assert "[red]a ok  b\N{REPLACEMENT CHARACTER}[2J" in line
