"""A run is reused, or leaves the sandbox, only where that cannot change a result."""

from __future__ import annotations

import random
import sqlite3
from pathlib import Path

import pytest

from labrpc.wire.journal import Printed
from tester.clusters.options import forget_compiled_code
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.course.check import command
from tester.course.grading import passed_runs
from tester.course.grading.worker_pool import Worker
from tester.course.settings import grading_options
from tester.course.submission.deciding_files import digests_by_part, stays_in_its_part
from tester.engine import graded
from tester.engine.graded import all_tests, graded_test
from tests.harness.own_pytest import run_tester
from tests.harness.solutions import changed_reference
from tests.harness.tester.course.short_parts import ONE, choose

SLOWLY = "\nimport time\ntime.sleep(0.001)\n"
TWIN = "\nimport dataclasses, labrpc\n@labrpc.message\n@dataclasses.dataclass\nclass RequestVoteArgs:\n    term: int\n"
EDITS = (
    "\nLONGEST_KEY = 100\n",
    SLOWLY,
    TWIN,
    "\nraise ValueError\n",
    "\ndef (\n",
    "\nimport subprocess\n",
    "\ndef change(server):\n    server.current_term, server.log = 0, []\n",
    "\nimport helper\n",
    "\nimport kvraft.extra\n",
    "\n__import__('kv' + 'raft.extra')\n",
    "\nimport importlib\nimportlib.import_module('kvraft.extra')\n",
)


def reference(folder: Path) -> Path:
    changed_reference(folder, "", "")
    for name in ("helper.py", "kvraft/extra.py"):
        (folder / name).write_text("")
    return folder


def append(file: Path, text: str) -> None:
    file.write_text(file.read_text() + text)


def digest_and_run(folder: Path) -> tuple[str, tuple[bool, str]]:
    files = {path.relative_to(folder).as_posix(): path.read_bytes() for path in folder.rglob("*.py")}
    forget_compiled_code()
    run = Run(1, Options(solution=folder))
    try:
        return digests_by_part(files)["2A"], (
            graded_test("test_initial_election").attempt(run) is None,
            run.journal_hash,
        )
    finally:
        run.close()


@pytest.mark.slow
@pytest.mark.parametrize("number", range(len(EDITS)))
def test_generated_edits_that_keep_the_digest_keep_the_run(tmp_path, number):
    """The first edit is in raft/, and may make it import more. Each further one is tried alone, on top of it."""
    folder, source = reference(tmp_path), random.Random(number)
    append(folder / "raft/log.py", EDITS[number])
    before, kept = digest_and_run(folder), 0
    edits = [("kvraft/extra.py", SLOWLY), ("helper.py", SLOWLY), ("kvraft/store.py", TWIN)]
    edits += [
        (source.choice(["kvraft/extra.py", "kvraft/rpc.py", "helper.py"]), source.choice(EDITS)) for _ in range(4)
    ]
    for name, edit in edits:
        original = (folder / name).read_text()
        append(folder / name, edit)
        digest, run = digest_and_run(folder)
        assert digest != before[0] or run == before[1], (name, edit)
        if digest == before[0]:
            kept += 1
        (folder / name).write_text(original)
    assert bool(kept) == ("raft.extra" not in EDITS[number])


@pytest.mark.slow
def test_each_test_of_the_lab_stays_in_its_part():
    assert [test.name for test in all_tests() if not stays_in_its_part(test)] == []


@pytest.mark.parametrize(
    ("file", "part", "code", "stays"),
    [
        ("test_2a_election.py", "2A", "(raft_cluster, lab_run): ...", True),
        ("test_2a_ours.py", "2A", "(raft_cluster): ...", False),
        ("test_2a_election.py", "2A", "(kv_cluster): ...", False),
        ("test_2a_election.py", "3A", "(raft_cluster): ...", False),
        ("test_2a_election.py", "2A", "(lab_run): KVCluster(lab_run)", False),
        ("test_2a_election.py", "2A", "(raft_cluster): raft_cluster(program='tester.programs.rsm_server')", False),
    ],
)
def test_an_added_test_may_use_the_packages_of_other_parts(tmp_path, file, part, code, stays):
    (tmp_path / file).write_text(f"from tester.parts import part\n@part({part!r}, points=1)\ndef test_more{code}")
    [test] = graded.tests_in(tmp_path / file)
    assert stays_in_its_part(test) is stays


