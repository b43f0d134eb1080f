"""Clues about stores: gets that mix two puts, requests that are done twice, and where the time of a put goes."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from labrpc.wire.codec import Record
from tester.base.text import seconds
from tester.judge.graded_rules import DISTINCT_RESULTS, FAST_PUTS, RIGHT_COUNT
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.report.topics import WRONG_RESULT
from tester.trace.message_text import words
from tester.trace.operation_times import PUT, OperationTimes
from tester.trace.payload_decoding import err_of
from tester.trace.run_elements import Message, Note


def _accepted(run: Case, method: str) -> Iterator[tuple[Message, Message]]:
    """Yields (request, reply) for each call of `method` that was answered with OK, even if the reply was lost."""
    for request, reply in run.answers:
        if request.method == method and isinstance(request.body, Record) and err_of(reply.body) == "OK":
            yield request, reply


@explains(*WRONG_RESULT)
def mixed_get(run: Case) -> Iterator[Clue]:
    """Finds a get whose value and version belong to different puts."""
    values = _written_values(run)
    for request, reply in _accepted(run, "KV.get"):
        fields = reply.body.fields
        key = str(request.body.fields.get("key"))
        value, version = str(fields.get("value")), fields.get("version")
        if type(version) is not int:
            continue
        right = values.get((key, version), value)
        other = next((other for other in (version - 1, version + 1) if values.get((key, other)) == value), None)
        if right == value or other is None:
            continue
        text = (
            f"server {reply.source} answered get({key!r}) at {seconds(reply.sent)} with the value {value!r} and "
            f"version {version}, but that is the value of version {other}"
        )
        orders = [reply.order]
        if restored := _restored_before(run, reply):
            text += f"; the server had restored a snapshot at {seconds(restored.at)}"
            orders.append(restored.order)
        yield Clue(text, tuple(orders), (reply.source, reply.target), key)


def _written_values(run: Case) -> dict[tuple[str, int], str]:
    """Maps (key, version) to the value of the successful put that created this version."""
    values: dict[tuple[str, int], str] = {}
    for request, _ in _accepted(run, "KV.put"):
        asked = request.body.fields
        if type(asked.get("version")) is int:
            values[str(asked.get("key")), asked["version"] + 1] = str(asked.get("value"))
    return values


def _restored_before(run: Case, reply: Message) -> Note | None:
    restored = [note for note in run.notes(reply.source, "snapshot") if note.order < reply.order]
    return restored[-1] if restored else None


@explains(RIGHT_COUNT, DISTINCT_RESULTS)
def same_command_twice(run: Case) -> Iterator[Clue]:
    places: dict[str, list[int]] = defaultdict(list)
    for index, command in run.commands.items():
        places[repr(command)].append(index)
    twice = [indices for indices in places.values() if len(indices) > 1]
    if twice and 4 * len(twice) < len(places):
        first, second, *_ = twice[0]
        one, other = run.carrier_of(first), run.carrier_of(second)
        yield Clue(
            f"the entries sent for index {first} and index {second} have equal commands, so one operation may be "
            f"applied twice: {words(run.commands[first])}",
            (other.order, one.order),
            tuple(run.servers),  # they all apply it twice
        )


@explains(FAST_PUTS)
def time_of_a_put(run: Case) -> Iterator[Clue]:
    """Reports the median time of each stage of a put at the leader: arrival to send, to apply, and to answer."""
    times, last = OperationTimes(), None
    for append in run.appends:
        times.sent(append)
    for server, notes in run.applied.items():
        for note in notes:
            times.applied(server, note.value, note.at)
    for request, reply in _accepted(run, PUT):
        for arrived in request.arrivals[:1]:
            if times.answered_put(reply.source, request.body, reply.body, arrived=arrived, answered=reply.sent):
                last = reply
    if (steps := times.typical()) is None or last is None:
        return
    to_send_ms, to_apply_ms, to_answer_ms = (step / 1e6 for step in steps)
    yield Clue(
        f"typically (median), the leader sends entries {to_send_ms:.1f} ms after a put request arrives, applies an "
        f"entry {to_apply_ms:.1f} ms later, and answers {to_answer_ms:.1f} ms after that",
        (last.order,),
        (last.source, last.target),
    )
