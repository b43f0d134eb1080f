"""Lists of who is late are read as spreadsheets and course systems write them, and nobody late counts as on time."""

from __future__ import annotations

import codecs
import tomllib
from collections.abc import Sequence
from pathlib import Path

import openpyxl
import pytest

from labrpc.errors import UsageError
from tester.course.submission.submission import Submission
from tester.course.submission.submission_names import safe_name
from tester.instructor.platforms.owner import Owner
from tester.instructor.roster.downloads.download_names import owners_in
from tester.instructor.roster.downloads.one_for_each_student import HandIn, one_for_each_student
from tester.instructor.roster.downloads.students_in_list import identity_in, read_names
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.spreadsheets.spreadsheet import SheetRow
from tests.harness.courses import rules_from
from tests.harness.tester.instructor.recorded import by_file, recorded
from tests.harness.tester.instructor.roster.quick_commands import withheld
from tests.harness.verdicts import golden_error

DUE = "due = 2026-10-01T23:59:00+02:00\n"
COSTLY = f"{DUE}late.percent_per_day = 10\n"
CLASS = ["jdoe", "asmith", "Zoë Müller"]


def hand_ins(names: Sequence[str], folder: str = "") -> list[HandIn]:
    """Submissions that were handed in under these names."""
    owners = owners_in(names, folder)
    read = [
        HandIn(
            Submission(safe_name(name), name, {}, original=name),
            handed_in=name,
            owners=(owners[name],) if name in owners else (),
        )
        for name in names
    ]
    return one_for_each_student(read)


def late(
    path: Path, content: str | bytes, names: Sequence[str] = CLASS, rules: str = DUE, folder: str = ""
) -> dict[str, float]:
    """The days of everybody who is late by a list."""
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    found, _ = by_file(path, rules_from(tomllib.loads(rules), ["2A"]), hand_ins(names, folder))
    return {
        each.original: each.result.days_late
        for each in found
        if isinstance(each.result, Submission) and each.result.days_late
    }


# ------------------------------------------------------------------ what spreadsheets make of a list


PLAIN = "name,days_late\r\njdoe,1.5\r\nZoë Müller,2\r\n"


@pytest.mark.parametrize(
    "content",
    [
        PLAIN,
        PLAIN.encode("utf-8-sig"),
        codecs.BOM_UTF16_LE + PLAIN.replace(",", "\t").encode("utf-16-le"),
        codecs.BOM_UTF16_BE + PLAIN.encode("utf-16-be"),
        PLAIN.replace(",", ";").replace("1.5", "1,5"),
        f"sep=;\r\n{PLAIN.replace(',', ';')}",
        PLAIN.replace("1.5", '"1,5"'),
        f'Late hand-ins,,\r\n,,\r\n"Autumn, 2026",,\r\n{PLAIN}\r\n,,\r\n',
        PLAIN.replace("\r\n", ",,\r\n"),
        PLAIN.replace("name,days_late", " Name ,Days late"),
        PLAIN.replace("name,days_late", '"NAME","DAYS_LATE",comment'),
        PLAIN.replace("jdoe", "JDoe.zip").replace("Zoë Müller", '"MÜLLER, ZOË"'),
        PLAIN.replace("Zoë Müller", "Zoe  Muller"),
        f"{PLAIN}asmith,\r\njdoe,1.5\r\n",
        f"{PLAIN}asmith,-3\r\nwho left,0\r\n",
    ],
    ids=[
        "plain",
        "byte-order mark",
        "unicode text",
        "big endian",
        "semicolons",
        "sep",
        "decimal comma",
        "title",
        "trailing commas",
        "header in words",
        "quotes",
        "other spelling",
        "no accents",
        "empty and twice",
        "early",
    ],
)
def test_a_list_says_the_same_however_it_was_saved(tmp_path, content):
    assert late(tmp_path / "late.csv", content) == {"jdoe": 1.5, "Zoë Müller": 2.0}


@pytest.mark.slow
def test_an_excel_workbook_is_read_too(tmp_path):
    book = openpyxl.Workbook()
    for line in (["Late"], [], ["name", "days_late"], ["jdoe", 1.5], ["Zoë Müller", 2], ["asmith", None]):
        book.active.append(line)
    book.save(tmp_path / "late.xlsx")
    assert late(tmp_path / "late.xlsx", (tmp_path / "late.xlsx").read_bytes()) == {"jdoe": 1.5, "Zoë Müller": 2.0}
    for content, expected in (
        (b"PK\3\4", "cannot be read as an Excel workbook"),
        (b"\xd0\xcf\x11\xe0", "an old Excel format"),
    ):
        with pytest.raises(UsageError, match=f"{expected}.*save it as CSV UTF-8"):
            late(tmp_path / "late.xls", content)


