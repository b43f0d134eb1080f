"""Describes when a submission was handed in, and finds that out from a repository's commits or a course system's marks.

The times from a `--submitted` list are found in `listed_lateness`.
"""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.settings.arrival import Arrival
from tester.course.settings.course_rules import Rules
from tester.course.settings.days_late import depends_on_zone
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.roster.downloads.late_list import due_of
from tester.instructor.roster.downloads.one_for_each_student import HandIn
from tester.instructor.spreadsheets.safe_text import plain

_MOODLE_TOLERANCE_S = 3660
"""Moodle's times have no seconds and no zone, so summer time may move them by an hour."""


class HandInTime(NamedTuple):
    arrival: Arrival
    days_late: float = 0.0
    """Used only if the arrival has no hand-in time."""


ON_TIME = HandInTime(Arrival())

Times = dict[str, HandInTime | None]
"""Maps an author's roster key to the time at which the author's work was handed in.

None means that Moodle has reopened the author's attempt. The stored time then stays, and so does the stored work if the
download has none.
"""


def is_reopened(times: Times, key: str) -> bool:
    return key in times and times[key] is None


def by_commit(rules: Rules, download: Mapping[str, HandIn], warnings: list[str]) -> Times:
    """Returns the time of the last commit to each submission's graded files, and appends warnings to `warnings`.

    Raises:
        UsageError: there is no due date, or lateness costs points and a submission's days late are unknown.
    """
    due = due_of(rules, "--late-by-commit")
    is_anybody_late = any((hand_in.committed_at or 0) > due.timestamp() for hand_in in download.values())
    warnings += future_due_date(rules, is_anybody_late=is_anybody_late)
    near_a_change = []
    for hand_in in download.values():
        if hand_in.committed_at is None and isinstance(hand_in.result, Submission):
            no_date = f"{plain(hand_in.original)} is not a git repository and has no commit date"
            if rules.late.percent_per_day:
                raise UsageError(f"{no_date}; grade it on its own, and give its lateness with --submitted")
            warnings.append(f"{no_date}, so it counts as on time")
        if rules.timezone is None and depends_on_zone(due, hand_in.committed_at or 0):
            near_a_change.append(plain(hand_in.original))
    check_zone(rules, near_a_change)
    return {key: HandInTime(Arrival(hand_in.committed_at)) for key, hand_in in download.items()}


def by_system(rules: Rules, submissions: Sequence[HandIn]) -> list[str]:
    """Checks `submissions`, whose days late are unknown, for a course system's late mark, such as Canvas's `_LATE_`.

    Returns a warning that names the marked submissions, or [] if there are none.

    Raises:
        UsageError: a submission is marked as late, and the course deducts points per day, so the days are needed.
    """
    late = [plain(hand_in.original) for hand_in in submissions if any(owner.is_late for owner in hand_in.owners)]
    if not late:
        return []
    if rules.late.percent_per_day:
        raise UsageError(
            f"submitted late: {some(late)}; the course deducts points for each day, but the names of the files do not "
            "say how many days; give the days with --submitted FILE, a list with the columns name,days_late and lines "
            "such as `Ann Lee,2`"
        )
    return [f"submitted late: {some(late)}; the course deducts nothing for late work"]


def counted_from_earlier(rules: Rules, work: Sequence[Submission | Refusal]) -> list[str]:
    """Returns a warning if the course system counts lateness from a due date before the one in course.toml."""
    due = rules.due_at(rules.parts[0])
    if not due:
        return []
    names = []
    for entry in work:
        if isinstance(entry, Submission) and entry.arrival.at is not None:
            counted_from = entry.arrival.deadline(due) or due
            if counted_from < due - _MOODLE_TOLERANCE_S:
                names.append(plain(entry.original))
    if not names:
        return []
    return [
        f"the course system seems to have an earlier due date for {some(names)} than `due` in course.toml. If only "
        "the time zones differ, the points are right. Otherwise, correct the due date in the course system, and "
        "export the list again"
    ]


def check_zone(rules: Rules, names: Sequence[str]) -> None:
    """Raises `UsageError` if lateness costs points, and there are `names` whose days late depend on the time zone."""
    if names and rules.late.percent_per_day:
        raise UsageError(
            f"the late days of {some(names)} depend on summer time; name the course's time zone in course.toml, like "
            'timezone = "America/New_York"'
        )


def future_due_date(rules: Rules, *, is_anybody_late: bool) -> list[str]:
    """Returns a warning if the due date is in the future. Such a date was probably copied from the example course."""
    due = rules.due_date()
    if due is None or due.timestamp() <= time.time():
        return []
    effect = "but some work is dated even later, and counts as late" if is_anybody_late else "so everybody is on time"
    return [f"part {', '.join(rules.parts)} is not due until {due}, {effect}; check `due` in course.toml"]
