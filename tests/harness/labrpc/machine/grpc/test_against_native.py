"""A program sees the same on a host as on native grpcio, with the installed, the oldest and the newest version."""

from __future__ import annotations

import contextlib
import json
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from labrpc.machine.libraries.grpcio import NEWEST_TESTED, OLDEST_TESTED
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster, Script
from tester.clusters.run import Options, Run
from tests.harness.conftest import ROOT
from tests.harness.raftlab.test_lowest_versions import run, uv

pytestmark = pytest.mark.slow

CASES = Path(__file__).with_name("cases.py")


def compare(python: str | Path, unused_port: Callable[[], int]) -> None:
    ports = [str(unused_port()) for _ in range(3)]
    # Native gRPC would send its calls to a proxy if the environment named one.
    native = subprocess.run([python, CASES, *ports], env={}, capture_output=True, text=True, check=False)
    simulated = run(python, CASES.with_name("on_a_host.py"), *ports, PYTHONPATH=str(ROOT)).splitlines()

    assert simulated == native.stdout.splitlines(), native.stderr
    assert len(simulated) == len(re.findall(r"^@(?:aio_)?case$", CASES.read_text("utf-8"), re.MULTILINE)) + 1


def test_a_host_prints_what_native_grpcio_prints(unused_port):
    compare(sys.executable, unused_port)


def test_repeated_fields_and_maps_behave_like_the_native_ones(shop_project):
    def results(lines):
        return {(code, field): result for code, each in map(json.loads, lines) for field, result in each.items()}

    script, settings = Script("field_operations.py"), ProjectSettings(shop_project)
    native = results(
        subprocess.check_output([sys.executable, shop_project / "field_operations.py"], env={}).splitlines()
    )
    with contextlib.closing(Run(1, Options())) as simulation:
        cluster = OwnCluster(simulation, script, settings=settings)
        while cluster.server(0).is_up:
            cluster.sleep(1)
        simulated = results(cluster.output(0))

    assert native["f == []", "no entries"].startswith("[True")
    assert {
        case: (result, simulated[case]) for case, result in native.items() if result not in (None, simulated[case])
    } == {}
    only_on_a_host = {re.match(r"f \S+|[^(]*", case[0])[0] for case in native if simulated[case] and not native[case]}
    assert only_on_a_host == {"f +=", "f.index", "f.count", "f.get", "copy.copy", "copy.deepcopy"}


@pytest.mark.weekly
@pytest.mark.parametrize("version", [OLDEST_TESTED, NEWEST_TESTED], ids=["oldest", "newest"])
def test_it_does_so_with_other_versions_of_grpcio(version, unused_port, tmp_path):
    python = tmp_path / "bin" / "python"
    uv("venv", "--python", sys.executable, tmp_path)
    uv("pip", "install", "--python", python, "--only-binary", ":all:", "-r", "pyproject.toml", f"grpcio=={version}")
    assert run(python, "-c", "import grpc; print(grpc.__version__)").strip() == version

    compare(python, unused_port)
