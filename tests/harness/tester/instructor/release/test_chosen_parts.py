"""A lab with `small_lab = true` has the course's parts, gains parts during the term, and never loses one."""

from __future__ import annotations

import re
import shutil
import zipfile
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.base.course_parts import use_course
from tester.course.rules.course_file import load_course
from tester.course.update.marker import Marker, marker_in
from tester.instructor.planted_changes import ChangedSolution
from tester.instructor.release.chosen_parts import about_parts, chosen_parts
from tester.instructor.release.students_tree import dead_links
from tester.parts import LAB_PARTS, with_foundations
from tests.harness.conftest import ROOT
from tests.harness.docs.documents import run
from tests.harness.own_pytest import run_tester
from tests.harness.tester.course.handed_in import make_folder
from tests.harness.tester.instructor.echo_course import echo_course
from tests.harness.tester.instructor.release.a_tree import copy_bytecode

COURSE = Path("course.toml")
GIT = "git -c user.name=a -c user.email=a@localhost"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    use_course(None)


def write_course(*parts: str, more: str = "") -> None:
    COURSE.write_text(f"parts = {[*parts]}\nruns = 1\ninstructor.small_lab = true\n{more}")


def lab_with(*parts: str) -> Marker:
    return Marker((), {}, parts=parts)


def test_parts_build_on_each_other_as_handout_0_says():
    rows = re.findall(r"(?m)^\| \[(\w\w)\].*?\|.*?\|(.*?)\|", (ROOT / "docs/handouts/0.md").read_text(encoding="utf-8"))
    needed_by_part: dict[str, set[str]] = {}
    for part, earlier in rows:
        needed_by_part[part] = {part}.union(*(needed_by_part[other] for other in re.findall(r"\w\w", earlier)))
    assert {part.name: {*with_foundations([part.name])} for part in LAB_PARTS} == needed_by_part


def test_a_lab_keeps_its_parts_and_its_kind():
    write_course("3A")
    assert chosen_parts(load_course(COURSE), None) == ("3A",)
    assert chosen_parts(load_course(COURSE), lab_with("2A", "2B")) == ("2A", "2B", "3A")
    assert chosen_parts(load_course(None), lab_with("2A")) == ("2A",)
    assert chosen_parts(load_course(COURSE), lab_with()) == ()
    assert "new folder" in about_parts(load_course(COURSE), (), Path("lab"))[0]
    assert "handout 0" in about_parts(load_course(COURSE), ("3A",), Path("lab"))[0]
    with pytest.raises(UsageError, match="has part 7A"):
        chosen_parts(load_course(COURSE), lab_with("7A"))

    COURSE.write_text('parts = ["3A"]')
    assert chosen_parts(load_course(COURSE), None) == ()
    assert about_parts(load_course(COURSE), (), Path("lab")) == []
    assert chosen_parts(load_course(COURSE), lab_with("2A")) == ("2A", "3A")


def test_a_part_of_the_course_builds_on_the_parts_of_its_packages():
    echo_course(Path())
    rules = COURSE.read_text().replace('"7A", "7B"', '"7B"') + "small_lab = true"
    COURSE.write_text(rules)
    assert chosen_parts(load_course(COURSE), None) == ("7A", "7B")
    COURSE.write_text(rules.replace('["echo"]', '["raft", "echo"]'))
    assert chosen_parts(load_course(COURSE), None) == ("2A", "2B", "2C", "2D", "7A", "7B")


# ------------------------------------------------------------------ with a student


def instructor(line: str) -> str:
    code, printed = run_tester(*line.split())
    assert code == 0, printed
    return printed


def install(wheel: Path) -> None:
    shutil.rmtree("site", ignore_errors=True)
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall("site")
    copy_bytecode(Path("site").resolve())


def student(command: str, folder: str = "ann", expected: int = 0) -> str:
    """Runs a command with only the harness that the student has installed."""
    cache = {"XDG_CACHE_HOME": str(Path("cache").resolve())}
    printed, code = run(Path("site").resolve(), command, folder=Path(folder), added=cache)
    assert code == expected, printed
    return printed


def wheel_in(lab: str) -> Path:
    [wheel] = Path(lab, ".harness").iterdir()
    return wheel


def files_in(folder: str) -> dict[str, bytes]:
    files = [file for file in Path(folder).rglob("*") if file.is_file() and ".git" not in file.parts]
    return {file.relative_to(folder).as_posix(): file.read_bytes() for file in files}


