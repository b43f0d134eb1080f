"""Parses the name of a random stream to find out what the stream's decisions are about."""

from __future__ import annotations

import re
from typing import NamedTuple

COMMANDS = ("start", "submit", "work")
"""Kinds of events by which the test gives commands to servers. All other kinds are faults."""

_STREAM = re.compile(r"(?:cluster-(?P<cluster>\d+)/)?(?P<family>event|net|host|crash)/(?P<rest>.+)")


class DecisionOrigin(NamedTuple):
    """The subject of a random decision.

    `family` is "event", "net", "host" or "crash". `kind` is more precise, such as "disconnect", "start", "jitter",
    "drop", "stall", "fsync" or "power loss". `place` is a link such as `0->1`, a host, or "" for the whole run.
    """

    cluster: int
    family: str
    kind: str
    place: str


def origin_of(stream: str) -> DecisionOrigin:
    match = _STREAM.fullmatch(stream)
    if match is None:
        return DecisionOrigin(0, "", stream, "")
    cluster, family, parts = int(match["cluster"] or 0), match["family"], match["rest"].split("/")
    if family == "host":
        kind = {"latency": "save", "sync": "sync save", "fsync": "fsync"}[parts[3]] if parts[2] == "disk" else parts[2]
        return DecisionOrigin(cluster, family, kind, parts[0])
    if family == "crash":
        return DecisionOrigin(cluster, family, "power loss" if parts[1] == "power" else "survive", parts[0])
    return DecisionOrigin(cluster, family, parts[-1], parts[0] if len(parts) > 1 else "")
