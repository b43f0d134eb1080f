"""The cache of compiled code never changes a result."""

from __future__ import annotations

import os

import pytest

from labrpc.compiler import bundle, disk_cache
from labrpc.compiler.bundle import CodeBundle
from labrpc.compiler.disk_cache import cached
from labrpc.hosts import loader


@pytest.fixture(autouse=True)
def folder(monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    return tmp_path / "raftlab"


def test_a_result_is_kept_for_its_inputs_only():
    assert cached(lambda: b"first", b"a", b"b") == cached(lambda: b"second", b"a", b"b") == b"first"
    assert cached(lambda: b"third", b"ab", b"") == b"third"


@pytest.mark.slow
def test_results_do_not_displace_each_other():
    for made in (b"first", b"second"):
        assert {cached(made.upper, b"%d" % n) for n in range(500)} == {b"FIRST"}


def test_the_oldest_results_are_removed_when_there_are_too_many(folder, monkeypatch):
    monkeypatch.setattr(disk_cache, "_FILES", 4)
    monkeypatch.setattr(disk_cache, "_WRITES_PER_CLEANUP", 1)
    for n in range(4):
        cached(lambda: b"old", b"%d" % n)
    for file in folder.iterdir():
        os.utime(file, (0, 0))
    (folder / "demo").mkdir()
    cached(lambda: b"new", b"a")
    assert len(list(folder.iterdir())) == 1 + 3
    assert cached(lambda: b"again", b"a") == b"new"


def test_a_damaged_file_is_not_believed(folder):
    cached(lambda: b"first", b"a")
    [file] = folder.iterdir()
    file.write_bytes(file.read_bytes()[:-1])
    assert cached(lambda: b"second", b"a") == b"second"


def test_a_folder_that_others_may_write_is_not_used(folder):
    cached(lambda: b"first", b"a")
    folder.chmod(0o777)
    assert cached(lambda: b"second", b"a") == b"second"


def test_it_works_without_a_folder(folder):
    folder.touch()
    assert cached(lambda: b"first", b"a") == b"first"


def test_equal_code_in_two_places_has_its_own_path_in_each(tmp_path):
    for name in ("one", "other"):
        file = tmp_path / name / "raft" / "__init__.py"
        file.parent.mkdir(parents=True)
        file.write_text("def f(): pass\n")
        code = CodeBundle.build(tmp_path / name, {}).modules["raft"].code
        assert {code.co_filename, code.co_consts[0].co_filename} == {str(file)}


def test_a_library_module_is_compiled_by_one_process_only(monkeypatch):
    first = bundle.library_code.__wrapped__("sched", instrumented=False, ordered=True)
    monkeypatch.setattr(bundle, "order_sets", lambda tree: pytest.fail("compiled again"))
    assert bundle.library_code.__wrapped__("sched", instrumented=False, ordered=True) == first


def test_a_process_without_the_cache_compiles_no_library_module_that_it_was_handed(monkeypatch):
    packed = loader.packed_library()
    monkeypatch.setattr(bundle, "precompiled", {})
    monkeypatch.setattr(loader, "precompiled", bundle.precompiled)
    loader.unpack_library(packed)
    monkeypatch.setattr(bundle, "_compile", None)
    handed = bundle.library_code.__wrapped__("asyncio.base_events", instrumented=False, ordered=True)
    assert "BaseEventLoop" in handed.unpacked().co_names
