"""Reads the values of a JSON file in any layout: one per line, spread over several lines, or all in one array."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator
from typing import Any, Final, NoReturn

from labrpc.errors import UsageError
from tester.histories.edn import MOST_DIGITS, integer

_BETWEEN: Final = re.compile(r"[\s,]*")


def _refuse_constant(name: str) -> NoReturn:
    raise ValueError(f"{name} is not a JSON number")


_decoder = json.JSONDecoder(parse_constant=_refuse_constant)
_careful_decoder = json.JSONDecoder(parse_constant=_refuse_constant, parse_int=integer)


def read_values(lines: Iterable[str]) -> Iterator[tuple[int, Any]]:
    """Yields each JSON value as (number of its first line, value). JSON Lines are read one line at a time.

    Raises:
        UsageError: the text is not JSON. The message begins with the line's number.
    """
    rest = iter(lines)
    is_first = True
    for number, line in enumerate(rest, 1):
        text = line.strip()
        if not text:
            continue
        if is_first and (text[0] == "[" or text[-1] in "{,"):
            yield from _values_in("\n".join(row.rstrip("\n") for row in (line, *rest)), number, text[0] == "[")
            return
        is_first = False
        yield from _values_in(line.rstrip(), number, False)


def _values_in(text: str, line: int, is_array: bool) -> Iterator[tuple[int, Any]]:
    decoder = _careful_decoder if len(text) > MOST_DIGITS else _decoder
    first, begin, end = line, 0, text.index("[") + 1 if is_array else 0
    while (gap := _BETWEEN.match(text, end)) and gap.end() < len(text):
        line, begin = line + text.count("\n", begin, gap.end()), gap.end()
        if is_array and text[begin] == "]":
            is_array, end = False, begin + 1
            continue
        try:
            value, end = decoder.raw_decode(text, begin)
        except json.JSONDecodeError as error:
            why = f"invalid JSON at column {error.colno}: {error.msg[:1].lower()}{error.msg[1:]}"
            raise UsageError(f"line {first + error.lineno - 1}: {why}") from error
        except RecursionError as error:
            raise UsageError(f"line {line}: JSON nested too deeply for an operation") from error
        except ValueError as error:
            raise UsageError(f"line {line}: {error}") from error
        yield line, value
    if is_array:
        raise UsageError(f"line {first}: the [ that opens here is never closed")
