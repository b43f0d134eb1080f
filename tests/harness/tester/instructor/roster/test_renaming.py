"""`--names` renames, joins and splits students who have been graded. No work is lost or left with the wrong one."""

from __future__ import annotations

import pytest

from tests.harness.tester.instructor.roster.quick_commands import PARTIAL, File, QuickCourse, withheld

DOWNLOAD = "lab-submissions"


@pytest.mark.slow
@pytest.mark.parametrize("file", ["{}", "lab-{}", "{}_assignsubmission_file"], ids=["folders", "GitHub", "Moodle"])
@pytest.mark.parametrize("third", ["Ann", "Cid"], ids=["swapped", "shifted"])
def test_a_corrected_list_moves_earlier_work(course: QuickCourse, file: str, third: str) -> None:
    files = [File(file.format("x1")), File(file.format("x2"), PARTIAL)]
    course.grade("2A", files, DOWNLOAD, names_file="name,student\nx1,Ann\nx2,Bob")
    for _ in range(2):
        course.grade("2B", files, DOWNLOAD, names_file=f"name,student\nx1,Bob\nx2,{third}")
        assert course.totals() == {"Bob": 200, third: 66.7}
    course.grade("2C", files, DOWNLOAD)
    assert course.totals() == {"Bob": 300, third: 100.05}


@pytest.mark.slow
def test_work_moves_with_its_id_in_canvas(course: QuickCourse) -> None:
    files = [File("liwei_1_91_work.zip"), File("liwei_2_92_work.zip", PARTIAL)]
    course.grade("2A", files, names_file="name,student\nliwei_1,Ann\nliwei_2,Bob")
    course.grade("2B", files, names_file="name,student\nliwei_1,Bob\nliwei_2,Ann")
    course.grade("2C", files)
    assert course.totals() == {"Bob": 300, "Ann": 100.05}


@pytest.mark.slow
def test_joining_two_students_withholds_the_grade_until_one_submission_is_graded_again(course: QuickCourse) -> None:
    course.grade("2A", [File("ann", PARTIAL), File("ann-again")])
    names = "name,student\nann-again,ann"
    assert "different submissions" in withheld(course.upload("2A", "name,2A\nann,", names=names).left_out)["ann"]
    assert "ann" in withheld(course.upload("2A", "name,2A\nann,").left_out)
    course.grade("2A", [File("ann-again")], names_file=names)
    assert course.totals() == {"ann": 100}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "totals"),
    [("Wei Li", {"Wei Li": 33.35, "Wei Li 2": 100}), ("Wei Li 2", {"Wei Li 2": 133.35})],
    ids=["two", "one"],
)
def test_a_namesake_in_a_list_puts_a_row_in_doubt(course: QuickCourse, first: str, totals: dict[str, float]) -> None:
    course.grade("2A", [File("Wei Li_501_assignsubmission_file", PARTIAL)])
    course.grade("2B", [File("Wei Li_602_assignsubmission_file")])
    worksheet = "Identifier,Full name,2B\nParticipant 601,Wei Li,\nParticipant 602,Wei Li,"
    unclear = course.upload("2B", worksheet)
    assert (unclear.count, "two students are called Wei Li" in withheld(unclear.left_out)["Wei Li"]) == (0, True)
    filled = course.upload("2B", worksheet, names=f"name,student\nWei Li_501,{first}\nWei Li_602,Wei Li 2")
    assert filled.lines[1:] == (("Participant 601", "Wei Li", ""), ("Participant 602", "Wei Li", "100"))
    assert course.totals() == totals


def test_a_name_stays_ambiguous_until_the_namesake_has_another(course: QuickCourse) -> None:
    files = [File("liwei_1_91_work.zip"), File("liwei_2_92_work.zip")]
    course.write("exceptions.csv", "name,part,points,reason\nliwei,2A,0,copied")
    assert len(withheld(course.grade("2A", files, names_file="name,student\nliwei_1,liwei"))) == 2
    course.grade("2A", files, names_file="name,student\nliwei_2,William")
    assert course.totals() == {"liwei": 0, "William": 100}
