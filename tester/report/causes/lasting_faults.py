"""Finds the test's faults that are still in force at a failure, and the fault that keeps a call waiting."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from labrpc.base.host_names import group_of, host_order, host_title, is_clerk
from labrpc.base.verdict import RULES, Verdict
from tester.base.text import listed, seconds
from tester.judge.trace.faults import fault_drawn_as
from tester.judge.trace.run_elements import Band, RunTrace
from tester.report.causes.event_rows import KEY, Row

__all__ = ["fault_rows", "obstacle"]

_DOWN = "down"
"""The kind of the bands that stand for a server which has crashed or was shut down."""

_LONG_NS = 500_000_000
"""A call counts as waiting if it has not returned for this long."""


def fault_rows(trace: RunTrace, event: int) -> list[Row]:
    """Returns timeline rows for the faults in force at `event`. Faults of one kind that began together share a row."""
    together = defaultdict[tuple[int, str, str], list[Band]](list)
    for band in _in_force(trace, event):
        together[band.start, band.kind, fault_drawn_as(band.kind).split(band.detail)[1]].append(band)
    return [
        Row(start, bands[-1].order, "", text, KEY, "fault")
        for (start, _, _), bands in together.items()
        for text in _described(bands)
    ]


def _in_force(trace: RunTrace, event: int) -> list[Band]:
    bands = [band for band in trace.bands if band.order <= event and (band.end_order or event + 1) > event]
    changes = (note for note in trace.notes if note.kind in ("boot", "crash", "shutdown") and note.order <= event)
    for note in {note.host: note for note in changes if not is_clerk(note.host)}.values():
        if note.kind != "boot":
            bands.append(Band(_DOWN, "", note.at, trace.end, (note.host,), note.order))
    return sorted(bands, key=lambda band: band.order)


def _described(bands: list[Band]) -> Iterator[str]:
    """Describes faults of one kind in as few phrases as possible. Links from the same hosts share a phrase."""
    fault, detail = fault_drawn_as(bands[0].kind), bands[0].detail
    sources = defaultdict[tuple[str, ...], list[str]](list)
    for band in bands:
        sources[band.hosts[1:]] += band.hosts[:1]
    targets = defaultdict[tuple[str, ...], list[str]](list)
    for target, hosts in sources.items():
        targets[tuple(sorted(hosts, key=host_order))] += target
    for first, second in targets.items():
        titles = [host_title(hosts[0]) if len(hosts) == 1 else listed(hosts) for hosts in (first, second) if hosts]
        name = filter(None, (fault.name, ", ".join(first), fault.split(detail)[1]))
        if fault.name == _DOWN:
            yield f"{titles[0]} {'go down, and stay' if first[1:] else 'goes down, and stays'} down"
        else:
            yield f"{fault.describe(detail, titles) or ' '.join(name)} (still in force)"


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
            sides = [side.split() for side in band.detail.split("|")] if band.kind == "partition" else []
            if sum(one in side or other in side for side in sides) == 2:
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
