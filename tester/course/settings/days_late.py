"""Counts the days by which work is late. A day ends at the deadline's time of day in the course's time zone.

If work is due on Saturday at 20:00 and summer time ends that night, Sunday 19:30 is still the first late day, although
it is 24.5 hours later.
"""

from __future__ import annotations

import datetime
import functools
import math
import zoneinfo

DAY_S = 86_400.0
_HOUR_S = 3600.0
_MOST_S = 10_000 * DAY_S
"""Beyond this lateness, time zones are ignored. A student can give a commit a date that overflows `datetime`."""


def days_in(seconds: float) -> float:
    """Converts seconds to days. Rounds down to millionths, so the last second of a grace period is not late."""
    return max(0, math.floor(seconds * 1_000_000 / DAY_S)) / 1_000_000


def shown_days(days: float) -> str:
    """Formats days as `11 minutes`, `1.5 days` or `4 days 3 hours`. A remainder under a minute shows as `1 minute`."""
    if not days or (days >= 1 and not days * 2 % 1):
        return _counted(days, "day")
    whole = int(days)
    hours, minutes = divmod(max(1, round((days - whole) * 1440)), 60)
    units = {"day": whole, "hour": hours, "minute": 0 if whole and hours else minutes}
    return " ".join(_counted(count, unit) for unit, count in units.items() if count)


def _counted(number: float, unit: str) -> str:
    return f"{number:g} {unit}{'' if number == 1 else 's'}"


def days_between(due: float, at: float, zone: datetime.tzinfo | None) -> float:
    """Returns the days from `due` to `at`, both in seconds since 1970. Without a zone, each day has 24 hours.

    Only whole days follow the zone's clock changes. The rest is elapsed time, so an hour of grace is always an hour.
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
    """Returns the time `days` days after `due`, rounded to the second. This is the inverse of `days_between`."""
    whole = datetime.datetime.fromtimestamp(due, zone or datetime.UTC) + datetime.timedelta(days=int(days))
    return round(whole.timestamp() + days % 1 * DAY_S)


def depends_on_zone(due: datetime.datetime, at: float) -> bool:
    """Whether the number of late days at time `at` depends on the time zone, because of a clock change.

    Every time zone that matches the UTC offset of `due` is tried. If `due` is in UTC, all zones are tried.
    """
    start = due.timestamp()
    if at - start < DAY_S - _HOUR_S or _HOUR_S < (at - start) % DAY_S < DAY_S - _HOUR_S:
        return False
    zones = [zone for zone in _zones() if not due.utcoffset() or due.astimezone(zone).utcoffset() == due.utcoffset()]
    return any(math.ceil(days_between(start, at, zone)) != math.ceil(days_in(at - start)) for zone in zones)


@functools.cache
def _zones() -> list[zoneinfo.ZoneInfo]:
    return [zoneinfo.ZoneInfo(name) for name in zoneinfo.available_timezones()]
