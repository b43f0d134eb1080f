"""Counts the days for which work is late. A day ends at the deadline's time of day on the course's clocks.

due Saturday 20:00, summer time ends in the night:   Sunday 19:30 is 24.5 hours later, and still the first day
"""

from __future__ import annotations

import datetime
import functools
import math
import zoneinfo

from labrpc.errors import UsageError

__all__ = ["DAY_S", "days_between", "days_in", "depends_on_zone", "in_zone", "shown_days", "time_after"]

DAY_S = 86_400.0
_HOUR_S = 3600.0
_MOST_S = 10_000 * DAY_S
"""A student can give a commit any date, even one beyond the calendar."""


def days_in(seconds: float) -> float:
    """The seconds in days, rounded down to millionths: the last second of a grace period then belongs to it."""
    return max(0, math.floor(seconds * 1_000_000 / DAY_S)) / 1_000_000


def shown_days(days: float) -> str:
    """Returns `11 minutes`, `1.5 days` or `4 days 3 hours`. A day that has just begun always shows."""
    if not days or (days >= 1 and not days * 2 % 1):
        return _counted(days, "day")
    whole = int(days)
    hours, minutes = divmod(max(1, round((days - whole) * 1440)), 60)
    units = {"day": whole, "hour": hours, "minute": 0 if whole and hours else minutes}
    return " ".join(_counted(count, unit) for unit, count in units.items() if count)


def _counted(number: float, unit: str) -> str:
    return f"{number:g} {unit}{'' if number == 1 else 's'}"


def days_between(due: float, at: float, zone: datetime.tzinfo | None) -> float:
    """The days from `due` to `at`, both in seconds since 1970. Without a zone, each day has 24 hours.

    Only whole days follow the clocks. The rest is elapsed time, so that an hour of grace is always an hour.
    """
    if zone is None or not 0 < at - due < _MOST_S:
        return days_in(at - due)
    local = datetime.datetime.fromtimestamp(due, zone)
    for whole in range(int((at - due) // DAY_S) + 1, 0, -1):
        end = (local + datetime.timedelta(days=whole)).timestamp()  # the same time of day
        if end <= at:
            return days_in(whole * DAY_S + min(at - end, DAY_S))
    return days_in(min(at - due, DAY_S))


def time_after(due: float, days: float, zone: datetime.tzinfo | None) -> float:
    """The inverse of `days_between`, to the second."""
    whole = datetime.datetime.fromtimestamp(due, zone or datetime.UTC) + datetime.timedelta(days=int(days))
    return round(whole.timestamp() + days % 1 * DAY_S)


def depends_on_zone(due: datetime.datetime, at: float) -> bool:
    """Whether `at` is on another late day in some zone that `due` may be in, by its offset, than by 24-hour days."""
    start = due.timestamp()
    if at - start < DAY_S - _HOUR_S or _HOUR_S < (at - start) % DAY_S < DAY_S - _HOUR_S:
        return False
    zones = [zone for zone in _zones() if not due.utcoffset() or due.astimezone(zone).utcoffset() == due.utcoffset()]
    return any(math.ceil(days_between(start, at, zone)) != math.ceil(days_in(at - start)) for zone in zones)


@functools.cache
def _zones() -> list[zoneinfo.ZoneInfo]:
    return [zoneinfo.ZoneInfo(name) for name in zoneinfo.available_timezones()]


def in_zone(time: datetime.datetime, zone: datetime.tzinfo, where: str) -> datetime.datetime:
    """A time without an offset from UTC, as the clocks of `zone` show it.

    Raises:
        UsageError: they show it twice, or never.
    """
    first, second = (time.replace(tzinfo=zone, fold=fold) for fold in (0, 1))
    if first.utcoffset() != second.utcoffset():
        raise UsageError(f"{where}: the clocks in {zone} are changed at {time}; add its offset from UTC")
    return first