@pytest.mark.parametrize(
    "time",
    ["2026-10-03T11:59:00+02:00", "2026-10-03 11:59:00 +0200", "2026-10-03 09:59:00 UTC", "2026-10-03T09:59:00Z"],
)
def test_a_time_with_an_offset_is_read(tmp_path, time):
    assert late(tmp_path / "late.csv", f"name,timestamp\njdoe,{time}\nasmith,\n") == {"jdoe": 1.5}


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (
            "name,timestamp\njdoe,2026-10-02 08:30",
            "line 2: '2026-10-02 08:30' has no offset from UTC; write it like 2026-",
        ),
        (
            "name,timestamp\njdoe,10/2/2026 8:30",
            "line 2: in '10/2/2026 8:30', either 10 or 2 could be the month; write it like",
        ),
        ("name,timestamp\njdoe,13.10.2026", "'13.10.2026' cannot be read as a date and a time"),
        ("name,timestamp,days_late\njdoe,2026-10-02T08:30Z,1", "line 2: the line has both days_late and timestamp"),
        ("name,days_late,Days late\njdoe,1,\n", "has several columns called 'days_late'"),
        ("name,days_late\n,1\n", "line 2: the line reports late work, but has no name"),
        (
            "name,days_late\njdoe,1,5\n",
            "has 3 cells, but there are only 2 columns; put quotes around any number or name",
        ),
        ("name;days_late\njdoe;01. Mai\n", "line 2: '01. Mai' is not a number of days"),
        (
            "Student,ID,SIS User ID,SIS Login ID,Section,Lab (4711)\n",
            "is the gradebook of Canvas, which does not say when",
        ),
    ],
)
def test_a_list_without_a_readable_line_stops_with_the_first_line_and_the_remedy(tmp_path, content, expected):
    head, *lines = content.splitlines()
    content = "\n".join([head, *lines, *(line.replace("jdoe", "xli") for line in lines)])
    with pytest.raises(UsageError) as caught:
        late(tmp_path / "late.csv", content)
    assert expected in str(caught.value)
    assert str(tmp_path / "late.csv") in str(caught.value)


# ------------------------------------------------------------------ who is meant


@pytest.mark.parametrize("encoding", ["cp1252", "mac_roman", "gb18030", "utf-16-le"])
def test_a_list_in_another_encoding_is_refused_with_how_to_save_it(tmp_path, encoding):
    with pytest.raises(UsageError, match=r"late.csv is not UTF-8 \(byte \d+\); save it as CSV UTF-8"):
        late(tmp_path / "late.csv", PLAIN.encode(encoding))


def test_a_list_in_utf_16_without_a_mark_or_accents_is_refused_too(tmp_path):
    with pytest.raises(UsageError, match="NUL characters; save it as CSV UTF-8"):
        late(tmp_path / "late.csv", "name,days_late\njdoe,1\n".encode("utf-16-le"))


@pytest.mark.parametrize("last_comment", ["", '"flu"'])
def test_a_quote_that_is_never_closed_does_not_hide_the_later_lines(tmp_path, last_comment):
    with pytest.raises(UsageError, match="line 2: the line is not CSV"):
        late(tmp_path / "late.csv", f'name,days_late,comment\njdoe,1,"ill\nasmith,2,{last_comment}\n')


@pytest.mark.parametrize(
    ("lines", "names", "in_doubt"),
    [
        ("jdoe,1\nasmit,2", CLASS, {"asmith"}),
        ("jdoe,1\nXiang,2", CLASS, {"asmith", "Zoë Müller"}),
        ("Zoe Muller,1", ["Zoë Müller", "Zoé Muller", "jdoe"], {"Zoë Müller", "Zoé Muller"}),
        ("jdoe,1\njdoe,2", CLASS, {"jdoe"}),
        ("jdoe,1\nXiang,0", CLASS, set()),
    ],
    ids=["misspelt", "like no other name", "ambiguous", "twice", "unknown but on time"],
)
def test_an_unclear_line_withholds_the_grades_that_it_may_be_about(tmp_path, lines, names, in_doubt):
    assert withheld(warnings_of(tmp_path / "late.csv", f"name,days_late\n{lines}", names, COSTLY)).keys() == in_doubt


