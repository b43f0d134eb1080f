"""In a course's folder, a bare `tester update` hands out the lab and the handouts."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import Mock

import pytest

from labrpc.errors import UsageError
from tester.course.settings.course_file import load_course
from tester.instructor.release import printed_handouts, update_command
from tester.instructor.release.handouts.pdf_files import weasy_printer
from tester.instructor.release.update_advice import update_command_for
from tests.harness.own_pytest import run_tester
from tests.harness.students_labs import files_in, plain_release, students_lab
from tests.harness.tester.course.handed_in import make_folder

pytestmark = pytest.mark.slow

COURSE = Path("course.toml")


@pytest.fixture(autouse=True)
def handouts_command(tmp_path, monkeypatch):
    """Stands for `tester handouts`, in a course whose release is built and checked already."""
    monkeypatch.chdir(tmp_path)
    COURSE.write_text('parts = ["2A"]\n')
    monkeypatch.setattr(update_command, "checked_release", lambda *_: plain_release())
    monkeypatch.setattr(update_command, "check_hand_out", lambda *_: None)
    monkeypatch.setattr(printed_handouts, "handouts_command", command := Mock())
    return command


def test_the_first_lab_is_left_to_a_release():
    code, printed = run_tester("update")
    assert (code, "`tester release`" in printed) == (2, True)
    students_lab(Path("lab"))
    code, printed = run_tester("update")
    assert (code, "give students the folder lab" in printed) == (0, True)


@pytest.mark.parametrize(
    ("line", "has_handouts", "prints"),
    [
        ("update", True, True),
        ("update --course course.toml", True, True),
        ("update", False, False),
        ("update --dry-run", True, False),
        ("update lab --course course.toml", True, False),
    ],
)
def test_only_handouts_that_exist_are_printed_again(handouts_command, line, has_handouts, prints):
    students_lab(Path("lab"))
    if has_handouts:
        make_folder(Path("handouts"), {"index.html": b""})

    code, printed = run_tester(*line.split())

    assert (code, handouts_command.called, "publish the folder handouts" in printed) == (0, prints, prints)


def test_an_update_that_brings_nothing_changes_no_file():
    students_lab(Path("lab"))
    run_tester("update")
    before = files_in("lab")
    assert "is up to date" in run_tester("update")[1]
    assert files_in("lab") == before


def test_handouts_that_cannot_be_printed_fail_the_command_until_it_is_repeated(handouts_command):
    students_lab(Path("lab"))
    make_folder(Path("handouts"), {"index.html": b""})
    handouts_command.side_effect = [UsageError("Pango is missing"), None]

    code, printed = run_tester("update")

    assert (code, "the lab is updated" in printed, "Pango is missing" in printed) == (2, True, True)
    assert (run_tester("update")[0], handouts_command.call_count) == (0, 2)


@pytest.mark.parametrize(
    ("printed_on", "key", "paper"),
    [("letter", "", "letter"), ("a4", "", "a4"), ("letter", 'instructor.paper = "a4"', "a4"), ("", "", "a4")],
)
def test_the_handouts_keep_their_paper_or_their_lack_of_pdf_files(handouts_command, printed_on, key, paper):
    if printed_on:
        try:
            printer = weasy_printer()
        except UsageError as error:
            pytest.skip(str(error))
        Path("all.pdf").write_bytes(printer(f"<style>@page {{size: {printed_on}}}</style><p>A handout").pdf())
    COURSE.write_text(key)
    course = load_course(COURSE)

    printed_handouts.print_again(course, Path())

    handouts_command.assert_called_once_with(out=Path(), course=course, paper=paper, pdf=bool(printed_on))


@pytest.mark.parametrize(
    ("file", "lab", "command"),
    [
        ("course.toml", "lab", "tester update"),
        ("monday.toml", "lab", "tester update --course monday.toml"),
        ("course.toml", "other", "tester update other --course course.toml"),
    ],
)
def test_the_advised_command_updates_that_lab(file, lab, command):
    COURSE.rename(file)
    (students_lab(Path(lab)) / "README.md").unlink()
    assert update_command_for(load_course(Path(file)), Path(lab)) == command
    assert run_tester(*command.split()[1:])[0] == 0
    assert Path(lab, "README.md").exists()
