"""Chooses and words the arrows of a listing.

A story shows a message beside its request and beside the fault that blocks it. In a listing these may be far away, so
the label says more: which request a reply answers, and why a message was lost.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator

from labrpc.base.host_names import group_of
from tester.report.story import wording
from tester.report.story.events import StoryEvent
from tester.report.story.labels import Detail, label
from tester.trace.message_text import kind_of, loss_text, request_text, words
from tester.trace.packet_text import grpc_frame_of, packet_of, packet_sentence
from tester.trace.raft_exchanges import Append, Vote, exchange_of
from tester.trace.run_elements import RAFT, Message, RunTrace

_USUAL, _ALL = Detail(term=True), Detail(term=True, log=True, commit=True)


def listed_messages(trace: RunTrace, *, full: bool, named: Collection[int]) -> Iterator[StoryEvent]:
    """Yields an arrow for each arrival of a message, and for each message that never arrives. See `events_of`."""
    remarks = _Remarks()
    for message in trace.messages.values():
        request = trace.messages.get(message.reply_to)
        is_wanted = full or any(number in named for number in (message.order, *message.arrival_orders))
        if not is_wanted and _is_routine(message, request):
            continue
        text = _label(message, request, _ALL if is_wanted else _USUAL)
        if said := "; ".join(remarks.about(message, request)):
            text += f" ({said})"
        for copy in range(max(len(message.arrivals), 1)):
            yield wording.labelled_arrow(message, text, copy)


def _label(message: Message, request: Message | None, detail: Detail) -> str:
    """The messages of a user's own services are quoted at greater length than in a story."""
    if message.is_of_the_lab:
        return label(message, request, detail)
    if packet := packet_of(message.method, message.body):
        return packet_sentence(*packet).replace("{targets}", message.target, 1)
    return words(message.body) if message.reply_to else request_text(message)


class _Remarks:
    """What the listed messages mean in the light of the earlier ones. It must see them in the order of sending."""

    def __init__(self) -> None:
        self._last_requests: dict[tuple[str, str], int] = {}
        """Maps (sender, receiver) to the number of the last request between them."""
        self._votes: dict[tuple[str, int], str] = {}
        """Maps (voter, term) to the first candidate that got this vote."""

    def about(self, message: Message, request: Message | None) -> Iterator[str]:
        if not message.reply_to:
            self._last_requests[message.source, message.target] = message.number
        elif request is not None:
            yield from self._about_reply(message, request)
        if message.is_retransmitted:
            yield "retransmitted by TCP"
        if _is_blocked(message):
            yield loss_text(message.reason) or "lost"

    def _about_reply(self, reply: Message, request: Message) -> Iterator[str]:
        # A reader takes a reply for the answer to the last request above it.
        if self._last_requests.get((reply.target, reply.source)) != request.number or wording.is_late(reply, 0):
            yield f"to {label(request, None)}"
        vote = exchange_of(request, reply) if kind_of(reply, request) == "vote" else None
        if not isinstance(vote, Vote) or not vote.granted or vote.is_pre_vote:
            return
        first = self._votes.setdefault((reply.source, vote.term), reply.target)
        if first != reply.target:
            yield f"has voted for {first}"
        if vote.term < reply.receiver_term:
            yield f"arrives after a message of term {reply.receiver_term}"


def _is_blocked(message: Message) -> bool:
    """Whether `message` was lost for a reason, such as a partition, and not at random."""
    return not message.arrivals and message.dropped is not None and message.reason != "lost"


def _is_routine(message: Message, request: Message | None) -> bool:
    if message.service == RAFT:
        return _is_blocked(message) or _is_routine_for_raft(message, request)  # the fault has an event
    packet = packet_of(message.method, message.body)
    if packet is not None and grpc_frame_of(packet[0], *packet[2:]):
        return True  # gRPC's requests and replies are messages of their own, and a note shows each failed call
    # TCP repeats a message for as long as a fault lasts. Only the attempt that gets through is news.
    if message.is_retransmitted:
        return not message.arrivals
    return _is_blocked(message) and message.is_of_the_lab


def _is_routine_for_raft(message: Message, request: Message | None) -> bool:
    if group_of(message.source):  # a sharded store has several Rafts, whose traffic would bury that of the store
        return True
    exchange = exchange_of(request, message)
    if isinstance(exchange, Append):
        return exchange.accepted
    return kind_of(message, request) == "heartbeat"
