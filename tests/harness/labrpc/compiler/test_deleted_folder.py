"""The fork server outlives the test that has started it, and so it may outlive its current folder."""

import pytest

from labrpc.base.project import Project
from labrpc.hosts import fork_server
from tester.clusters.own_cluster import ClassCluster
from tester.clusters.run import Options, Run

SOURCE = """\
import os.path
import asyncio

class Server:
    def look(self):
        return asyncio.run(asyncio.sleep(0, "a")), os.path.exists("notes.txt")
"""


@pytest.mark.slow
def test_a_server_starts_after_the_folder_of_the_fork_server_was_deleted(tmp_path, monkeypatch):
    monkeypatch.setattr(fork_server, "_shared", {})
    folder = tmp_path / "deleted"
    folder.mkdir()
    with monkeypatch.context() as patched:
        patched.chdir(folder)
        process = fork_server.shared_fork_server()
    process.cpu_seconds()  # waits until it has started
    folder.rmdir()

    file = tmp_path / "looker.py"
    file.write_text(SOURCE)
    run = Run(1, Options(project=Project((("looker", str(file)),)), servers="processes"))
    try:
        assert ClassCluster(run, "looker:Server", 1).server(0).look() == ("a", False)
    finally:
        run.close()
        process.close()
