"""Applies a workbook's number format to a cell's value, so that the lab reads what the user sees in the sheet.

The result is the same in every locale: ISO dates, a decimal point, a minus sign, and no thousands separators.
`number_in` goes the other way, from a cell's text to its number.
"""

from __future__ import annotations

import datetime
import re
from decimal import ROUND_HALF_UP, Decimal
from fractions import Fraction
from typing import NamedTuple

__all__ = ["formatted", "number_in", "unrounded"]

_TOKEN = re.compile(r'"[^"]*"|\[[^]]*]|[\\_*].|general|am/pm|e[+-]0+|.', re.IGNORECASE)
_WITH_THOUSANDS = re.compile(
    r"-?[1-9]\d{0,2}(?P<separator>[.,'\u2019\s])\d{3}((?P=separator)\d{3})*((?!(?P=separator))[.,]\d+)?"
)
_DIGITS = ("0", "#", "?")
_Time = datetime.date | datetime.time | datetime.timedelta


def formatted(value: str | float | _Time, number_format: str) -> str:
    """Returns the text that a cell shows, given its value as openpyxl reads it."""
    sections = _sections(number_format)
    of_text = sections.pop() if "@" in sections[-1] or len(sections) > 3 else ["@"]
    if isinstance(value, bool):
        return str(value).upper()
    if isinstance(value, str):
        return "".join(value if token.lower() in ("@", "general") else _literal(token) for token in of_text)
    if isinstance(value, _Time):
        return _time(value, sections[0] if sections else [])
    number = Decimal(f"{value:.15g}" if isinstance(value, float) else value)  # Excel shows at most 15 digits
    return _signed_number(number, _section_for(number, sections))


def unrounded(value: str | float | _Time, number_format: str) -> str:
    """Returns the same text as `formatted`, unless the format hides digits of a number. Then it returns all digits."""
    text = formatted(value, number_format)
    if isinstance(value, bool) or not isinstance(value, int | float):
        return text
    exact = formatted(value, "General")
    # Comparing only the significant digits keeps 007, 10% and 12.50.
    if re.sub(r"\D", "", text).strip("0") == re.sub(r"\D", "", exact).strip("0"):
        return text
    return f"{Decimal(exact).scaleb(2):f}%" if text.endswith("%") else exact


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


def _sections(number_format: str) -> list[list[str]]:
    """Returns the tokens of each section of a format: for positive numbers, negative numbers, zero and text."""
    sections: list[list[str]] = [[]]
    for token in _TOKEN.findall(number_format or "General"):
        if token == ";":
            sections.append([])
        elif token[0] not in "_*":  # these only align
            sections[-1].append(token)
    return sections


def _section_for(number: Decimal, sections: list[list[str]]) -> list[str]:
    """Returns the first section whose condition, such as `[<0]`, holds for `number`."""
    for at, tokens in enumerate(sections):
        text = "".join(tokens) + _default_condition(at, len(sections))
        condition = re.search(r"\[([<=>]+) *(-?[\d.]+)]", text)
        if not condition or _relation(number, Decimal(condition[2])) in condition[1]:
            return tokens
    return ["General"]


def _default_condition(at: int, count: int) -> str:
    """Returns the condition of the section with the index `at`, out of `count`, if that section states none."""
    if at == count - 1:  # the last section takes all remaining numbers
        return ""
    if at > 0:
        return "[<0]"
    return "[>0]" if count > 2 else "[>=0]"  # a third section is for zero


def _relation(number: Decimal, limit: Decimal) -> str:
    return {-1: "<", 0: "=", 1: ">"}[int(number.compare(limit))]


def _literal(token: str) -> str:
    if token[0] == "[":  # a currency as in [$€-407]; otherwise a colour or a condition
        return token[2:-1].partition("-")[0] if token[1:2] == "$" else ""
    return token[1:] if token[0] == "\\" else token.strip('"')


def _codes(tokens: list[str]) -> str:
    """Returns a format in lower case, without its quoted texts, colours and conditions."""
    return "".join(token for token in tokens if re.fullmatch(r"(?i).|\[[hms]+]|e[+-]0+", token)).lower()


def _rounded(number: Decimal, places: int) -> Decimal:
    return number.scaleb(places).to_integral_value(ROUND_HALF_UP).scaleb(-places)


def _signed_number(number: Decimal, tokens: list[str]) -> str:
    text = _number(abs(number), tokens).strip()
    if number < 0 and re.search("[1-9]", text):  # a sheet may show the sign by parentheses or a colour
        return "-" + text.strip("()-\N{MINUS SIGN} ")
    if text == "-":  # an accounting format shows zero as a dash
        return "0"
    return text.strip("()") if number < 0 else text  # a negative number that is rounded to zero has no sign


class _Slots(NamedTuple):
    """The indexes among a format's tokens of the decimal point, and of the placeholders for digits on either side.

    A format without a decimal point counts as having one behind its last token.
    """

    point: int
    before: list[int]
    after: list[int]

    @classmethod
    def of(cls, tokens: list[str]) -> _Slots:
        point = tokens.index(".") if "." in tokens else len(tokens)
        digits = [at for at, token in enumerate(tokens) if token in _DIGITS]
        return cls(point, [at for at in digits if at < point], [at for at in digits if at > point])

    @property
    def digits(self) -> list[int]:
        return [*self.before, *self.after]


