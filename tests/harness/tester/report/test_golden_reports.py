"""The default and the full report of three mutants of each part, and of users' own servers, are as in `golden/`.

To see what a change does to them, run this file with RAFTLAB_REWRITE_GOLDEN=1, and read `git diff`. A golden file
records what a report says today, so it may well contain a miss.
"""

from __future__ import annotations

import re
import shutil
import subprocess
import xml.etree.ElementTree as ElementTree
from pathlib import Path

import pytest

from tester.engine.pytest_command import start_pytest
from tester.instructor.samples import mutants
from tester.parts import PARTS
from tests.harness.own_pytest import outside_of_pytest
from tests.harness.rebuilt_reports import RebuiltReport, case_of_mutant, with_relative_paths
from tests.harness.saved_failures import ROOT, SOLUTION, Case, saved_failure
from tests.harness.verdicts import golden_whole_file
from tests.tools.matrix.report_figures import COLUMNS

HERE = Path(__file__).parent

MUTANTS = {
    "1A-output-written-in-place": ("test_worker_comes_back", 1),
    "1A-reduce-before-maps-end": ("test_index", 1),
    "1A-reports-counted": ("test_worker_comes_back", 1),
    "2A-double-vote": ("test_many_elections", 2),
    "2A-leader-silent-at-first": ("test_initial_election", 1),
    "2A-lock-held-across-a-call": ("test_re_election", 1),
    "2B-applier-not-woken": ("test_basic_agree", 1),
    "2B-no-consistency-check": ("test_leader_failure", 1),
    "2B-whole-log-each-time": ("test_rpc_bytes", 1),
    "2C-log-not-restored": ("test_persist_basic", 1),
    "2C-vote-not-saved": ("test_persist_basic", 1),
    "2C-waits-for-a-leader-after-a-restart": ("test_persist_basic", 1),
    "2D-applies-again-after-a-snapshot": ("test_snapshot_basic", 1),
    "2D-compacted-log-saved-wrong": ("test_snapshot_basic", 1),
    "2D-log-kept-for-the-slowest": ("test_snapshot_basic", 1),
    "3A-acquire-waits-for-itself": ("test_lock_one_client_unreliable", 1),
    "3A-first-touch-makes-two-locks": ("test_new_keys", 1),
    "3A-never-maybe": ("test_unreliable_put", 1),
    "3B-answered-before-agreed": ("test_rsm_basic", 1),
    "3B-slow-is-lost": ("test_rsm_basic", 1),
    "3B-submit-hangs-after-kill": ("test_rsm_shutdown", 1),
    "4A-async-get-from-own-state": ("test_one_partition", 1),
    "4A-get-from-own-state": ("test_one_partition", 1),
    "4A-refused-from-own-state": ("test_one_partition", 1),
    "4B-refused-request-does-not-count-as-applied": ("test_service_snapshot_storm", 6),
    "4B-restore-keeps-what-it-has": ("test_snapshot_rpc", 1),
    "4B-snapshot-omits-the-table": ("test_snapshot_rpc", 1),
    "5A-delete-thaws-the-shard": ("test_group_joins", 1),
    "5A-deleted-before-installed": ("test_group_joins", 1),
    "5A-group-clerk-numbers-the-puts": ("test_put_across_a_move", 1),
    "5B-install-again-is-old": ("test_successor_finishes_a_change", 1),
    "5B-install-again-overwrites": ("test_controller_dies_at_each_request", 1),
    "5B-recovery-stops-at-a-moved-shard": ("test_successor_finishes_a_change", 1),
    "5C-catalog-publishes-an-old-number": ("test_old_controllers", 1),
    "5C-current-read-before-next": ("test_old_controllers_unreliable", 1),
    "5C-refused-publish-is-fatal": ("test_rival_controllers", 1),
    "6A-empty-value-not-written": ("test_commit_in_one_group", 1),
    "6A-stale-told-as-conflict": ("test_stale_versions", 1),
    "6A-txn-get-takes-empty-for-missing": ("test_commit_in_one_group", 1),
    "6B-aborts-not-recorded": ("test_clerk_pauses_at_each_request", 1),
    "6B-conflict-told-as-stale": ("test_clerk_pauses_at_each_request", 1),
    "6B-locks-do-not-move": ("test_shards_move_while_locked", 1),
}
"""The test and the seed of each mutant. Choose runs with few events, because a fresh clone has to record them all."""

