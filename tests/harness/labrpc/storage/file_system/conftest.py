"""Servers that run the lines which a test sends them."""

from __future__ import annotations

import textwrap

import pytest

from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Options, Run

IMPORTS = "import errno, fcntl, glob, io, mmap, os, pathlib, shutil, struct, tempfile, threading, time\n"

SHELL = f"""
import textwrap

class Shell:
    def __init__(self):
        self.names = {{"__file__": __file__}}

    def run(self, lines):
        exec({IMPORTS!r} + textwrap.dedent(lines), self.names)
        return self.names.pop("result", "done")
"""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    root = tmp_path_factory.mktemp("files")
    (root / "file_shell.py").write_text(textwrap.dedent(SHELL))
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(root)
        yield ProjectSettings(root)


@pytest.fixture
def shells(project):
    """`shells(seed=1, servers=1, world={…} or run=…, **options of OwnCluster)` starts a cluster."""
    runs = []

    def build(seed=1, servers=1, world=None, run=None, **options):
        runs.append(run or Run(seed, Options(**(world or {}))))
        return OwnCluster(runs[-1], "file_shell:Shell", servers, settings=project, **options)

    yield build
    for each in runs:
        each.discard()


def restart(cluster) -> dict[str, bytes]:
    """Crashes and starts server 0. Returns its files."""
    cluster.crash(0)
    cluster.start(0)
    return cluster.files(0)
