"""Looks up what each host has done according to the raw journal. It draws no conclusion about a host's state."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Any

from labrpc.wire import journal
from tests.harness.audit.journal_facts import APPEND, INSTALL, VOTE
from tests.harness.audit.raw_journal import decoded


def fields_of(event: Any) -> dict[str, Any]:
    return getattr(decoded(event), "fields", {}) if event is not None else {}


def is_refusal(reply: dict[str, Any], request: dict[str, Any]) -> bool:
    return reply.get("success") is False or reply.get("term", 0) > request.get("term", 0)


def _entries_in(request: dict[str, Any]) -> list[tuple[int, int]]:
    """Returns the (index, term) of each entry that an append or a snapshot names."""
    if "last_included_index" in request:
        return [(request["last_included_index"], request["last_included_term"])]
    terms = [request["prev_log_term"], *(entry.fields["term"] for entry in request["entries"])]
    return list(enumerate(terms, request["prev_log_index"]))


class Deeds:
    def __init__(self, events: Iterable[Any]) -> None:
        self._deeds: dict[tuple[str, str], list[tuple[int, Any]]] = defaultdict(list)
        """Maps a host and a verb to the (time, value) of each such deed."""
        self._messages: dict[int, tuple[str, dict[str, Any]]] = {}
        """Maps the number of a Raft message to its receiver and its fields."""
        self._call_names: dict[int, str] = {}
        for event in events:
            self._take(event)

    def until(self, host: str, verb: str, at: int) -> list[Any]:
        return [value for time, value in self._deeds[host, verb] if time <= at]

    def at(self, host: str, verb: str, at: int) -> list[Any]:
        return [value for time, value in self._deeds[host, verb] if time == at]

    def conditions(self, host: str, at: int) -> set[str]:
        """Returns which of "up", "down" and "paused" the host was at `at` ns. Several events may have that time."""
        before = self.until(host, "is", at - 1)[-1:] or ["up", "down"]  # a lane may begin before its host starts
        return {*before, *self.at(host, "is", at)}

    def _add(self, at: int, host: str, verb: str, *values: Any) -> None:
        self._deeds[host, verb] += ((at, value) for value in values)

    def _take(self, event: Any) -> None:
        match event:
            case journal.Sent() if event.method.startswith("Raft."):
                self._take_message(event)
            case journal.Delivered() if event.message in self._messages:
                receiver, fields = self._messages[event.message]
                self._add(event.at, receiver, "receives", fields.get("term"))
            case journal.Controlled():
                self._call_names[event.control] = event.name
            case journal.Returned():
                self._take_result(event)
            case journal.Applied():
                fields = fields_of(event)
                index = fields.get("snapshot_index" if fields.get("snapshot_valid") else "command_index")
                self._add(event.at, event.host, "applies", index)
            case journal.Booted():
                self._add(event.at, event.host, "is", "up")
            case journal.Stopped():
                self._add(event.at, event.host, "is", "down")
            case journal.Faulted(kind="pause" | "resume"):
                host = event.detail.split()[0]
                if self.until(host, "is", event.at)[-1:] != ["down"]:
                    self._add(event.at, host, "is", "paused" if event.kind == "pause" else "up")

    def _take_message(self, sent: journal.Sent) -> None:
        fields = fields_of(sent)
        self._messages[sent.message] = sent.target, fields
        self._add(sent.at, sent.source, "reports", fields.get("term"))
        if (fields.get("pre_vote") or "pre_vote" in sent.method) and not sent.reply_to:
            self._add(sent.at, sent.source, "asks for pre-votes", fields.get("term", fields.get("next_term")))
        elif sent.method == VOTE and not sent.reply_to:
            self._add(sent.at, sent.source, "asks for votes", fields["term"])
        elif sent.method in (APPEND, INSTALL) and not sent.reply_to:
            self._add(sent.at, sent.source, "acts as leader", fields["term"])
            self._add(sent.at, sent.source, "announces", fields.get("leader_commit", fields.get("last_included_index")))
            self._add(sent.at, sent.source, "vouches for", *_entries_in(fields))
        elif sent.method in (APPEND, INSTALL) and sent.reply_to in self._messages:
            _, request = self._messages[sent.reply_to]
            if fields.get("success") or not is_refusal(fields, request):
                self._add(sent.at, sent.source, "vouches for", *_entries_in(request))

    def _take_result(self, result: journal.Returned) -> None:
        match self._call_names.get(result.control), decoded(result):
            case "start", (index, term, True):
                self._add(result.at, result.host, "vouches for", (index, term))
                self._add(result.at, result.host, "acts as leader", term)
            case ("get_state", (term, is_leader)) | ("start", (_, term, is_leader)):
                self._add(result.at, result.host, "acts as leader" if is_leader else "reports", term)
