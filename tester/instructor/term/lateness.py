"""Finds out when each submission was handed in, from a list or from the dates of a repository's commits.

A list gives either the days late, or the hand-in time. A hand-in time is compared with `due` in course.toml.

    name,days_late            name,timestamp
    student-42,1.5            student-42,2026-10-02T08:30:00+02:00
"""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.rules.arrival import Arrival
from tester.course.rules.course_rules import Course
from tester.course.rules.days_late import depends_on_zone, shown_days
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.intake.identity import owner_of, team_spelling
from tester.instructor.intake.late_list import LateList, due_of, has_no_submission, remarks
from tester.instructor.intake.one_for_each_student import Taken
from tester.instructor.intake.students_in_list import TEAM, identity_in, name_in, numbers_in
from tester.instructor.lists.safe_text import plain
from tester.instructor.lists.spreadsheet import SheetRow
from tester.instructor.platforms import moodle
from tester.instructor.term.facts import Work
from tester.instructor.term.matching import Matcher, near

__all__ = ["Times", "by_commit", "by_file", "by_system", "counted_from_earlier"]

_MOST_HINTS = 10
"""At most this many unknown names get a "did you mean" hint, since each hint searches the whole class."""

Times = dict[str, tuple[Arrival, float] | None]
"""Maps an author's roster key to (arrival, days late). The days are used only if the arrival has no hand-in time.

None means that Moodle has reopened the author's attempt. The stored time then stays, and so does the stored work if the
download has none.
"""


