"""Plays a run of part 1, 5 or 6 for a figure, and picks the figure's events from the journal.

    run = play_on(ShardCluster, steps)
    run.request("k0 → 1", "KV.freeze", "freeze shard 7", shard=7)    the next such request to group 1, with this label
    run.reply("1 → k0", "OK", err="OK")                              the reply to that request

Students design many of these messages themselves, so a figure words them in its own way. It names the fields that
justify each label, and cannot be drawn unless the run has such messages in that order.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from labrpc.base.host_names import group_of, host_title
from labrpc.wire.codec import EnumRecord
from tester.clusters.cluster import Cluster
from tester.clusters.run import Options, Run
from tester.report.story import wording
from tester.report.story.events import Kind, Story, StoryEvent
from tester.report.story.lanes import LaneStates
from tester.trace.journal_reader import read
from tester.trace.run_elements import Message, RunTrace

__all__ = ["JournalRun", "play_on"]


_SEED = 1
_LATENCY_S = 0.01
_STORE = "0"


class JournalRun:
    """A finished run, whose events are picked from first to last. The servers of a group share a lane, such as "1".

    Each method that picks an event raises `ValueError` if no such event follows the one that was picked last.
    """

    def __init__(self, trace: RunTrace) -> None:
        self._trace = trace
        self._picked: list[StoryEvent] = []
        self._replies = {message.reply_to: message for message in trace.messages.values() if message.reply_to}

    def request(self, who: str, method: str, label: str, **fields: Any) -> StoryEvent:
        """Picks a request that was answered. The attempts with which a sender searches for a leader do not count."""
        answered = (number for number, reply in self._replies.items() if not _has(reply, {"err": "WRONG_LEADER"}))
        requests = (self._trace.messages[number] for number in answered)
        matching = (request for request in requests if request.method == method and _has(request, fields))
        return self._pick(who, label, (_arrow(request, label) for request in matching))

    def reply(self, who: str, label: str, **fields: Any) -> StoryEvent:
        """Picks the reply to a request that has been picked."""
        picked = {event.order for event in self._picked}
        replies = (reply for number, reply in self._replies.items() if self._trace.messages[number].order in picked)
        return self._pick(who, label, (_arrow(reply, label) for reply in replies if _has(reply, fields)))

    def fault(self, host: str, text: str) -> StoryEvent:
        """Picks a fault such as "crashes" or "paused", or the end of one."""
        faults = [wording.note_event(note) for note in self._trace.notes if note.kind == "crash"]
        faults += [wording.fault_begins(band) for band in self._trace.bands]
        faults += [wording.fault_ends(band) for band in self._trace.bands if band.end_order is not None]
        return self._pick(host, text, faults)

    def _pick(self, who: str, text: str, events: Iterable[StoryEvent]) -> StoryEvent:
        last_order = self._picked[-1].order if self._picked else 0
        for event in sorted(events, key=lambda event: event.order):
            if event.order > last_order and " → ".join(event.hosts) == who and event.text == text:
                self._picked.append(event)
                return event
        raise ValueError(f"the journal has no event {text!r} of {who!r} at this place; change the figure or its steps")

    def title(self, lane: str) -> str:
        if lane == _STORE:
            return "configuration store"
        return f"group {lane}" if lane.isdigit() else host_title(lane)

    def are_separated(self, one: str, other: str, event: StoryEvent) -> bool:
        """These figures show no partitions."""
        return False

    def story(self, lanes: Sequence[str]) -> Story:
        return LaneStates(self._trace).story(lanes, self._picked)


def play_on[AnyCluster: Cluster](
    new_cluster: Callable[..., AnyCluster], steps: Callable[[AnyCluster], None], **options: Any
) -> JournalRun:
    """Runs `steps` on a cluster of the reference solution, which is created with `options`."""
    run = Run(_SEED, Options(schedule="none"))
    try:
        cluster = new_cluster(run, latency=_LATENCY_S, **options)
        steps(cluster)
        return JournalRun(read(cluster.journal))
    finally:
        run.close()


def _arrow(message: Message, label: str) -> StoryEvent:
    source, target = (group_of(host) or host for host in (message.source, message.target))
    kind = Kind.MESSAGE if message.arrivals else Kind.SENT
    return StoryEvent(kind, message.sent, message.order, source, label, target)


def _has(message: Message, fields: Mapping[str, Any]) -> bool:
    return all(_field(message, name) == value for name, value in fields.items())


def _field(message: Message, name: str) -> Any:
    """Returns a field's value, or its name if it is the member of an enum. The field `body` is the whole message."""
    value = message.body if name == "body" else getattr(message.body, name, None)
    return value.member if isinstance(value, EnumRecord) else value
