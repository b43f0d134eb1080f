"""What is on the screen when pytest ends, and how many reports one bug prints."""

from __future__ import annotations

import contextlib
import os
import pty
import re
import subprocess
import sys
from xml.etree import ElementTree

import pytest

from tests.harness.own_pytest import run_in_process
from tests.harness.solutions import changed_reference

TESTS = """
from tester.parts import part

def commit_in_a_minority(cluster):
    leader = cluster.one_leader()
    for step in range(2, cluster.n):
        cluster.disconnect((leader + step) % cluster.n)
    cluster.server(leader).start(1)
    cluster.sleep(1)

@part("2B", points=5)
def test_first(raft_cluster):
    commit_in_a_minority(raft_cluster(servers=4))

@part("2B", points=5)
def test_second(raft_cluster):
    commit_in_a_minority(raft_cluster(servers=5))
"""
ARGUMENTS = "test_mine.py", "--solution=mine", "--seed=1"


@pytest.fixture(autouse=True)
def _lab(pytester):
    changed_reference(pytester.path / "mine", "committed_index(self.match_index)", "max(self.match_index)")
    pytester.makepyfile(test_mine=TESTS)


def last_screen(columns, rows, *options):
    """Returns the rows above the shell's next prompt."""
    ours, theirs = pty.openpty()
    command, shown = [sys.executable, "-m", "pytest", *ARGUMENTS, "--color=yes", *options], b""
    env = os.environ | {"COLUMNS": str(columns), "LINES": str(rows)}
    with subprocess.Popen(command, env=env, stdin=theirs, stdout=theirs, stderr=theirs):
        os.close(theirs)
        with contextlib.suppress(OSError):  # Linux: the other end is closed
            while data := os.read(ours, 1 << 16):
                shown += data
        os.close(ours)
    return re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", shown.decode()).splitlines()[1 - rows :]


@pytest.mark.parametrize(("columns", "rows", "workers"), [(80, 24, 0), (120, 40, 2)])
def test_the_last_screen_has_a_whole_verdict_its_replay_and_the_points(pytester, columns, rows, workers):
    screen = last_screen(columns, rows, f"-n{workers}")
    block = "\n".join(screen).partition("start here: ")[2]
    saved = [file.read_text(encoding="utf-8") for file in pytester.path.rglob("report.txt")]
    words = " ".join(block.replace("\\\n", "").split())

    assert max(map(len, block.splitlines())) <= columns
    assert re.search(r"server \d applied index 1.* at \d\.\d+ s .*pytest test_mine.py::test_\w+ --seed 1", words)
    assert "0 of 10 points" in words
    assert rows == 24 or "the logs" in block
    assert ["\x1b" in text for text in saved] == [False, False]


@pytest.mark.parametrize(("options", "reports"), [([], 1), (["-v"], 2)])
def test_one_bug_prints_one_report_but_junit_has_all(pytester, options, reports):
    text = run_in_process(pytester, *ARGUMENTS, "-n0", "--junitxml=all.xml", *options).stdout.str()
    assert len(re.findall(r"(?m)^_+ test_\w+ _+$", text)) == reports
    assert ("also applies to test_" in text) == (reports == 1)
    assert ["code that led to the failure (" in each.text for each in ElementTree.parse("all.xml").iter("failure")] == [
        True,
        True,
    ]
