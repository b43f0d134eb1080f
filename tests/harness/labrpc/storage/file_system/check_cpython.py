"""Runs the fitting parts of CPython's own tests of `os` and `io` on a host."""

from __future__ import annotations

import builtins
import functools
import gc
import importlib.util
import re
import sys
import unittest
from importlib.machinery import SourceFileLoader
from types import ModuleType
from typing import Any

import pytest

from labrpc.base.project import Project
from labrpc.compiler.bundle import CodeBundle
from labrpc.storage.file_system.folder import Folder
from labrpc.storage.file_system.tree import Tree
from labrpc.virtual.host import Host
from labrpc.wire.frames import HostSettings
from tests.harness.labrpc.virtual.test_stdlib_suites import run_on_host

pytestmark = [
    pytest.mark.skipif(sys.platform != "linux", reason="the lists are for Linux"),
    pytest.mark.filterwarnings("ignore"),
]

CLASSES = {
    "test_os.test_os": """
        MiscTests FileTests StatAttributeTests UtimeTests EnvironTests WalkTests BytesWalkTests MakedirTests
        RemoveDirsTests DevNullTests URandomTests TestInvalidFD LinkTests FSEncodingTests CPUCountTests
        FDInheritanceTests PathTConverterTests BlockingTests ExportsTests TestScandir TestPEP519 ReadlinkTests
    """,
    "test_io.test_general": "CIOTest PyIOTest CMiscIOTest",
    "test_io.test_bufferedio": "CBufferedReaderTest CBufferedWriterTest CBufferedRWPairTest CBufferedRandomTest",
    "test_io.test_textio": "CTextIOWrapperTest",
    "test_io.test_fileio": "CAutoFileTests COtherFileTests PyAutoFileTests PyOtherFileTests",
    "test_io.test_file": "CAutoFileTests COtherFileTests",
}

LEFT_OUT = {
    "no warnings": r"\.C.*(garbage_collection|warn_on_dealloc|SetBufferSize|openwrapper)|CIOTest.test_destr|resource_w",
    "holes take room": "large_file_ops",
    "one time for each file": "test_utime(|_by_.*|_directory)$",
    "checks of odd arguments": (
        "InvalidFd_overflow|issue31577|utime_(invalid|decimal)|path_t_converter$|bytes_like|readinto_badarg|set_to_None"
    ),
    "no warning for a bool as a descriptor": "InvalidFD.test_f(dopen|chdir|datasync|sync|truncate)$|BooleanFd",
    "the internals of FileIO differ": "CAutoFileTests.test(Blksize|Finalizing|_subclass_repr)",
    "replaced names of os": "get_exec_path|type_fqdn|reload_environ",
    "a buffer of 8 KiB": "DefaultBufferSize",
    "no garbage collection": "PyIOTest.test_garbage_collection",
    "other names in io": "test___all__",
    "pickle cannot find the tests' classes": "pickling_subclass",
    "it fails on Python 3.15.1 itself": "readline_limit_with_short_read",
}
"""A reason -> a pattern for the cases that it applies to."""

OF_HOST = """
    _io asyncio fcntl grp io mmap os pathlib posix pwd select shutil signal socket tempfile threading time uuid
""".split()  # noqa: SIM905 - a table of words
EXECUTED = (
    "_pyio",
    "test.support.os_helper",
    "test.support.threading_helper",
    "test.test_io.utils",
    "test.test_os.utils",
)
SKIPPED = (
    "_testcapi",
    "subprocess",
    "test.support.script_helper",
    "test.support.socket_helper",
)


class Skipping(ModuleType):
    """Stands for a module that would reach the real machine."""

    def __getattr__(self, name: str) -> Any:
        def skip(*args: object, **options: object) -> None:
            raise unittest.SkipTest(f"it needs {self.__name__}")

        return 2**31 - 1 if name.isupper() else type(name, (), {"__init__": skip})


def load(host: Host, name: str) -> ModuleType:
    """Executes a module of tests with the host's modules for files."""

    @functools.cache
    def own(full: str) -> Any:
        if full in OF_HOST:
            return host.loader.import_module(full)
        if full in SKIPPED:
            return Skipping(full)
        if full not in (name, *EXECUTED):
            return None
        spec, module = importlib.util.find_spec(full), ModuleType(full)
        names = {**vars(builtins), "open": host.loader.builtins.open, "__import__": import_module}
        vars(module).update(__builtins__=names, __file__=spec.origin)
        exec(SourceFileLoader(full, spec.origin).get_code(full), vars(module))
        return module

    def import_module(full: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0) -> Any:
        if level:
            full = f"{name.rpartition('.')[0]}.{full}"
        found = own(full) or __import__(full, fromlist=fromlist)
        if replaced := {each: module for each in fromlist or () if (module := own(f"{full}.{each}"))}:
            return type(full, (), vars(found) | replaced)
        return found

    return own(name)


@pytest.mark.parametrize(("module", "cls"), [(name, cls) for name in CLASSES for cls in CLASSES[name].split()])
def test_cpython_cases_pass_on_a_host(module, cls, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("test.support.gc_collect", functools.partial(gc.collect, 0))
    monkeypatch.setattr("test.support.in_systemd_nspawn_sync_suppressed", bool)
    monkeypatch.setattr("test.support.strace_helper._can_strace", bool)
    monkeypatch.setattr("test.support.use_resources", ["cpu"])
    settings = HostSettings("host", 1, bytes(16), "host", [], 50, 1000, 0, 1 << 20)
    host, result = Host(settings, CodeBundle({}, {}, project=Project((), (), tuple(sys.path)))), unittest.TestResult()
    host.used_folder = Folder(host, Tree(1 << 26).encode())

    def run() -> None:
        try:
            cases = unittest.defaultTestLoader.loadTestsFromTestCase(getattr(load(host, f"test.{module}"), cls))
        except Exception:
            result.addError(unittest.TestCase(), sys.exc_info())
            return
        fitting = (case for case in cases if not any(re.search(each, case.id()) for each in LEFT_OUT.values()))
        unittest.TestSuite(fitting).run(result)
        print(f"{cls}: {cases.countTestCases()} cases, {result.testsRun} fit, {len(result.skipped)} skip themselves")

    gc.disable()  # as in a run
    try:
        ended = run_on_host(host, run)
    finally:
        host.end()
        gc.enable()

    if failed := [f"{case.id()}: {text.strip().splitlines()[-1]}" for case, text in result.failures + result.errors]:
        pytest.fail("\n".join(failed), pytrace=False)
    assert ended
    assert result.testsRun > len(result.skipped)
    assert not list(tmp_path.iterdir())