def _number(number: Decimal, tokens: list[str]) -> str:
    """Formats a number that is not negative."""
    codes = _codes(tokens)
    # Each percent sign multiplies by 100, and each comma behind the last digit divides by 1000.
    thousands = len("".join(re.findall(r"(?<=[0#?]),+(?![,0#?])", codes)))
    number = number.scaleb(2 * codes.count("%") - 3 * thousands)
    slots = _Slots.of(tokens)
    texts = [_text_of(token, number) for token in tokens]
    if fraction := re.search(r"[#?]/(?:([1-9]\d*)|[0#?]+)", codes):
        end = tokens.index("/") + len(fraction[0]) - 1
        texts[slots.digits[0] : end] = [_fraction_as_decimal(number, fraction)]
    elif re.search("e[+-]", codes):
        return _scientific(number, slots)
    elif slots.digits:
        _enter_digits(number, tokens, slots, texts)
    return "".join(texts)


def _text_of(token: str, number: Decimal) -> str:
    if token.lower() == "general":
        return f"{number:f}"
    return "" if token == "," else _literal(token)


def _fraction_as_decimal(number: Decimal, fraction: re.Match[str]) -> str:
    """Returns the value of the fraction that the cell shows. `fraction` matches a format such as `?/8` or `?/??`."""
    if fraction[1]:
        denominator = int(fraction[1])
        return f"{float(_rounded(number * denominator, 0) / denominator):.15g}"
    digits = len(fraction[0]) - len("?/")
    return f"{float(Fraction(number).limit_denominator(10**digits - 1)):.15g}"


def _scientific(number: Decimal, slots: _Slots) -> str:
    step = max(1, len(slots.before))  # in a format such as ##0.0E+0, the exponent is a multiple of 3
    exponent = number.adjusted() - number.adjusted() % step
    places = len(slots.after)
    return f"{_rounded(number.scaleb(-exponent), places):.{places}f}E{exponent:+03}"


def _enter_digits(number: Decimal, tokens: list[str], slots: _Slots, texts: list[str]) -> None:
    """Replaces the placeholders in `texts`, which has the text of each token, by the digits of `number`."""
    whole, _, decimals = f"{_rounded(number, len(slots.after)):f}".partition(".")
    whole = whole.lstrip("0")
    decimals = decimals.rstrip("0")
    # The digits are entered from the point outwards. When none is left, only the placeholder 0 shows something.
    for at in reversed(slots.before):
        texts[at] = whole[-1:] or tokens[at].strip("#?")
        whole = whole[:-1]
    for at in slots.after:
        texts[at] = decimals[:1] or tokens[at].strip("#?")
        decimals = decimals[1:]
    if "." in tokens and not _has_text(texts, slots.after):  # 5. becomes 5, and a lone point becomes 0
        texts[slots.point] = "" if whole or _has_text(texts, slots.before) else "0"
    texts.insert(min(slots.digits[0], slots.point), whole)  # the leading digits that found no placeholder


def _has_text(texts: list[str], indexes: list[int]) -> bool:
    return any(texts[at] for at in indexes)


def _time(value: _Time, tokens: list[str]) -> str:
    """Formats a date as yyyy-mm-dd, a time as hh:mm:ss, or both.

    `tokens` is the cell's number format. If that format hides a unit, such as the seconds, the unit is written as 00.
    """
    codes = _codes(tokens) or "ydhms"
    if isinstance(value, datetime.timedelta):
        prefix = "-" if value.days < 0 else ""
        seconds = round(abs(value.total_seconds()))
    else:
        at = _as_datetime(value) + datetime.timedelta(seconds=0.5)  # rounds to the nearest second
        if not re.search("[hs]", codes):
            return str(at.date())
        prefix = f"{at.date()} " if re.search("[dy]", codes) else ""
        hour = at.hour if "h" in codes else 0
        seconds = 3600 * hour + 60 * at.minute + at.second
    seconds -= seconds % _smallest_unit_s(codes)
    zone = re.search(r"(Z| ?(UTC|GMT|[A-Z]{1,3}[DES]T|[+-]\d\d:?\d\d))*$", "".join(map(_literal, tokens)))
    return f"{prefix}{seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}{zone[0] if zone else ''}"


def _as_datetime(value: datetime.date | datetime.time) -> datetime.datetime:
    if isinstance(value, datetime.datetime):
        return datetime.datetime.combine(value, value.time())
    if isinstance(value, datetime.date):
        return datetime.datetime.combine(value, datetime.time())
    return datetime.datetime.combine(datetime.date.min, value)


def _smallest_unit_s(codes: str) -> int:
    if "s" in codes:
        return 1
    has_minutes = re.search(r"[h\[][^dy]*m", codes)  # elsewhere, m stands for the month
    return 60 if has_minutes else 3600
