"""Detects the moments at which a storm can strike, such as a save or a new kind of request, in any protocol.

    journal event --> ("turn", host, peer, words) --> the steps that wait for such a moment

A "turn" happens when a host sends a different kind of request than it did last time. In Raft, that means a new
candidate, a new leader or a leader's first snapshot. A "new answer" happens when a host sends a different kind of
reply: a vote, a first refusal, or a server's WRONG_LEADER.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Hashable
from typing import NamedTuple

from labrpc.base.host_names import group_of, host_title, is_clerk
from labrpc.storage.file_system.server_disk import SYNC_TOPIC, WRITE_TOPIC
from labrpc.wire.journal import Annotated, Applied, Booted, Faulted, Journal, Saving, Sent
from tester.trace.payload_decoding import err_of, message_body

MOMENTS = {
    "turn": 4,
    "new answer": 3,
    "request": 1,
    "answer": 1,
    "client": 2,
    "save": 2,
    "snapshot": 2,
    "apply": 1,
    "start": 2,
}
"""The weight with which each kind of moment is drawn.

"client" is a new answer that goes to a client. "start" also covers a host that is reconnected or resumed.
"""

_LATEST = 6
"""A group's leader is guessed from this many of the group's latest requests: it is the server that sent the most."""


class Moment(NamedTuple):
    """Something that has just happened: `host` has done `deed`, possibly to `peer`."""

    host: str
    deed: str
    peer: str = ""

    def __str__(self) -> str:
        return f"{host_title(self.host)} has {self.deed}"


class Moments:
    """Watches a journal for moments, and calls the callbacks that wait for them."""

    def __init__(self, journal: Journal) -> None:
        self._waiting: dict[str, list[tuple[int, Callable[[Moment], None]]]] = defaultdict(list)
        self._last: dict[tuple[str, bool], Hashable] = {}
        """The kind of each host's latest request and latest reply, by (host, is_reply)."""
        self._callers: dict[str, deque[str]] = defaultdict(lambda: deque(maxlen=_LATEST))
        journal.subscribe(self._on_sent, [Sent])
        journal.subscribe(self._on_host_event, [Saving, Applied, Booted])
        journal.subscribe(self._on_fault, [Faulted])
        journal.subscribe(self._on_file_event, [Annotated])

    def wait(self, kind: str, skipped: int, then: Callable[[Moment], None]) -> None:
        """Lets `skipped` moments of this kind pass, and calls `then` at the next. `then` must not touch the cluster."""
        self._waiting[kind].append((skipped, then))

    def cancel(self) -> None:
        """Drops all waiting callbacks."""
        self._waiting.clear()

    def busiest(self, group: str) -> str:
        """Returns the server of `group` that has sent the most requests lately (its leader or a candidate), or ""."""
        callers = self._callers[group]
        return max(reversed(callers), key=callers.count, default="")

    def _on_sent(self, event: Sent) -> None:
        is_reply, like = bool(event.reply_to), event.method
        is_of_a_client = is_clerk(event.source) or is_clerk(event.target)
        if is_reply and (body := message_body(event.payload)) is not None:
            like += f" {err_of(body)} {[value for value in body.fields.values() if type(value) is bool]}"
        elif not is_reply and not is_of_a_client:
            self._callers[group_of(event.source)].append(event.source)
        is_new = self._last.get((event.source, is_reply)) != like
        self._last[event.source, is_reply] = like
        if (
            is_reply
            and is_clerk(event.target)
            and self._last.get((event.target, True)) != (outcome := like.partition(" ")[2])
        ):
            self._last[event.target, True] = outcome
            self._notify("client", Moment(event.target, "been sent a new kind of answer", event.source))
        if self._waiting:
            deed = f"{'answered' if is_reply else 'sent'} {event.method.rpartition('.')[2]}"
            moment = Moment(event.source, deed, event.target)
            self._notify("answer" if is_reply else "request", moment)
            if is_new:
                self._notify("new answer" if is_reply else "turn", moment)

    def _on_host_event(self, event: Saving | Applied | Booted) -> None:
        if isinstance(event, Saving):
            self._notify("save", Moment(event.host, "begun a save"))
            if event.snapshot_size > 0:
                self._notify("snapshot", Moment(event.host, "begun to save a snapshot"))
        elif isinstance(event, Applied):
            self._notify("apply", Moment(event.host, "applied an entry"))
        else:
            self._notify("start", Moment(event.host, "started"))

    def _on_file_event(self, event: Annotated) -> None:
        if event.tag in (WRITE_TOPIC, SYNC_TOPIC) and not event.number:  # a server's own notes have numbers
            self._notify("save", Moment(event.host, "changed a file" if event.tag == WRITE_TOPIC else "used fsync"))

    def _on_fault(self, event: Faulted) -> None:
        if event.kind in ("connect", "resume"):
            self._notify("start", Moment(event.detail, "come back"))

    def _notify(self, kind: str, moment: Moment) -> None:
        for skipped, then in self._waiting.pop(kind, ()):
            if skipped:
                self.wait(kind, skipped - 1, then)
            else:
                then(moment)
