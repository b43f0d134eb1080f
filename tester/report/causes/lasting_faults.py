"""Finds the fault of the test that keeps a call waiting at the end of a run."""

from __future__ import annotations

from typing import NamedTuple

from labrpc.base.host_names import group_of, host_title, is_clerk
from labrpc.base.verdict import RULES, Verdict
from tester.base.text import seconds
from tester.judge.trace.run_elements import Band, RunTrace

__all__ = ["obstacle"]

_DOWN = "down"
"""The kind of the bands that stand for a server which has crashed or was shut down."""

_LONG_NS = 500_000_000
"""A call counts as waiting if it has not returned for this long."""


def _in_force(trace: RunTrace, event: int) -> list[Band]:
    bands = [band for band in trace.bands if band.is_in_force(event)]
    changes = (note for note in trace.notes if note.kind in ("boot", "crash", "shutdown") and note.order <= event)
    for note in {note.host: note for note in changes if not is_clerk(note.host)}.values():
        if note.kind != "boot":
            bands.append(Band(_DOWN, "", note.at, trace.end, (note.host,), note.order))
    return sorted(bands, key=lambda band: band.order)


class _Block(NamedTuple):
    since: int
    text: str


def obstacle(trace: RunTrace, verdict: Verdict) -> str:
    """Says which fault cuts off the server that a call is waiting for. Returns "" if there is no such fault.

    Only a verdict about progress can have an obstacle. Only the calls that it names count, and those of its hosts.
    """
    if verdict.rule not in RULES or RULES[verdict.rule].kind != "progress":
        return ""
    faults = _Faults(trace)
    for call in trace.calls:
        is_named = call.host in verdict.hosts or call.order in verdict.events
        if call.end is not None or trace.end - call.start < _LONG_NS or not is_named:
            continue
        if is_clerk(call.host):
            requests = (sent for sent in reversed(trace.messages.values()) if not sent.reply_to)
            server = next(
                (sent.target for sent in requests if sent.source == call.host and sent.order > call.order), ""
            )
            wait = f"{host_title(call.host)} sent its last request to {host_title(server)}"
            block = server and (faults.between(server, call.host) or faults.around(server))
        else:
            wait, block = f"the call of {call.name}() waits on {host_title(call.host)}", faults.around(call.host)
        if block:
            return f"{wait}, and since {seconds(block.since)} {block.text}"
    return ""


class _Faults:
    """The faults that stop messages at the end of a run."""

    def __init__(self, trace: RunTrace) -> None:
        self._trace, self._bands = trace, _in_force(trace, trace.events)

    def between(self, one: str, other: str) -> _Block | None:
        """Returns a fault that keeps the two hosts from exchanging messages, or None."""
        for band in self._bands:
            titles = [*map(host_title, band.hosts)]
            if band.kind in (_DOWN, "disconnected", "paused") and band.hosts[0] in (one, other):
                return _Block(band.start, f"the test has kept {titles[0]} {band.kind}")
            if band.kind == "cut" and {*band.hosts} == {one, other}:
                return _Block(band.start, f"the test has been dropping all messages from {' to '.join(titles)}")
            if sum(one in side or other in side for side in band.sides) == 2:
                return _Block(band.start, f"a partition has separated {host_title(one)} from {host_title(other)}")
        return None

    def around(self, server: str) -> _Block | None:
        """Returns the faults that keep a Raft server from reaching a majority of its group, or None."""
        if own := self.between(server, server):
            return own
        peers = [peer for peer in self._trace.servers if self._trace.has_raft and group_of(peer) == group_of(server)]
        starts = sorted(block.since for peer in peers if (block := self.between(server, peer)))
        spare = (len(peers) - 1) // 2
        if not peers or len(starts) <= spare:
            return None
        return _Block(
            starts[spare], f"the test has kept {host_title(server)} disconnected from a majority of the servers"
        )
