"""A stored result never outlives a change to a test's data, and a change to a test's code stops the command."""

from __future__ import annotations

import contextlib
import os
import platform
import shutil
import sqlite3
import subprocess
import sys
from pathlib import Path

import pytest

from labrpc.analysis.replay.recorded_inbox import this_python
from labrpc.errors import UsageError
from tester.base.course_parts import VARIABLE, use_course
from tester.course.grading.grades_database import Store
from tester.course.grading.jobs_and_outcomes import Job, Task
from tester.course.grading.passed_runs import FILE as PASSED_RUNS
from tester.course.grading.worker_pool import Worker
from tester.course.settings.grading_options import suite_digest
from tester.engine import code_fingerprint
from tester.engine.pool import Limits
from tester.engine.result import Result
from tester.engine.run_inputs import InputWatch
from tester.instructor.grade import dask_pool
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import outside_of_pytest
from tests.harness.tester.instructor.grade.dask_cluster import DaskCluster

OURS = Path("tests/labs/test_2a_ours.py")
READS = """
from pathlib import Path
NAME = "beside.json"
def cases(case):
    return case["results"], Path(__file__).parents[2] / "data", open(NAME), Path(__file__).parent / "../above.txt"
"""
INPUTS = (
    str(OURS),
    "tests/labs/cases.json",
    "tests/labs/more/1.bin",
    "tests/labs/helper.py",
    "tests/labs/linked/a.txt",
    "data/deep/a.txt",
    "beside.json",
    "tests/above.txt",
)
OTHERS = (
    "results/class.csv",
    "notes.txt",
    "tests/labs/.DS_Store",
    "tests/labs/.test_2a_ours.py.swp",
    "tests/labs/cases.json~",
    "tests/labs/__pycache__/helper.pyc",
)


