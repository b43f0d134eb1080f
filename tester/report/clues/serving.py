"""Clues about stores: gets that mix two puts, requests that are done twice, and where the time of a put goes."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from statistics import median

from labrpc.wire.codec import Record
from tester.base.text import seconds
from tester.judge.graded_rules import DISTINCT_RESULTS, FAST_PUTS, RIGHT_COUNT
from tester.judge.trace.message_text import words
from tester.judge.trace.payload_decoding import err_of
from tester.judge.trace.run_elements import Message
from tester.report.clues.clue import Clue, JudgedRun, explains
from tester.report.clues.rule_groups import WRONG_RESULT

__all__ = ["mixed_get", "same_command_twice", "time_of_a_put"]


def _accepted(run: JudgedRun, method: str) -> Iterator[tuple[Message, Message]]:
    """Yields (request, reply) for each call of `method` that was answered with OK, even if the reply was lost."""
    for request, reply in run.answers:
        if request.method == method and isinstance(request.body, Record) and err_of(reply.body) == "OK":
            yield request, reply


@explains(*WRONG_RESULT)
def mixed_get(run: JudgedRun) -> Iterator[Clue]:
    """Finds a get whose value and version belong to different puts."""
    values: dict[tuple[str, int], str] = {}
    for request, _ in _accepted(run, "KV.put"):
        asked = request.body.fields
        if type(asked.get("version")) is int:
            values[str(asked.get("key")), asked["version"] + 1] = str(asked.get("value"))
    for request, reply in _accepted(run, "KV.get"):
        fields = reply.body.fields
        key, value, version = str(request.body.fields.get("key")), str(fields.get("value")), fields.get("version")
        if type(version) is not int:
            continue
        right = values.get((key, version), value)
        other = next((other for other in (version - 1, version + 1) if values.get((key, other)) == value), None)
        if right == value or other is None:
            continue
        restored = [note for note in run.notes(reply.source, "snapshot") if note.order < reply.order]
        text = (
            f"server {reply.source} answered get({key!r}) at {seconds(reply.sent)} with the value {value!r} and "
            "version "
        )
        text += f"{version}, but that is the value of version {other}"
        if restored:
            text += f"; the server had restored a snapshot at {seconds(restored[-1].at)}"
        yield Clue(text, (reply.order, *(note.order for note in restored[-1:])), (reply.source, reply.target), key)


@explains(RIGHT_COUNT, DISTINCT_RESULTS)
def same_command_twice(run: JudgedRun) -> Iterator[Clue]:
    places: dict[str, list[int]] = defaultdict(list)
    for index, command in run.commands.items():
        places[repr(command)].append(index)
    twice = [indices for indices in places.values() if len(indices) > 1]
    if twice and 4 * len(twice) < len(places):
        first, second, *_ = twice[0]
        one, other = run.carrier_of(first), run.carrier_of(second)
        yield Clue(
            f"the log entries at index {first} and index {second} have equal commands, so one operation may be "
            f"applied twice: {words(run.commands[first])}",
            (other.order, one.order),
            tuple(run.servers),  # they all apply it twice
        )


@explains(FAST_PUTS)
def time_of_a_put(run: JudgedRun) -> Iterator[Clue]:
    """Reports the median time of each stage of a put at the leader: arrival to send, to apply, and to answer."""
    sends: dict[str, list[int]] = defaultdict(list)
    for append in run.appends:
        if append.last >= append.first and not append.is_snapshot:
            sends[append.message.source].append(append.message.sent)
    stages, replies = [], []
    for request, reply in _accepted(run, "KV.put"):
        if not request.arrivals:
            continue
        leader, came, answered = reply.source, request.arrivals[0], reply.sent
        sent = next((at for at in sends[leader] if at >= came), None)
        applied = next((note.at for note in run.applied.get(leader, []) if note.at >= came), None)
        if sent is not None and applied is not None and came <= sent <= applied <= answered:
            stages.append((sent - came, applied - sent, answered - applied))
            replies.append(reply)
    if len(stages) >= 10:
        first, second, third = (median(times) / 1e6 for times in zip(*stages, strict=True))
        yield Clue(
            f"typically (median), the leader sends entries {first:.1f} ms after a put request arrives, applies an "
            f"entry {second:.1f} ms later, and answers {third:.1f} ms after that",
            (replies[-1].order,),
            (replies[-1].source, replies[-1].target),
        )
