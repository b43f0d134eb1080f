"""The downloads and lists that each course system makes of an assignment."""

from __future__ import annotations

import csv
import datetime
import io
import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from decimal import Decimal
from functools import cached_property

from tester.instructor.platforms.owner import Owner
from tests.harness.tester.instructor.roster.plain_term import DAY, Row
from tests.harness.tester.instructor.roster.quick_commands import File


@dataclass(frozen=True)
class Person:
    number: int
    first: str
    last: str
    domain: str = "example.edu"

    @property
    def name(self) -> str:
        return f"{self.first} {self.last}"

    @property
    def address(self) -> str:
        return f"mail{self.number}@{self.domain}"


@dataclass(frozen=True)
class Sent:
    """A submission. `sender` has uploaded it for `author`, who may be a team."""

    author: Row
    sender: int
    number: int
    points: Decimal | None
    at: int


@dataclass(frozen=True)
class Assignment:
    """A part as the course system has it at one moment."""

    part: str
    due: int
    people: dict[int, Person]
    teams: dict[int, str]
    sent: dict[Row, Sent]

    def work_of(self, person: Person) -> Sent | None:
        return self.sent.get(self.teams.get(person.number, person.number))

    def delay(self, sent: Sent | None) -> int:
        return max(0, sent.at - self.due) if sent else 0

    @cached_property
    def authors(self) -> dict[Row, list[Person]]:
        found: dict[Row, list[Person]] = {}
        for number, person in self.people.items():
            found.setdefault(self.teams.get(number, number), []).append(person)
        return found


def time_of(minutes: int) -> datetime.datetime:
    return datetime.datetime(2025, 3, 1, 18, tzinfo=datetime.UTC) + datetime.timedelta(minutes=minutes)


def table(head: str, lines: Iterable[Sequence[object]]) -> str:
    text = io.StringIO()
    csv.writer(text, lineterminator="\n").writerows([head.split(","), *lines])
    return text.getvalue()


