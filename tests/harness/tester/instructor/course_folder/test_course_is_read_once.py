"""A command opens the course file once, so all of its steps see the same course."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.harness.conftest import ROOT

COUNTING_TESTER = """
import os, sys
from tester.cli import main

def report_opening(event, arguments, course=os.path.abspath("course.toml"), command=os.getpid()):
    is_by_name = event == "open" and not isinstance(arguments[0], int)
    if is_by_name and os.getpid() == command and os.path.abspath(os.fsdecode(arguments[0])) == course:
        print("OPENED", flush=True)

sys.addaudithook(report_opening)
main()
"""

INSTRUCTORS_TABLE = """
[instructor]
given_raft = true
of = 100
"""


def openings(folder: Path, line: str) -> int:
    """Runs a command in `folder`, and returns how often its own process has opened course.toml there."""
    command = [sys.executable, "-c", COUNTING_TESTER, *line.split()]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout.count("OPENED")


@pytest.mark.slow
def test_each_command_of_a_semester_opens_the_course_file_once(tmp_path):
    folder = shutil.copytree(ROOT / "docs" / "examples" / "own_part", tmp_path / "course")
    rules = (folder / "course.toml").read_text()
    (folder / "course.toml").write_text(f'parts = ["7A"]\n{rules}{INSTRUCTORS_TABLE}')
    shutil.copytree(folder / "quorum", folder / "7A" / "submissions" / "ann" / "quorum")
    (folder / "7A" / "gradebook.csv").write_text("name,7A\nann,\n")
    lines = (
        "release",
        "update lab --course course.toml",
        "update lab",
        "grade --runs 1 --workers 1 --allow-unsandboxed",
        "gradebook --parts 7A",
    )

    assert {line: openings(folder, line) for line in lines} == dict.fromkeys(lines, 1)
