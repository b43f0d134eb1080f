"""A whole semester, in which the instructor updates the lab, and a student follows it."""

from __future__ import annotations

import datetime
import re
import shutil
import subprocess
import zipfile
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from tester.base.course_parts import use_course
from tester.course.update import marker
from tester.course.update.apply import write_lab
from tester.course.update.marker import marker_in
from tester.instructor.release import given_raft, publication, schedule
from tester.instructor.release.harness_wheel import with_wheel
from tester.instructor.release.release_rules import load_manifest
from tester.instructor.release.solution_lines import leaks, secret_lines
from tester.instructor.release.students_tree import dead_links
from tester.instructor.samples.planted_changes import ChangedSolution
from tester.parts import part_of
from tests.harness.conftest import ROOT
from tests.harness.docs.answers import files_with_answers
from tests.harness.docs.documents import run
from tests.harness.own_pytest import run_tester
from tests.harness.students_labs import files_in, install_harness, students_lab, unpacked
from tests.harness.tester.course.handed_in import make_folder

pytestmark = pytest.mark.slow

COURSE = Path("course.toml")
RULES = """\
timezone = "Europe/Berlin"
start = 2030-09-02  # HUSH
runs = 1
late.percent_per_day = 25
instructor.given_raft = true
instructor.publish."docs/handouts/2a-answers.md" = 2030-10-07
"""
OWN_FILES = {
    "docs/handouts/2a-answers.md": b"# OUR-ANSWERS",
    "docs/handouts/4b-notes.md": b"# LATER-NOTES",
    "tests/labs/test_2b_ours.py": b"""\
import pytest
from tester.testing import part

@pytest.mark.secret
@part("2B", points=1)
def test_ours(raft_cluster):
    raft_cluster(servers=3).one_leader()  # HUSH
""",
}
GIT = "git -c user.name=a -c user.email=a@localhost"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    use_course(None)


def instructor(line: str) -> str:
    code, printed = run_tester(*line.split())
    assert code == 0, printed
    return printed


def student(command: str, folder: str = "ann", expected: int = 0) -> str:
    """Runs a command with only the harness that the student has installed."""
    cache = {"XDG_CACHE_HOME": str(Path("cache").resolve())}
    printed, code = run(Path("site").resolve(), command, folder=Path(folder), added=cache)
    assert code == expected, printed
    return printed


def all_bytes_of_the_lab() -> dict[str, bytes]:
    """Returns each file, each member of an archive, and each version of a file in git, by its path."""
    found = {}
    for file in (path for path in Path("lab").rglob("*") if path.is_file()):
        found[file.relative_to("lab").as_posix()] = file.read_bytes()
        if zipfile.is_zipfile(file):
            with zipfile.ZipFile(file) as archive:
                found |= {f"{file.name}/{name}": archive.read(name) for name in archive.namelist()}
    for line in subprocess.check_output(["git", "rev-list", "--all", "--objects"], cwd="lab", text=True).splitlines():
        digest, _, path = line.partition(" ")
        content = subprocess.check_output(["git", "cat-file", "-p", digest], cwd="lab")
        if content != found.get(path):
            found[f"{path} in {digest}"] = content
    return found


def check_lab_and_site(parts: str, *, has_raft: bool) -> None:
    found = all_bytes_of_the_lab()
    site = {f"handouts/{path}": content for path, content in files_in("handouts").items()}
    for files in (found, site):
        assert any(b"LATER-NOTES" in content for content in files.values()) == ("4B" in parts)
        assert any(b"OUR-ANSWERS" in content for content in files.values()) == ("2C" in parts)
    assert {page.stem.upper() for page in Path("handouts").glob("[1-9]?.html")} == {*parts.split()}
    found |= site
    secret = Path("secret").read_bytes().strip()
    assert [path for path, content in found.items() if b"HUSH" in content or secret in content] == []
    assert files_with_answers(found) == []
    leaking = {Path(leak.partition(":")[0]).parent for leak in leaks(secret_lines(load_manifest(ROOT)), found)}
    assert leaking == ({Path("given/raft")} if has_raft else set())
    assert {part_of(path.removeprefix("released.zip/")) for path in found} - {""} == {*parts.split()}


