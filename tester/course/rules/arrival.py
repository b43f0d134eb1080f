"""When work was handed in, as a stored fact; and how late that is under today's due date."""

from __future__ import annotations

import datetime
from collections.abc import Iterable

import msgspec

from tester.course.rules.days_late import days_between

__all__ = ["Arrival"]

_ROUNDING_S = 3660
"""Moodle gives a lateness to the hour, and a time to the minute."""


class Arrival(msgspec.Struct, frozen=True, omit_defaults=True):
    """Times are in seconds since 1970.

    Attributes:
        at: when it was handed in; None if only `Submission.days_late` is known.
        own_due: the deadline that a course system has counted from, which includes its extensions.
        due_then: the part's due date when this was stored.
        extension, until: an extension in the list of late students, in days or as a new deadline.
    """

    at: float | None = None
    own_due: float | None = None
    due_then: float | None = None
    extension: float = 0.0
    until: float | None = None

    def stored_under(self, due: float | None, former: Iterable[float]) -> Arrival:
        """With `due_then`. A course system may still count from one of the part's `former` due dates, before `due`."""
        if due is not None and self.own_due is not None:
            due = min((it for it in former if it < due and abs(it - self.own_due) <= _ROUNDING_S), default=due)
        return msgspec.structs.replace(self, due_then=due)

    def deadline(self, due: float | None) -> float | None:
        """The time from which its lateness counts, if the part is now due at `due`."""
        if self.at is None:  # days stay days, so they count from the date that they were counted from
            return self.due_then or due
        if self.own_due is None:
            return due or self.due_then
        if due is None or self.due_then in (None, due):
            return self.own_due
        return max(self.own_due, due) if self.own_due > (self.due_then or 0) + _ROUNDING_S else due

    def days_late(self, listed: float, due: float | None, zone: datetime.tzinfo | None) -> float:
        """Its days, less the list's extension. `listed` are the days that count if its time is unknown."""
        deadline = self.deadline(due)
        days = listed if self.at is None or deadline is None else days_between(deadline, self.at, zone)
        return max(0.0, round(days - self.extension - self.days_until(self.until, due, zone), 6))

    def days_until(self, until: float | None, due: float | None, zone: datetime.tzinfo | None) -> float:
        """The days by which the new deadline `until` extends its own."""
        deadline = self.deadline(due)
        return 0.0 if until is None or deadline is None else days_between(deadline, until, zone)
