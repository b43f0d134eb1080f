"""Describes the random decisions and faults of a run, one sentence each. Reports of shrunk runs list them.

    the random decisions + the journal's messages --> (0.871 s, "message 37, server 3's vote request to …, is lost")

A decision of the network is about the n-th message on a link. The journal shows which message that is.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence, Sized
from typing import Any, NamedTuple

from labrpc.base.decision_ledger import Decision
from labrpc.base.host_names import host_title
from labrpc.base.thread_names import shown_name
from labrpc.virtual.scheduler import GIVE_WAY_NS
from labrpc.wire.journal import Sent
from tester.base.text import listed, shortened, span
from tester.trace.decision_origins import COMMANDS, DecisionOrigin, origin_of
from tester.trace.faults import fault_of
from tester.trace.payload_decoding import message_body
from tester.trace.raft_exchanges import APPEND, INSTALL, VOTE

_MOST_SHOWN = 40
"""Commands with more characters than this are cut off."""


class Sentence(NamedTuple):
    """The description of a decision that was made at `at` ns."""

    at: int
    text: str


def remaining_text(before: Sized, after: Sequence[Decision]) -> str:
    """Summarises what remains after shrinking, such as `4 faults and 2 decisions of 312 remain`."""
    counts = {"fault": 0, "command": 0, "decision": 0}
    for decision in after:
        _, family, kind, _ = origin_of(decision.stream)
        counts["decision" if family != "event" else "command" if kind in COMMANDS else "fault"] += 1
    named = [f"{n} {noun}{'' if n == 1 else 's'}" for noun, n in counts.items() if n]
    if not named:
        return f"none of {len(before)} decisions remains: the run fails without any fault, delay or stall"
    return f"{listed(named)} of {len(before)} {'remains' if len(after) == 1 else 'remain'}"


def describe(decisions: Iterable[Decision], journals: Sequence[Iterable[Any]]) -> list[Sentence]:
    """Returns one sentence for each decision, in order of time.

    Args:
        journals: the events of each cluster of the run.
    """
    known = list(decisions)
    origins = [origin_of(decision.stream) for decision in known]
    links = {(origin.cluster, origin.place) for origin in origins if origin.family == "net"}
    sent: dict[tuple[int, str], list[Sent]] = {link: [] for link in links}
    requests: dict[tuple[int, int], Sent] = {}
    for cluster, events in enumerate(journals) if links else ():
        for event in events:
            if type(event) is Sent:
                sent.get((cluster, f"{event.source}->{event.target}"), []).append(event)
                if not event.reply_to:
                    requests[cluster, event.message] = event
    sentences = []
    for decision, origin in zip(known, origins, strict=True):
        messages = sent.get((origin.cluster, origin.place), [])
        if decision.number < len(messages):
            message = messages[decision.number]
            name = _message(message, requests.get((origin.cluster, message.reply_to)))
            sentences.append(Sentence(decision.at, _about_message(origin.kind, decision.value, name, message)))
        else:
            sentences.append(Sentence(decision.at, _about_run(origin, decision)))
    return sorted(sentences, key=lambda sentence: sentence.at)


def _about_message(kind: str, value: int, name: str, message: Sent) -> str:
    match kind:
        case "jitter" | "delay":
            return f"{name}, takes {span(value / 1e9)} longer"
        case "late":
            return f"{name}, is late"
        case "drop":
            return f"{name}, is lost"
        case "reorder":
            return f"{name}, is held back for at least 200 ms"
        case "reorder-delay":
            return f"{name}, is held back {span(value / 1e9)} more"
        case "split":
            return f"{name}, is split by the network, so the rest of its data arrives separately"
        case "duplicate":
            return f"{name}, arrives twice"
        case "notice":
            return f"{name}, gets no reply; the network takes {span(value / 1e9)} to report the failure to the sender"
    return f"{name}: {kind} {value}"


def _about_run(origin: DecisionOrigin, decision: Decision) -> str:
    if origin.family == "event" and origin.place in ("storm", "round"):
        return decision.detail
    host, detail, value = host_title(origin.place), decision.detail, decision.value
    match origin.kind:
        case "stall":
            thread, _, site = detail.rpartition(" at ")
            thread = shown_name(thread)
            place = f" at {site}" if site else ""
            if value == GIVE_WAY_NS:
                return f'{host}\'s thread "{thread}" gives way to one of higher priority{place}'
            return f'{host}\'s thread "{thread}" is stalled for {span(value / 1e9)}{place}'
        case "turn":
            first, *others = (f'"{shown_name(name)}"' for name in detail.split("\n"))
            return f"{host}'s thread {first} runs before {', '.join(others)}"
        case "sync save":
            return f"a synchronous save on {host} takes {span(value / 1e9)}"
        case "save":
            return f"an asynchronous save on {host} takes {span(value / 1e9)}"
        case "fsync":
            return f"an fsync on {host} takes {span(value / 1e9)} longer"
        case "power loss":
            return fault_of(origin.kind).describe_start(f"{origin.place} {detail}")
        case "spread":
            return "the network makes most messages faster, and some much slower"
        case "survive":
            return f"{host} crashes, and its disk keeps {value} of the unfinished saves"
        case "crash":
            return _crash(detail)
        case kind if kind in COMMANDS:
            server, _, command = detail.partition(" ")
            return f"the test gives {host_title(server)} command {shortened(command, _MOST_SHOWN)}"
        case kind if origin.family == "event":
            return fault_of(kind).describe_start(detail)
    return f"decision {decision.number} of {decision.stream} is {value}"


def _crash(detail: str) -> str:
    server, _, when = detail.partition(" ")
    crashes = f"{host_title(server)} crashes"
    return (
        f"{crashes} just before its send or save number {when.rpartition(' ')[2]}, counted from now"
        if when
        else crashes
    )


def _message(message: Sent, request: Sent | None) -> str:
    """Names a message, such as `message 37, server 3's vote request to server 1`."""
    source, target = host_title(message.source), host_title(message.target)
    if message.reply_to:
        return f"message {message.message}, {source}'s answer to {target}'s {_noun(request or message)}"
    return f"message {message.message}, {source}'s {_noun(message)} to {target}"


def _noun(request: Sent) -> str:
    if request.method == APPEND:
        body = message_body(request.payload)
        entries = None if body is None else body.fields.get("entries")
        return f"append of {len(entries)}" if entries and isinstance(entries, list) else "heartbeat"
    return {VOTE: "vote request", INSTALL: "snapshot"}.get(request.method, request.method.rpartition(".")[2])
