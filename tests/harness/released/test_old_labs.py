"""The labs of the releases work with today's harness: a course's copy of the graded tests, and a student's lab."""

from __future__ import annotations

import ast
import copy
import json
import re
import shutil
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

import pytest

from tester.course.update.marker import marker_in
from tester.parts import PACKAGES
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import outside_of_pytest, run_tester
from tests.harness.released.releases import COMMITS, assert_contains, check_out, unpack

NEEDS_REAL_CLOCK = "test_memory_many_clients"
"""This graded test skips itself on the virtual clock."""


def graded_files(lab: Path) -> list[Path]:
    return sorted((lab / "tests" / "labs").glob("test_*.py"))


def definitions_in(file: Path) -> dict[str, frozenset[str]]:
    """Maps each test in `file` to its code and all the module's code that it uses, without docstrings and comments."""
    statements: dict[str, list[ast.stmt]] = defaultdict(list)
    for statement in ast.parse(file.read_bytes()).body:
        match statement:
            case ast.Import() | ast.ImportFrom():
                for alias in statement.names:
                    alone = copy.copy(statement)
                    alone.names = [alias]
                    statements[alias.asname or alias.name.partition(".")[0]].append(alone)
            case ast.FunctionDef(name=name) if "autouse" not in ast.dump(statement):
                statement.body = statement.body[bool(ast.get_docstring(statement)) :]
                statements[name].append(statement)
            case ast.Assign(targets=[ast.Name(id=name)]) if name != "pytestmark":
                statements[name].append(statement)
            case ast.Expr(value=ast.Constant()):
                pass
            case _:
                statements[""].append(statement)  # it may affect every test

    def code_of(test: str) -> frozenset[str]:
        used = ["", test]
        for name in used:
            nodes = [node for statement in statements.get(name, ()) for node in ast.walk(statement)]
            used += {getattr(node, "id", None) or getattr(node, "arg", None) for node in nodes} - {*used}
        return frozenset(ast.dump(statement) for name in used for statement in statements.get(name, ()))

    return {name: code_of(name) for name in statements if name.startswith("test_")}


def run_graded(lab: Path, solution: Path, tests: list[str]) -> dict[str, int]:
    """Runs pytest in `lab`, which has no harness of its own. Returns the counts of passed and skipped tests."""
    options = ["-n", "0", "-q", "-p", "no:cacheprovider", "--keep-no-failures", "--seed=1", f"--solution={solution}"]
    done = subprocess.run(
        [sys.executable, "-m", "pytest", *options, *tests],
        cwd=lab,
        capture_output=True,
        text=True,
        check=False,
        env={**outside_of_pytest(), "PYTHONPATH": str(ROOT)},
    )
    assert done.returncode == 0, done.stdout + done.stderr
    counts = re.findall(r"(\d+) (passed|skipped)", done.stdout.splitlines()[-1])
    return {outcome: int(count) for count, outcome in counts}


@pytest.mark.slow
@pytest.mark.parametrize("release", COMMITS)
def test_the_solution_of_a_release_passes_its_first_test_of_each_system(tmp_path, release):
    lab = check_out(release, tmp_path / "lab", "tests/labs", "pyproject.toml")
    source = check_out(release, tmp_path / "source")
    for package in (source / name for name in PACKAGES if (source / name).exists()):
        shutil.copytree(package, tmp_path / "solution" / package.name)
    tests = [f"{file}::{next(iter(definitions_in(file)))}" for file in graded_files(lab) if file.match("test_?a_*")]
    assert run_graded(lab, tmp_path / "solution", tests) == {"passed": len(tests)}


@pytest.mark.matrix(one_in=10)
@pytest.mark.exhaustive
@pytest.mark.parametrize("release", COMMITS)
def test_the_reference_passes_all_graded_tests_of_a_release(tmp_path, release):
    """Leaves out a test that is the same in a later release or today: it runs there, under the same seed."""
    releases = [*COMMITS]
    later = [check_out(other, tmp_path / other, "tests/labs") for other in releases[releases.index(release) + 1 :]]
    elsewhere = {code for lab in (*later, ROOT) for file in graded_files(lab) for code in definitions_in(file).values()}
    lab = check_out(release, tmp_path / "lab", "tests/labs", "pyproject.toml")
    tests = {f"{file}::{name}": code for file in graded_files(lab) for name, code in definitions_in(file).items()}
    run_graded(lab, ROOT, ["--collect-only"])  # imports every file, even if none of its tests is run below

    if differing := [test for test, code in tests.items() if code not in elsewhere and NEEDS_REAL_CLOCK not in test]:
        assert run_graded(lab, ROOT, differing) == {"passed": len(differing)}


