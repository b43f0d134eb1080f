"""Parses, sorts and formats the names of hosts.

2         server 2
2.0       server 0 of group 2
primary   a server with a name of its own, which may have hyphens: follower-1
c1        clerk 1. Controller k0 and worker w3 are clerks too: they have no handlers and no disk.
"""

from __future__ import annotations

import functools
import re

from labrpc.errors import UsageError

CLERKS = {"c": "clerk", "k": "controller", "w": "worker"}
"""Maps the first letter of a clerk's name to the word that reports use for it."""

_LETTERS = {"client": "c", **{word: letter for letter, word in CLERKS.items()}}
_SERVER = re.compile(r"\d+(\.\d+)?|[a-z][a-z0-9_]*(-[a-z0-9_]+)*", re.ASCII)


@functools.lru_cache(maxsize=1024)
def is_clerk(host: str) -> bool:
    """Whether `host` is a client of the service, not a server."""
    return host[:1] in CLERKS and host[1:].isdecimal()


def group_of(host: str) -> str:
    """Returns the group of server `host`, or "" if it is in no group."""
    return host.rpartition(".")[0]


def host_title(name: str) -> str:
    """Returns the host's name as reports show it: `server 2`, `clerk 1` or `primary`."""
    if is_clerk(name):
        return f"{CLERKS[name[0]]} {name[1:]}"
    return name if name[:1].isalpha() else f"server {name}"


def host_order(name: str) -> tuple[bool, str, list[int], str]:
    """Returns a sort key: numbered servers come first, by group and number, then named servers, then clerks."""
    return is_clerk(name), name.rstrip("0123456789."), [int(digits) for digits in re.findall(r"\d+", name)], name


def check_server_name(name: str) -> None:
    """Raises `UsageError` unless `name` is a valid name for a server."""
    if not isinstance(name, str) or not _SERVER.fullmatch(name) or is_clerk(name):
        raise UsageError(
            f"{name!r} is not a valid name for a server; use a word in lower case, such as 'primary' (c, k or w with "
            "a number is a client's name)"
        )
    if host_named(name) != name:
        raise UsageError(
            f"commands would mistake {name!r} for {host_title(host_named(name))}; put a _ before its number"
        )


def host_named(text: str) -> str:
    """Parses a host as a user writes it: `2` and `server 2` give "2"; `c1`, `clerk 1` and `client 1` give "c1".

    Raises:
        UsageError: `text` is not a host's name.
    """
    name = text.strip()
    found = re.fullmatch(rf"(server|{'|'.join(_LETTERS)}|) *([{''.join(CLERKS)}]?)(\d+)(\.\d+|)", name)
    if found is not None:
        return f"{found[2] or _LETTERS.get(found[1], '')}{int(found[3])}{found[4]}"
    if not _SERVER.fullmatch(name):
        raise UsageError(f"{text!r} is not a server; write its number, as in 2, or c1 for clerk 1")
    return name
