"""Reads a table of course.toml key by key. An error names the file, the key and what is allowed."""

from __future__ import annotations

import datetime
import difflib
import zoneinfo
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from labrpc.errors import UsageError

INSTRUCTOR = "instructor"
"""The name of the table in course.toml that only the instructor's commands read."""

_AT_THE_TOP = (
    "name",
    "notice",
    "parts",
    "runs",
    "policy",
    "threshold",
    "visibility",
    "timezone",
    "due",
    "risk_cost",
    "races",
)
_UNDER_LATE = ("percent_per_day", "most_percent", "grace_hours", "slip_days")
_PLACES = {
    **dict.fromkeys(_AT_THE_TOP, "at the top of the file, above the first [table]"),
    **dict.fromkeys(_UNDER_LATE, "under [late]"),
}
"""Where each of the course's keys belongs. A line that is appended to the file lands in whichever table comes last."""

_WISHES = ("points", "rule", "rules", "waive")
"""Keys that instructors try when they want to change the points of a part, or to switch off a rule of the judge."""
_INSTEAD = (
    "a rule cannot be switched off, and a part's points are the sum of its tests' points; write `risk_cost = 0` at the "
    "top of the file to forgive runs that only risk harm, `points = 0` under [test.NAME] to make a test count for "
    f"nothing, or `of = 100` under [{INSTRUCTOR}] or [{INSTRUCTOR}.2A] to scale the points in the gradebook"
)


def suggestion(key: str, known: Mapping[str, object] | Sequence[str]) -> str:
    """Returns the end of an error message about an unknown `key`. It suggests a similar name, or lists all names."""
    near = difflib.get_close_matches(key, list(known), 1)
    return f"; did you mean {near[0]}?" if near else f"; there are {', '.join(known)}"


def in_zone(time: datetime.datetime, zone: datetime.tzinfo, where: str) -> datetime.datetime:
    """Interprets a `time` without a UTC offset as local time in `zone`.

    Raises:
        UsageError: because of a clock change, that local time occurs twice or never.
    """
    first, second = (time.replace(tzinfo=zone, fold=fold) for fold in (0, 1))
    if first.utcoffset() != second.utcoffset():
        raise UsageError(
            f"{where}: {time} occurs twice or never in {zone}, because the clocks change then; add a UTC offset, such "
            "as +02:00"
        )
    return first


