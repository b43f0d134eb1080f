"""The cache of failures returns only what a new run would return."""

from __future__ import annotations

import ast
import importlib.metadata
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from tester.engine.deciding_code import modules_named, source_files
from tests.harness import saved_failures
from tests.harness.saved_failures import ROOT, Case, deciding_files, saved_failure

SERVER = """\
class Server:
    def value(self):
        return 1
"""
TEST = """\
def test_value(own_cluster):
    value = own_cluster("one:Server", 1).server(0).value()
    assert value == 2, f"the value is {value}"
"""
CASE = Case("one", {"one.py": SERVER, "check.py": TEST}, "check.py::test_value", seed=1)

DECIDING = [
    "labrpc/analysis/recording/host.py",
    "tester/judge/progress.py",
    "tester/programs/own_class.py",
    "tester/report/compose/second_run.py",
    "tests/harness/saved_failures.py",
    "tests/labs/data.txt",
]
ONLY_RENDERING = [
    "tester/plugin/report.py",
    "tester/report/causes/leads.py",
    "tester/report/compose/report.py",
    "tests/harness/rebuilt_reports.py",
]


@pytest.fixture
def cache(tmp_path, monkeypatch):
    """An empty cache, whose key comes from made-up files in `tmp_path`. `runs` lists the cases that had to be run."""
    for name in (*DECIDING, *ONLY_RENDERING):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    runs, run = [], saved_failures._run

    def listed_run(case):
        runs.append(case)
        return run(case)

    monkeypatch.setattr(saved_failures, "_run", listed_run)
    monkeypatch.setattr(saved_failures, "ROOT", tmp_path)
    monkeypatch.setattr(saved_failures, "FOLDER", tmp_path / "cache")
    monkeypatch.setattr(saved_failures, "_PROCESS_STARTED_AT", time.time() + 3600)
    monkeypatch.setattr(saved_failures, "_key_of_the_lab", saved_failures._key_of_the_lab.__wrapped__)
    monkeypatch.setattr(importlib.metadata, "distributions", list)
    return SimpleNamespace(runs=runs, folder=tmp_path / "cache")


def verdict_of(case):
    return saved_failure(case).error.verdict.text


def with_server(text):
    return CASE._replace(files={**CASE.files, "one.py": text})


def test_a_failure_is_run_only_once(cache):
    assert [verdict_of(CASE), verdict_of(CASE)] == ["the value is 1"] * 2
    assert cache.runs == [CASE]


def test_a_pass_is_run_only_once(cache):
    correct = with_server(SERVER.replace("1", "2"))

    assert [saved_failure(correct), saved_failure(correct)] == [None, None]
    assert cache.runs == [correct]


def test_a_case_with_other_code_or_another_seed_is_run_again(cache):
    saved_failure(CASE)

    assert saved_failure(CASE._replace(seed=2)).run.seed == 2
    assert verdict_of(with_server(SERVER.replace("1", "3"))._replace(seed=2)) == "the value is 3"


@pytest.mark.parametrize("name", [*DECIDING, "tester/clusters/new_file.py", *ONLY_RENDERING])
def test_an_edit_makes_the_cache_stale_unless_its_file_only_renders_reports(cache, tmp_path, name):
    saved_failure(CASE)
    (tmp_path / name).parent.mkdir(exist_ok=True)
    (tmp_path / name).write_text("# a comment\n")

    saved_failure(CASE)

    assert len(cache.runs) == (1 if name in ONLY_RENDERING else 2)


def test_another_python_or_another_package_makes_the_cache_stale(cache, monkeypatch):
    saved_failure(CASE)
    monkeypatch.setattr(sys, "version", f"{sys.version} rebuilt")
    saved_failure(CASE)
    for version in "12":
        packages = [SimpleNamespace(metadata={"Name": "msgspec", "Version": version})]
        monkeypatch.setattr(importlib.metadata, "distributions", packages.copy)
        saved_failure(CASE)

    assert len(cache.runs) == 4


DAMAGES = {
    "empty": lambda data: b"",
    "half written": lambda data: data[: len(data) // 2],
    "one bit changed": lambda data: data[:-9] + bytes([data[-9] ^ 1]) + data[-8:],
    "with the end of a longer file": lambda data: data + b"rest",
}


@pytest.mark.parametrize("damage", DAMAGES.values(), ids=DAMAGES)
def test_a_damaged_file_is_made_again_once(cache, damage):
    saved_failure(CASE)
    [file] = cache.folder.iterdir()
    file.write_bytes(damage(file.read_bytes()))

    assert [verdict_of(CASE), verdict_of(CASE)] == ["the value is 1"] * 2
    assert len(cache.runs) == 2


def test_a_cache_that_cannot_be_written_only_costs_time(cache):
    cache.folder.write_text("a file in place of the folder")

    assert verdict_of(CASE) == "the value is 1"


def test_nothing_is_saved_if_the_lab_was_edited_after_this_process_had_started(cache, monkeypatch):
    monkeypatch.setattr(saved_failures, "_PROCESS_STARTED_AT", time.time() - 3600)

    assert verdict_of(CASE) == "the value is 1"
    assert not cache.folder.exists()


def test_a_failure_whose_second_run_went_wrong_is_not_saved(cache, monkeypatch):
    monkeypatch.setattr("tester.report.compose.second_run._why_unusable", lambda *_: "took too long")

    assert saved_failure(CASE).second.omissions
    assert not cache.folder.exists()


def test_a_failure_that_depends_on_the_machines_speed_is_not_saved(cache):
    test = "from labrpc.errors import CodeFault\n" + TEST.replace(
        'assert value == 2, f"the value is {value}"', 'raise CodeFault("too slow", is_of_the_machine=True)'
    )

    assert verdict_of(CASE._replace(files={**CASE.files, "check.py": test})) == "too slow"
    assert not cache.folder.exists()


@pytest.mark.slow
def test_the_key_has_every_module_that_a_run_may_import():
    file_by_module = source_files()
    programs = ROOT.glob("tester/programs/*.py")
    unread_files = [Path(saved_failures.__file__), *ROOT.glob("tests/labs/*.py"), *programs]
    reached_files = set(unread_files)
    # `Cluster.clues` imports these, and only reports call that method.
    del file_by_module["tester.report.clues.clue"], file_by_module["tester.report.clues.find_clues"]
    while unread_files:
        for module in modules_named(ast.parse(unread_files.pop().read_bytes())):
            file = file_by_module.get(module)
            if file is not None and file not in reached_files:
                reached_files.add(file)
                unread_files.append(file)

    assert ROOT / "tester/judge/progress.py" in reached_files
    assert reached_files - set(deciding_files()) == set()