@pytest.mark.parametrize(("column", "in_doubt"), [("days_late", set()), ("timestamp", {"jdoe"})])
def test_no_days_mean_on_time_but_no_time_means_nothing(tmp_path, column, in_doubt):
    assert withheld(warnings_of(tmp_path / "late.csv", f"name,{column}\njdoe,", CLASS, COSTLY)).keys() == in_doubt


def test_a_list_applies_to_those_who_were_graded_before(tmp_path):
    (tmp_path / "late.csv").write_text("name,days_late\njdoe,1\nasmith.zip,2\n")
    (tmp_path / "before.csv").write_text("name,days_late\nasmith,0\n")
    by_file(tmp_path / "before.csv", rules_from({}), hand_ins(["asmith"]), facts := SemesterRecords())
    by_file(tmp_path / "late.csv", rules_from({}), hand_ins(["jdoe"]), facts)
    assert {key: by_part["2A"].days_late for key, by_part in facts.work.items()} == {"jdoe": 1, "asmith": 2}


def warnings_of(path: Path, content: str | bytes, names: Sequence[str], rules: str = DUE) -> list[str]:
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    return by_file(path, rules_from(tomllib.loads(rules), ["2A"]), hand_ins(names))[1]


@pytest.mark.parametrize(
    ("content", "named"),
    [
        ("name,days_late,Excused,empty\njdoe,1,2,\n", "raftlab ignores column 'Excused'"),
        ("name,days_late,\njdoe,1,ill\n", "raftlab ignores column 3, which has no name"),
        ("name,Status,Last modified (submission),days_late\njdoe,,-,2\n", "raftlab ignores column 'days_late'"),
        ("name,days_late\njdoe,1\nasmit,0\n", "has no effect, because nobody is called asmit"),
    ],
    ids=["column", "cell", "column added to Moodle's", "name"],
)
def test_what_has_no_effect_in_a_list_is_named(tmp_path, content, named):
    [said] = warnings_of(tmp_path / "late.csv", content, ["jdoe"])
    assert said.endswith(named)


def test_a_workbooks_other_sheets_are_named(tmp_path):
    book = openpyxl.Workbook()
    for line in (["name", "days_late"], ["jdoe", 1]):
        book.active.append(line)
    book.create_sheet("Extensions").append(["jdoe"])
    book.create_sheet("Empty")
    book.save(tmp_path / "late.xlsx")
    [said] = warnings_of(tmp_path / "late.xlsx", (tmp_path / "late.xlsx").read_bytes(), ["jdoe"])
    assert said.endswith("raftlab ignores sheet 'Extensions'")


# ------------------------------------------------------------------ the lists of course systems


EXPORTS = Path(__file__).parent / "exports"
MOODLE, GRADESCOPE, GITHUB, CANVAS = (
    (EXPORTS / name).read_bytes() for name in ("moodle.csv", "gradescope.csv", "github.csv", "canvas.json")
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("content", "names", "expected"),
    [
        (
            MOODLE,
            [
                "Zoë Müller_7_assignsubmission_file",
                "Jane Doe_8_assignsubmission_file",
                "Li Wei_9_assignsubmission_file",
            ],
            {"Zoë Müller": pytest.approx(26 / 24, abs=1e-4), "Li Wei": pytest.approx(1.00001, abs=1e-5)},
        ),
        (
            GRADESCOPE,
            ["Zoë Müller", "Jane Doe", "Li Wei"],
            {"Zoë Müller": 1.5, "Li Wei": pytest.approx(1 / 1440, abs=1e-5)},
        ),
        (GRADESCOPE, ["z", "submission_12", "0044"], {"z": 1.5, "0044": pytest.approx(1 / 1440, abs=1e-5)}),
        (GITHUB, ["lab-2a-zoe", "lab-2a-jane"], {"zoe": 1.5}),
        (CANVAS + CANVAS, ["müllerzoë_LATE_12346_678902_x.zip", "doejane_12345_678901_x.zip"], {"müllerzoë": 1.5}),
    ],
    ids=["moodle", "gradescope", "gradescope by id", "github", "canvas"],
)
def test_the_list_of_a_course_system_is_read_as_it_is(tmp_path, content, names, expected):
    assert late(tmp_path / "list.csv", content, names, folder="lab-2a-submissions") == expected
    assert not [text for text in warnings_of(tmp_path / "list.csv", content, []) if "ignore" in text]


