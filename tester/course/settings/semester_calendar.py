"""The calendar of twelve weeks that the key `start` of course.toml supplies."""

from __future__ import annotations

import datetime
from typing import NamedTuple

WEEKS = {
    "3A": (1, 3), "2A": (1, 4), "2B": (4, 6), "2C": (6, 7), "2D": (7, 8), "3B": (9, 10), "4A": (9, 11), "4B": (11, 12),
}  # fmt: skip
"""For each part, the week in which it opens and the week in which it is due. Handout 0 needs 2A in the first week."""

_END_OF_DAY = datetime.time(23, 59)


class Dates(NamedTuple):
    """When a part is handed out, and when it is due. None stands for no such date."""

    opens: datetime.datetime | None = None
    due: datetime.datetime | None = None


def dates_from(start: datetime.datetime) -> dict[str, Dates]:
    """Returns the dates of the calendar's parts. All fall on the weekday of `start`, and are local to its time zone."""

    def day_in(week: int) -> datetime.datetime:
        return start + datetime.timedelta(weeks=week - 1)

    return {
        part: Dates(day_in(opens), datetime.datetime.combine(day_in(due), _END_OF_DAY, start.tzinfo))
        for part, (opens, due) in WEEKS.items()
    }