OWN_SERVERS = ["over_grpc", "over_http", "over_rpc", "over_sockets"]
NAMES = [*MUTANTS, *OWN_SERVERS]

CARETS = re.compile(r"^ +[~^]+\n", re.MULTILINE)
"""The markers below a line of a traceback. Each version of Python draws them in its own way."""


def mutant_of(name):
    return mutants.load(ROOT / mutants.FOLDER / f"{name.partition('-')[2]}.toml")


def case_of(name):
    if name in MUTANTS:
        return case_of_mutant(mutant_of(name), *MUTANTS[name])
    if name == "over_grpc":
        pytest.importorskip("grpc")
    files = {file.name: file.read_text(encoding="utf-8") for file in sorted(HERE.glob(f"own_servers/{name}/*.py"))}
    return Case(name, files, "check.py::test_servers", seed=1)


def rebuilt(case):
    failure = saved_failure(case)
    assert failure is not None, f"{case.name} passes; choose another test or seed"
    return RebuiltReport(case, failure)


@pytest.mark.parametrize("name", NAMES)
def test_the_report_is_as_in_its_golden_file(name):
    report = rebuilt(case_of(name))

    texts = f"## default\n{report.default()}\n## full\n{report.full()}"
    golden_whole_file(HERE / "golden" / f"{name}.txt", CARETS.sub("", texts))


def test_each_part_has_three_mutants_and_each_golden_file_has_a_case():
    assert [mutant_of(name).part for name in MUTANTS] == [part for part in sorted(PARTS) for _ in range(3)]
    assert sorted(file.stem for file in HERE.glob("golden/*")) == sorted(NAMES)


def test_no_setting_of_the_terminal_changes_a_rebuilt_report(monkeypatch):
    case = case_of("over_rpc")
    usual = rebuilt(case)
    texts = usual.default(), usual.full()
    for variable, value in {"COLUMNS": "57", "FORCE_COLOR": "1", "TERM": "dumb"}.items():
        monkeypatch.setenv(variable, value)

    report = rebuilt(case)

    assert (report.default(), report.full()) == texts


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
def test_a_rebuilt_report_is_to_the_letter_what_pytest_prints_and_saves(tmp_path, name):
    case = case_of(name)
    case.write(tmp_path)
    (tmp_path / "pytest.ini").write_text("[pytest]\naddopts = -p no:hypothesispytest\n")
    arguments = [case.test, f"--seed={case.seed}", "-n0", "--junitxml=results.xml"]
    if case.is_graded:
        shutil.copytree(ROOT / "tests/labs", tmp_path / "tests/labs", ignore=shutil.ignore_patterns("__pycache__"))
        arguments.append(f"--solution={SOLUTION}")
    variables = {**outside_of_pytest(), "COLUMNS": str(COLUMNS)}

    start_pytest(arguments, env=variables, cwd=tmp_path, stdin=subprocess.DEVNULL).wait()
    report = rebuilt(case)

    printed = ElementTree.parse(tmp_path / "results.xml").findtext(".//failure")
    without_saved_files = re.sub(r"(?m)^(explore|files|history|output)  .*\n?", "", printed)
    assert report.default() == with_relative_paths(without_saved_files, tmp_path)
    [saved] = tmp_path.glob(".raftlab/failures/*/report.txt")
    assert report.full() == with_relative_paths(saved.read_text(encoding="utf-8"), tmp_path)