class Lab:
    """A student's own lab, with one test of 2A. `sandboxed` says where each run of the latest command was tried."""

    def __init__(self, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.folder, self.sandboxed, self.printed = reference(folder), [], ""
        do = Worker._do_once
        monkeypatch.setattr(
            Worker,
            "_do_once",
            lambda worker, task: self.sandboxed.append(not task.may_be_unconfined) or do(worker, task),
        )
        monkeypatch.setattr(command, "reference_root", lambda: folder)
        choose(monkeypatch, ONE)

    def run(self, *arguments: str, code: int = 0) -> list[bool]:
        self.sandboxed.clear()
        found, self.printed = run_tester(*arguments, "--parts", "2A", "--runs", "3", "--workers", "1")
        assert found == code, self.printed
        return self.sandboxed

    def check(self, *options: str, code: int = 0) -> list[bool]:
        return self.run("check", str(self.folder), *options, code=code)


@pytest.fixture
def lab(tmp_path, monkeypatch) -> Lab:
    monkeypatch.chdir(tmp_path)
    return Lab(tmp_path / "class" / "ann", monkeypatch)


@pytest.mark.slow
def test_a_check_sandboxes_the_first_run_and_reuses_what_has_passed(lab):
    assert lab.check() == [True, False, False]
    append(lab.folder / "kvraft/extra.py", SLOWLY)
    assert lab.check() == []
    assert "3 of 3 runs are reused" in lab.printed
    assert lab.check("--sandbox-all") == [True, True]
    append(lab.folder / "raft/log.py", SLOWLY)
    assert lab.check() == [True, False, False]


@pytest.mark.weekly
def test_nothing_is_reused_on_request_under_another_python_or_from_a_damaged_file(lab, monkeypatch):
    lab.check()
    assert len(lab.check("--fresh")) == 3
    passed_runs.file_for(lab.folder).write_bytes(b"no database" * 100)
    assert (len(lab.check()), len(lab.check())) == (3, 0)
    monkeypatch.setattr(grading_options.platform, "python_version", lambda: "3.99.0")
    assert len(lab.check()) == 3


@pytest.mark.weekly
def test_a_file_that_is_damaged_after_its_first_page_is_replaced(lab):
    lab.check()
    file = passed_runs.file_for(lab.folder)
    whole = file.read_bytes()
    file.write_bytes(whole[:4096].ljust(len(whole), b"\xff"))
    assert (len(lab.check()), len(lab.check())) == (3, 0)


@pytest.mark.weekly
def test_an_interrupted_check_does_not_advise_to_hand_in(lab, monkeypatch):
    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(passed_runs.PassedRuns, "add", interrupt)
        lab.check("--hand-in", "hand-in.zip", code=130)
    assert ("graded; submit it" in lab.printed, "10 points are not decided" in lab.printed) == (False, True)
    lab.check("--hand-in", "hand-in.zip")
    assert ("graded; submit it" in lab.printed, "not decided" in lab.printed) == (True, False)


@pytest.mark.weekly
def test_github_and_another_folder_get_only_sandboxed_runs(lab, monkeypatch, tmp_path):
    lab.check("--sandbox-all")
    for name in ("GITHUB_OUTPUT", "GITHUB_STEP_SUMMARY"):
        monkeypatch.setenv(name, str(tmp_path / name))
    assert lab.check("--github") == [True] * 3
    assert lab.run("check", str(reference(tmp_path / "bob"))) == [True] * 3


@pytest.mark.weekly
def test_a_failure_is_that_of_the_sandbox_and_ends_the_trust_in_its_test(lab):
    """Only under seed 2 does a server die at its start."""
    probe = "\nimport random\nprint(random.random())\n"
    append(lab.folder / "raft/log.py", probe)
    with RaftCluster(Run(2, Options(solution=lab.folder)), 3) as cluster:
        cluster.sleep(0.01)
        drawn = next(event.text for event in cluster.journal if isinstance(event, Printed))
    file = lab.folder / "raft/log.py"
    file.write_text(file.read_text().replace(probe, f"\nimport random\nassert random.random() != {drawn}\n"))
    assert lab.check("--all-runs", code=1) == [True, False, True, True]
    assert "2 of 3 runs passed" in lab.printed
    assert lab.check("--all-runs", code=1) == [False, True]


@pytest.mark.weekly
def test_a_grading_reuses_only_its_own_runs_and_gives_the_same_results(lab):
    def grade(out: str, *options: str) -> list[bool]:
        return lab.run("grade", "class", "--seeds", "seeds", "--allow-unsandboxed", "--out", out, *options)

    def outcomes(out: str) -> list[tuple]:
        with sqlite3.connect(f"{out}/grades.sqlite") as database:
            columns = "test, seed, status, journal_hash, virtual_s, warnings"
            return database.execute(
                f"SELECT {columns} FROM plan JOIN outcomes USING (digest, suite, test, run, seed)"
            ).fetchall()

    Path("seeds").write_text("1\n2\n3\n")
    lab.check("--sandbox-all")
    assert grade("first") == [True] * 3
    append(lab.folder / "kvraft/store.py", SLOWLY)
    assert grade("first") == []
    assert "3 of 3 runs are reused" in lab.printed
    assert grade("second") == [True] * 3
    assert outcomes("first") == outcomes("second")
    assert grade("first", "--fresh") == [True] * 3
