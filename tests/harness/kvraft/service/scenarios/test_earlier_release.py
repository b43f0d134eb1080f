"""`kvraft scenario rolling-upgrade --upgrade-from` runs a real release, whose clients also work with new nodes."""

from __future__ import annotations

import os
import subprocess
import sys
from dataclasses import replace

import pytest

from kvraft.service.node.seen import read_seen
from kvraft.service.scenarios.driver import Options, Run
from labrpc.errors import HarnessError, UsageError
from tester.load.plans import SCENARIOS
from tests.harness.kvraft.conftest import ROOT, processes_of
from tests.harness.released.releases import COMMITS, check_out


@pytest.fixture
def previous_release(tmp_path):
    return check_out([*COMMITS][-1], tmp_path / "release", "kvraft", "labrpc", "raft")


def test_a_folder_without_the_command_is_refused(tmp_path):
    with pytest.raises(UsageError, match="holds no release"):
        Options(upgrade_from=str(tmp_path))


@pytest.mark.slow
def test_a_release_whose_nodes_do_not_start_is_reported_in_its_own_words(tmp_path, monkeypatch):
    package = tmp_path / "release" / "kvraft"
    package.mkdir(parents=True)
    (package / "__init__.py").touch()
    (package / "__main__.py").write_text("import sys; sys.exit(f'no command {sys.argv[1]}')")
    monkeypatch.setenv("PYTHONSAFEPATH", "1")
    run = Run(SCENARIOS["rolling-upgrade"], Options(nodes=3, upgrade_from=str(package.parent)), tmp_path)

    with pytest.raises(HarnessError, match="exit code 1: no command serve"):
        run.run()


@pytest.mark.weekly
def test_a_cluster_of_the_previous_release_is_upgraded_under_load(tmp_path, previous_release, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(ROOT), prepend=os.pathsep)
    # With so short a log, a node that was away needs a snapshot, which may come from the other release.
    scenario = replace(SCENARIOS["rolling-upgrade"], snapshot_bytes=2000)
    options = Options(
        nodes=3,
        seconds=200,
        clients=4,
        rate=100,
        election=(0.5, 1.0),
        recover_within=30,
        upgrade_from=str(previous_release),
    )
    run = Run(scenario, options, tmp_path)
    run.plan = run.plan[:4]

    def stop_at_an_answer_after_the_faults():
        happened = run.progress.happened
        is_over = len(happened) == len(run.plan) and all(each.ended for each in happened)
        if is_over and run.recording.next_answer(max(each.ended for each in happened)) is not None:
            run.stop.set()

    outcome = run.run(stop_at_an_answer_after_the_faults)

    assert outcome.held, outcome.promises
    assert [each.step.fault for each in outcome.happened] == ["upgrade", "upgrade", "upgrade", "replace"]
    assert not [note for note in outcome.notes if "failed" in note]
    [store] = {read_seen(tmp_path / f"node-{number}").store for number in range(3)}
    assert store
    assert not processes_of(tmp_path)


@pytest.mark.weekly
def test_the_commands_of_the_previous_release_use_these_nodes(tmp_path, previous_release, local):
    cluster, empty = local(), local(1)
    backup = str(tmp_path / "backup")

    def run(nodes, *arguments):
        command = [sys.executable, "-m", "kvraft", *arguments, "--nodes", ",".join(nodes.peers)]
        variables = {**os.environ, "PYTHONPATH": str(previous_release)}
        done = subprocess.run(command, cwd=previous_release, env=variables, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    run(cluster, "put", "owner", "ann", "--timeout", "60")
    run(cluster, "status")
    run(cluster, "transfer", str(cluster.followers()[0]), "--timeout", "60")
    run(cluster, "backup", backup, "--timeout", "60")
    run(empty, "restore", backup, "--timeout", "60")

    assert run(cluster, "member", "list", "--timeout", "60").count("voter") == 3
    assert run(cluster, "watch", "owner", "--count", "1") == "owner = ann (version 1)\n"
    assert run(empty, "get", "owner", "--timeout", "60") == "ann\n"