class CourseTable:
    """A table of course.toml, read key by key. `done` raises an error for any key that was not read."""

    def __init__(self, data: dict[str, Any], where: str, path: str = "") -> None:
        self.data, self.where, self.path = data, where, path
        self._asked: dict[str, None] = {}

    @classmethod
    def top_of(cls, data: dict[str, Any], path: Path | None) -> CourseTable:
        """Returns the top table of the course file at `path`, whose parsed TOML is `data`."""
        return cls(data, "" if path is None else f"{path}: ")

    def at(self, key: str) -> str:
        return f"{self.where}{self.path}{key}"

    def wrong(self, key: str, text: str) -> UsageError:
        return UsageError(f"{self.at(key)} {text}")

    def value(self, key: str, default: Any = None) -> Any:
        """Reads a value of any type. The caller checks it, and raises `wrong`."""
        self._asked[key] = None
        return self.data.get(key, default)

    def text(self, key: str, default: str) -> str:
        value = self.value(key, default)
        if not isinstance(value, str) or not value.isprintable() or len(value) > 200:
            raise self.wrong(key, f"is {value!r}, not a text on one line of at most 200 characters")
        return value

    def paragraphs(self, key: str) -> str:
        """Reads a text of any length, or returns "" if `key` is missing."""
        value = self.value(key, "")
        if not isinstance(value, str):
            raise self.wrong(key, f"is {value!r}, not a text; write it between ''' and '''")
        return value.strip()

    def word(self, key: str, default: str, known: Sequence[str]) -> str:
        value = self.value(key, default)
        if value not in known:
            raise self.wrong(key, f"is {value!r}, not one of {', '.join(known)}")
        return str(value)

    def names(self, key: str, known: Mapping[str, object]) -> tuple[str, ...]:
        """Reads a list of at least one name, or returns () if `key` is missing."""
        value = self.value(key)
        if value is None:
            return ()
        if not isinstance(value, list) or not value:
            raise self.wrong(key, f"is {value!r}, not a list of names chosen from {', '.join(known)}")
        for name in value:
            if not isinstance(name, str) or name not in known:
                raise self.wrong(key, f"names {name!r}, not one of {', '.join(known)}")
        return tuple(value)

    def flag(self, key: str) -> bool:
        value = self.value(key, False)
        if not isinstance(value, bool):
            raise self.wrong(key, f"is {value!r}, not true or false")
        return value

    def texts(self, key: str, what: str) -> tuple[str, ...]:
        """Reads a list of texts. `what` completes the advice "write a list of …"."""
        texts = self.value(key, [])
        if not isinstance(texts, list) or not all(isinstance(text, str) for text in texts):
            raise self.wrong(key, f"is {texts!r}; write a list of {what}")
        return tuple(texts)

    def files(self, key: str) -> tuple[str, ...]:
        """Reads a list of files, or a table whose keys are files. In a table, `false` leaves a file out."""
        value = self.value(key)
        if isinstance(value, dict):
            paths = tuple(path for path in value if value[path] is not False)
        else:
            paths = self.texts(key, 'files, such as ["docs/handouts/2a-answers.md"]')
        return tuple(Path(path).as_posix() for path in paths)

    def whole(self, key: str, default: int, least: int, most: int) -> int:
        value = self.value(key, default)
        if not isinstance(value, int) or isinstance(value, bool) or not least <= value <= most:
            raise self.wrong(key, f"is {value!r}, not a whole number in {least}..{most}")
        return value

    def whole_or_word(self, key: str, least: int, most: int, known: Sequence[str]) -> int | str | None:
        value = self.value(key)
        if value is None:
            return None
        if not isinstance(value, str):
            return self.whole(key, value, least, most)
        if value not in known:
            raise self.wrong(key, f"is {value!r}, not a whole number in {least}..{most} or one of {', '.join(known)}")
        return value

    def number(self, key: str, default: Any, least: float, most: float, *, above: bool = False) -> Any:
        """Reads a number in `least`..`most`. With `above`, `least` itself is not allowed. The default may be None."""
        value = self.value(key, default)
        if value is None:
            return None
        is_number = isinstance(value, int | float) and not isinstance(value, bool)
        if not is_number or not least <= value <= most or (above and value == least):
            how = f"above {least}, at most {most}" if above else f"in {least}..{most}"
            raise self.wrong(key, f"is {value!r}, not a number {how}")
        return value

    def zone(self, key: str) -> zoneinfo.ZoneInfo | None:
        name = self.text(key, "")
        try:
            return zoneinfo.ZoneInfo(name) if name else None
        except zoneinfo.ZoneInfoNotFoundError, ValueError, OSError:
            known = sorted(zoneinfo.available_timezones())
            near = "".join(f"; did you mean {match}?" for match in difflib.get_close_matches(name, known, 1))
            raise self.wrong(key, f"is {name!r}, not a time zone such as America/New_York{near}") from None

    def date(self, key: str, zone: zoneinfo.ZoneInfo | None) -> datetime.datetime | None:
        """Reads a date and time, or returns None if `key` is missing. A time without a UTC offset is in `zone`."""
        value = self.value(key)
        if value is None:
            return None
        if not isinstance(value, datetime.datetime) or (value.tzinfo is None and zone is None):
            example = "2026-10-01T23:59:00+02:00"
            raise self.wrong(key, f"is {value!s}, not a time with an offset from UTC, such as {example}")
        if zone is None:
            return value
        if value.tzinfo is None:
            return in_zone(value, zone, self.at(key))
        local = value.astimezone(zone)
        is_utc = not value.utcoffset()  # UTC suits every zone, but any other foreign offset is probably a slip
        if not is_utc and value.utcoffset() != local.utcoffset():
            raise self.wrong(
                key,
                f"is {value}, which is {local:%H:%M} in {zone}: its UTC offset does not match `timezone`, so remove "
                "or correct the offset",
            )
        return value

    def beginning(self, key: str, zone: zoneinfo.ZoneInfo | None) -> datetime.datetime | None:
        """Like `date`, but also reads a day without a time, which begins at midnight in `zone`."""
        value = self.value(key)
        if value is None or isinstance(value, datetime.datetime):
            return self.date(key, zone)
        if not isinstance(value, datetime.date):
            raise self.wrong(key, f"is {value!r}, not a date; write it without quotes, such as {key} = 2026-09-07")
        if zone is None:
            raise self.wrong(key, 'needs a time zone; add a line such as timezone = "Europe/Berlin" at the top')
        return datetime.datetime.combine(value, datetime.time(), zone)

    def table(self, key: str) -> CourseTable:
        value = self.value(key, {})
        if not isinstance(value, dict):
            other = f", or {key}s = … for a list" if isinstance(value, list) else ""
            raise self.wrong(key, f"is {value!r}, not a table; write [{self.path}{key}]{other}")
        return CourseTable(value, self.where, f"{self.path}{key}.")

    def tables(self, key: str) -> dict[str, CourseTable]:
        table = self.table(key)
        return {name: table.table(name) for name in table.data}

    def done(self, *read_elsewhere: str) -> None:
        """Raises `UsageError` if a key of the table was never read. The keys in `read_elsewhere` are exempt."""
        self._asked |= dict.fromkeys(read_elsewhere)
        for key in self.data:
            if key not in self._asked:
                raise self._unknown(key)

    def _unknown(self, key: str) -> UsageError:
        if key in _WISHES:
            return self.wrong(key, f"is not a key of course.toml, because {_INSTEAD}")
        if key not in _PLACES:
            return self.wrong(key, f"is not a key of course.toml{suggestion(key, list(self._asked))}")
        # It may also be a misspelling, as `name` is for `names` under [instructor].
        near = "".join(f", unless you meant {other}" for other in difflib.get_close_matches(key, list(self._asked), 1))
        return self.wrong(key, f"belongs {_PLACES[key]}; move it there{near}")
