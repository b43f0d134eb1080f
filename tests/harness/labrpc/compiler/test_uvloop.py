"""A program that asks for uvloop gets the simulator's event loop."""

import contextlib

import pytest

from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster, Script
from tester.clusters.run import Options, Run

PROGRAM = """
import asyncio, uvloop

async def main():
    await asyncio.sleep(50)
    print(isinstance(asyncio.get_running_loop(), uvloop.Loop))

"""
STARTS = {
    "run": "uvloop.run(main())",
    "install": "uvloop.install(); asyncio.run(main())",
    "policy": "asyncio.set_event_loop_policy(uvloop.EventLoopPolicy()); asyncio.run(main())",
    "new loop": "uvloop.new_event_loop().run_until_complete(main())",
    "factory": "with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner: runner.run(main())",
}


@pytest.mark.parametrize("start", STARTS.values(), ids=STARTS)
def test_the_loop_runs_in_virtual_time(start, tmp_path):
    (tmp_path / "main.py").write_text(PROGRAM + start)
    with contextlib.closing(Run(1, Options())) as run:
        cluster = OwnCluster(run, Script("main.py"), settings=ProjectSettings(tmp_path))
        cluster.sleep(49)
        assert "True" not in cluster.output(0)
        cluster.sleep(2)
        assert "True" in cluster.output(0)
