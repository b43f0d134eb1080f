"""Applies a list of teams to the roster, and notices when the list of a graded part has changed."""

from collections.abc import Collection, Sequence
from dataclasses import replace
from pathlib import Path

from tester.course.grading.doubts import Doubt, Question
from tester.course.submission.submission_names import alike
from tester.instructor.platforms import moodle
from tester.instructor.roster.downloads.identity import sender_of
from tester.instructor.roster.downloads.students_in_list import TEAM, identity_in
from tester.instructor.roster.findings import Findings
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.roster import Student
from tester.instructor.roster.saved_lists import SavedList, followed_path
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.roster.teams import claim_work, read_teams, set_teams
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow


def record_teams(matcher: Matcher, rows: Sequence[SheetRow], *, is_of_this_assignment: bool = False) -> None:
    """Makes the teams in `rows` those of the matcher's parts, so that a team's work counts for each member."""
    members = [identity_in(row) for row in rows]
    if not is_of_this_assignment:
        # The list may be the worksheet of another assignment, in which Moodle gives the students other numbers.
        members = [replace(member, participant="") if member.names else member for member in members]
    set_teams(matcher, rows, matcher.record(members, enrols=True), replaces="all")


def follow(records: SemesterRecords, parts: Collection[str], path: Path, of_course: Collection[Path | None]) -> None:
    """Records that `path` has the teams of `parts`, whatever the lists `of_course` say until they are saved again."""
    place = str(path.resolve()) if path.is_file() else ""
    for saved in records.team_lists.values():
        if saved.place == place:  # the file has been changed for the next part
            saved.place = ""
    saved_at = max(map(_saved_at, (path, *of_course)))
    records.team_lists |= {part: SavedList(place, b"", saved_at) for part in parts}


def read_again(matcher: Matcher, of_course: Path | None, findings: Findings) -> None:
    """Reads the list of the matcher's only part, if that list has been saved since it was last read."""
    records, [part] = matcher.records, matcher.parts
    last = records.team_lists.get(part)
    for path in (of_course, followed_path(last)):
        if path is None or _saved_at(path) <= (last.saved_at if last else 0):
            continue
        rows = read_teams(path, matcher)
        if rows and moodle.is_worksheet(rows[0].cells):
            return  # it shows today's groups, which need not be those of this part
        if path is of_course:
            claim_work(records, rows)
            record_teams(matcher, rows)
        elif doubt_changes(matcher, path, rows, findings):  # the file may already have the teams of the next part
            return
        if not matcher.unclear:
            records.team_lists[part] = SavedList(str(path.resolve()), b"", _saved_at(path))
        return


def doubt_changes(matcher: Matcher, path: Path, rows: Sequence[SheetRow], findings: Findings) -> bool:
    """Doubts the grade of each student whom `rows` move into or out of a graded team. Returns whether there is any."""
    students = matcher.find([replace(identity_in(row), participant="") for row in rows])
    listed = {who.key: row.first(TEAM) for row, who in zip(rows, students, strict=True) if who}
    has_changes = False
    for part in matcher.parts:
        graded = {key: team.name for key, team in matcher.records.roster.teams_in(part).items() if team.is_shared}
        graded_teams = {*map(alike, graded.values())}
        for key, name in listed.items():
            if alike(name) != alike(graded.get(key, "")) and (key in graded or alike(name) in graded_teams):
                findings.doubt([key], part, _about_move(path, part, name, graded.get(key, "")))
                has_changes = True
    return has_changes


def _about_move(path: Path, part: str, listed: str, graded: str) -> Doubt:
    return Doubt(
        Question.WHO,
        plain(f"{path} says {listed or 'no team'}, but {part} was graded with {graded or 'no team'}"),
        f"grade {part} again, and give --teams the teams of that part",
    )


def doubt_senders(records: SemesterRecords, part: str, findings: Findings) -> None:
    """Doubts the work of each team with a row of its own, if its file bears the ID of a student of another team."""
    teams = [team for team in records.roster.teams.get(part, ()) if team.members and not team.is_shared]
    if not teams:
        return
    student_by_id: dict[object, Student] = {own: who for who in records.roster.students.values() for own in who.ids}
    for team in teams:
        work = records.work.get(team.author, {}).get(part)
        sender = student_by_id.get(sender_of(work.handed_in)) if work else None
        if sender and sender.key not in team.members:
            doubt = Doubt(
                Question.WHO,
                plain(f"the work of the team {team.name} was submitted by {sender.name}, who is not listed in it"),
                f"grade {part} again, and give --teams the teams of that part",
            )
            findings.doubt([team.author], part, doubt)


def _saved_at(path: Path | None) -> float:
    return path.stat().st_mtime if path and path.is_file() else 0.0
