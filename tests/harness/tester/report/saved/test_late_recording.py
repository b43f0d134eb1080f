"""`tester timeline` records a saved run on demand, but only the user's own run of unchanged code."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from tester.report.saved.folder import CAUSE, FOLDER, RECORDING
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_in_process, run_tester

pytestmark = pytest.mark.slow

TEST = """
from pathlib import Path

Path("executed").touch()

def test_x(raft_cluster):
    raft_cluster(servers=3).sleep(2 if Path("longer").exists() else 1)
    assert False
"""
SAVED = FOLDER / "test_x-seed-1"
EXECUTED = Path("executed")


@pytest.fixture
def fail(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    shutil.copytree(ROOT / "raft", "mine/raft")
    pytester.makepyfile(test_mine=TEST)

    def fail(*options):
        result = run_in_process(pytester, "test_mine.py", "--solution=mine", "--seed=1", "--tb=no", *options)
        result.assert_outcomes(failed=1)
        EXECUTED.unlink()

    return fail


def saved_files():
    return {file.name: file.read_bytes() for file in SAVED.iterdir()}


def assert_opens_without_executing(folder=SAVED):
    code, output = run_tester("timeline", str(folder))
    assert (code, "repeating" in output, EXECUTED.exists()) == (0, False, False)
    return output


@pytest.mark.parametrize("options", [["--watch=voted_for"], ["--html=x.html"], []], ids=["watch", "html", "diagram"])
def test_a_missing_recording_is_made_once_and_gives_the_whole_report(fail, options):
    fail("--tb=auto")
    expected = saved_files()
    fail()
    (SAVED / "notes.txt").write_text("mine")
    assert RECORDING not in saved_files()

    code, output = run_tester("timeline", *options)

    assert (code, "repeating" in output) == (0, True), output
    assert saved_files().keys() == {*expected, "notes.txt"}
    for name in ("report.txt", CAUSE):
        assert saved_files()[name] == expected[name]
    EXECUTED.unlink()
    assert_opens_without_executing()


@pytest.mark.parametrize("file", ["mine/raft/raft.py", "test_mine.py", "conftest.py"])
def test_changed_code_is_not_executed(fail, file):
    fail()
    with open(file, "a") as source:
        source.write("\n# edited\n")
    assert "pytest test_mine.py::test_x --seed 1" in assert_opens_without_executing()


@pytest.mark.parametrize("option", [f"--solution={ROOT}", "--no-recording"], ids=["outside the lab", "not wanted"])
def test_some_runs_are_never_recorded_later(fail, option):
    fail(option)
    assert_opens_without_executing()


def test_another_users_run_executes_nothing_even_if_it_comes_with_its_whole_lab(fail, monkeypatch, tmp_path):
    fail()
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    assert_opens_without_executing()


def test_a_run_that_was_copied_into_the_lab_executes_nothing(fail):
    fail()
    received = shutil.copytree(SAVED, FOLDER / "received")
    assert_opens_without_executing(received)

    shutil.rmtree(SAVED)
    shutil.copytree(received, SAVED)
    assert_opens_without_executing()


def test_a_saved_run_cannot_choose_what_is_executed(fail):
    fail()
    (SAVED / "test_theirs.py").write_text(TEST)
    failure = json.loads((SAVED / "failure.json").read_bytes())
    failure |= {"replay": f"pytest {SAVED}/test_theirs.py::test_x --seed 1", "sources": {}}
    (SAVED / "failure.json").write_text(json.dumps(failure))
    assert_opens_without_executing()


def test_a_repetition_that_differs_leaves_the_saved_run_as_it_was(fail):
    fail()
    before = saved_files()
    Path("longer").touch()

    code, output = run_tester("timeline")

    assert (code, EXECUTED.exists(), "cannot record" in output) == (0, True, True)
    assert saved_files() == before