@pytest.mark.slow
def test_a_team_is_as_late_as_its_members_and_an_extension_counts_for_all(tmp_path):
    teams = ["Red_12_assignsubmission_file", "Blue_13_assignsubmission_file"]
    lines = ["Identifier,Full name,Status,Group,Last modified (submission)"]
    lines += ["Participant 11,Ann,3 days late,Red,", "Participant 13,Bob,2 days late,Red,", "Participant 12,Cid,,Blue,"]
    assert late(tmp_path / "list.csv", "\n".join(lines), teams) == {"Red": pytest.approx(2, abs=1e-4)}
    assert late(tmp_path / "list.csv", "team,days_late\nBlue,1\n", teams) == {"Blue": 1}
    assert late(tmp_path / "list.csv", "name,team,days_late\nAnn,Red,1\nBob,Red,\n", teams) == {"Red": 1}


def test_namesakes_are_told_apart_by_what_else_the_list_says(tmp_path):
    owners = [Owner("Bo Li", "Gradescope", mail, also=(mail, "")) for mail in ("b1@x.edu", "b2@x.edu")]
    two = [
        HandIn(Submission(f"s{n}", "d", {}, original="Bo Li"), handed_in=f"submission_{n}", owners=(owner,))
        for n, owner in enumerate(owners)
    ]
    lines = "Name,SID,Email,Submission ID,Lateness (H:M:S)\nBo Li,,b1@x.edu,7,24:00:00\nBo Li,,b2@x.edu,8,00:00:00\n"
    (tmp_path / "list.csv").write_text(lines)
    found, _ = by_file(tmp_path / "list.csv", rules_from({}), two)
    assert [each.result.days_late for each in found if isinstance(each.result, Submission)] == [1.0, 0.0]


@pytest.mark.slow
def test_a_day_of_moodles_that_has_begun_is_late(tmp_path):
    """It says 1 day from 24 hours on, and leaves out the minutes."""
    days = late(tmp_path / "list.csv", MOODLE, ["Li Wei_9_assignsubmission_file"])["Li Wei"]
    rule = rules_from(tomllib.loads("[late]\npercent_per_day = 10")).late
    assert (rule.taken(100, 1.0), rule.taken(100, days)) == (10, 20)  # type: ignore[arg-type]


@pytest.mark.parametrize("name", ["Müller, Zoë", "Zoë Müller", "MUELLER, zoe"])
def test_canvas_names_are_met_by_the_students_own(tmp_path, name):
    files = ["müllerzoë_LATE_12346_678902_x.zip", "doejane_12345_678901_x.zip"]
    content = f'name,days_late\n"{name}",2\n'
    if name.startswith("MUE"):
        assert "müllerzoë" in withheld(warnings_of(tmp_path / "late.csv", content, files, COSTLY))
    else:
        assert late(tmp_path / "late.csv", content, files) == {"müllerzoë": 2.0}


def test_who_is_late_by_canvas_but_not_in_the_list_is_not_graded_as_on_time(tmp_path):
    files = ["müllerzoë_LATE_12346_678902_x.zip", "doejane_LATE_12345_678901_x.zip"]
    rules = "[late]\npercent_per_day = 10"
    said = warnings_of(tmp_path / "late.csv", "name,days_late\nZoë Müller,1\n", files, rules)
    assert [*withheld(said)] == ["doejane"]
    assert late(tmp_path / "late.csv", "name,days_late\nZoë Müller,1\nJane Doe,0\n", files, rules) == {"müllerzoë": 1.0}


def test_who_is_late_by_canvas_is_not_graded_as_on_time():
    files = hand_ins(["müllerzoë_LATE_12346_678902_x.zip", "doejane_12345_678901_x.zip"])
    assert recorded(rules_from({}), files)[1] == []
    assert [*withheld(recorded(rules_from(tomllib.loads(COSTLY), ["2A"]), files)[1])] == ["müllerzoë"]


# ------------------------------------------------------------------ summer time


AUTUMN = "due = 2026-10-31T20:00:00-04:00\n[late]\npercent_per_day = 10\n"
NEW_YORK = 'timezone = "America/New_York"\n'


