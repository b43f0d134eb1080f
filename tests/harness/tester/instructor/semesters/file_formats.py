"""Writes the values of `plain_course` as Moodle, Canvas and the staff would, and reads the grades of an upload."""

from __future__ import annotations

import csv
import io
import json
import zipfile
from dataclasses import dataclass
from decimal import Decimal

from tests.harness.tester.instructor.roster.course_systems import Person, table, time_of
from tests.harness.tester.instructor.semesters.plain_course import (
    DAY,
    PARTS,
    PERCENT_PER_DAY,
    SECTIONS,
    DueDates,
    Entries,
    Entry,
    Extensions,
    HandIn,
    Section,
    Setup,
    Staff,
    System,
    Teamwork,
)

_STUDENTS = [student for section in SECTIONS for student in section.students]
PEOPLE = {student: Person(number, *student.split()) for number, student in enumerate(_STUDENTS, 101)}
WORK_FILE = "raft/__init__.py"


def source_of(hand_in: HandIn) -> bytes:
    return f"POINTS = {hand_in.points}\nVERSION = {hand_in.number}\n".encode()


def points_in(source: bytes) -> int:
    return int(source.split()[2])


def exceptions_text(extensions: Extensions) -> str:
    lines = [
        (student, part, extension.days or f"{time_of(extension.until):%Y-%m-%d %H:%M}")
        for (student, part), extension in extensions.items()
    ]
    return table("name,part,extension", lines)


@dataclass(frozen=True)
class Folders:
    """The files of a section without a course system."""

    setup: Setup
    section: Section

    late_suffix = ".csv"

    # -------------------------------------------------------------- paths, relative to the clone

    @property
    def course_path(self) -> str:
        return f"{self.section.name}.toml" if self.setup.has_sections else "course.toml"

    @property
    def results_path(self) -> str:
        name = f"grades-{self.section.name}" if self.setup.has_sections else "grades"
        return f"../{name}" if self.setup.staff is Staff.SHARED_RESULTS else name

    def path(self, part: str, name: str) -> str:
        return f"{self.section.name}/{part}/{name}" if self.setup.has_sections else f"{part}/{name}"

    def late_path(self, part: str) -> str:
        return self.path(part, f"late{self.late_suffix}")

    def gradebook_path(self, part: str) -> str:
        return self.path(part, "gradebook.csv")

    # -------------------------------------------------------------- contents

    def course_text(self, due_dates: DueDates) -> str:
        lines = [
            f"parts = {json.dumps(PARTS)}",
            "runs = 1",
            'timezone = "UTC"',
            f"late.percent_per_day = {PERCENT_PER_DAY}",
        ]
        if self.setup.slip_days:
            lines.append(f"late.slip_days = {self.setup.slip_days}")
        lines += [f"part.{part}.due = {time_of(due).isoformat()}" for part, due in due_dates.items()]
        lines += [f"instructor.{key} = {json.dumps(value)}" for key, value in self._instructor_keys().items()]
        return "\n".join(lines) + "\n"

    def _instructor_keys(self) -> dict[str, object]:
        """Returns only the keys whose default does not fit."""
        keys: dict[str, object] = {}
        if self.results_path != "grades":
            keys["results"] = self.results_path
        if self.setup.teamwork is not Teamwork.NONE:
            keys["teams"] = self.path("{part}", "teams.csv")
        if self.setup.has_sections:
            keys["submissions"] = self.path("{part}", "submissions")
            keys["upload"] = self.path("{part}", "upload.csv")
        if self.setup.names_its_lists:
            keys["submitted"] = self.late_path("{part}")
            keys["gradebook"] = self.gradebook_path("{part}")
        elif self.setup.expects_nobody_late:
            keys["submitted"] = False
        return keys

    def submission(self, part: str, author: str, entry: Entry) -> dict[str, bytes]:
        """Returns an author's files in a download, by their paths."""
        return {f"{author}/{WORK_FILE}": source_of(entry.hand_in)}

    def late_text(self, part: str, entries: Entries) -> str:
        days = [(author, entry.days_late) for author, entry in entries.items() if entry.is_in_days]
        times = [(author, time_of(entry.hand_in.at)) for author, entry in entries.items() if not entry.is_in_days]
        if self.setup.system is System.TIMES:
            return table("name,timestamp", times)
        if not times:
            return table("name,days_late", days)
        lines = [(author, count, "") for author, count in days] + [(author, "", time) for author, time in times]
        return table("name,days_late,timestamp", lines)

    def teams_text(self) -> str:
        return table("name,team", [(student, self.section.team) for student in self.section.members])

    def gradebook_text(self, part: str, entries: Entries) -> str:
        return table(f"name,{part}", [(student, "") for student in self.section.students])

    def grades_in(self, part: str, upload: str) -> dict[str, Decimal]:
        """Returns the filled cells of an upload, by student."""
        return {row["name"]: Decimal(row[part]) for row in csv.DictReader(io.StringIO(upload)) if row[part]}

    def _entry_of(self, student: str, entries: Entries) -> Entry | None:
        return entries.get(self.setup.author_of(self.section, student))