@pytest.fixture(autouse=True)
def course(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    for folder in ("tests/labs", "elsewhere"):
        Path(folder).mkdir(parents=True)
    Path("tests/labs/linked").symlink_to(tmp_path / "elsewhere")
    Path("elsewhere/loop").symlink_to(tmp_path / "tests/labs")
    for file in map(Path, (*INPUTS, *OTHERS, "course.toml")):
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(READS if file == OURS else "")
    use_course(Path("course.toml"))


def digest(*, with_data: bool = True) -> str:
    code_fingerprint.forget()
    return suite_digest(with_data=with_data)


def edit(file: Path) -> None:
    file.write_text(file.read_text() + "changed = 1\n")


@pytest.mark.slow
@pytest.mark.parametrize("name", [*INPUTS, *OTHERS])
def test_a_change_counts_if_a_test_may_read_the_file(name):
    watch, before = InputWatch(), digest()
    edit(Path(name))
    changed = [os.path.abspath(name)] if name in INPUTS else []
    assert (digest() != before, watch.changed_files()) == (name in INPUTS, changed)


@pytest.mark.slow
def test_data_counts_by_its_name_but_not_by_the_place_of_the_course(tmp_path_factory):
    watch, before = InputWatch(), digest()
    Path("elsewhere/loop").unlink()
    copy = shutil.copytree(".", tmp_path_factory.mktemp("copy") / "course")
    Path("tests/labs/cases.json").rename("tests/labs/other.json")
    assert (digest() != before, len(watch.changed_files())) == (True, 2)
    use_course(copy / "course.toml")
    assert digest() == before


@pytest.mark.slow
def test_the_line_ends_of_a_test_do_not_count():
    before = digest()
    OURS.write_text(READS, newline="\r\n")
    assert digest() == before


@pytest.mark.slow
def test_an_edit_that_was_undone_is_noticed():
    os.utime(OURS, (0, 0))
    watch = InputWatch()
    watch.check()
    edit(OURS)
    OURS.write_text(READS)
    with pytest.raises(UsageError, match=str(OURS)):
        watch.check()


def test_an_edit_of_the_harness_is_noticed(monkeypatch):
    monkeypatch.setattr("tester.engine.run_inputs.source_files", lambda: {"tester.judge": Path("judge.py")})
    Path("judge.py").touch()
    watch = InputWatch()
    edit(Path("judge.py"))
    with pytest.raises(UsageError, match=r"judge\.py"):
        watch.check()


@pytest.mark.slow
def test_changed_data_is_collected_and_announced_once():
    watch, calls = InputWatch(), []
    watch.on_changed_data = lambda: calls.append("changed")
    watch.check()
    assert calls == []
    Path("tests/labs/log.txt").touch()
    watch.check()
    Path("tests/labs/log.txt").unlink()
    edit(Path("data/deep/a.txt"))
    watch.check()
    assert (calls, watch.changed_data) == (["changed"], {"tests/labs/log.txt", "data/deep/a.txt"})


@pytest.mark.slow
def test_a_dask_worker_follows_the_tests_from_one_grading_to_the_next(monkeypatch, tmp_path):
    def do(suite: str) -> object:
        task = Task(Job("d", "2A", "test_more", 0, 1), {})
        return dask_pool.do_task(
            task, limits=Limits(), suite=suite, python=this_python(), allow_unsandboxed=True
        ).result

    workers, first = [], digest(with_data=False)
    monkeypatch.setattr(dask_pool, "_thread_local", type(dask_pool._thread_local)())
    monkeypatch.setattr(dask_pool.tempfile, "tempdir", str(tmp_path / "results"))
    monkeypatch.setattr(Worker, "do", lambda worker, _: workers.append(worker) or Result())
    assert do(first) == do(first) == Result()
    edit(OURS)
    with pytest.raises(UsageError, match="another version"):
        do(first)
    second = digest(with_data=False)
    assert do(second) == Result()
    assert [worker is workers[0] for worker in workers] == [True, True, False]
    monkeypatch.setattr(Worker, "do", lambda *_: edit(OURS))
    with pytest.raises(UsageError, match=str(OURS)):
        do(second)


EDITS_A_FILE = """
from pathlib import Path
from tester.parts import part

@part("2A", points=1)
def test_before(lab_run): ...

@part("2A", points=1)
def test_during(lab_run):
    Path(__file__).with_name("{name}").write_text("[]")

@part("2A", points=1)
def test_after(lab_run): ...
"""
GRADE = "grade ann --out results/2a --seeds seeds --allow-unsandboxed"


def prepare(edited: str) -> None:
    OURS.write_text(EDITS_A_FILE.format(name=edited))
    shutil.copytree(ROOT / "raft", "ann/raft")
    Path("seeds").write_text("1")


def run(command: str) -> subprocess.CompletedProcess[str]:
    tests = "test_before", "test_during", "test_after"
    main = f"from tests.harness.tester.course.short_parts import main; exec(main({tests}))"
    options = "--course course.toml --parts 2A --runs 1"
    if "--scheduler" not in command:
        options += " --workers 1"
    variables = outside_of_pytest() | {"PYTHONPATH": str(ROOT)}
    words = [sys.executable, "-P", "-c", main, *command.split(), *options.split()]
    return subprocess.run(words, env=variables, capture_output=True, text=True, check=False)


@pytest.mark.weekly
@pytest.mark.parametrize("command", [GRADE, "check ann"], ids=["grade", "check"])
def test_a_command_stops_at_the_first_result_after_a_change_of_code(command):
    prepare("helper.py")
    done = run(command)
    assert (done.returncode, "tests/labs/helper.py changed" in done.stderr) == (2, True), done.stderr
    if command == GRADE:
        with Store(Path("results/2a")) as store:
            assert [job.test for job in store.missing()] == ["test_during", "test_after"]


@pytest.mark.weekly
@pytest.mark.parametrize("command", [GRADE, "check ann"], ids=["grade", "check"])
def test_a_command_finishes_after_a_change_of_data_and_its_results_are_not_reused(command):
    prepare("cases.json")
    for _ in range(2):
        Path("tests/labs/cases.json").write_text("")
        done = run(command)
        assert (done.returncode, "tests/labs/cases.json" in done.stderr) == (0, True), done.stderr
        assert ("runs are" in done.stderr, Path("tests/labs/cases.json").read_text()) == (False, "[]")

    OURS.write_text(OURS.read_text().replace("write_text", "with_name"))  # a control, in which no test writes
    assert ["runs are" in run(command).stderr for _ in range(2)] == [False, True]


@pytest.mark.weekly
def test_other_data_on_a_dask_worker_stops_the_grading_but_a_log_only_prevents_reuse(tmp_path_factory, monkeypatch):
    pytest.importorskip("distributed", reason="Dask is not installed: pip install 'raftlab[grade]'")
    prepare("log.txt")
    Path("elsewhere/loop").unlink()
    copy = shutil.copytree(".", tmp_path_factory.mktemp("worker") / "course")
    edit(copy / "tests/labs/cases.json")
    with contextlib.closing(DaskCluster(tmp_path_factory.mktemp("cluster"))) as cluster:
        with monkeypatch.context() as patch:
            patch.setenv(VARIABLE, str(copy / "course.toml"))
            cluster.start_worker()
        stopped = run(f"{GRADE} --scheduler {cluster.address}")
        assert (stopped.returncode, "cases.json" in stopped.stderr) == (2, True), stopped.stderr
        with Store(Path("results/2a")) as store:
            assert len(store.missing()) == 3
        (copy / "tests/labs/cases.json").write_text("")
        (copy / "tests/labs/log.txt").unlink(missing_ok=True)
        done = run(f"{GRADE} --scheduler {cluster.address}")

    assert done.returncode == 0, done.stderr
    assert f"tests/labs/log.txt on {platform.node()}" in done.stderr
    with contextlib.closing(sqlite3.connect(Path("results/2a", PASSED_RUNS))) as passes:
        assert passes.execute("SELECT * FROM passed").fetchall() == []
