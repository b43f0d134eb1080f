"""The folder of failing runs: what is kept of each, for how long, and how `tester failures` lists them."""

from __future__ import annotations

import json
import os
import re

import pytest
from typer.testing import CliRunner

from labrpc.base.verdict import ASSERTION, Verdict
from labrpc.wire.journal import Journal
from tester.cli import app
from tester.clusters.run import Run
from tester.clusters.service_cluster import KVCluster
from tester.report.compose.evidence import Evidence
from tester.report.saved import folder as failures
from tester.report.saved.folder import Kept
from tests.harness.histories import load_history
from tests.harness.own_pytest import run_in_process
from tests.harness.solutions import changed_reference


@pytest.fixture
def keep(tmp_path):
    """Keeps a run of two operations as a failure below tmp_path, with the given verdict and report."""
    run = Run(7)
    with KVCluster(run) as cluster:
        clerk = cluster.clerk()
        clerk.put("k", "v", 0)
        clerk.get("k")
        cluster.sleep(1)

        def kept(
            verdict: str | Verdict = "it broke", *, seed: int = 7, report: str = "", is_shrunk: bool = False
        ) -> Kept:
            run.seed = seed
            error = verdict.error() if isinstance(verdict, Verdict) else AssertionError(verdict)
            evidence = Evidence(run, error, "test_x", f"pytest test_x --seed {seed}")
            return failures.keep(tmp_path, evidence, report, is_shrunk=is_shrunk)

        yield kept


@pytest.mark.slow
def test_journal_history_and_pages_of_a_failure_are_kept(tmp_path, keep):
    kept = keep(report="the report")
    folder = kept.folder
    assert folder == tmp_path / ".raftlab" / "failures" / "test_x-seed-7"
    assert (folder / "report.txt").read_text() == "the report"
    with (folder / "run.journal").open("rb") as file:
        assert Journal.read(file).digest() == kept.failure.journal_hash
    model, history = load_history(folder / "history.jsonl")
    assert (model, len(history)) == ("kv", 2)
    assert "it broke" in (folder / "timeline.html").read_text()
    assert (folder / "history.html").exists()
    index = (folder.parent / "index.html").read_text()
    assert 'href="test_x-seed-7/timeline.html"' in index
    assert "pytest test_x --seed 7" in index


@pytest.mark.slow
def test_a_shrunk_run_is_kept_beside_the_whole_one(tmp_path, keep):
    assert [keep().folder.name, keep(is_shrunk=True).folder.name] == ["test_x-seed-7", "test_x-seed-7-shrunk"]
    assert len(failures.kept(tmp_path)) == 2


@pytest.mark.slow
def test_a_repeated_run_replaces_the_first(tmp_path, keep):
    keep("first")
    keep("second")
    assert [each.failure.text for each in failures.kept(tmp_path)] == ["second"]


@pytest.mark.slow
def test_only_the_latest_failures_stay(tmp_path, keep, monkeypatch):
    monkeypatch.setattr(failures, "MOST_KEPT", 2)
    for seed in (1, 2, 3):
        os.utime(keep(seed=seed).folder / "failure.json", (seed, seed))
    assert [each.failure.seed for each in failures.kept(tmp_path)] == [3, 2]
    assert not (tmp_path / failures.FOLDER / "test_x-seed-1").exists()


@pytest.mark.slow
def test_a_failure_that_release_0_1_0_kept_still_opens(tmp_path, keep):
    """It also said when the verdict's moment was, as `focus`."""
    file = keep().folder / "failure.json"
    stored = {**json.loads(file.read_text()), "focus": 1_500_000_000}
    del stored["details"]
    file.write_text(json.dumps(stored))
    (found,) = failures.kept(tmp_path)
    assert (found.failure.test, found.failure.seed, found.failure.text) == ("test_x", 7, "it broke")
    shown = CliRunner().invoke(app, ["timeline", "--root", str(tmp_path)])
    assert shown.exit_code == 0, shown.output
    assert re.search(r"test_x, seed 7, [-\d]+ [:\d]+: it broke", shown.output)


@pytest.mark.slow
def test_the_verdict_is_kept_with_its_rule_and_facts(tmp_path, keep):
    verdict = ASSERTION.broken("it broke", 1, term=2, events=[5], place="a.py:1", key="k")
    keep(verdict)
    assert [each.failure.verdict for each in failures.kept(tmp_path)] == [verdict]


def test_a_damaged_failure_is_skipped(tmp_path, keep):
    (keep().folder / "failure.json").write_text("{")
    assert failures.kept(tmp_path) == []


def test_the_index_shows_a_verdict_as_text(keep):
    assert "<script" not in (keep("<script>alert(1)</script>").folder.parent / "index.html").read_text()


