"""A second upload withholds only the grades that would do harm, and names their students."""

from __future__ import annotations

import pytest

from tests.harness.tester.instructor.roster.quick_commands import PARTIAL, File, QuickCourse

pytestmark = pytest.mark.slow

PEOPLE = ("Ann", "Bo", "Cid")
SUBMITTED, REOPENED = "Submitted for grading,5 May", "Reopened,16 May"


def worksheet(*states: str) -> str:
    """Each state has the cells for the status, the time of the submission and the grade of one of `PEOPLE`."""
    lines = [f"Participant {at},{PEOPLE[at]},{state},-" for at, state in enumerate(states)]
    return "\n".join(["Identifier,Full name,Status,Last modified (submission),Grade,Last modified (grade)", *lines])


def moodle(*cells: str) -> str:
    return worksheet(*(f"{SUBMITTED},{cell}" for cell in cells))


def canvas(*cells: str) -> str:
    return "\n".join(["ID,Student,Section,Lab 2A (7)", *(f"{at},{PEOPLE[at]},A,{it}" for at, it in enumerate(cells))])


def own_list(*cells: str) -> str:
    return "\n".join(["room,name,2A", *(f"1,{PEOPLE[at]},{cell}" for at, cell in enumerate(cells))])


def upload(course: QuickCourse, book: str, **options: bool) -> tuple[dict[str, str], str]:
    """Returns the written grades by name, and all that is said about earlier uploads."""
    filled = course.upload("2A", book, **options)
    at = filled.lines[0].index(filled.column)
    return {line[1]: line[at] for line in filled.lines[1:]}, " ".join((*filled.earlier, *filled.left_out))


def appeal(course: QuickCourse, name: str, points: int = 10) -> None:
    course.write("exceptions.csv", f"name,part,adjustment,reason\n{name},2A,{points},appeal")


@pytest.fixture(autouse=True)
def graded(course: QuickCourse) -> None:
    course.grade("2A", [File(name, PARTIAL) for name in PEOPLE])


ALL = dict.fromkeys(PEOPLE, "33.35")
EMPTY = "", "", ""
systems = pytest.mark.parametrize("book", [moodle, canvas])


@pytest.mark.parametrize(
    ("book", "others"), [(moodle, {}), (canvas, {"Ann": "33.35"}), (own_list, {"Ann": "33.35", "Cid": "95"})]
)
def test_an_appeal_changes_one_grade_and_keeps_one_that_was_raised_by_hand(course, book, others):
    assert upload(course, book(*EMPTY)) == (ALL, "")
    appeal(course, "Bo")
    for _ in range(2):
        grades, said = upload(course, book("33.35", "33.35", "95"))
        assert grades == {"Bo": "43.35", **others}
        assert ("Ann" in said, "Cid (95 instead of 33.35)" in said) == ("Ann" not in others, True)
    assert course.upload("2A", book("33.35", "43.35", "95")).left_out == ()


@systems
def test_a_file_that_was_never_uploaded_is_written_again(course, book):
    upload(course, book("", "12", ""), all_rows=True)
    grades, said = upload(course, book("", "12", ""))
    assert grades == ALL
    assert "Ann; Bo; Cid" in said


@pytest.mark.parametrize(("book", "repeated"), [(moodle, []), (canvas, ["Ann", "Bo"])])
def test_all_rows_writes_everybody_only_once(course, book, repeated):
    upload(course, book(*EMPTY))
    assert upload(course, book("33.35", "33.35", "95"), all_rows=True)[0] == ALL
    assert [*upload(course, book("33.35", "33.35", "95"))[0]] == repeated


def test_new_points_do_not_overwrite_a_grade_by_hand_until_the_two_agree(course):
    upload(course, canvas(*EMPTY))
    appeal(course, "Cid")
    filled = course.upload("2A", canvas("33.35", "33.35", "95"))
    assert (filled.count, [text[:4] for text in filled.left_out]) == (2, ["Cid:"])
    assert upload(course, canvas("33.35", "33.35", ""))[0] == {**ALL, "Cid": "43.35"}


def test_the_points_that_a_conflict_suggests_give_the_scaled_grade(course):
    course.upload("2A", canvas(*EMPTY), most=20)
    appeal(course, "Cid")
    [conflict] = course.upload("2A", canvas("6.67", "6.67", "17"), most=20).left_out
    assert "85 points" in conflict
    course.write("exceptions.csv", "name,part,points,reason\nCid,2A,85,appeal")
    assert course.upload("2A", canvas("6.67", "6.67", "17"), most=20).left_out == ()


@systems
@pytest.mark.parametrize("default", ["0.00", "50", "33.35"])
def test_a_default_grade_is_not_taken_for_an_upload(course, book, default):
    appeal(course, "Bo")
    upload(course, book(*EMPTY))
    for _ in range(2):
        [doubt] = course.upload("2A", book(*[default] * 3)).left_out
        assert "Bo" in doubt
    filled = course.upload("2A", book(*[default] * 3), all_rows=True)
    assert (filled.count, filled.left_out) == (3, ())


@pytest.mark.parametrize(("first", "doubts"), [(f"{REOPENED},", 1), (f"{SUBMITTED},33.35", 0)])
def test_reopened_attempts_alone_do_not_prove_an_upload(course, first, doubts):
    upload(course, moodle(*EMPTY))
    filled = course.upload("2A", worksheet(first, f"{REOPENED},", f"{REOPENED},"))
    assert (filled.count, len(filled.left_out)) == (0, doubts)


@systems
def test_our_own_file_is_not_taken_for_an_export(course, book):
    course.upload("2A", book(*EMPTY)).write(file := course.folder / "upload.csv")
    assert upload(course, file.read_text())[0] == ALL
    assert len(course.upload("2A", book("0", "0", "0")).left_out) == 1
    assert upload(course, book(*EMPTY))[0] == ALL