class Folders:
    """No course system: a folder has the name of its author, in any letter case."""

    id_column = "name"
    lists: tuple[str, ...] = ("times", "days")
    """The kinds of lists of late students. An "export" is the system's own, and has the whole class."""

    def id_of(self, person: Person) -> str:
        return person.name

    def folder(self, part: str) -> str:
        return "download"

    def file(self, of: Assignment, sent: Sent) -> File:
        team = sent.author if isinstance(sent.author, str) else ""
        return File(self.file_name(of, sent, of.people[sent.sender], team), sent.points, sent.number)

    def file_name(self, of: Assignment, sent: Sent, sender: Person, team: str) -> str:
        return team or (sender.name if sent.number % 3 else sender.name.lower())

    def late_list(self, of: Assignment, kind: str, files: Sequence[Sent]) -> str:
        lines = [
            (name, of.delay(it) * 1_000_000 // DAY / 1_000_000 if kind == "days" else time_of(it.at))
            for it in files
            for name in self.listed_as(of, it)
        ]
        return table(f"name,{'days_late' if kind == 'days' else 'timestamp'}", lines)

    def listed_as(self, of: Assignment, sent: Sent) -> list[str]:
        return [sent.author if isinstance(sent.author, str) else self.id_of(of.people[sent.sender])]

    def team_list(self, of: Assignment) -> str:
        lines = [(self.id_of(it), of.teams.get(it.number, "")) for it in of.people.values()]
        return table(f"{self.id_column},team", lines)

    def gradebook(self, of: Assignment) -> str:
        return table(f"name,{of.part}", [(it.name, "") for it in of.people.values()])


class Moodle(Folders):
    id_column = "Email address"
    lists = ("export", "export without times")

    def id_of(self, person: Person) -> str:
        return person.address

    def participant(self, of: Assignment, number: int) -> int:
        return int(of.part, 16) * 10_000 + number

    def file_name(self, of: Assignment, sent: Sent, sender: Person, team: str) -> str:
        number = self.participant(of, 98 + len(team) % 6 if team else sender.number)  # a team's may be a student's too
        return f"{team or sender.name}_{number}_assignsubmission_file"

    def late_list(self, of: Assignment, kind: str, files: Sequence[Sent]) -> str:
        lines = []
        for it in of.people.values():
            sent = of.work_of(it)
            days, hours, minutes = of.delay(sent) // DAY, *divmod(of.delay(sent) % DAY, 60)
            late = f"{days} days {hours} hours" if days else f"{hours} hours {minutes} mins"
            status = "Submitted for grading" if sent else "No submission"
            if sent and of.delay(sent):
                status += f" - {late} late"
            at = f"{time_of(sent.at):%A, %d %B %Y, %I:%M %p}" if sent and kind == "export" else "-"
            group = [of.teams.get(it.number, "")] if of.teams else []
            who = f"Participant {self.participant(of, it.number)}", it.name, it.address
            lines.append((*who, status, *group, at, "-", ""))
        head = "Identifier,Full name,Email address,Status,"
        if of.teams:
            head += "Group,"
        return table(f"{head}Last modified (submission),Last modified (grade),Grade", lines)

    def gradebook(self, of: Assignment) -> str:
        return self.late_list(of, "export", ())

    def team_list(self, of: Assignment) -> str:
        return self.gradebook(of) if of.teams else super().team_list(of)


class Canvas(Folders):
    id_column = "ID"
    lists = ("export", "times", "days")

    def id_of(self, person: Person) -> str:
        return str(person.number)

    def file_name(self, of: Assignment, sent: Sent, sender: Person, team: str) -> str:
        name = (team.replace("-", "") or sender.last + sender.first).lower()
        late = "LATE_" if of.delay(sent) else ""
        return f"{name}_{late}{sender.number}_{9000 + sent.number}_work.zip"

    def late_list(self, of: Assignment, kind: str, files: Sequence[Sent]) -> str:
        if kind != "export":
            return super().late_list(of, kind, files)
        work = {number: of.work_of(it) for number, it in of.people.items()}
        entries = [
            {"user_id": number, "seconds_late": of.delay(it) * 60, "submitted_at": it and time_of(it.at).isoformat()}
            for number, it in work.items()
        ]
        return json.dumps(entries)

    def team_list(self, of: Assignment) -> str:
        lines = [(*self._who(it), of.teams.get(it.number, "")) for it in of.people.values()]
        return table("name,canvas_user_id,login_id,sections,group_name", lines)

    def gradebook(self, of: Assignment) -> str:
        lines = [("    Points Possible", "", "", "", 100), *((*self._who(it), "") for it in of.people.values())]
        return table(f"Student,ID,SIS Login ID,Section,Lab {of.part} ({int(of.part, 16)})", lines)

    def _who(self, person: Person) -> tuple[object, ...]:
        return f"{person.last}, {person.first}", person.number, person.address, "CS 1"


class Gradescope(Folders):
    """Its teams have no names: a submission has several owners."""

    id_column = "SID"
    lists = ("export", "times", "days")

    def id_of(self, person: Person) -> str:
        return f"s{person.number}"

    def file(self, of: Assignment, sent: Sent) -> File:
        people = of.authors[sent.author]
        owners = (Owner(it.name, "Gradescope", it.address, also=(it.address, self.id_of(it))) for it in people)
        return File(f"submission_{9000 + sent.number}", sent.points, sent.number, tuple(owners))

    def listed_as(self, of: Assignment, sent: Sent) -> list[str]:
        return [it.address for it in of.authors[sent.author]]

    def late_list(self, of: Assignment, kind: str, files: Sequence[Sent]) -> str:
        if kind != "export":
            return super().late_list(of, kind, files)
        lines = []
        for it in of.people.values():
            sent = of.work_of(it)
            late = "{:02}:{:02}:00".format(*divmod(of.delay(sent), 60))
            work = (9000 + sent.number, time_of(sent.at), late) if sent else ("", "", "")
            lines.append((it.first, it.last, self.id_of(it), it.address, *work))
        return table("First Name,Last Name,SID,Email,Submission ID,Submission Time,Lateness (H:M:S)", lines)

    def gradebook(self, of: Assignment) -> str:
        lines = [(it.name, self.id_of(it), it.address, "") for it in of.people.values()]
        return table(f"name,SID,email,{of.part}", lines)


class GitHub(Folders):
    id_column = "github_username"
    lists = ("export", "times", "days")

    def id_of(self, person: Person) -> str:
        return f"Coder{person.number}"

    def folder(self, part: str) -> str:
        return f"lab-{part.lower()}-submissions"

    def file_name(self, of: Assignment, sent: Sent, sender: Person, team: str) -> str:
        return f"lab-{of.part.lower()}-{team or self.id_of(sender)}"

    def late_list(self, of: Assignment, kind: str, files: Sequence[Sent]) -> str:
        if kind != "export":
            return super().late_list(of, kind, files)
        lines = []
        for it in of.people.values():
            work = (self.file(of, sent).name, time_of(sent.at)) if (sent := of.work_of(it)) else ("", "")
            group = [of.teams.get(it.number, "")] if of.teams else []
            lines.append((self.id_of(it), it.address, *work, *group))
        head = "github_username,roster_identifier,student_repository_name,submission_timestamp"
        if of.teams:
            head += ",group_name"
        return table(head, lines)

    def gradebook(self, of: Assignment) -> str:
        lines = [(it.name, self.id_of(it), it.address, "") for it in of.people.values()]
        return table(f"name,github_username,email,{of.part}", lines)


SYSTEMS = {type(each).__name__: each for each in (Moodle(), Canvas(), Gradescope(), GitHub(), Folders())}