@pytest.mark.slow
def test_the_command_lists_the_failures(tmp_path, keep):
    none = CliRunner().invoke(app, ["failures", "--root", str(tmp_path)])
    assert none.exit_code == 0
    assert "no failing run is saved" in none.output
    keep()
    some = CliRunner().invoke(app, ["failures", "--root", str(tmp_path)])
    assert some.exit_code == 1
    for text in ("test_x", "seed 7", "it broke", "timeline.html", "pytest test_x --seed 7"):
        assert text in some.output
    (inside := tmp_path / "raft").mkdir()
    assert CliRunner().invoke(app, ["failures", "--root", str(inside)]).output == some.output


@pytest.mark.slow
def test_the_command_groups_the_failures_that_are_alike(tmp_path, keep):
    """As the summary of pytest does."""
    places = {"at 0.3 s": "a.py:1", "in other words": "a.py:1", "too late": "a.py:2", "at 2 s": "a.py:1"}
    for seed, (text, place) in enumerate(places.items(), 1):
        os.utime(keep(ASSERTION.broken(text, place=place), seed=seed).folder / "failure.json", (seed, seed))
    text = CliRunner().invoke(app, ["failures", "--root", str(tmp_path)], env={"COLUMNS": "300"}).output
    assert [line.strip() for line in text.splitlines() if "look" not in line] == [
        "test_x: 4 runs, in 2 ways",
        "3 runs: at 2 s",
        "seeds 4, 2, 1",
        "replay pytest test_x --seed 4",
        "1 run:  too late",
        "seed 3",
        "replay pytest test_x --seed 3",
        "failures grouped by rule; begin with the shortest run of each group:",
        "assertion at a.py:1 (1 test, 3 runs; 14 events): pytest test_x --seed 1",
        "assertion at a.py:2 (1 test; 14 events): pytest test_x --seed 3",
        f"all runs: {tmp_path}/.raftlab/failures/index.html",
    ]


@pytest.mark.slow
def test_pytest_keeps_failing_runs_and_says_where(pytester, monkeypatch, tmp_path):
    pytester.makepyfile(
        """
        def test_leader(raft_cluster):
            cluster = raft_cluster(servers=3)
            assert cluster.one_leader() is None, "there is a leader"
        """
    )
    result = run_in_process(pytester, "-p", "no:cacheprovider", "--seed", "5")
    result.stdout.fnmatch_lines(["explore  *.raftlab/failures/test_leader-seed-5/timeline.html"])
    [found] = failures.kept(pytester.path)
    assert (found.failure.test, found.failure.seed, found.failure.text) == ("test_leader", 5, "there is a leader")
    (elsewhere := tmp_path / "elsewhere").mkdir()
    monkeypatch.chdir(elsewhere)
    file = f"{pytester.path}/test_pytest_keeps_failing_runs_and_says_where.py"
    result = run_in_process(pytester, "-p", "no:cacheprovider", "--seed", "5", "--rootdir", pytester.path, "-v", file)
    [named] = re.findall(r"more +tester timeline (\S+) --full", result.stdout.str())
    assert (elsewhere / named / "timeline.html").exists()
    monkeypatch.chdir(pytester.path)
    quiet = run_in_process(pytester, "-p", "no:cacheprovider", "--seed", "6", "--keep-no-failures")
    quiet.stdout.no_fnmatch_line("explore  *")
    assert len(failures.kept(pytester.path)) == 1


@pytest.mark.slow
def test_very_long_output_does_not_fill_the_terminal_and_all_of_it_is_kept(pytester, monkeypatch, tmp_path):
    standing = "        self.role = Role.CANDIDATE\n"
    printing = "        print('y' * 400_000)\n        for number in range(3_000): print('number', number)\n"
    solution = changed_reference(tmp_path / "solution", standing, standing + printing)
    pytester.makepyfile(
        """
        def test_long(raft_cluster):
            raft_cluster(servers=3).one_leader()
            raise AssertionError("x" * 1_000_000)
        """
    )
    result = run_in_process(pytester, "-p", "no:cacheprovider", "--seed=5", f"--solution={solution}")
    text = result.stdout.str()
    assert len(text) < 30_000
    result.stdout.fnmatch_lines(["whole  *.raftlab/failures/test_long-seed-5/report.txt"])
    result.stdout.fnmatch_lines(["output   tester logs test_long-seed-5"])
    assert "x" * 1_000_000 in (pytester.path / failures.FOLDER / "test_long-seed-5" / "report.txt").read_text()
    monkeypatch.chdir(pytester.path)
    logs = CliRunner().invoke(app, ["logs", "test_long-seed-5"])
    assert "y" * 400_000 in logs.stdout
    assert "number 2999" in logs.stdout


@pytest.mark.slow
def test_pytest_names_the_history_of_clients(pytester):
    pytester.makepyfile(
        """
        def test_put(kv_cluster):
            kv_cluster().clerk().put("k", "v", 0)
            raise AssertionError("wrong")
        """
    )
    result = run_in_process(pytester, "-p", "no:cacheprovider", "--seed", "5", "-v")
    result.stdout.fnmatch_lines(["history  *.raftlab/failures/test_put-seed-5/history.html"])
