import contextlib
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Options, Run


@pytest.fixture(scope="session")
def shop_project(tmp_path_factory) -> Path:
    """A copy of the folder `project`, with the modules that protoc generates."""
    folder = Path(shutil.copytree(Path(__file__).with_name("project"), tmp_path_factory.mktemp("grpc") / "project"))
    protoc = sys.executable, "-m", "grpc_tools.protoc", "-I.", "--python_out=.", "--grpc_python_out=.", "shop.proto"
    subprocess.run([*protoc, "fields.proto"], cwd=folder, check=True)
    return folder


@pytest.fixture
def shop(shop_project, monkeypatch):
    """Starts a server of the class with the given name, and returns the cluster and a customer."""
    monkeypatch.syspath_prepend(shop_project)
    with contextlib.ExitStack() as stack:

        def start(server="Shop", seed=1, **mode):
            run = stack.enter_context(contextlib.closing(Run(seed, Options(**mode))))
            cluster = OwnCluster(run, f"shops:{server}", settings=ProjectSettings(shop_project), time_limit=600)
            cluster.sleep(0.1)
            return cluster, cluster.client("shops:Customer")

        yield start
