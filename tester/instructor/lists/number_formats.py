"""Applies a workbook's number format to a cell's value, so that the lab reads what the user sees in the sheet.

The result is the same in every locale: ISO dates, a decimal point, a minus sign, and no thousands separators.
`number_in` goes the other way, from a cell's text to its number.
"""

from __future__ import annotations

import datetime
import re
from decimal import ROUND_HALF_UP, Decimal
from fractions import Fraction

__all__ = ["formatted", "number_in", "unrounded"]

_TOKEN = re.compile(r'"[^"]*"|\[[^]]*]|[\\_*].|general|am/pm|e[+-]0+|.', re.IGNORECASE)
_WITH_THOUSANDS = re.compile(
    r"-?[1-9]\d{0,2}(?P<separator>[.,'\u2019\s])\d{3}((?P=separator)\d{3})*((?!(?P=separator))[.,]\d+)?"
)
_DIGITS = ("0", "#", "?")
_Time = datetime.date | datetime.time | datetime.timedelta


def formatted(value: str | float | _Time, number_format: str) -> str:
    """Returns the text that a cell shows, given its value as openpyxl reads it."""
    sections: list[list[str]] = [[]]  # for positive numbers, negative numbers, zero and text
    for token in _TOKEN.findall(number_format or "General"):
        if token == ";":
            sections.append([])
        elif token[0] not in "_*":  # these only align
            sections[-1].append(token)
    of_text = sections.pop() if "@" in sections[-1] or len(sections) > 3 else ["@"]
    if isinstance(value, bool):
        return str(value).upper()
    if isinstance(value, str):
        return "".join(value if token.lower() in ("@", "general") else _literal(token) for token in of_text)
    if isinstance(value, _Time):
        return _time(value, sections[0] if sections else [])
    number = Decimal(f"{value:.15g}" if isinstance(value, float) else value)  # Excel shows at most 15 digits
    text = _number(abs(number), _section_for(number, sections)).strip()
    if number < 0 and re.search("[1-9]", text):  # a sheet may show the sign by parentheses or a colour
        return "-" + text.strip("()-\N{MINUS SIGN} ")
    return "0" if text == "-" else text.strip("()") if number < 0 else text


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


def _section_for(number: Decimal, sections: list[list[str]]) -> list[str]:
    for at, tokens in enumerate(sections):
        default = "" if at == len(sections) - 1 else "[<0]" if at else "[>0]" if len(sections) > 2 else "[>=0]"
        condition = re.search(r"\[([<=>]+) *(-?[\d.]+)]", "".join(tokens) + default)
        if not condition or "=><"[int(number.compare(Decimal(condition[2])))] in condition[1]:
            return tokens
    return ["General"]


def _literal(token: str) -> str:
    if token[0] == "[":  # a currency as in [$€-407]; otherwise a colour or a condition
        return token[2:-1].partition("-")[0] if token[1:2] == "$" else ""
    return token[1:] if token[0] == "\\" else token.strip('"')


def _codes(tokens: list[str]) -> str:
    return "".join(token for token in tokens if re.fullmatch(r"(?i).|\[[hms]+]|e[+-]0+", token)).lower()


def _rounded(number: Decimal, places: int) -> Decimal:
    return number.scaleb(places).to_integral_value(ROUND_HALF_UP).scaleb(-places)


def _number(number: Decimal, tokens: list[str]) -> str:
    codes = _codes(tokens)
    thousands = len("".join(re.findall(r"(?<=[0#?]),+(?![,0#?])", codes)))
    number = number.scaleb(2 * codes.count("%") - 3 * thousands)
    point = tokens.index(".") if "." in tokens else len(tokens)
    slots = [at for at, token in enumerate(tokens) if token in _DIGITS]
    before, after = [at for at in slots if at < point], [at for at in slots if at > point]
    texts = [f"{number:f}" if code.lower() == "general" else "" if code == "," else _literal(code) for code in tokens]
    if over := re.search(r"[#?]/(?:([1-9]\d*)|[0#?]+)", codes):
        nearest = Fraction(number).limit_denominator(10 ** (len(over[0]) - 2) - 1)
        share = _rounded(number * int(over[1]), 0) / int(over[1]) if over[1] else nearest
        texts[slots[0] : tokens.index("/") + len(over[0]) - 1] = [f"{float(share):.15g}"]
    elif re.search("e[+-]", codes):
        exponent = number.adjusted() - number.adjusted() % max(1, len(before))
        return f"{_rounded(number.scaleb(-exponent), len(after)):.{len(after)}f}E{exponent:+03}"
    elif slots:
        whole, _, decimals = f"{_rounded(number, len(after)):f}".partition(".")
        whole, decimals = whole.lstrip("0"), decimals.rstrip("0")
        for at in reversed(before):
            texts[at], whole = whole[-1:] or tokens[at].strip("#?"), whole[:-1]
        for at in after:
            texts[at], decimals = decimals[:1] or tokens[at].strip("#?"), decimals[1:]
        if "." in tokens and not any(texts[at] for at in after):
            texts[point] = "" if whole or any(texts[at] for at in before) else "0"
        texts.insert(min(slots[0], point), whole)
    return "".join(texts)


def _time(value: _Time, tokens: list[str]) -> str:
    """Formats a date as yyyy-mm-dd, a time as hh:mm:ss, or both.

    `tokens` is the cell's number format. If that format hides a unit, such as the seconds, the unit is written as 00.
    """
    codes = _codes(tokens) or "ydhms"
    if isinstance(value, datetime.timedelta):
        date, seconds = "-" * (value.days < 0), round(abs(value.total_seconds()))
    else:
        day = value if isinstance(value, datetime.date) else datetime.date.min
        time = value.time() if isinstance(value, datetime.datetime) else value
        at = datetime.datetime.combine(day, time if isinstance(time, datetime.time) else datetime.time())
        at += datetime.timedelta(seconds=0.5)
        if not re.search("[hs]", codes):
            return str(at.date())
        date = f"{at.date()} " if re.search("[dy]", codes) else ""
        seconds = 3600 * at.hour * ("h" in codes) + 60 * at.minute + at.second
    seconds -= seconds % (1 if "s" in codes else 60 if re.search(r"[h\[][^dy]*m", codes) else 3600)
    zone = re.search(r"(Z| ?(UTC|GMT|[A-Z]{1,3}[DES]T|[+-]\d\d:?\d\d))*$", "".join(map(_literal, tokens)))
    return f"{date}{seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}{zone[0] if zone else ''}"
