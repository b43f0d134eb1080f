"""The commands that hand out a course's own tests run them once, and refuse those that do not pass."""

from __future__ import annotations

import io
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.course_parts import use_course
from tester.clusters import options
from tester.course.settings.course_file import load_course
from tester.instructor.release import trial_runs
from tests.harness.own_pytest import run_tester
from tests.harness.students_labs import files_in
from tests.harness.tester.course.handed_in import make_folder
from tests.harness.tester.instructor.echo_course import echo_course

pytestmark = pytest.mark.slow

HEAD = """\
import sys
import pytest
from tester.testing import part

@part("2B", points=1)
def test_public(raft_cluster):
    raft_cluster(servers=3).one_leader()

@pytest.mark.secret
@part("2B", points=1)
def test_ours(raft_cluster):
    cluster = raft_cluster(servers=3)
"""
PLACE = "(tests/labs/test_2b_ours.py:13)"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    use_course(None)


def add_test(statement: str) -> None:
    files = {"course.toml": "", "secret": "0123456789abcdef", "tests/labs/test_2b_ours.py": f"{HEAD}    {statement}\n"}
    make_folder(Path(), {path: text.encode() for path, text in files.items()})


def tried() -> str:
    printed = io.StringIO()
    use_course(Path("course.toml"))
    trial_runs.try_own_tests(Console(file=printed), load_course(Path("course.toml")))
    return printed.getvalue()


@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("cluster.current_leader()", f"crashed {PLACE}: AttributeError: 'RaftCluster' object has no"),
        ("sys.exit(3)", f"crashed {PLACE}: SystemExit: 3"),
        ("assert cluster.one_leader() == 7, 'not server 7'", f"failed {PLACE}: not server 7"),
    ],
    ids=["a crash", "an exit", "a failure"],
)
def test_a_secret_test_that_does_not_pass_is_refused_until_it_is_accepted(statement, expected, monkeypatch):
    monkeypatch.setattr(options, "shared_fork_server", pytest.fail)  # so no sandbox is needed
    add_test(statement)
    with pytest.raises(UsageError) as refusal:
        tried()
    assert f"test_ours {expected}" in str(refusal.value)
    assert "test_public" not in str(refusal.value)

    [advice] = re.findall(r"`(expected_failures = .*?)`", str(refusal.value))
    Path("course.toml").write_text(f"[instructor]\n{advice}")
    assert "1 of 2" in tried()


def test_a_test_that_skips_itself_is_named():
    add_test("pytest.skip('no time')")
    assert "your test test_ours skipped itself on the solution: no time" in tried()


def test_a_test_that_never_ends_is_stopped(monkeypatch):
    monkeypatch.setattr(trial_runs, "_WALL_S", 0.5)
    add_test("while True: cluster.sleep(1)")
    with pytest.raises(UsageError, match="test_ours failed"):
        tried()


def test_the_courses_own_raft_is_the_solution():
    add_test("cluster.one_leader()")
    assert "2 of 2" in tried()
    make_folder(Path(), {"raft/__init__.py": b"raise ValueError('our Raft')"})
    with pytest.raises(UsageError, match="our Raft"):
        tried()


def test_a_part_of_the_course_runs_on_its_package_if_there_is_one():
    echo_course(Path())
    assert "4 of 4" in tried()
    shutil.rmtree("echo")
    code, printed = run_tester("gradescope")
    assert (code, "test_7A_answers was not run, because there is no solution" in printed) == (0, True)


def test_what_a_test_prints_stays_out_of_an_archive_on_the_standard_output():
    add_test("print('printed later')")
    test_file = Path("tests/labs/test_2b_ours.py")
    test_file.write_text(test_file.read_text().replace("    cluster =", "    print('printed first')\n    cluster ="))
    command = [sys.executable, "-m", "tester", "gradescope", "--parts", "2B", "--out", "-"]
    done = subprocess.run(command, capture_output=True, check=True)
    assert done.stdout.startswith(b"PK")
    assert b"printed first\n" not in done.stdout
    assert b"printed later\n" not in done.stdout


def test_each_command_refuses_before_it_writes():
    add_test("cluster.current_leader()")
    Path("course.toml").write_text('instructor.expected_failures = ["test_ours"]')
    assert run_tester("release")[0] == 0
    Path("course.toml").write_text("")
    before = files_in(".")
    for command in ("release other", "release lab --force", "update lab", "gradescope --parts 2B"):
        code, printed = run_tester(*command.split(), "--course", "course.toml")
        assert (code, printed.count("test_ours crashed")) == (2, 1), printed
    assert files_in(".") == before
