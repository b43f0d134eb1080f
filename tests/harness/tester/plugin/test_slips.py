"""A beginner's slips each get one clear line, and printed commands fit the shell."""

from __future__ import annotations

import subprocess
import sys

import pytest

from tester.base.shell_words import quoted
from tests.harness.report_reading import flattened


@pytest.fixture(scope="module")
def new_lab(tmp_path_factory):
    lab = tmp_path_factory.mktemp("slips") / "lab"
    said = subprocess.run([sys.executable, "-m", "tester", "new", lab], capture_output=True, text=True, check=True)
    assert "pytest -m 2A" in said.stdout
    return lab


def said_by_pytest(folder, *arguments):
    command = [sys.executable, "-m", "pytest", "-q", *arguments]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("folder", "arguments", "line"),
    [
        ("raft", [], "start pytest in"),
        (".", ["-p", "no:raftlab"], "activate its environment"),
    ],
    ids=["in a subfolder", "without the lab's environment"],
)
def test_a_slip_gets_one_line(new_lab, folder, arguments, line):
    said = said_by_pytest(new_lab / folder, *arguments)
    assert said.count(line) == 1
    assert len(said.strip().splitlines()) <= 3


@pytest.mark.slow
def test_what_is_not_written_yet_is_reported_once(new_lab):
    said = said_by_pytest(new_lab, "-m", "2A")
    assert flattened(said).count("rule is-implemented") == 1
    assert "tests fail in the same way" in said


@pytest.mark.parametrize(
    ("word", "written"),
    [
        ("tests/labs/test_2a.py::test_x", "tests/labs/test_2a.py::test_x"),
        ("--seed=7", "--seed=7"),
        ("my lab", '"my lab"'),
        ("test_x[a,b]", '"test_x[a,b]"'),
        ("a&b", '"a&b"'),
    ],
)
def test_a_word_is_quoted_for_cmd_and_powershell(word, written):
    assert quoted(word, is_windows=True) == written
