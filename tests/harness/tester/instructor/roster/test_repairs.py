"""A repaired submission stays until the student hands in something new, and its report reaches that student."""

from __future__ import annotations

import json
import shutil

import pytest

from tester.instructor.roster.downloads.read_download import take_all
from tests.harness.tester.course.handed_in import make_folder, make_zip
from tests.harness.tester.instructor.roster.quick_commands import FULL, PARTIAL, File

pytestmark = pytest.mark.slow

BOOK = 'Student,ID,Section,Lab 2A (7)\n"Booth, Bo",2,A,'
LATE = json.dumps([{"user_id": 2, "seconds_late": 90_000, "submitted_at": "2025-05-02T19:00:00Z", "late": True}])
UPLOAD = "boothbo_LATE_2_92_lab.zip"


@pytest.mark.parametrize("points", [None, PARTIAL], ids=["refused", "with few points"])
@pytest.mark.parametrize(("name", "place"), [("boothbo", ""), ("boothbo", "repaired"), (UPLOAD, "")])
def test_a_repair_stays_keeps_its_lateness_and_gets_its_report(course, points, name, place):
    course.grade("2A", [File(UPLOAD, points)], submitted=LATE)
    course.grade("2A", [File(name, FULL, 1)], place, submitted=name == UPLOAD and LATE)
    assert course.totals() == {"boothbo": 80}
    said = course.grade("2A", [File(UPLOAD, points)], submitted=LATE)
    assert any("graded before still counts" in line for line in said)
    filled = course.upload("2A", BOOK, with_reports=True)
    assert (filled.lines[-1][-1], [*filled.reports], filled.left_out) == ("80", [UPLOAD], ())


@pytest.mark.parametrize("points", [None, PARTIAL], ids=["refused again", "graded"])
def test_a_new_upload_of_the_same_name_replaces_a_repair(course, points):
    name = "Bo Booth_12_assignsubmission_file"
    course.grade("2A", [File(name, None)])
    course.grade("2A", [File("Bo Booth", FULL, 1)], "")
    course.grade("2A", [File(name, points, 2)])
    assert [row["total"] for row in course.rows()] == [str(points or "")]


def test_grading_the_upload_alone_withdraws_a_repair(course):
    for file, place in ((File("bo", PARTIAL), "class"), (File("bo", FULL, 1), ""), (File("bo", PARTIAL), "")):
        course.grade("2A", [file], place)
    assert course.totals() == {"bo": float(PARTIAL)}


def test_grading_the_wrong_download_can_be_undone(course):
    for version, points in ((0, FULL), (1, PARTIAL), (0, FULL)):
        course.grade("2A", [File("Bo Booth_12_assignsubmission_file", points, version)])
    assert course.totals() == {"Bo Booth": 100}


@pytest.mark.parametrize("name", ["Bo_12_assignsubmission_file/lab.rar", "bo_2_92_lab.rar", "bo_2_92_lab.zip"])
def test_a_refusal_is_known_by_its_content_zipped_or_unpacked(tmp_path, name):
    def content(path):
        [taken] = take_all([str(path)])
        return taken.result.content

    first = content(make_folder(tmp_path / "download", {name: b"one"}))
    assert first == content(make_zip(tmp_path / "download.zip", {name: b"one"}))
    shutil.rmtree(tmp_path / "download")
    assert first != content(make_folder(tmp_path / "download", {name: b"two"}))
    assert first != content(make_zip(tmp_path / "download.zip", {name: b"two"}))
