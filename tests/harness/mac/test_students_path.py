"""A student's first day, under the stand-in for a Mac."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from labrpc.sandbox.confinement import CPU_SECONDS
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tests.harness.conftest import ROOT
from tests.harness.mac.stand_in import Mac, make_mac
from tests.harness.report_reading import flattened
from tests.harness.solutions import plant_mutant

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def mac(tmp_path_factory) -> Mac:
    return make_mac(tmp_path_factory.mktemp("mac"))


def run(mac: Mac, folder: Path, *command: str, expected: int = 0) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(mac.command(*command), cwd=folder, env=mac.variables, capture_output=True, text=True)
    assert done.returncode == expected, done.stdout + done.stderr
    return done


def test_a_student_gets_from_a_new_lab_past_a_failure_to_all_points(mac, tmp_path):
    run(mac, tmp_path, "tester", "new", "my lab")
    lab, failing = tmp_path / "my lab", ("test_many_elections", "--seed", "2")
    first = run(mac, lab, "pytest", "-k", "test_initial_election", expected=1).stdout
    assert "platform darwin" in first
    assert "rule is-implemented" in flattened(first)

    shutil.copytree(plant_mutant("double-vote", tmp_path) / "raft", lab / "raft", dirs_exist_ok=True)
    with attempt(graded_test(failing[0]), Run(2, Options(solution=lab))) as on_linux:
        journal_hash = f"hash {on_linux.run.journal_hash}"
    assert journal_hash in run(mac, lab, "pytest", "-v", "-k", *failing, expected=1).stdout
    assert journal_hash in run(mac, lab, "tester", "replay", "-v", *failing, expected=1).stdout

    shutil.copytree(ROOT / "raft", lab / "raft", dirs_exist_ok=True)
    checked = run(mac, lab, "tester", "check", "--parts", "2A", "--runs", "1", "-n", "1")
    assert re.search(r"\b([1-9]\d*) of \1 points", checked.stdout)
    [warning] = (line for line in checked.stderr.splitlines() if "sandbox" in line)
    assert warning.endswith(": only Linux has a sandbox")


CONFINED = """
import json, os, resource
from labrpc.sandbox.confinement import Confinement

confinement, (other, keep), ranges = Confinement("no bubblewrap"), os.pipe(), []
os.dup2(other, 200)
closerange = os.closerange
os.closerange = lambda low, high: (ranges.append(high - low), closerange(low, high))
confinement.enter(keep)
print(json.dumps({
    "open": [os.path.exists(f"/dev/fd/{descriptor}") for descriptor in (other, keep, 200)],
    "closes": sum(ranges),
    "cpu": resource.getrlimit(resource.RLIMIT_CPU)[0],
    "lacks limits": bool(confinement.missing["limits"]),
}))
"""


def test_a_server_gets_the_other_limits_and_closes_only_what_is_open(mac, tmp_path):
    seen = json.loads(run(mac, tmp_path, "python", "-c", CONFINED).stdout)
    assert seen.pop("closes") < 20
    assert seen == {"open": [False, True, False], "cpu": CPU_SECONDS, "lacks limits": True}
