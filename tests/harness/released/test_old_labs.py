"""The labs and courses that releases have written still open, and can be updated."""

from __future__ import annotations

import datetime
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from raftlab.labs import MARKER
from tester.course.update.marker import marker_in
from tester.course.update.released_copies import COPIES
from tester.course.update.student_tree import last_marker
from tester.instructor.release import publication
from tests.harness.conftest import ROOT
from tests.harness.docs.documents import run
from tests.harness.marks import weekly
from tests.harness.own_pytest import outside_of_pytest, run_tester
from tests.harness.released.releases import COMMITS, assert_contains, check_out, unpack
from tests.harness.students_labs import files_in, install_harness
from tests.harness.tester.course.handed_in import make_folder

RELEASES = [*COMMITS]


def graded_tests_in(lab: Path) -> dict[str, bytes]:
    return {file.name: file.read_bytes() for file in (lab / "tests" / "labs").glob("test_*.py")}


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


@pytest.mark.parametrize(
    ("release", "lab"), [("0.3.0", "."), ("0.8.0", "lab"), ("0.10.0", "course/lab"), ("0.11.0", "term/lab")]
)
def test_the_marker_of_a_lab_has_its_fields(tmp_path, release, lab):
    folder = unpack(release, tmp_path) / lab
    stored = json.loads((folder / "release.json").read_bytes())
    stored.pop("default_runs", None)  # a graded part has its runs in the results folder
    assert_contains(json.loads(marker_in(folder).text()), stored)


@pytest.mark.slow
def test_a_course_still_hands_out_the_same_parts_and_the_given_raft(tmp_path, monkeypatch):
    monkeypatch.chdir(unpack("0.10.0", tmp_path) / "course")

    exit_code, printed = run_tester("release", "new-lab", "--course", "course.toml")

    assert exit_code == 0, printed
    assert marker_in(Path("new-lab")).parts == marker_in(Path("lab")).parts == ("2A", "2B", "2C", "2D", "3A", "3B")
    assert Path("new-lab/given/raft/raft.py").is_file()


@pytest.mark.slow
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
    # One of these courses publishes answers, which go out only after its deadline in 2030.
    monkeypatch.setattr(publication, "time", SimpleNamespace(time=datetime.datetime(2031, 1, 1).timestamp))

    exit_code, printed = run_tester("release", "new-lab", "--course", "course.toml")

    assert exit_code == 0, printed
    assert {file: ("new-lab" / file).read_bytes() for file in pages} == pages


@pytest.mark.slow
@pytest.mark.parametrize("release", [*weekly(*RELEASES[:-1]), RELEASES[-1]])
def test_a_lab_without_a_course_is_updated_and_keeps_the_students_code(tmp_path, monkeypatch, release):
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
    assert graded_tests_in(lab) == graded_tests_in(ROOT)
    assert run_graded(lab, lab, ["tests/labs/test_2a_election.py::test_initial_election"]) == {"passed": 1}


GIT = "git -c user.name=a -c user.email=a@localhost"

COURSES_LABS = {
    "source code": ("", "tester release && git clone -q lab ann"),
    "small": ("instructor.small_lab = true", "tester release && git clone -q lab ann"),
    "from a wheel": (
        'instructor.wheel = "wheels"',
        "tester release && python -m zipfile -e wheels/*.whl old && PYTHONPATH=old python -m tester new ann",
    ),
}
"""For each kind of lab that a course could have with version 0.10.0: its key, and how the student Ann got it."""


def succeed(harness: Path, command: str, folder: Path) -> str:
    printed, code = run(harness, command, folder=folder)
    assert code == 0, printed
    return printed


@pytest.mark.slow
@pytest.mark.parametrize("kind", COURSES_LABS)
def test_a_courses_lab_is_converted_and_keeps_the_students_work(tmp_path, monkeypatch, kind):
    source, (key, commands) = check_out("0.10.0", tmp_path / "source"), COURSES_LABS[kind]
    rules = f'parts = ["2A", "2B"]\nruns = 1\ninstructor.git = true\n{key}'
    course = make_folder(tmp_path / "course", {"course.toml": rules.encode()})
    succeed(source, commands, course)
    work = {f"raft/{name}.py": (source / f"raft/{name}.py").read_bytes() for name in ("raft", "log", "rules")}
    work |= {"raft/messages.py": (source / "raft/messages.py").read_bytes(), "notes.md": b"mine"}
    ann = make_folder(course / "ann", work)
    parts = last_marker(ann).parts
    monkeypatch.chdir(course)

    exit_code, printed = run_tester("update", "lab", "--course", "course.toml")

    assert exit_code == 0, printed
    site = install_harness(course / "lab", tmp_path / "site")
    if (ann / ".git").exists():
        succeed(site, f"git add -A && {GIT} commit -qm update", course / "lab")
        succeed(site, f"git add -A && {GIT} commit -qm work && {GIT} pull -q --no-rebase --no-edit", ann)
    else:
        before = files_in(course)
        for folder, command in ((course / "lab", "python -m tester update ../ann"), (ann, "tester update ../lab")):
            run(course / "old", command, folder=folder)
        assert files_in(course) == before, "her old harness cannot update, but does no harm in either direction"
        succeed(site, "python -m tester update ../ann", course / "lab")
    assert files_in(ann).items() >= work.items()
    assert files_in(ann).keys() - {COPIES} == {*marker_in(course / "lab").files, *work, MARKER}
    assert marker_in(ann).parts == parts
    checked = succeed(site, "tester check --parts 2A -n 1", ann)
    assert ("60 of 60" in checked, "differ" in checked, "made for" in checked) == (True, False, False), checked


@pytest.mark.slow
def test_a_lab_of_0_11_is_updated_as_its_manual_says_and_never_goes_back(tmp_path, monkeypatch):
    source = check_out("0.11.0", tmp_path / "source")
    course = make_folder(tmp_path / "course", {"course.toml": b'parts = ["2A"]'})
    succeed(source, "tester release && cp -r lab ann && python -m zipfile -c old.zip lab", course)
    work = {"raft/raft.py": b"mine = True", "notes.md": b"mine"}
    ann = make_folder(course / "ann", work)
    monkeypatch.chdir(course)
    Path("course.toml").write_text('parts = ["2A"]\nname = "corrected"')
    assert run_tester("update", "lab", "--course", "course.toml")[0] == 0

    succeed(install_harness(course / "lab", tmp_path / "site"), "tester update ../ann", course / "lab")

    assert files_in(ann) == files_in("lab") | work
    monkeypatch.chdir(ann)
    assert run_tester("update", "../old.zip")[0] == 2
    assert files_in(ann) == files_in("../lab") | work