class Moodle(Folders):
    def late_path(self, part: str) -> str:
        return self.path(part, "worksheet.csv") if self.setup.has_one_worksheet else super().late_path(part)

    def gradebook_path(self, part: str) -> str:
        return self.path(part, "worksheet.csv") if self.setup.has_one_worksheet else super().gradebook_path(part)

    def submission(self, part: str, author: str, entry: Entry) -> dict[str, bytes]:
        number = _participant(part, author) if author in PEOPLE else 7
        return {f"{author}_{number}_assignsubmission_file/{WORK_FILE}": source_of(entry.hand_in)}

    def late_text(self, part: str, entries: Entries) -> str:
        has_groups = self.setup.teamwork is Teamwork.GROUPS
        lines = []
        for student in self.section.students:
            entry = self._entry_of(student, entries)
            line = [f"Participant {_participant(part, student)}", student, PEOPLE[student].address, _status(entry)]
            if has_groups:
                line.append(self.section.team if student in self.section.members else "")
            lines.append([*line, "", "100.00", _moodle_time(entry.hand_in.at) if entry else "-", "-"])
        head = "Identifier,Full name,Email address,Status,"
        if has_groups:
            head += "Group,"
        return table(f"{head}Grade,Maximum grade,Last modified (submission),Last modified (grade)", lines)

    gradebook_text = late_text

    def grades_in(self, part: str, upload: str) -> dict[str, Decimal]:
        """Rounds as Moodle does, to five decimals."""
        students = {f"Participant {_participant(part, student)}": student for student in self.section.students}
        rows = csv.DictReader(io.StringIO(upload))
        return {students[row["Identifier"]]: round(Decimal(row["Grade"]), 5) for row in rows if row["Grade"]}


def _participant(part: str, student: str) -> int:
    """Returns the student's number in Moodle, which changes with each assignment."""
    return 1000 * (PARTS.index(part) + 1) + PEOPLE[student].number


def _moodle_time(minutes: int) -> str:
    return f"{time_of(minutes):%A, %d %B %Y, %I:%M %p}"


def _status(entry: Entry | None) -> str:
    if entry is None:
        return "No submission - "
    status = "Submitted for grading - "
    if entry.minutes_late:
        days, rest = divmod(entry.minutes_late, DAY)
        hours, minutes = divmod(rest, 60)
        units = [(days, "days"), (hours, "hours")] if days else [(hours, "hours"), (minutes, "mins")]
        status += " ".join(f"{count} {unit}" for count, unit in units if count) + " late - "
    if entry.extended_until:
        status += f"Extension granted until: {_moodle_time(entry.extended_until)} - "
    return status


class Canvas(Folders):
    late_suffix = ".json"

    def submission(self, part: str, author: str, entry: Entry) -> dict[str, bytes]:
        sender = PEOPLE[entry.hand_in.sender]
        name = sender.last + sender.first if author in PEOPLE else author
        mark = "LATE_" if entry.minutes_late else ""
        archive = io.BytesIO()
        with zipfile.ZipFile(archive, "w") as files:
            files.writestr(zipfile.ZipInfo(WORK_FILE), source_of(entry.hand_in))
        return {f"{name.lower()}_{mark}{sender.number}_{_file_number(entry)}_hand-in.zip": archive.getvalue()}

    def late_text(self, part: str, entries: Entries) -> str:
        submissions = [
            {"user_id": PEOPLE[student].number, **_canvas_fields(self._entry_of(student, entries))}
            for student in self.section.students
        ]
        return json.dumps(submissions)

    def teams_text(self) -> str:
        lines = [(*_canvas_student(student), self.section.team) for student in self.section.members]
        return table("name,canvas_user_id,login_id,sections,group_name", lines)

    def gradebook_text(self, part: str, entries: Entries) -> str:
        lines = [(*_canvas_student(student), "") for student in self.section.students]
        head = f"Student,ID,SIS Login ID,Section,{_canvas_column(part)}"
        return table(head, [("    Points Possible", "", "", "", 100), *lines])

    def grades_in(self, part: str, upload: str) -> dict[str, Decimal]:
        students = {str(PEOPLE[student].number): student for student in self.section.students}
        cells = {row["ID"]: row[_canvas_column(part)] for row in csv.DictReader(io.StringIO(upload))}
        return {students[number]: Decimal(cell) for number, cell in cells.items() if number and cell}


def _file_number(entry: Entry) -> int:
    return 9000 + entry.hand_in.number


def _canvas_column(part: str) -> str:
    return f"Lab {part} ({51 + PARTS.index(part)})"


def _canvas_student(student: str) -> tuple[object, ...]:
    person = PEOPLE[student]
    return f"{person.last}, {person.first}", person.number, person.address, "CS 1"


def _canvas_fields(entry: Entry | None) -> dict[str, object]:
    if entry is None:
        return {"workflow_state": "unsubmitted", "submitted_at": None, "late": False, "seconds_late": 0}
    return {
        "workflow_state": "submitted",
        "submitted_at": time_of(entry.hand_in.at).isoformat(),
        "cached_due_date": time_of(max(entry.due, entry.extended_until)).isoformat(),
        "late": entry.minutes_late > 0,
        "seconds_late": 60 * entry.minutes_late,
        "attachments": [{"id": _file_number(entry)}],
    }


def formats_of(setup: Setup, section: Section) -> Folders:
    return {System.MOODLE: Moodle, System.CANVAS: Canvas}.get(setup.system, Folders)(setup, section)
