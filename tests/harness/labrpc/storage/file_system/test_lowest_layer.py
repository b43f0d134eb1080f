"""A host's environment, identity, standard streams and buffers, and the real files that it may read."""

from __future__ import annotations

import errno
import sys
from pathlib import Path

import pytest

from labrpc.wire.journal import Printed
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Options, Run
from tests.harness.labrpc.storage.file_system.conftest import SHELL

VARIABLES = """
import os
from unittest import mock

class Node:
    def seen(self):
        return {name for name in os.environ if name.startswith("MY_")}

def test_set(own_cluster, monkeypatch):
    monkeypatch.setenv("MY_SAME", "1")
    with mock.patch.dict(os.environ, MY_NEW="1"):
        assert own_cluster(Node, 1).server(0).seen() == {"MY_DEFAULT", "MY_NEW", "MY_SAME"}

def test_restored(own_cluster):
    assert own_cluster(Node, 1).server(0).seen() == {"MY_DEFAULT"}
"""


@pytest.mark.slow
def test_hosts_get_the_variables_of_tests_and_not_those_of_the_shell(pytester, monkeypatch):
    monkeypatch.setenv("MY_SHELL", "1")
    monkeypatch.setenv("MY_SAME", "1")
    pytester.makeconftest("import os; os.environ.setdefault('MY_DEFAULT', '1')")
    pytester.makepyfile(test_variables=VARIABLES)

    pytester.runpytest_subprocess("-n", "1").assert_outcomes(passed=2)


def test_each_host_has_its_own_variables_and_a_fixed_identity(shells):
    cluster = shells(servers=2)
    cluster.server(0).run("os.environ['HOME'] = '/data'")
    lines = """
        import getpass, platform, pwd
        assert getpass.getuser() == pwd.getpwuid(os.getuid()).pw_name == os.getenv("NONE", default="root")
        result = str(pathlib.Path.home()), platform.node()
    """

    assert [cluster.server(each).run(lines) for each in (0, 1)] == [("/data", "0"), ("/", "1")]


def test_standard_streams_are_descriptors(shells):
    cluster = shells()
    cluster.server(0).run("""
        import sys
        sys.stdout.reconfigure(line_buffering=True)
        sys.stdout.buffer.write(b"one "); print("line")
        saved = os.dup(1)
        os.dup2(os.open("log", os.O_WRONLY | os.O_CREAT), sys.stdout.fileno()); print("redirected")
        os.dup2(saved, 1); print("back", file=open("/dev/stdout", "w"))
        os.dup2(os.open("log", os.O_RDONLY), 0); print(input().upper())
    """)

    assert cluster.files(0) == {"/log": b"redirected\n"}
    printed = [each.text for each in cluster.journal if isinstance(each, Printed)]
    assert printed == ["one line", "back", "REDIRECTED"]


def test_threads_share_a_buffer_that_waits(shells):
    cluster = shells()
    cluster.server(0).run("""
        file = open(os.open("f", os.O_WRONLY | os.O_CREAT | os.O_SYNC), "w", 1)
        threads = [threading.Thread(target=file.write, args=(f"{each}\\n",)) for each in range(4)]
        [each.start() for each in threads], [each.join() for each in threads]
    """)

    assert sorted(cluster.files(0)["/f"].split()) == [b"0", b"1", b"2", b"3"]


def test_each_loop_finalizes_its_own_generators(shells):
    before = sys.get_asyncgen_hooks()
    finalized = (
        shells()
        .server(0)
        .run("""
        import asyncio
        async def rows(loop):
            try:
                yield
            finally:
                await asyncio.sleep(0.01)
                result.append(asyncio.get_running_loop() is loop)
        async def main():
            await asyncio.sleep(1)
            async for _ in rows(asyncio.get_running_loop()):
                break
            await asyncio.sleep(1)
            result.append("slept")
        result, other = [], threading.Thread(target=asyncio.run, args=(main(),))
        other.start(); asyncio.run(main()); other.join()
    """)
    )

    assert finalized == [True, True, "slept", "slept"]
    assert sys.get_asyncgen_hooks() == before


def test_a_host_reads_a_librarys_files(shells):
    assert (
        shells().server(0).run(f"result = open({pytest.__file__!r}, 'rb').read()") == Path(pytest.__file__).read_bytes()
    )


def test_a_host_reads_its_packages_data_and_changes_only_a_copy(tmp_path, monkeypatch):
    real = {"with_data/__init__.py": SHELL, "with_data/sql/schema": "old", "outside": ""}
    for name, text in real.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    monkeypatch.syspath_prepend(tmp_path)
    run = Run(1, Options())

    seen = (
        OwnCluster(run, "with_data:Shell", 1, settings=ProjectSettings(tmp_path))
        .server(0)
        .run("""
        sql = pathlib.Path(os.path.dirname(__file__), "sql")
        result = [(sql / "../../outside").exists()]
        try:
            shutil.rmtree(sql)
        except OSError as error:
            result.append(error.errno)
        (sql / "new").touch()
        result.append(os.listdir(sql))
        os.chdir(sql)
        with open("schema", "a") as file:
            file.write("er")
        result.append(open("schema").read())
    """)
    )
    run.discard()

    assert seen == [False, errno.EROFS, ["new", "schema"], "older"]
    assert [each.read_text() for each in (tmp_path / "with_data/sql").iterdir()] == ["old"]
