"""Finds out from the `--submitted` list when each submission of a download was handed in.

A list gives either the days late, or the hand-in time. A hand-in time is compared with `due` in course.toml.

    name,days_late            name,timestamp
    student-42,1.5            student-42,2026-10-02T08:30:00+02:00
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.settings.arrival import Arrival
from tester.course.settings.course_rules import Rules
from tester.course.settings.days_late import shown_days
from tester.course.submission.submission import Submission
from tester.instructor.platforms import moodle
from tester.instructor.roster.downloads.identity import owner_of, team_spelling
from tester.instructor.roster.downloads.late_list import LateList, has_no_submission, remarks
from tester.instructor.roster.downloads.one_for_each_student import HandIn
from tester.instructor.roster.downloads.students_in_list import TEAM, identity_in, name_in, numbers_in
from tester.instructor.roster.lateness import (
    ON_TIME,
    HandInTime,
    Times,
    by_system,
    check_zone,
    future_due_date,
    is_reopened,
)
from tester.instructor.roster.matching import Matcher, near
from tester.instructor.roster.roster import Team
from tester.instructor.roster.semester_records import SemesterRecords, Work
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow

_MOST_HINTS = 10
"""At most this many unknown names get a "did you mean" hint, since each hint searches the whole class."""


def by_file(path: Path, late_list: LateList, rules: Rules, matcher: Matcher, download: Mapping[str, HandIn]) -> Times:
    """Returns the hand-in time of each submission in `download`, according to `late_list`.

    The list may also name students who are in the roster but not in `download`. `path` is the list's file, for
    messages. Warnings are appended to `matcher.notes`.

    Raises:
        UsageError: rows contradict each other, or a student who is late cannot be found.
    """
    records, part = matcher.records, rules.parts[0]
    team_of = records.roster.teams_in(part)
    students = matcher.record([identity_in(row) for row, *_ in late_list.lines], enrols=False, among=download)
    authors = _Authors(records, part, team_of, download)
    listed = _ListedTimes(path, late_list, rules, matcher, download)
    for (row, arrival, days), student in zip(late_list.lines, students, strict=True):
        student_key = student.key if student else ""
        author = authors.of_row(row, student_key)
        listed.add(row, HandInTime(arrival, days), author, is_own_work=author == student_key)
    listed.check_late_students_found()
    matcher.notes += listed.warnings()
    return dict.fromkeys(download, ON_TIME) | listed.times


class _NamesOfWork:
    """An index from the name of a submission's file, or of its author, to the author's roster key."""

    def __init__(self) -> None:
        self._by_file: dict[str, str] = {}
        self._by_spelling: dict[tuple[bool, str], str] = {}
        """Maps (whether the spelling is Canvas's rather than Moodle's, the spelling) to a roster key."""

    def add_name(self, name: str, key: str, *, is_canvas: bool) -> None:
        self._by_spelling[is_canvas, team_spelling(name, is_canvas=is_canvas)] = key

    def add_work(self, work: Work, key: str) -> None:
        self._by_file[work.handed_in] = key
        self.add_name(work.original or key, key, is_canvas=owner_of(work.handed_in).system == "Canvas")

    def author(self, name: str) -> str:
        """Returns the roster key for `name`, or "" if the name is unknown."""
        return (
            self._by_file.get(name)
            or self._by_spelling.get((False, team_spelling(name)))
            or self._by_spelling.get((True, team_spelling(name, is_canvas=True)), "")
        )


class _Authors:
    """Finds the author, a student or a team, of the work that a row of the list is about.

    Args:
        team_of: the team of each student in `part`, by roster key.
    """

    def __init__(
        self, records: SemesterRecords, part: str, team_of: Mapping[str, Team], download: Mapping[str, HandIn]
    ) -> None:
        self._team_of = team_of
        self._download = download
        self._by_canvas_id: dict[str, str] = {}
        self._downloaded = _NamesOfWork()
        for key, hand_in in download.items():
            self._downloaded.add_work(hand_in.result, key)
            self._by_canvas_id |= {owner.number: key for owner in hand_in.owners if owner.system == "Canvas"}
        self._stored = _NamesOfWork()
        for team in records.roster.teams.get(part, ()):
            self._stored.add_name(team.name, team.author, is_canvas=False)
        for key, works in records.work.items():
            for work in works.values():
                self._stored.add_work(work, key)

    def of_row(self, row: SheetRow, student_key: str) -> str:
        """Returns the author's roster key, or `student_key` if no work is found.

        `student_key` is the roster key of the student in `row`, or "" if that student is unknown.
        """
        if student_key in self._download:
            return student_key
        team = self._team_of.get(student_key)
        if team is not None and team.author:
            return team.author
        return self._by_team_name(row, is_student_known=bool(student_key)) or self._by_sender(row) or student_key

    def _by_team_name(self, row: SheetRow, *, is_student_known: bool) -> str:
        name = moodle.DEFAULT_GROUP if moodle.is_in_default_group(row) else row.first(TEAM)
        if not name and not is_student_known:
            name = name_in(row)  # an unknown name may be that of a team or its file
        if not name:
            return ""
        return self._downloaded.author(name) or self._stored.author(name)

    def _by_sender(self, row: SheetRow) -> str:
        """Returns the author of the file that has the row's Canvas ID. A team's file has the ID of one member."""
        canvas_id = numbers_in(row).get("Canvas")
        return self._by_canvas_id.get(canvas_id, "") if canvas_id else ""


class _ListedTimes:
    """Collects the hand-in times from the rows of one list, and everything about those rows that deserves a warning."""

    def __init__(
        self, path: Path, late_list: LateList, rules: Rules, matcher: Matcher, download: Mapping[str, HandIn]
    ) -> None:
        self._path = path
        self._list = late_list
        self._course = rules
        self._download = download
        self._records = matcher.records
        self._notes = matcher.notes
        self._titles = {key: hand_in.original for key, hand_in in download.items()} | matcher.records.roster.titles()
        self.times: Times = {}
        self._days: dict[str, float] = {}
        """The fewest days late that any row gives each author in the download."""
        self._is_newer: dict[str, bool] = {}
        """Whether all rows of an author suggest that the downloaded work is newer than the list."""
        self._applied: list[tuple[str, SheetRow]] = []
        """The rows about work in the download, each after the name of the author."""
        self._late_without_work: list[SheetRow] = []
        self._unknown: list[SheetRow] = []
        """The rows of the instructor's own list that are on time, and whose names fit nobody."""
        self._not_regraded: list[str] = []
        """The students whose work is not in the download, and is stored with other days late than the list gives."""

    # -------------------------------------------------------------- reading the rows

    def add(self, row: SheetRow, time: HandInTime, author: str, *, is_own_work: bool) -> None:
        """Records the `time` that `row` gives for the work of `author`, a roster key or "" if the author is unknown.

        `is_own_work` is True if the author is the student in the row, and False if it is the student's team.
        """
        days = self._days_late(time)
        if moodle.state_of(row) is moodle.State.REOPENED:  # the row has the time of the reopening, not of the work
            self.times[author] = None
            return
        if author not in self._download:
            self._add_outside_download(row, author, days)
            return
        self._applied.append((plain(self._titles[author]), row))
        is_newer = _is_newer(self._download[author], row, time.arrival, self._stored(author))
        self._is_newer[author] = self._is_newer.get(author, True) and is_newer
        fewest = self._days.setdefault(author, days)
        if days != fewest:
            self._report_disagreement(row, author, days, is_own_work=is_own_work)
        if days <= fewest:
            self._days[author] = days
            self.times[author] = time

    def _add_outside_download(self, row: SheetRow, author: str, days: float) -> None:
        """Remembers `row`, which applies to no submission in the download, if it deserves a warning or an error."""
        stored = self._stored(author)
        if isinstance(stored, Submission) and self._days_late(HandInTime(stored.arrival, stored.days_late)) != days:
            self._not_regraded.append(name_in(row))
        elif author not in self._records.work and days:
            self._late_without_work.append(row)
        elif not author and not self._list.is_whole_class:  # an export also lists students who are not being graded
            self._unknown.append(row)

    def _report_disagreement(self, row: SheetRow, author: str, days: float, *, is_own_work: bool) -> None:
        """Raises `UsageError` or warns, because an earlier row gives `author` other `days` than `row` does."""
        both = f"{shown_days(self._days[author])} and {shown_days(days)}"
        if is_own_work:
            raise UsageError(
                f"{row.where}: {name_in(row)} occurs twice, with different lateness ({both}); remove the wrong line"
            )
        differ = (
            f"{row.where}: the team {plain(self._titles[author])} has one submission, but its members are listed with "
            f"different lateness ({both})"
        )
        if not self._list.is_whole_class:
            raise UsageError(f"{differ}; give all members the same number of late days")
        # In a course system's export, the members differ if one of them has an extension.
        self._notes.append(f"{differ}; the smallest number of days applies to the whole team")

    def _days_late(self, time: HandInTime) -> float:
        course = self._course
        return time.arrival.days_late(time.days_late, course.due_at(course.parts[0]), course.timezone)

    def _stored(self, author: str) -> Work | None:
        return self._records.work.get(author, {}).get(self._course.parts[0])

    # -------------------------------------------------------------- after the last row

    def check_late_students_found(self) -> None:
        """Raises `UsageError` if a row's late days apply to no submission, and the name may be misspelt."""
        rows = self._late_without_work
        if not rows:
            return
        candidates = [self._titles[key] for key in self._unlisted()]
        if not candidates:
            if self._list.is_whole_class:
                return  # every submission has its time, so these rows are about students who are not being graded
            candidates = [hand_in.original for hand_in in self._download.values()]
        names = [name + near(name, candidates) for name in map(name_in, rows[:_MOST_HINTS])]
        names += map(name_in, rows[_MOST_HINTS:])
        raise UsageError(
            f"{rows[0].where}: there is no submission of {some(names)}, so these late days cannot be applied; spell "
            "each name as it appears in the name of the submitted file, or remove these lines"
        )

    def warnings(self) -> list[str]:
        """Returns the warnings about the list.

        Raises:
            UsageError: lateness costs points, and the list does not say how late a submission is.
        """
        if self._course.late.percent_per_day:
            self._check_times_known()
            self._check_reopened_attempts()
        late_list, course = self._list, self._course
        warnings = [*late_list.ignored, *remarks(self._applied, course)]
        if late_list.has_times:
            warnings += future_due_date(course, is_anybody_late=any(self._days.values()))
        check_zone(course, late_list.near_a_change)
        warnings += self._about_rows_without_effect()
        warnings += self._about_outdated_days()
        warnings += self._about_unlisted_work()
        return warnings

    def _check_times_known(self) -> None:
        """Raises `UsageError` if an export has no time for work that was downloaded from a course system."""
        if not self._list.is_whole_class:
            return
        names = []
        for key in self._untimed():
            systems = {owner.system for owner in self._download[key].owners}
            if systems - {"Canvas"}:  # Canvas marks late work in the names of the files
                names.append(plain(self._titles[key]))
        if names:
            raise UsageError(
                f"{self._path} shows no submission of {some(names)}, but the download has one; download both again, or "
                "give --submitted your own list of late days"
            )

    def _unlisted(self) -> list[str]:
        """Returns the authors of the submissions in the download that no row is about. Refusals need no time."""
        without_row = (key for key in self._download if key not in self.times)
        return [key for key in without_row if isinstance(self._download[key].result, Submission)]

    def _untimed(self) -> list[str]:
        """Returns the `_unlisted` authors, and those whose rows show no submission although the download has one."""
        newer = (key for key, is_newer in self._is_newer.items() if is_newer)
        return [*self._unlisted(), *(key for key in newer if (time := self.times[key]) and time.arrival.at is None)]

    def _check_reopened_attempts(self) -> None:
        reopened = [key for key in self._download if is_reopened(self.times, key)]
        if without_time := [plain(self._titles[key]) for key in reopened if self._stored(key) is None]:
            raise UsageError(
                f"Moodle has reopened the attempt of {some(without_time)}, and no longer shows when that work was "
                "submitted; give --submitted an earlier worksheet or your own list of late days"
            )

    def _about_rows_without_effect(self) -> Iterator[str]:
        if self._list.empty:
            yield f"{self._path} does not say when {some(self._list.empty)} submitted, so their work counts as on time"
        if names := [name_in(row) for row in (*self._late_without_work, *self._unknown)]:
            yield f"{self._path} names {some(names)}, but there is no such submission; check the spelling"

    def _about_outdated_days(self) -> Iterator[str]:
        newer = [plain(self._titles[key]) for key, is_newer in self._is_newer.items() if is_newer]
        if newer and self._list.is_whole_class:
            yield (
                f"the late days of {some(newer)} may be wrong, because they seem to have submitted work after you "
                f"downloaded {self._path}; download that file again, or give a newer list of submission times with "
                "--submitted"
            )
        if self._not_regraded:
            yield (
                f"{self._path} changes the number of late days for {some(self._not_regraded)}; run `tester grade` on "
                "their work again to apply the change"
            )

    def _about_unlisted_work(self) -> Iterator[str]:
        unlisted = self._unlisted()
        if unlisted:
            which = plain(self._titles[unlisted[0]]) if len(unlisted) == 1 else f"{len(unlisted)} submissions"
            yield f"{self._path} does not name {which}, so that work counts as on time"
        yield from by_system(self._course, [self._download[key] for key in self._untimed()])


def _is_newer(hand_in: HandIn, row: SheetRow, arrival: Arrival, before: Work | None) -> bool:
    """Whether the student seems to have handed in `hand_in` after the course system's list was exported.

    There are two signs of that. Either the student's `row` shows no submission, or the row's time is that of the stored
    submission `before`, whose files differ from those of `hand_in`.
    """
    if not isinstance(hand_in.result, Submission):
        return False
    if arrival.at is None:
        return has_no_submission(row)
    return isinstance(before, Submission) and before.arrival.at == arrival.at and before.digest != hand_in.result.digest
