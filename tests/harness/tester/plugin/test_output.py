"""What servers print is shown where pytest shows a test's output, and that changes no run."""

from __future__ import annotations

import re
import shutil

import pytest

from tests.harness.conftest import ROOT

pytestmark = pytest.mark.slow

LINE = re.compile(r"^ +\d+\.\d{4}  server (\d)  (?:WARNING:root:)?(printed|logged) by (\d)$", re.MULTILINE)
EXPECTED = sorted((me, how, me) for me in "012" for how in ("printed", "logged"))


@pytest.fixture
def shown(run_pytest, tmp_path):
    """Runs a test on a Raft that prints. Returns the lines shown, and the journal's hash."""
    file = shutil.copytree(ROOT / "raft", tmp_path / "raft") / "raft.py"
    output = "self.me = me; import logging; print('printed by', me); logging.warning('logged by %d', me)"
    file.write_text(file.read_text().replace("self.me = me", output))

    def run(*options, passes=True):
        tests = tmp_path / "test_it.py"
        tests.write_text(f"def test_it(raft_cluster):\n    raft_cluster(servers=3).one_leader()\n    assert {passes}\n")
        result = run_pytest(*options, f"--solution={tmp_path}", f"--junitxml={tmp_path}/out.xml", tests=str(tests))
        [digest] = re.findall(r'"journal_hash" value="(\w+)"', (tmp_path / "out.xml").read_text())
        return sorted(LINE.findall(result.stdout.str())), digest

    return run


@pytest.mark.parametrize("options", ["-s", "-rP", "-rA", "-s -rP", "--capture=tee-sys", "-s --servers=processes"])
def test_each_line_of_a_passing_run_is_shown_once(shown, options):
    lines, digest = shown()
    assert lines == []
    assert shown(*options.split()) == (EXPECTED, digest)


def test_the_repetitions_of_a_failing_run_show_nothing(shown):
    assert shown("-s", "--shrink", "--shrink-budget=3runs", passes=False)[0] == EXPECTED


def test_workers_report_the_lines_too(shown):
    assert shown("-rP", "-n", "1")[0] == EXPECTED
