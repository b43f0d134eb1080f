"""Turns the results of the code under test into plain values, which the test can read without the solution's classes.

A result of the wrong shape is passed on as it is, so that `tester.judge.control_results` can say what was returned.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any


def plain_code(code: object) -> str | None:
    """Returns the text of a result code, such as `Err.OK`."""
    return None if code is None else str(code)


def plain_tuple(result: object, *, code_at: int | None = None) -> Any:
    """Returns the items of `result` as a tuple. The item at the position `code_at` is a result code."""
    if isinstance(result, str) or not isinstance(result, Iterable):
        return result
    return tuple(plain_code(item) if position == code_at else item for position, item in enumerate(result))
