"""Every command that shows a kept run names the files that have been edited since."""

from __future__ import annotations

import json
import shutil

import pytest

from tester.report.saved.find_run import find_run
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_in_process, run_tester
from tests.harness.solutions import plant_mutant

pytestmark = pytest.mark.slow

NOTE = "raft/raft.py has changed"
COMMANDS = "timeline", "timeline --watch voted_for", "timeline --html page.html", "logs", "export", "failures"


@pytest.fixture
def fail(pytester):
    """Keeps a failure in the current folder, and returns the file with the mistake."""

    def run(*options):
        solution = plant_mutant("double-vote", pytester.path / "my code")
        shutil.copy(ROOT / "tests/labs/test_2a_election.py", pytester.path)
        result = run_in_process(pytester, "-k", "many_elections", "--seed=2", f"--solution={solution}", *options)
        result.assert_outcomes(failed=1)
        return solution / "raft/raft.py"

    return run


def noted():
    return [command for command in COMMANDS if NOTE in run_tester(*command.split())[1]]


@pytest.mark.parametrize("kind", ["recorded", "not recorded", "of version 0.2.0"])
def test_each_command_notices_an_edit(fail, pytester, kind):
    file = fail("--no-recording") if kind == "not recorded" else fail()
    if kind == "of version 0.2.0":
        kept = find_run(None, pytester.path).folder / "failure.json"
        kept.write_text(
            json.dumps({key: value for key, value in json.loads(kept.read_text()).items() if key != "sources"})
        )
    assert noted() == []

    file.write_text(f"# one more line\n{file.read_text()}")

    assert noted() == list(COMMANDS)
    assert NOTE in (pytester.path / "page.html").read_text()


def test_other_line_ends_and_a_moved_lab_are_no_change_but_a_deleted_file_is(fail, pytester, tmp_path):
    file = fail()
    file.write_bytes(b"\xef\xbb\xbf" + file.read_bytes().replace(b"\n", b"\r\n"))
    moved = shutil.copytree(pytester.path, tmp_path / "moved")
    file.unlink()
    assert find_run(None, moved).changes() == ""
    assert "raft/raft.py" in find_run(None, pytester.path).changes()