@pytest.mark.parametrize(
    ("before", "after", "is_same"),
    [
        ("Waits.", "Sleeps.", True),
        ("unused = 1", "unused = 2", True),
        ("import Storm, Other", "import Storm", True),
        ("LIMIT = 1", "LIMIT = 2", False),
        ("tester.storm", "tester.clusters.storm", False),
        ("return 3", "return 4", False),
        ("pytestmark = 5", "pytestmark = 6", False),
    ],
)
def test_a_graded_test_is_the_same_only_if_all_that_it_uses_is(tmp_path, before, after, is_same):
    text = """
from tester.storm import Storm, Other
pytestmark = 5
LIMIT = 1
unused = 1
def cluster(): return 3
def rage(): Storm(LIMIT)
def test_it(cluster):
    "Waits."
    rage()
"""
    (tmp_path / "old.py").write_text(text)
    (tmp_path / "new.py").write_text(text.replace(before, after))
    assert (definitions_in(tmp_path / "old.py") == definitions_in(tmp_path / "new.py")) == is_same


@pytest.mark.parametrize(("release", "lab"), [("0.3.0", "."), ("0.8.0", "lab"), ("0.10.0", "course/lab")])
def test_the_marker_of_a_lab_has_its_fields(tmp_path, release, lab):
    folder = unpack(release, tmp_path) / lab
    assert_contains(json.loads(marker_in(folder).text()), json.loads((folder / "release.json").read_bytes()))


def test_a_course_still_hands_out_the_same_parts_and_the_given_raft(tmp_path, monkeypatch):
    monkeypatch.chdir(unpack("0.10.0", tmp_path) / "course")

    exit_code, printed = run_tester("release", "new-lab", "--course", "course.toml")

    assert exit_code == 0, printed
    assert marker_in(Path("new-lab")).parts == marker_in(Path("lab")).parts == ("2A", "2B", "2C", "2D", "3A", "3B")
    assert Path("new-lab/given/raft/raft.py").is_file()


def test_a_marker_with_hashes_of_contents_tells_a_comment_from_an_edit(tmp_path):
    lab, path = unpack("0.7.0", tmp_path) / "lab", "tests/labs/test_2a_election.py"
    marker, tests = marker_in(lab), (lab / path).read_bytes()
    assert_contains(json.loads(marker.text()), json.loads((lab / "release.json").read_bytes()))
    assert marker.matches(path, tests + b"# a comment")
    assert not marker.matches(path, tests + b"LIMIT = 1")


@pytest.mark.slow
@pytest.mark.parametrize(("release", "course"), [("0.8.0", "course"), ("0.9.0", "term")])
def test_students_still_get_all_pages_of_a_course(tmp_path, monkeypatch, release, course):
    monkeypatch.chdir(unpack(release, tmp_path) / course)
    pages = {file: file.read_bytes() for file in Path("docs/handouts").iterdir()}
    assert pages

    exit_code, printed = run_tester("release", "new-lab", "--course", "course.toml")

    assert exit_code == 0, printed
    assert {file: ("new-lab" / file).read_bytes() for file in pages} == pages


@pytest.mark.matrix
@pytest.mark.slow
@pytest.mark.exhaustive(but=["0.3.0"])
@pytest.mark.parametrize("release", [*COMMITS][[*COMMITS].index("0.3.0") :])
def test_a_small_lab_is_updated_and_keeps_the_students_code(tmp_path, monkeypatch, release):
    source, lab = check_out(release, tmp_path / "source"), tmp_path / "lab"
    environment = {**outside_of_pytest(), "PYTHONPATH": str(source)}
    subprocess.run([sys.executable, "-m", "tester", "new", lab], cwd=source, env=environment, check=True)
    assert len([*lab.glob(f".harness/raftlab-{release}+*.whl")]) == 1
    for name in ("raft.py", "log.py", "rules.py", "messages.py"):
        shutil.copy(source / "raft" / name, lab / "raft")
    monkeypatch.chdir(lab)

    exit_code, printed = run_tester("update")

    assert exit_code == 0, printed
    assert (lab / "raft" / "raft.py").read_bytes() == (source / "raft" / "raft.py").read_bytes()
    assert [*map(definitions_in, graded_files(lab))] == [*map(definitions_in, graded_files(ROOT))]
    assert run_graded(lab, lab, ["tests/labs/test_2a_election.py::test_initial_election"]) == {"passed": 1}
