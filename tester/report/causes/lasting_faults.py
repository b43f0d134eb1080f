"""Finds the fault of the test that keeps a call waiting at the end of a run."""

from __future__ import annotations

from typing import NamedTuple, assert_never

from labrpc.base.host_names import group_of, host_title, is_clerk
from tester.base.text import seconds
from tester.report.case import Case
from tester.trace.faults import Blocks, Detail, Fault
from tester.trace.run_elements import Band, Call, RunTrace

_DOWN = Fault("down", "{0} goes down", blocks=Blocks.HOST, has_hosts=True)
"""The fault of the bands that stand for a server which has crashed or was shut down."""

_LONG_NS = 500_000_000
"""A call counts as waiting if it has not returned for this long."""


def _in_force(trace: RunTrace, event: int) -> list[Band]:
    bands = [band for band in trace.bands if band.is_in_force(event)]
    changes = (note for note in trace.notes if note.kind in ("boot", "crash", "shutdown") and note.order <= event)
    for note in {note.host: note for note in changes if not is_clerk(note.host)}.values():
        if note.kind != "boot":
            bands.append(Band(_DOWN, Detail("", (note.host,)), note.at, trace.end, note.order))
    return sorted(bands, key=lambda band: band.order)


class _Block(NamedTuple):
    since: int
    text: str


def obstacle(case: Case) -> str:
    """Says which fault cuts off the server that a call is waiting for. Returns "" if there is no such fault.

    Only a verdict about progress can have an obstacle. Only the calls that it names count, and those of its hosts.
    """
    if not case.topic.is_progress:
        return ""
    trace, verdict = case.trace, case.verdict
    faults = _Faults(trace)
    for call in trace.calls:
        is_named = call.host in verdict.hosts or call.order in verdict.events
        if call.end is not None or trace.end - call.start < _LONG_NS or not is_named:
            continue
        if is_clerk(call.host):
            server = _last_target(trace, call)
            wait = f"{host_title(call.host)} sent its last request to {host_title(server)}"
            block = server and (faults.between(server, call.host) or faults.around(server))
        else:
            wait = f"the call of {call.name}() waits on {host_title(call.host)}"
            block = faults.around(call.host)
        if block:
            return f"{wait}, and since {seconds(block.since)} {block.text}"
    return ""


def _last_target(trace: RunTrace, call: Call) -> str:
    """Returns the server to which a clerk has sent its last request during `call`, or "" if it has sent none."""
    for sent in reversed(trace.messages.values()):
        if not sent.reply_to and sent.source == call.host and sent.order > call.order:
            return sent.target
    return ""


def _how_blocked(band: Band, one: str, other: str) -> str:
    """Says how the fault keeps two hosts from exchanging messages. Returns "" if it does not."""
    titles = [host_title(host) for host in band.hosts]
    match band.fault.blocks:
        case Blocks.HOST:
            if band.blocks_host(one) or band.blocks_host(other):
                return f"the test has kept {titles[0]} {band.kind}"
        case Blocks.LINK:
            if {*band.hosts} == {one, other}:  # either direction stops a request or its reply
                return f"the test has been dropping all messages from {' to '.join(titles)}"
        case Blocks.SIDES:
            if band.separates((one, other)):
                return f"a partition has separated {host_title(one)} from {host_title(other)}"
        case Blocks.NOTHING | Blocks.BY_SCRIPT:
            pass
        case unknown:
            assert_never(unknown)
    return ""


class _Faults:
    """The faults that stop messages at the end of a run."""

    def __init__(self, trace: RunTrace) -> None:
        self._trace = trace
        self._bands = _in_force(trace, trace.events)

    def between(self, one: str, other: str) -> _Block | None:
        """Returns a fault that keeps the two hosts from exchanging messages, or None."""
        for band in self._bands:
            if text := _how_blocked(band, one, other):
                return _Block(band.start, text)
        return None

    def around(self, server: str) -> _Block | None:
        """Returns the faults that keep a Raft server from reaching a majority of its group, or None."""
        if own := self.between(server, server):
            return own
        peers = [peer for peer in self._trace.servers if self._trace.has_raft and group_of(peer) == group_of(server)]
        starts = sorted(block.since for peer in peers if (block := self.between(server, peer)))
        spare = (len(peers) - 1) // 2  # a majority remains without this many peers
        if not peers or len(starts) <= spare:
            return None
        return _Block(
            starts[spare], f"the test has kept {host_title(server)} disconnected from a majority of the servers"
        )
