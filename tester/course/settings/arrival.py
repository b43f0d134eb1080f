"""Stores when work was handed in, and computes how late that is under the current due date."""

from __future__ import annotations

import datetime
from collections.abc import Iterable

import msgspec

from tester.course.settings.days_late import days_between

ROUNDING_S = 3660
"""Deadlines this close count as equal, because Moodle rounds a lateness to the hour and a time to the minute."""


class Arrival(msgspec.Struct, frozen=True, omit_defaults=True):
    """When a submission was handed in, and the deadlines that applied. Times are in seconds since 1970.

    Attributes:
        at: the time of handing in, or None if only `Submission.days_late` is known.
        own_due: the student's deadline in the course system, including extensions that were granted there.
        due_then: the part's due date when this record was stored.
        extension, until: an extension from the list of late students, in days or as a new deadline.
        is_draft: whether the student had only saved the work in the course system, and had not handed it in.
    """

    at: float | None = None
    own_due: float | None = None
    due_then: float | None = None
    extension: float = 0.0
    until: float | None = None
    is_draft: bool = False

    def stored_under(self, due: float | None, former: Iterable[float]) -> Arrival:
        """Returns a copy with `due_then` set to `due`.

        If the instructor has postponed the due date, the course system may still use the old one. So if `own_due`
        matches one of the `former` due dates before `due`, `due_then` is set to that date instead.
        """
        if due is not None and self.own_due is not None:
            due = min((old for old in former if old < due and abs(old - self.own_due) <= ROUNDING_S), default=due)
        return msgspec.structs.replace(self, due_then=due)

    def deadline(self, due: float | None) -> float | None:
        """Returns the time from which lateness is counted, given the part's current due date `due`."""
        if self.at is None:  # only a number of days is known, and it refers to the due date of that time
            return self.due_then or due
        if self.own_due is None:
            return due or self.due_then
        if due is None or self.due_then in (None, due):
            return self.own_due
        return max(self.own_due, due) if self.own_due > (self.due_then or 0) + ROUNDING_S else due

    def is_late_despite_extension(self, due: float | None) -> bool:
        """Whether the course system has given the student a later deadline than `due`, and the work missed it."""
        deadline = self.deadline(due)
        if self.at is None or due is None or deadline is None:
            return False
        return due + ROUNDING_S < deadline < self.at

    def days_late(self, listed: float, due: float | None, zone: datetime.tzinfo | None) -> float:
        """Returns the days late, minus any extension. `listed` is the number of days to use if `at` is unknown."""
        deadline = self.deadline(due)
        days = listed if self.at is None or deadline is None else days_between(deadline, self.at, zone)
        return max(0.0, round(days - self.extension - self.days_until(self.until, due, zone), 6))

    def days_until(self, until: float | None, due: float | None, zone: datetime.tzinfo | None) -> float:
        """Returns the days from the submission's deadline to the extended deadline `until`, or 0 if either is None."""
        deadline = self.deadline(due)
        return 0.0 if until is None or deadline is None else days_between(deadline, until, zone)