def by_file(path: Path, late_list: LateList, course: Course, matcher: Matcher, download: Mapping[str, Taken]) -> Times:
    """Returns the hand-in time of each submission in `download`, according to `late_list`.

    The list may also name students who are in the roster but not in `download`. `path` is the list's file, for
    messages. Warnings are appended to `matcher.notes`.

    Raises:
        UsageError: rows contradict each other, or a student who is late cannot be found.
    """
    facts, warnings, part = matcher.facts, matcher.notes, course.parts[0]
    teams, when = facts.roster.teams_in(part), (course.due_at(part), course.timezone)
    students = matcher.record([identity_in(row) for row, *_ in late_list.lines], enrols=False, among=download)
    titles = {key: taken.original for key, taken in download.items()} | facts.roster.titles()
    times: Times = {}
    author_of = _authors(matcher, download)
    senders = {who.number: key for key, taken in download.items() for who in taken.owners if who.system == "Canvas"}
    late: dict[str, float] = {}
    lost, unknown, unchanged = [], [], []
    is_newer: dict[str, bool] = {}
    graded: list[tuple[str, SheetRow]] = []
    for (row, arrival, listed), student in zip(late_list.lines, students, strict=True):
        days, own = arrival.days_late(listed, *when), student.key if student else ""
        of_team = teams[own].author if own in teams else ""
        team = row.first(TEAM) or ("" if own else name_in(row))  # an unknown name may be that of a team or its file
        team = moodle.DEFAULT_GROUP if moodle.is_in_default_group(row) else team
        sent = senders.get(numbers_in(row).get("Canvas", "-"))  # a team's file has the ID of one member
        key = own if own in download else of_team or (team and author_of(team)) or sent or own
        if moodle.state_of(row) is moodle.State.REOPENED:
            times[key] = None
            continue
        if key not in download:
            before = facts.work.get(key, {}).get(part)
            if isinstance(before, Submission) and before.arrival.days_late(before.days_late, *when) != days:
                unchanged.append(name_in(row))
            elif key not in facts.work and days:
                lost.append(row)
            elif not key and not late_list.is_whole_class:
                unknown.append(row)
            continue
        graded.append((key, row))
        is_newer[key] = is_newer.get(key, True) and _is_newer(
            download[key], row, arrival, facts.work.get(key, {}).get(part)
        )
        if late.setdefault(key, days) != days:
            both = f"{shown_days(late[key])} and {shown_days(days)}"
            if key == own:
                raise UsageError(
                    f"{row.where}: {name_in(row)} occurs twice, with different lateness ({both}); remove the wrong line"
                )
            differ = (
                f"{row.where}: the team {plain(titles[key])} has one submission, but its members are listed with "
                f"different lateness ({both})"
            )
            if not late_list.is_whole_class:
                raise UsageError(f"{differ}; give all members the same number of late days")
            warnings.append(
                f"{differ}; the smallest number of days applies to the whole team"
            )  # one of them has an extension
        if days <= late[key]:
            late[key], times[key] = days, (arrival, listed)
    unnamed = [
        titles[key] for key, work in download.items() if key not in times and isinstance(work.result, Submission)
    ]
    if lost and (unnamed or not late_list.is_whole_class):
        others = unnamed or [taken.original for taken in download.values()]
        names = some(
            [name_in(row) + near(name_in(row), others if at < _MOST_HINTS else ()) for at, row in enumerate(lost)]
        )
        raise UsageError(
            f"{lost[0].where}: there is no submission of {names}, so these late days cannot be applied; spell each "
            "name as it appears in the name of the submitted file, or remove these lines"
        )
    warnings += late_list.ignored
    warnings += remarks([(plain(titles[key]), row) for key, row in graded], course)
    if untimed := [
        plain(titles[key]) for key in download if times.get(key, ()) is None and part not in facts.work.get(key, {})
    ]:
        text = f"Moodle has reopened the attempt of {some(untimed)}, and no longer shows when that work was submitted"
        warnings.append(
            f"{text}; the work counts as on time, unless you give --submitted an earlier worksheet or your own list "
            "of late days"
        )
    warnings += _future_due_date(course, is_anybody_late=any(late.values())) if late_list.has_times else []
    warnings += _without_zone(course, late_list.near_a_change)
    if late_list.empty:
        warnings.append(f"{path} does not say when {some(late_list.empty)} submitted, so their work counts as on time")
    if lost or unknown:
        warnings.append(
            f"{path} names {some([name_in(row) for row in (*lost, *unknown)])}, but there is no such submission; "
            "check the spelling"
        )
    if late_list.is_whole_class and (newer := [plain(titles[key]) for key in is_newer if is_newer[key]]):
        text = (
            f"the late days of {some(newer)} may be wrong, because they seem to have submitted work after you "
            f"downloaded {path}"
        )
        warnings.append(f"{text}; download that file again, or give a newer list of submission times with --submitted")
    if unchanged:
        warnings.append(
            f"{path} changes the number of late days for {some(unchanged)}; run `tester grade` on their work again to "
            "apply the change"
        )
    if unnamed:
        which = plain(unnamed[0]) if len(unnamed) == 1 else f"{len(unnamed)} submissions"
        warnings.append(f"{path} does not name {which}, so that work counts as on time")
    warnings += by_system(
        course, [taken for key, taken in download.items() if key not in times and isinstance(taken.result, Submission)]
    )
    return dict.fromkeys(download, (Arrival(), 0.0)) | times


def _is_newer(taken: Taken, row: SheetRow, arrival: Arrival, before: Work | None) -> bool:
    """Whether the student seems to have handed in `taken` after the course system's list was exported.

    There are two signs of that. Either the student's `row` shows no submission, or the row's time is that of the stored
    submission `before`, whose files differ from those of `taken`.
    """
    if not isinstance(taken.result, Submission):
        return False
    if arrival.at is None:
        return has_no_submission(row)
    return isinstance(before, Submission) and before.arrival.at == arrival.at and before.digest != taken.result.digest


def _authors(matcher: Matcher, download: Mapping[str, Taken]) -> Callable[[str], str]:
    """Returns a function from the name of a team or a file to the author's roster key, or to "" for an unknown name.

    The function searches `download` first, then the stored work.
    """
    new: dict[tuple[bool | None, str], str] = {}
    old: dict[tuple[bool | None, str], str] = {
        (False, team_spelling(team.name)): team.author for team in matcher.facts.roster.teams.get(matcher.parts[0], ())
    }
    stored = ((old, key, work) for key, works in matcher.facts.work.items() for work in works.values())
    for keys, key, work in itertools.chain(((new, key, taken.result) for key, taken in download.items()), stored):
        is_canvas = owner_of(work.handed_in).system == "Canvas"
        keys[None, work.handed_in] = keys[is_canvas, team_spelling(work.original or key, is_canvas=is_canvas)] = key

    def author_of(name: str) -> str:
        sought = [(None, name), *((canvas, team_spelling(name, is_canvas=canvas)) for canvas in (False, True))]
        return next((keys[pair] for keys in (new, old) for pair in sought if keys.get(pair)), "")

    return author_of


