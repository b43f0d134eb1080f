"""A course's own pages reach its lab and stay there, and any page that does not is named."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.course.settings.course_file import load_course
from tester.course.update.marker import marker_in
from tester.instructor.release.build_release import unpacked_release
from tester.instructor.release.course_pages import course_pages
from tester.instructor.release.release_rules import load_manifest
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_tester
from tests.harness.tester.course.handed_in import make_folder

pytestmark = pytest.mark.slow

HANDED_OUT = {
    "docs/handouts/2a.md": "\ufeff# Our élections\r\n\r\nSee [this](gone.md).\r\n".encode(),
    "docs/handouts/2b-ours.md": b"# Our test\n\n![a picture](2b-ours.png)\n",
    "docs/handouts/2b-ours.png": b"\x89PNG\xff\0",
    "docs/grading.md": b"# Ask us\n",
}
LEFT_OUT = ("docs/handouts/answers.md", "docs/handouts/9z.md", "docs/plan.md", "2c.md", "README.md", "raft/raft.py")


@pytest.fixture(scope="module")
def released(tmp_path_factory) -> tuple[Path, str]:
    """A course's folder after `tester release`, and what that command has printed."""
    folder = Path(shutil.copytree(ROOT / "docs/examples/own_test", tmp_path_factory.mktemp("pages") / "course"))
    copy = {"docs/handouts/2d.md": (ROOT / "docs/handouts/2d.md").read_bytes()}
    rules = {"course.toml": b'notice = "Work alone."\ndue = 2030-10-01T23:59:00Z\n'}
    make_folder(folder, HANDED_OUT | dict.fromkeys(LEFT_OUT, b"private") | copy | rules)
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        code, printed = run_tester("release")
    assert code == 0, printed
    return folder, printed


def handouts_in(lab: Path) -> dict[str, bytes]:
    return {file.name: file.read_bytes() for file in (lab / "docs/handouts").glob("*.*")}


def test_a_courses_pages_replace_and_extend_ours(released):
    lab = released[0] / "lab"
    pages = handouts_in(lab)
    assert marker_in(lab).course_pages.keys() == HANDED_OUT.keys()
    assert pages["2a.md"].decode().startswith("# Our élections\n\n<!-- course -->")
    assert pages["2b-ours.png"] == HANDED_OUT["docs/handouts/2b-ours.png"]
    for expected in (b"[Our test](2b-ours.md)", b"`test_no_old_entries` (10 points)", b"100 points", b"Work alone."):
        assert expected in pages["2b.md"]


def test_what_students_do_not_get_is_named(released):
    folder, printed = released
    [warning] = (line for line in printed.splitlines() if line.startswith("students do not get"))
    assert [path for path in LEFT_OUT if path not in warning] == []
    assert "2d.md" not in printed, "it is an unchanged copy"
    assert "links to gone.md" in printed
    contents = {file.read_bytes() for file in (folder / "lab").rglob("*") if file.is_file()}
    assert not contents & {b"private", (folder / "secret").read_bytes()}


def test_an_update_brings_new_pages_and_takes_back_withdrawn_ones(released, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(released[0], tmp_path / "course"))
    Path("docs/handouts/0-rules.md").write_text("# Rules\n\n[slides](../slides/1.pdf)\n")
    make_folder(Path(), {"docs/slides/1.pdf": b"%PDF"})
    Path("docs/handouts/2a.md").unlink()

    run_tester("update", "lab")

    after = handouts_in(Path("lab"))
    assert b"[Rules](0-rules.md)" in after["0.md"]
    assert after["2a.md"].startswith(b"# Part 2A")
    assert Path("lab/docs/slides/1.pdf").exists()


def test_a_lab_does_not_pass_for_a_course_that_has_replaced_every_page(released):
    assert course_pages(load_manifest(ROOT), load_course(released[0] / "lab/course.toml")).keys() == HANDED_OUT.keys()


@pytest.mark.parametrize(
    ("content", "said"),
    [
        ((ROOT / "raft/raft.py").read_bytes(), "contains a line of the solution"),
        (b"Pr\xfcfung", "is not UTF-8"),
        (b"# Hints\n\n% the exam asks this\n", "look like comments"),
        (b"# Hints\r\n\r\n- a list\r\n\r\n  %ask Bo\r\n", "look like comments"),
    ],
    ids=["solution", "latin-1", "a comment", "an indented comment"],
)
def test_a_bad_page_stops_the_release(tmp_path, content, said):
    make_folder(tmp_path, {"course.toml": b"", "docs/handouts/2a-hints.md": content})
    with pytest.raises(UsageError, match=said):
        unpacked_release(ROOT, load_course(tmp_path / "course.toml"))
