"""Explains a thread that has died of a failed gRPC call. The exception names neither the call nor its server."""

from __future__ import annotations

from labrpc.base.code_rules import THREADS_SURVIVE
from labrpc.base.host_names import host_title
from labrpc.base.verdict import Verdict
from labrpc.wire.grpc_frames import NOTE_TAG, Code
from tester.base.text import seconds
from tester.report.causes.chain import Finding
from tester.trace.message_text import request_text, words
from tester.trace.run_elements import GRPC, Message, Note, RunTrace

_ERRORS = "RpcError", "Rendezvous"
"""The names of grpcio's exceptions for a failed call end with these words."""
_FAILURES = {code.name for code in Code if code is not Code.OK}
_JUST_NS = 1_000_000_000


def failed_grpc_call(trace: RunTrace, verdict: Verdict) -> Finding | None:
    """Returns a finding about the last call that failed on the host whose thread has died, or None."""
    if not (verdict.breaks(THREADS_SURVIVE) and str(verdict.facts.get("type")).endswith(_ERRORS)):
        return None
    host = verdict.hosts[0]
    messages = [message for message in trace.messages.values() if message.service == GRPC]
    notes = _notes_of(trace, host)
    error = _last_error(messages, host)
    start = f"the last gRPC call that failed on {host_title(host)}"
    # A call that fails without a reply, as at its deadline, leaves only a note.
    if notes and (error is None or notes[-1].order >= error.arrival_orders[0]):
        return _without_a_reply(start, notes[-1], _crash_before(trace, messages, notes[-1]))
    if error is None:
        return None
    call = f" {request_text(trace.messages[error.reply_to])}" if error.reply_to in trace.messages else ""
    return Finding(f"{start}: {host_title(error.source)} answered{call} with {words(error.body)}", (), (error.order,))


def _notes_of(trace: RunTrace, host: str) -> list[Note]:
    return [note for note in trace.notes if (note.host, note.kind, note.topic) == (host, "annotate", NOTE_TAG)]


def _last_error(messages: list[Message], host: str) -> Message | None:
    errors = [reply for reply in messages if reply.target == host and reply.arrivals and _is_an_error(reply)]
    return max(errors, key=lambda reply: reply.arrival_orders[0], default=None)


def _without_a_reply(start: str, failure: Note, crash: Note | None) -> Finding:
    text = f"{start}: {failure.text}"
    if crash is None:
        return Finding(text, (), (failure.order,))
    text += (
        f"; {host_title(crash.host)} had crashed at {seconds(crash.at)} without answering a request from "
        f"{host_title(failure.host)}"
    )
    return Finding(text, (), (failure.order, crash.order))


def _is_an_error(message: Message) -> bool:
    return bool(message.reply_to) and message.body.type_name in _FAILURES


def _crash_before(trace: RunTrace, messages: list[Message], failure: Note) -> Note | None:
    """Returns the crash, just before `failure`, of a server that had not answered the host's last request to it."""
    answered = {message.reply_to for message in messages}
    last = {message.target: message for message in messages if message.source == failure.host and not message.reply_to}
    silent = {server for server, request in last.items() if request.number not in answered}
    crashes = [note for note in trace.notes if note.kind == "crash" and note.host in silent]
    return next((crash for crash in reversed(crashes) if 0 <= failure.at - crash.at < _JUST_NS), None)
