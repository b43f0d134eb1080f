"""Turns the value that a workbook's cell stores into text. The cell's format never rounds or hides a value.

The result is the same in every locale: ISO dates, a decimal point, a minus sign, and no thousands separators.
`number_in` goes the other way, from a cell's text to its number.
"""

from __future__ import annotations

import datetime
import re
from decimal import Decimal

_NO_CODE = re.compile(r'"[^"]*"|\[[^]]*]|[\\_*].')
"""The parts of a format that do not stand for the value: literal text, colours, conditions and padding."""
_ZONE = re.compile(r"(Z| ?(UTC|GMT|[A-Z]{1,3}[DES]T|[+-]\d\d:?\d\d))+$")
_WITH_THOUSANDS = re.compile(
    r"-?[1-9]\d{0,2}(?P<separator>[.,'\u2019\s])\d{3}((?P=separator)\d{3})*((?!(?P=separator))[.,]\d+)?"
)
_Time = datetime.date | datetime.time | datetime.timedelta


def formatted(value: str | float | _Time, number_format: str) -> str:
    """Returns the text of a cell, given its value as openpyxl reads it.

    Only padded IDs such as 000042, percentages and dates depend on `number_format`.
    """
    if isinstance(value, bool):
        return str(value).upper()
    if isinstance(value, str):
        return value
    section = number_format.partition(";")[0]  # the others are for negative numbers, zero and text
    if isinstance(value, _Time):
        return _time(value, section)
    codes = _NO_CODE.sub("", section)
    number = Decimal(f"{value:.15g}" if isinstance(value, float) else value)  # Excel keeps 15 digits
    if "%" in codes:  # otherwise 10% would pass for 0.1 days or points
        return f"{number.scaleb(2):f}%"
    if re.fullmatch("0+", codes) and isinstance(value, int):
        return f"{value:0{len(codes)}}"
    return f"{number:f}"


def number_in(text: str) -> Decimal | None:
    """Parses a number, which may have a decimal comma and separators of thousands. Returns None for any other text.

    A single comma or point is always the decimal mark, so `1,200` is 1.2, but `1,200.00` is 1200.
    """
    text = text.strip()
    if re.fullmatch(r"-?\d*[.,]?\d+", text):
        return Decimal(text.replace(",", "."))
    found = _WITH_THOUSANDS.fullmatch(text)
    if found is None:
        return None
    return Decimal(text.replace(found["separator"], "").replace(",", "."))


def _time(value: _Time, section: str) -> str:
    """Formats a date as yyyy-mm-dd, a time or a duration as hh:mm:ss, or both. `section` is the cell's format."""
    if isinstance(value, datetime.timedelta):
        sign = "-" if value.days < 0 else ""
        seconds = round(abs(value.total_seconds()))
        return f"{sign}{seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}"
    if isinstance(value, datetime.time):
        return value.isoformat("seconds")
    if not isinstance(value, datetime.datetime):
        return value.isoformat()
    at = (value + datetime.timedelta(seconds=0.5)).replace(microsecond=0)  # rounds to the nearest second
    # A date without a time is stored as its midnight, but a deadline on that date may well mean the end of the day.
    if at.time() == datetime.time() and "h" not in _NO_CODE.sub("", section).lower():
        return at.date().isoformat()
    # A workbook stores no time zone, so only a format such as yyyy-mm-dd hh:mm "UTC" can name one.
    zone = _ZONE.search(re.sub(r'["\\]', "", section))
    return f"{at}{zone[0] if zone else ''}"
