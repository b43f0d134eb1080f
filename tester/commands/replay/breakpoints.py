"""Parses breakpoints: `--break server=2,time=3.2` and `--break server=2,line=raft/raft.py:278`."""

from __future__ import annotations

import math

from labrpc.analysis.replay.debugger import Break
from labrpc.base.host_names import host_named, host_title
from labrpc.errors import UsageError

_KEYS = ("server", "time", "line")
_EXAMPLE = "--break server=2,time=3.2"


def parse_break(text: str, *, server: str = "") -> Break:
    """Parses a breakpoint from the command line. To stop in a clerk, name its host as the server: `server=c0`.

    Args:
        server: the server to use if `text` does not name one.

    Raises:
        UsageError: `text` is not a breakpoint. The message says what is wrong, and gives an example.
    """
    values: dict[str, str] = {"server": server} if server else {}
    for part in text.split(","):
        key, equals, value = part.partition("=")
        if not equals or key not in _KEYS or (key in values and key != "server"):
            raise UsageError(
                f"--break {text}: {part!r} is not one of server=, time= and line=; write, for example, {_EXAMPLE}"
            )
        values[key] = value
    if "server" not in values:
        raise UsageError(f"--break {text} does not name a server; write, for example, {_EXAMPLE}")
    host = host_named(values["server"])
    if server and host != server:
        raise UsageError(f"--break {text} names {host_title(host)}, but only {host_title(server)} is replayed")
    if "time" not in values and "line" not in values:
        raise UsageError(f"--break {text} has neither time= nor line=; write, for example, {_EXAMPLE}")
    at = parse_time(f"--break {text}", values["time"]) if "time" in values else 0
    if "line" not in values:
        return Break(host, at)
    file, _, line = values["line"].rpartition(":")
    if not file or not line.isdecimal():
        raise UsageError(
            f"--break {text}: {values['line']} is not FILE:LINE; write, for example, line=raft/raft.py:278"
        )
    return Break(host, at, file, int(line))


def parse_time(option: str, text: str) -> int:
    """Parses a time in virtual seconds, and returns it in ns.

    Args:
        option: the option that `text` was given to, for the error message.

    Raises:
        UsageError: `text` is not a number of 0 or more.
    """
    try:
        seconds = float(text)
    except ValueError:
        seconds = math.nan
    if not 0 <= seconds < 1e9:
        raise UsageError(
            f"{option}: {text} is not a time in the expected form; give the seconds (0 or more) without a unit, "
            "such as 1.5"
        )
    return round(seconds * 1e9)


def parse_end(option: str, text: str) -> int:
    """Parses an end time like `parse_time`, but allows for rounding: "3.214" means 3.2145 s.

    Timelines round times to 3 or 4 decimals, and the end must include every event that a timeline shows at `text`. So a
    time with 3 to 9 decimals is raised by half a unit of its last digit.
    """
    decimals = len(text.strip().partition(".")[2])
    return parse_time(option, text) + (10 ** (9 - decimals) // 2 if 3 <= decimals <= 9 else 0)
