"""pytest explains the easiest failure in full, and repeats no other run."""

from __future__ import annotations

import re

import pytest

from labrpc.base.code_rules import IS_IMPLEMENTED, THREADS_SURVIVE
from tester.judge.elections import ONE_LEADER
from tester.judge.progress import LEADER_IN_TIME
from tester.report.compose.report import Report
from tester.report.saved.folder import RECORDING, kept
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_in_process

pytestmark = pytest.mark.slow

TESTS = """
def run_for(raft_cluster, seconds):
    with open("runs.txt", "a") as file:
        print(seconds, file=file)
    raft_cluster(servers=3).sleep(seconds)

def fail_alike():
    assert False, "one kind"

def test_long(raft_cluster):
    run_for(raft_cluster, 3)
    fail_alike()

def test_short(raft_cluster):
    run_for(raft_cluster, 1)
    fail_alike()

def test_other(raft_cluster):
    run_for(raft_cluster, 2)
    assert False, "another kind"
"""
ALL = ["test_long", "test_other", "test_short"]


@pytest.fixture
def run(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(ROOT))

    def run(*options, tests=TESTS):
        pytester.makepyfile(test_mine=tests)
        result = run_in_process(pytester, "test_mine.py", f"--solution={ROOT}", "--seed=1", "-n0", *options)
        assert result.ret == pytest.ExitCode.TESTS_FAILED
        return result.stdout.str()

    return run


def reports_in(output):
    """Returns the text that pytest has printed for each test."""
    _, *parts = re.split(r"(?m)^_+ (test_\w+) _+$", output.partition("short test summary")[0])
    return dict(zip(parts[::2], parts[1::2], strict=True))


def recorded_tests(root):
    return sorted(saved.failure.test for saved in kept(root) if (saved.folder / RECORDING).exists())


@pytest.mark.parametrize("workers", ["-n0", "-n1"])
def test_the_easiest_failure_is_whole_and_another_kind_has_its_box_and_its_command(pytester, run, workers):
    reports = reports_in(run(workers))

    assert list(reports) == ["test_other", "test_short"]
    assert re.search(r"another kind.*╯\nreplay +pytest test_mine.py::test_other [^\n]+$", reports["test_other"], re.S)
    assert ("explore" in reports["test_short"], "This report lacks" in reports["test_short"]) == (True, False)
    assert (pytester.path / "runs.txt").read_text().split() == ["3", "1", "2", "1"]
    latest, *others = kept(pytester.path)
    assert (latest.failure.test, recorded_tests(pytester.path), len(others)) == ("test_short", ["test_short"], 2)
    for saved in others:
        assert f"run `{saved.failure.replay}`" in (saved.folder / "report.txt").read_text(encoding="utf-8")
        assert "This report lacks" in (saved.folder / "timeline.html").read_text(encoding="utf-8")


def test_a_worker_records_nothing_if_another_worker_has_an_easier_failure(pytester, run):
    tests = """
        from pathlib import Path
        from tests.harness.waiting import eventually

        def test_short(raft_cluster):
            raft_cluster(servers=3).sleep(1)
            assert False

        def test_long(raft_cluster):
            eventually(lambda: list(Path().glob(".raftlab/failures/test_short*/run.recording")))
            raft_cluster(servers=3).sleep(2)
            assert False, "after the other worker"
    """
    reports = reports_in(run("-n2", tests=tests))

    assert "after the other worker" in reports["test_long"]
    assert recorded_tests(pytester.path) == ["test_short"]


@pytest.mark.parametrize(
    ("options", "recorded"),
    [
        (["-v"], ALL),
        (["--tb=no", "--junitxml=all.xml"], ALL),
        (["-x"], ["test_long"]),
        (["-k", "other"], ["test_other"]),
        (["--no-recording"], []),
    ],
    ids=["verbose", "junit", "first failure", "replay", "no recording"],
)
def test_the_options_decide_which_runs_are_recorded(pytester, run, options, recorded):
    run(*options)
    assert recorded_tests(pytester.path) == recorded


@pytest.mark.parametrize("style", ["no", "line"])
def test_without_tracebacks_every_run_is_saved_but_none_is_repeated(pytester, run, style):
    run(f"--tb={style}")
    assert (pytester.path / "runs.txt").read_text().split() == ["3", "1", "2"]
    assert sorted(saved.failure.test for saved in kept(pytester.path)) == ALL


def test_no_report_is_made_if_it_is_neither_printed_nor_saved(run, monkeypatch):
    monkeypatch.delattr(Report, "of")
    assert "3 failed" in run("--tb=no", "--keep-no-failures")


@pytest.mark.parametrize(
    ("harder", "easier"),
    [(ONE_LEADER, THREADS_SURVIVE), (LEADER_IN_TIME, ONE_LEADER), (IS_IMPLEMENTED, LEADER_IN_TIME)],
    ids=lambda rule: rule.name,
)
def test_a_verdict_that_is_closer_to_the_mistake_wins_over_a_shorter_run(run, harder, easier):
    tests = f"""
        from labrpc.base.verdict import RULES

        def test_long(raft_cluster):
            raft_cluster(servers=3).sleep(2)
            raise RULES[{easier.name!r}].failed("wrong", 0)

        def test_short(raft_cluster):
            raft_cluster(servers=3).sleep(1)
            raise RULES[{harder.name!r}].failed("wrong", 0)
    """
    assert [test for test, text in reports_in(run(tests=tests)).items() if "explore" in text] == ["test_long"]


def test_a_plain_test_wins_over_a_shorter_storm(run):
    tests = """
        from tester.plugin import run_of

        def test_storm(raft_cluster, request):
            raft_cluster(servers=3).sleep(1)
            run_of(request.node).is_stormy = True
            assert False

        def test_plain(raft_cluster):
            raft_cluster(servers=3).sleep(2)
            assert False
    """
    assert [test for test, text in reports_in(run(tests=tests)).items() if "explore" in text] == ["test_plain"]


def test_a_broken_test_keeps_its_traceback(run):
    reports = reports_in(run(tests=TESTS.replace('assert False, "another kind"', "{}[7]")))
    assert ("Traceback" in reports["test_other"], "explore" in reports["test_short"]) == (True, True)
