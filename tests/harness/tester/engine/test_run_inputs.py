"""A stored result never outlives a change to a test's data, and no result is stored while the tests are changing."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.base.course_parts import use_course
from tester.course.rules.grading_options import suite_digest
from tester.course.runs.grades_database import Store
from tester.course.runs.jobs_and_outcomes import Job
from tester.course.runs.worker_pool import Limits, Task, Worker
from tester.engine import code_fingerprint
from tester.engine.result import Result
from tester.engine.run_inputs import InputWatch
from tester.instructor import dask_pool
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import outside_of_pytest

OURS = Path("tests/labs/test_2a_ours.py")
READS = """
from pathlib import Path
NAME = "beside.json"
def cases(case):
    return case["results"], Path(__file__).parents[2] / "data", open(NAME), Path(__file__).parent / "../above.txt"
"""
INPUTS = (
    str(OURS), "tests/labs/cases.json", "tests/labs/more/1.bin", "tests/labs/helper.py", "tests/labs/linked/a.txt",
    "data/deep/a.txt", "beside.json", "tests/above.txt",
)  # fmt: skip
OTHERS = (
    "results/class.csv", "notes.txt", "tests/labs/.DS_Store", "tests/labs/.test_2a_ours.py.swp",
    "tests/labs/cases.json~", "tests/labs/__pycache__/helper.pyc",
)  # fmt: skip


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


def digest() -> str:
    code_fingerprint.forget()
    return suite_digest()


def edit(file: Path) -> None:
    file.write_text(file.read_text() + "changed = 1\n")


@pytest.mark.slow
@pytest.mark.parametrize("name", [*INPUTS, *OTHERS])
def test_a_change_counts_if_a_test_may_read_the_file(name):
    watch, before = InputWatch(), digest()
    edit(Path(name))
    assert (digest() != before, watch.changed_files()) == (name in INPUTS, [os.path.abspath(name)] * (name in INPUTS))


@pytest.mark.slow
def test_data_counts_by_its_name_but_not_by_the_place_of_the_course(tmp_path_factory):
    watch, before = InputWatch(), digest()
    Path("elsewhere/loop").unlink()
    copy = shutil.copytree(".", tmp_path_factory.mktemp("copy") / "course")
    Path("tests/labs/cases.json").rename("tests/labs/other.json")
    assert (digest() != before, len(watch.changed_files())) == (True, 2)
    use_course(copy / "course.toml")
    assert digest() == before


def test_an_edit_that_was_undone_is_noticed():
    os.utime(OURS, (0, 0))
    watch = InputWatch()
    watch.check()
    edit(OURS)
    OURS.write_text(READS)
    with pytest.raises(UsageError, match=str(OURS)):
        watch.check()


def test_an_edit_of_the_harness_is_noticed(monkeypatch):
    monkeypatch.setattr("tester.engine.run_inputs.source_files", lambda: {"tester.judge": Path("notes.txt")})
    watch = InputWatch()
    edit(Path("notes.txt"))
    assert watch.changed_files() == ["notes.txt"]


@pytest.mark.slow
def test_a_dask_worker_follows_the_tests_from_one_grading_to_the_next(monkeypatch, tmp_path):
    def do(suite: str) -> object:
        task = Task(Job("d", "2A", "test_more", 0, 1), {})
        return dask_pool.do_task(task, limits=Limits(), suite=suite, allow_unsandboxed=True)

    workers, first = [], digest()
    monkeypatch.setattr(dask_pool, "_thread_local", type(dask_pool._thread_local)())
    monkeypatch.setattr(dask_pool.tempfile, "tempdir", str(tmp_path / "results"))
    monkeypatch.setattr(Worker, "do", lambda worker, _: workers.append(worker) or Result())
    assert do(first) == do(first) == Result()
    edit(OURS)
    with pytest.raises(UsageError, match="another version"):
        do(first)
    second = digest()
    assert do(second) == Result()
    assert [worker is workers[0] for worker in workers] == [True, True, False]
    monkeypatch.setattr(Worker, "do", lambda *_: edit(OURS))
    with pytest.raises(UsageError, match=str(OURS)):
        do(second)


EDITS_ITS_DATA = """
from pathlib import Path
from tester.parts import part

@part("2A", points=1)
def test_before(lab_run): ...

@part("2A", points=1)
def test_during(lab_run):
    Path(__file__).with_name("cases.json").write_text("[]")
"""


@pytest.mark.exhaustive
@pytest.mark.parametrize("command", ["grade ann --out results/2a --seeds seeds --allow-unsandboxed", "check ann"])
def test_a_command_stops_at_the_first_result_after_a_change(command):
    OURS.write_text(EDITS_ITS_DATA)
    shutil.copytree(ROOT / "raft", "ann/raft")
    Path("seeds").write_text("1")
    main = "from tests.harness.tester.course.short_parts import main; exec(main(('test_before', 'test_during')))"
    options = "--course course.toml --parts 2A --runs 1 --workers 1"
    variables = outside_of_pytest() | {"PYTHONPATH": str(ROOT)}
    words = [sys.executable, "-P", "-c", main, *command.split(), *options.split()]
    done = subprocess.run(words, env=variables, capture_output=True, text=True, check=False)
    assert (done.returncode, "tests/labs/cases.json changed" in done.stderr) == (2, True), done.stderr
    if command.startswith("grade"):
        with Store(Path("results/2a")) as store:
            assert [job.test for job in store.missing()] == ["test_during"]
