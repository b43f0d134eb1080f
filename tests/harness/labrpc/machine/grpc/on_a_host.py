"""Runs `cases.py` on a simulated host, with the given arguments, and prints what it has printed."""

import contextlib
import sys
from pathlib import Path

from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster, Script
from tester.clusters.run import Options, Run

if __name__ == "__main__":
    with contextlib.closing(Run(1, Options())) as run:
        cluster = OwnCluster(run, Script("cases.py", *sys.argv[1:]), settings=ProjectSettings(Path(__file__).parent))
        while cluster.server(0).is_up:
            cluster.sleep(1)
        print(*cluster.output(0), sep="\n")