@pytest.mark.parametrize(("title", "is_same"), [("Elections, 2A (7)", True), ("Lab 2A (8)", False)])
def test_an_assignment_in_canvas_is_known_by_its_id(course, title, is_same):
    upload(course, canvas(*EMPTY))
    appeal(course, "Cid")
    grades, _ = upload(course, canvas(*ALL.values()).replace("Lab 2A (7)", f'"{title}"'))
    assert ("Cid" in grades) == is_same  # in another assignment, somebody else has entered the 33.35


@pytest.mark.parametrize("book", [moodle, canvas, own_list])
@pytest.mark.parametrize("by_hand", ["95", "0", "33"])
def test_a_first_upload_keeps_a_grade_that_was_entered_by_hand(course, book, by_hand):
    for _ in range(2):
        filled = course.upload("2A", book("33.35", "", by_hand))
        assert filled.count < len(PEOPLE)
        assert not any("Cid" in line and "33.35" in line for line in filled.lines)
        assert [text.partition(":")[0] for text in filled.left_out] == ["Cid"]
    assert upload(course, book("33.35", "", by_hand), all_rows=True)[0] == ALL


def test_another_own_list_gets_all_grades_but_keeps_its_own_numbers(course):
    for cells in (EMPTY, ALL.values(), EMPTY):
        assert upload(course, own_list(*cells)) == (ALL, "")
    assert upload(course, own_list("", "0", "12"))[0] == {"Ann": "33.35", "Bo": "0", "Cid": "12"}


def test_an_own_list_keeps_every_row_and_column(course):
    text = "Autumn term\nname,ID,Section,role,2A,exam (50)\nAnn,1,A,,{0},41\nBo,2,A,,EX,\nCid,3,B,,{0},7\n"
    text += "Dee,4,B,,,33\nTom,5,B,ta,,\n,,mean,,,27\n"
    file = course.write("list.csv", text.format(""))
    for _ in range(2):
        course.upload("2A", file.read_text()).write(file)
        assert file.read_text() == text.format("33.35")


def test_a_grade_that_the_system_shows_rounded_has_arrived_but_its_correction_has_not(course):
    upload(course, moodle(*EMPTY))
    assert upload(course, moodle("33", "33.4", "33.35"))[0] == {}
    course.write("exceptions.csv", "name,part,adjustment,reason\nAnn,2A,0.1,appeal")
    for _ in range(2):
        assert upload(course, moodle("33", "33.4", "33.35"))[0] == {"Ann": "33.45"}


def test_a_correction_that_is_taken_back_is_written_although_an_old_export_shows_it(course):
    upload(course, moodle(*EMPTY))
    old = moodle(*ALL.values())
    for points, grade in ((10, "43.35"), (0, "33.35"), (0, "33.35")):
        appeal(course, "Bo", points)
        assert upload(course, old)[0] == {"Bo": grade}


def test_only_an_appeal_goes_on_an_attempt_that_the_upload_has_reopened(course):
    upload(course, moodle(*EMPTY))
    appeal(course, "Bo")
    grades, said = upload(course, worksheet(*[f"{REOPENED},"] * 3))
    assert grades == {"Bo": "43.35"}
    assert ("Ann (33.35); Cid (33.35)" in said, "as used: Bo." in said) == (True, True)


def test_an_appeal_that_was_written_into_the_old_worksheet_is_not_lost(course):
    upload(course, moodle(*EMPTY))
    appeal(course, "Bo")
    assert upload(course, moodle(*EMPTY))[0] == {**ALL, "Bo": "43.35"}
    grades, said = upload(course, worksheet(*[f"{REOPENED},"] * 3))
    assert (grades, "written again: Bo;" in said) == ({"Bo": "43.35"}, True)


def test_one_reopening_by_the_teacher_is_not_taken_for_an_upload(course):
    upload(course, moodle(*EMPTY))
    assert upload(course, worksheet(f"{REOPENED},", f"{SUBMITTED},", f"{SUBMITTED},"))[0] == ALL


def test_a_new_attempt_gets_the_same_grade_only_after_it_was_graded(course):
    upload(course, moodle(*EMPTY))
    later = worksheet("Submitted for grading,20 May,", "Draft (not submitted),20 May,", f"{REOPENED},")
    grades, said = upload(course, later)
    assert (grades, "was graded: Ann (33.35); Bo (33.35); export" in said) == ({}, True)
    course.grade("2A", [File("Ann", PARTIAL, version=1)])
    grades, said = upload(course, later)
    assert grades == {"Ann": "33.35"}, said


@pytest.mark.parametrize("zero_was_written", [True, False])
def test_a_student_whom_our_own_zero_has_reopened_has_no_ungraded_work(course, zero_was_written):
    course.grade("2A", [File("Ann", PARTIAL)], only=True)
    course.upload("2A", worksheet(f"{SUBMITTED},", "No submission,-,"), missing_as_zero=zero_was_written)
    filled = course.upload("2A", worksheet(f"{SUBMITTED},33.35", f"{REOPENED},"), missing_as_zero=True)
    assert (filled.count, not filled.left_out) == (0, zero_was_written)


def test_reports_and_new_comments_are_sent_although_the_grades_have_arrived(course):
    upload(course, moodle(*EMPTY))
    head, *lines = moodle(*ALL.values()).splitlines()
    assert len(course.upload("2A", moodle(*ALL.values()), with_reports=True).reports) == 3
    lines[0] += ",[Points: 2A 33.35 of 100.]"
    book = "\n".join([f"{head},Feedback comments", *lines])
    assert [*upload(course, book, with_comments=True)[0]] == ["Bo", "Cid"]