def check_everything_works(parts: str, own_files: dict[str, bytes]) -> None:
    files = files_in("ann")
    assert files.items() >= own_files.items()
    assert wheel_in("ann").name.startswith(next(Path("site").glob("*.dist-info")).stem), "she need not install again"
    assert " ".join(sorted(re.findall(r"docs/handouts/(\d\w)\.md", " ".join(files)))).upper() == parts
    pages = {file: content.decode() for file, content in files.items() if file.endswith(".md")}
    assert [link[0] for file, text in pages.items() for link in dead_links(file, text, files)] == []

    assert "1 passed" in student("pytest -k test_initial_election --seed 1")
    checked = student("tester check --parts 2A -n 1")
    assert ("60 of 60" in checked, "differ" in checked) == (True, False), checked
    assert "commands in part 2B" in student("tester scenario leader-churn --fast --seconds 8 --rate 10")

    instructor("handouts --no-pdf")
    site = {file.name: file.read_text(encoding="utf-8") for file in Path("handouts").glob("*.html")}
    assert " ".join(sorted(name[:2].upper() for name in site if re.fullmatch(r"\d\w\.html", name))) == parts
    assert {*re.findall(r'href="([\w-]+\.html)', "".join(site.values()))} <= site.keys()
    assert re.search(r"ann\W+60\W", instructor("grade ann --parts 2A -n 1 --allow-unsandboxed"))


def update_and_pull() -> str:
    printed = instructor("update lab --course course.toml")
    student(f"git add -A && {GIT} commit -qm update", folder="lab")
    student(f"{GIT} pull -q --no-rebase --no-edit")
    return printed


@pytest.mark.weekly
def test_a_term():
    rules = "due = 2090-10-01T23:59:00Z\ninstructor.given_raft = true"
    write_course("2A", "2B", more=rules)
    assert "given/raft/ is left out" in instructor("release --git")
    assert len(files_in("lab")) < 70
    install(wheel_in("lab"))
    student("git clone -q lab ann", folder=".")
    assert "is not implemented yet" in student("pytest -k test_initial_election --seed 1", expected=1)

    sources = ChangedSolution("one-thread", ROOT, "one-thread").sources()
    own_files = {path: text.encode() for path, text in sources.items() if path.startswith("raft/")}
    own_files["notes.md"] = b"mine"
    make_folder(Path("ann"), own_files)
    student(f"git add -A && {GIT} commit -qm 2A")
    check_everything_works("2A 2B", own_files)

    write_course("2A", "2B", "2C", more=rules)
    update_and_pull()
    check_everything_works("2A 2B 2C", own_files)
    assert "1 passed" in student("pytest -k test_persist_basic --seed 1")

    write_course("2A", "2B", "2C", more=rules.replace("10-01", "10-08"))
    update_and_pull()
    check_everything_works("2A 2B 2C", own_files)
    assert "8 October 2090" in Path("ann/docs/handouts/2c.md").read_text(encoding="utf-8")
    assert not Path("ann/given").exists()

    write_course("2A", more=rules.replace("2090", "2020"))
    assert "THE SOLUTION OF PART 2" in update_and_pull()
    check_everything_works("2A 2B 2C", own_files)
    student("cp given/raft/*.py raft/")
    assert "1 passed" in student("pytest -k test_persist_basic --seed 1")

    untouched = instructor("grade lab --parts 2A -n 1 --allow-unsandboxed")
    assert re.search(r"lab\W+0\W", untouched), "a Raft in given/ earns no points"


@pytest.mark.weekly
def test_a_student_without_git_gets_updates_from_a_folder_or_a_wheel():
    write_course("2A")
    instructor("release")
    shutil.copytree("lab", "ann")
    install(wheel_in("ann"))
    assert "git pull" in student("tester update", expected=2)
    make_folder(Path("ann"), {"raft/raft.py": b"mine = True", "tests/labs/test_2a_election.py": b"edited = True"})
    student("python -m tester restore ../ann", folder="lab")
    assert files_in("ann/tests") == files_in("lab/tests")

    write_course("3A")  # a new folder lacks 2A
    instructor("release newer --course course.toml")
    student("python -m tester update ../ann", folder="newer")
    assert marker_in(Path("ann")).parts == ("2A", "3A")
    assert files_in("ann").keys() >= {*files_in("lab"), *files_in("newer")}
    assert Path("ann/raft/raft.py").read_bytes() == b"mine = True"

    instructor("release --force")
    instructor("release --wheel wheels")
    install(*Path("wheels").iterdir())
    student("tester new bo", folder=".")
    assert files_in("bo") == files_in("lab")
    assert files_in("bo").keys() >= {"tests/labs/test_2a_election.py", "kvraft/server.py"}