@pytest.mark.timeout(900)  # it builds the website seven times
def test_a_semester_from_one_date(monkeypatch):
    def on(day: str) -> None:
        clock = SimpleNamespace(time=datetime.datetime.fromisoformat(f"2030-{day} 12:00Z").timestamp)
        for module in (schedule, given_raft, publication, marker):
            monkeypatch.setattr(module, "time", clock)

    def update(day: str, parts: str, *, has_raft: bool = False) -> str:
        on(day)
        printed = instructor("update")
        assert "commit and push all changes in lab" in printed
        student(f"git add -A && {GIT} commit -qm update --allow-empty", folder="lab")
        student(f"{GIT} pull -q --no-rebase --no-edit")
        check_lab_and_site(parts, has_raft=has_raft)
        files = files_in("ann")
        assert files.items() >= work.items()
        assert [*Path("ann/.harness").iterdir()] == [wheel], "she need not install again"
        pages = {file: content.decode() for file, content in files.items() if file.endswith(".md")}
        assert [link[0] for file, text in pages.items() for link in dead_links(file, text, files)] == []
        return printed

    make_folder(Path(), {"course.toml": RULES.encode(), **OWN_FILES})
    on("08-20")
    assert "next: on 2030-09-23" in instructor("release --git")
    instructor("handouts --no-pdf")
    check_lab_and_site("2A 3A", has_raft=False)
    assert len(files_in("lab")) < 70
    install_harness(Path("lab"), Path("site"))
    student("git clone -q lab ann", folder=".")
    [wheel] = Path("ann/.harness").iterdir()
    assert "is not implemented yet" in student("pytest -k test_initial_election --seed 1", expected=1)

    sources = ChangedSolution("one-thread", ROOT, "one-thread").sources()
    work = {path: text.encode() for path, text in sources.items() if path.startswith("raft/")} | {"notes.md": b"mine"}
    make_folder(Path("ann"), work)
    student(f"git add -A && {GIT} commit -qm 2A")
    checked = student("tester check --parts 2A -n 1")
    assert ("60 of 60" in checked, "differ" in checked) == (True, False), checked

    assert "next: on 2030-10-07 00:00 CEST, run `tester update`" in update("09-23", "2A 2B 3A")
    update("10-07", "2A 2B 2C 3A")
    assert "1 passed" in student("pytest -k test_persist_basic --seed 1")
    update("10-14", "2A 2B 2C 2D 3A")

    COURSE.write_text(f"{RULES}part.2D.due = 2030-10-28T23:59:00")
    assert "first update after 2030-10-31 23:59 CET" in update("10-28", "2A 2B 2C 2D 3A 3B 4A")
    for page in ("README.md", "docs/handouts/2d.md"):
        assert "28 October 2030" in Path("ann", page).read_text(encoding="utf-8")

    assert "THE SOLUTION OF PART 2" in update("11-01", "2A 2B 2C 2D 3A 3B 4A", has_raft=True)
    COURSE.write_text(RULES.replace("given_raft = true", "given_raft = false"))
    update("11-11", "2A 2B 2C 2D 3A 3B 4A 4B", has_raft=True)
    student("cp given/raft/*.py raft/")
    assert "1 passed" in student("pytest -k test_snapshot_basic --seed 1")
    Path("late.csv").write_text("name,days_late\n")
    untouched = instructor("grade lab --parts 2A --submitted late.csv -n 1 --allow-unsandboxed")
    assert re.search(r"lab\W+0\W", untouched), "a Raft in given/ earns no points"


@pytest.mark.parametrize("parts", [["3A"], ["1A"], ["2A", "2B"]], ids=" ".join)
def test_the_readme_and_the_site_have_only_the_labs_parts(parts):
    COURSE.write_text(f"parts = {parts}")
    instructor("release")
    instructor("handouts --no-pdf")

    readme = Path("lab/README.md").read_text(encoding="utf-8")
    commands = re.findall(r"(?:\$ |`)((?:pytest|tester|make) [^`\n]*)", readme)
    assert {part for command in commands for part in re.findall(r"\b\d[A-D]\b", command)} == {parts[0]}
    site = {file.name: file.read_text(encoding="utf-8") for file in Path("handouts").glob("*.html")}
    assert sorted(name[:2].upper() for name in site if re.fullmatch(r"\d\w\.html", name)) == parts
    assert {*re.findall(r'href="([\w-]+\.html)', "".join(site.values()))} <= site.keys()


def test_a_student_without_git_gets_updates_from_a_newer_lab():
    COURSE.write_text('parts = ["2A"]')
    instructor("release")
    shutil.copytree("lab", "ann")
    install_harness(Path("ann"), Path("site"))
    assert "git pull" in student("tester update", expected=2)
    make_folder(Path("ann"), {"raft/raft.py": b"mine = True", "tests/labs/test_2a_election.py": b"edited = True"})
    student("python -m tester restore ../ann", folder="lab")
    assert files_in("ann/tests") == files_in("lab/tests")

    COURSE.write_text('parts = ["3A"]')  # a new folder lacks 2A
    instructor("release newer --course course.toml")
    student("python -m zipfile -c ../newer.zip ../newer && tester update ../newer.zip")
    assert marker_in(Path("ann")).parts == ("2A", "3A")
    assert files_in("ann").keys() >= {*files_in("lab"), *files_in("newer")}
    assert Path("ann/raft/raft.py").read_bytes() == b"mine = True"


def test_a_student_updates_to_a_newer_version_with_the_environment_that_she_has():
    ann = students_lab(Path("ann"))
    install_harness(ann, Path("site"))
    release = unpacked()
    settings = re.sub(rb'(?m)^version = ".*"', b'version = "99.0.0"', release.files["pyproject.toml"], count=1)
    write_lab(Path("newer"), with_wheel(replace(release, files={**release.files, "pyproject.toml": settings})))

    assert "install.py" in student("tester update ../ann", folder="newer")

    assert files_in("ann") == files_in("newer")
    # A real environment takes raft/ from her lab, which now asks for the newer harness.
    assert "is up to date" in student('PYTHONPATH="../ann:$PYTHONPATH" tester update ../ann', folder="newer")