@pytest.mark.slow
@pytest.mark.parametrize(
    "content",
    [
        "name,timestamp\nann,2026-11-01T19:30:00-05:00",
        "name,timestamp\nann,2026-11-02T00:30:00Z",
        "name,Submission Time,Lateness (H:M:S)\nann,2026-11-01 19:30:00 -0500,24:30:00",
        'name,Status,Last modified (submission)\nann,1 day 30 mins late,"Sunday, 1 November 2026, 7:30 PM"',
        "name,Status,Last modified (submission)\nann,1 day 30 mins late,-",
        '[{"user_id": 1, "user": {"sortable_name": "ann"}, "submitted_at": "2026-11-02T00:30:00Z", '
        '"seconds_late": 88200}]',
    ],
    ids=["offset", "utc", "gradescope", "moodle", "moodle without a time", "canvas"],
)
def test_the_day_on_which_summer_time_ends_is_one_day_or_needs_a_time_zone(tmp_path, content):
    path = tmp_path / "late.csv"
    assert late(path, content, ["ann"], NEW_YORK + AUTUMN) == {"ann": 1}
    assert "depend on summer time" in withheld(warnings_of(path, content, ["ann"], AUTUMN))["ann"]


def test_days_count_from_an_extension_that_the_course_system_knows(tmp_path):
    content = "name,Submission Time,Lateness (H:M:S)\nann,2026-11-05 20:30:00 -0500,24:30:00"
    assert late(tmp_path / "late.csv", content, ["ann"], NEW_YORK + AUTUMN)["ann"] > 1


def test_a_time_without_an_offset_is_in_the_courses_zone_unless_the_clocks_show_it_twice(tmp_path):
    assert late(tmp_path / "l.csv", "name,timestamp\nann,2026-11-02 08:00", ["ann"], NEW_YORK + AUTUMN) == {"ann": 1.5}
    with pytest.raises(UsageError, match="line 2: 2026-11-01 01:30:00 occurs twice or never in America/New_York"):
        late(tmp_path / "l.csv", "name,timestamp\nann,2026-11-01 01:30", ["ann"], NEW_YORK + AUTUMN)


# ------------------------------------------------------------------ --names


def test_a_list_gives_hand_ins_the_names_of_students(tmp_path):
    path = tmp_path / "names.csv"
    path.write_text("Name;Student\nBo Li_3;Bo Li (maths)\nJDoe.zip;Jane\n\n")
    assert read_names(path).names == {"bo li_3": "Bo Li (maths)", "jdoe.zip": "Jane"}
    path.write_text("identifier,github_username,github_id,name\nz@x.edu,zoe,1,\nj@x.edu,,,\n")
    assert read_names(path).names == {"zoe": "z@x.edu"}
    path.write_bytes(GITHUB)
    assert read_names(path).names["lab-2a-zoe"] == "z@x.edu"
    path.write_text("name,student,points\nann,Ann,5\nbob,,\n")
    said: list[str] = []
    assert read_names(path, said.append).names == {"ann": "Ann"}
    assert [text.split()[-1] for text in said] == ["'points'", "bob"]
    path.write_text("name,student\nann,Ann\nANN,Anna\n")
    with golden_error():
        read_names(path)
    path.write_text("name\n")
    with pytest.raises(UsageError, match="the first line must name the columns: name,student"):
        read_names(path)


def test_a_second_of_one_name_is_forgotten_with_the_next_grading():
    facts = SemesterRecords()
    for count in (3, 1):
        recorded(rules_from({}), hand_ins(["ann"] * count), facts)
        assert len(facts.work) == count


@pytest.mark.parametrize(("lateness", "in_doubt"), [("24:00:00", []), ("72:00:00", ["ann"])])
def test_days_from_an_earlier_due_date_of_the_course_system_are_in_doubt(tmp_path, lateness, in_doubt):
    content = f"name,Submission Time,Lateness (H:M:S)\nann,2026-10-02 23:59:00 +0200,{lateness}"
    assert [*withheld(warnings_of(tmp_path / "late.csv", content, ["ann"], COSTLY))] == in_doubt


@pytest.mark.parametrize(("first", "last"), [("Cy", ""), ("", "Cy")])
def test_a_student_may_have_only_one_name(first, last):
    assert identity_in(SheetRow("line 2", {"first name": first, "last name": last})).names == ("Cy",)