def by_commit(course: Course, download: Mapping[str, Taken], warnings: list[str]) -> Times:
    """Returns the time of the last commit to each submission's graded files, and appends warnings to `warnings`.

    Raises:
        UsageError: there is no due date.
    """
    due = due_of(course, "--late-by-commit")
    warnings += _future_due_date(
        course, is_anybody_late=any((work.committed_at or 0) > due.timestamp() for work in download.values())
    )
    near_a_change = []
    for taken in download.values():
        if taken.committed_at is None and isinstance(taken.result, Submission):
            warnings.append(
                f"{plain(taken.original)} is not a git repository and has no commit date, so it counts as on time"
            )
        if course.timezone is None and depends_on_zone(due, taken.committed_at or 0):
            near_a_change.append(plain(taken.original))
    warnings += _without_zone(course, near_a_change)
    return {key: (Arrival(taken.committed_at), 0.0) for key, taken in download.items()}


def by_system(course: Course, submissions: Sequence[Taken]) -> list[str]:
    """Checks `submissions`, whose days late are unknown, for a course system's late mark, such as Canvas's `_LATE_`.

    Returns a warning that names the marked submissions, or [] if there are none.

    Raises:
        UsageError: a submission is marked as late, and the course deducts points per day, so the days are needed.
    """
    late = [plain(taken.original) for taken in submissions if any(owner.is_late for owner in taken.owners)]
    if not late:
        return []
    if course.late.percent_per_day:
        raise UsageError(
            f"submitted late: {some(late)}; the course deducts points for each day, but the names of the files do not "
            "say how many days; give the days with --submitted FILE, a list with the columns name,days_late and lines "
            "such as `Ann Lee,2`"
        )
    return [f"submitted late: {some(late)}; the course deducts nothing for late work"]


def counted_from_earlier(course: Course, work: Sequence[Submission | Refusal]) -> list[str]:
    """Returns a warning if the course system counts lateness from a due date before the one in course.toml."""
    due = course.due_at(course.parts[0])
    timed = (entry for entry in work if isinstance(entry, Submission) and entry.arrival.at is not None)
    # Moodle's times have no seconds and no zone, so summer time may move them by an hour.
    names = [plain(entry.original) for entry in timed if due and (entry.arrival.deadline(due) or due) < due - 3660]
    text = (
        f"the course system seems to have an earlier due date for {some(names)} than `due` in course.toml. If only "
        "the time zones differ, the points are right. Otherwise, correct the due date in the course system, and "
        "export the list again"
    )
    return [text] if names else []


def _without_zone(course: Course, names: Sequence[str]) -> list[str]:
    """Returns a warning that the days late of the students in `names` may be wrong, as the course has no time zone.

    Returns [] if `names` is empty, or if the course deducts no points for lateness.
    """
    if not names or not course.late.percent_per_day:
        return []
    return [
        f"the late days of {some(names)} depend on summer time, but were counted as 24 hours each: name the course's "
        'time zone in course.toml, like timezone = "America/New_York", and grade again'
    ]


def _future_due_date(course: Course, *, is_anybody_late: bool) -> list[str]:
    """Returns a warning if the due date is in the future. Such a date was probably copied from the example course."""
    due = course.due_date()
    if due is None or due.timestamp() <= time.time():
        return []
    effect = "but some work is dated even later, and counts as late" if is_anybody_late else "so everybody is on time"
    return [f"part {', '.join(course.parts)} is not due until {due}, {effect}; check `due` in course.toml"]
