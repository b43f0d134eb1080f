"""Lists what each host has done according to the raw journal, in the terms in which sentences speak of it.

    Sent(1 -> 0, reply to a vote request of term 3, granted) --> Act("1", "voted", to={"0"}, term={3}), ...

The list owes nothing to the trace, the judge or the clues. See statements.py for the other side of the comparison.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from labrpc.wire.codec import Record
from labrpc.wire.journal import Applied, Booted, Controlled, Delivered, Reported, Returned, Saving, Sent, Stopped
from tests.harness.audit.deeds import fields_of, is_refusal
from tests.harness.audit.journal_facts import APPEND, INSTALL, VOTE
from tests.harness.audit.raw_journal import NEVER, decoded


@dataclass(eq=False)
class Act:
    """`actor` did `verb` in event number `order`, at `at` ns.

    `details` has, for each kind of detail, all values that a true sentence may give for it. A follower that accepts the
    entries up to index 3, for example, has acknowledged each of the indices 0 to 3.
    """

    actor: str
    verb: str
    order: int
    at: int
    details: dict[str, Any]


class Acts:
    """The acts of one run, by their verbs, and the names of its hosts."""

    def __init__(self, journal: Sequence[Any]) -> None:
        self.by_verb: dict[str, list[Act]] = defaultdict(list)
        self.hosts: set[str] = set()
        self.end = journal[-1].at if journal else 0
        self._order = self._now = 0
        self._messages: dict[int, tuple[Sent, dict[str, Any]]] = {}
        self._open_calls: dict[int, Act] = {}
        self._call_by_request: dict[int, Act] = {}
        self._receivers: dict[Act, dict[str, int]] = defaultdict(dict)
        """For each call, the servers that its requests have reached, each with the number of the first arrival."""
        self._makers: dict[int, dict[object, tuple[str, int]]] = defaultdict(dict)
        """index -> the term of an entry there -> the server that sent this entry first, and that event's number."""
        for self._order, event in enumerate(journal, 1):
            self._now = event.at
            self._take(event)

    def _add(self, actor: str, verb: str, **details: Collection[Any]) -> Act:
        act = Act(actor, verb, self._order, self._now, details)
        self.by_verb[verb].append(act)
        return act

    def _take(self, event: Any) -> None:
        match event:
            case Sent():
                self._take_message(event)
            case Delivered() if event.message in self._messages:
                self._take_arrival(*self._messages[event.message])
            case Applied():
                self._take_apply(event)
            case Controlled():
                self._take_call(event)
            case Returned() if event.control in self._open_calls:
                self._take_result(self._open_calls.pop(event.control), decoded(event))
            case Saving():
                self._add(event.host, "saved", **_of_disk(event))
            case Booted():
                self.hosts.add(event.host)
                if event.incarnation > 1:
                    self._add(event.host, "restarted", **_of_disk(event))
            case Stopped(how="crash"):
                self._add(event.host, "crashed")
            case Reported():
                self._add(event.host, "raised", error=re.findall(r"\w+", event.text))

    # -------------------------------------------------------------- messages

    def _take_message(self, sent: Sent) -> None:
        fields = fields_of(sent)
        self._messages[sent.message] = sent, fields
        details = _of_message(sent, fields)
        self._add(sent.source, "sent", **details)
        if not sent.reply_to:
            self._take_request(sent, fields, details)
        elif sent.reply_to in self._messages:
            self._take_reply(sent, fields, self._messages[sent.reply_to][1])

    def _take_request(self, sent: Sent, fields: dict[str, Any], details: dict[str, Any]) -> None:
        for call in self._open_calls.values():
            if call.actor == sent.source:
                self._call_by_request[sent.message] = call
        if sent.method == VOTE and not fields.get("pre_vote"):
            self._add(sent.source, "asked for votes", **details)
            self._add(sent.source, "voted", to={sent.source}, term=details["term"])
        elif sent.method in (APPEND, INSTALL):
            self._add(sent.source, "led", term=details["term"])
            self._add(sent.source, "announced", index=_committed_by(fields))
            for index, term in _entries_of(fields):
                self._makers[index].setdefault(term, (sent.source, self._order))

    def _take_reply(self, sent: Sent, fields: dict[str, Any], request: dict[str, Any]) -> None:
        results = set(_values_in(fields.get("err")))
        details = _of_message(sent, request) | {"result": results}
        details |= {f"reply_{name}": set(_values_in(fields.get(name))) for name in ("term", "version")}
        self._add(sent.source, "answered", **details)
        if call := self._call_by_request.get(sent.reply_to):
            call.details["answerer"].add(sent.source)
            call.details["answer"] |= results
        if sent.method == VOTE:
            self._add(sent.source, "voted" if fields.get("vote_granted") else "refused to vote", **details)
        elif sent.method in (APPEND, INSTALL) and _is_refused(fields, request):
            self._add(sent.source, "rejected", **details)
        elif sent.method in (APPEND, INSTALL):
            self._add(sent.source, "accepted", **details | {"index": _up_to(_last_index(request))})

    def _take_arrival(self, sent: Sent, fields: dict[str, Any]) -> None:
        self._add(sent.target, "received")
        if sent.method in (APPEND, INSTALL) and not sent.reply_to:
            self._add(sent.target, "was told", index=_committed_by(fields))
        if call := self._call_by_request.get(sent.message):
            self._receivers[call].setdefault(sent.target, self._order)
        if call := self._call_by_request.get(sent.reply_to):
            call.details["replies"] = range(len(call.details["replies"]) + 1)

    # -------------------------------------------------------------- applied entries

    def _take_apply(self, event: Applied) -> None:
        fields = fields_of(event)
        if fields.get("snapshot_valid"):
            index = fields.get("snapshot_index")
            self._add(event.host, "applied", index=_up_to(index), snapshot_index={index})
            return
        index = fields.get("command_index")
        self._add(event.host, "applied", index={index})
        values = set(_values_in(fields.get("command")))
        for call in self._open_calls.values():
            if values & call.details["key"] and self._may_have_caused(call, index):
                call.details["index"].add(index)

    def _may_have_caused(self, call: Act, index: int) -> bool:
        """Whether a request of `call` had reached the maker of an entry at `index` before that entry was first sent."""
        receivers, makers = self._receivers[call], self._makers[index].values()
        if not makers:  # a single server sends its entries to nobody
            return bool(receivers)
        return any(receivers.get(server, order) < order for server, order in makers)

    # -------------------------------------------------------------- calls of the test

    def _take_call(self, event: Controlled) -> None:
        arguments = list(_values_in(decoded(event)))
        call = self._add(event.host, "called", method={event.name}, key=set(arguments[:1]), argument=set(arguments))
        call.details |= {"answerer": set(), "answer": set(), "index": set(), "replies": _up_to(0)}
        call.details["seconds"] = _up_to(NEVER)  # the run may go on long after its last event
        self._open_calls[event.control] = call

    def _take_result(self, call: Act, result: Any) -> None:
        values = set(_values_in(result))
        if "MAYBE" in values:  # a history shows the servers' answer instead, if that leaves no doubt
            values |= call.details["answer"] & {"OK", "NO_KEY"}
        call.details |= {"result": values, "returned": self._now, "seconds": _up_to((self._now - call.at) // 10**9)}
        match result:
            case (term, True) | (_, term, True) if call.details["method"] & {"get_state", "start"}:
                self._add(call.actor, "led", term={term})


def _up_to(last: object) -> range:
    return range(last + 1 if isinstance(last, int) else 0)


def _values_in(value: Any) -> Iterator[Any]:
    """Yields the plain values in `value`, at any depth. A boolean or a member of an enum is yielded as its name."""
    if isinstance(value, Record):
        value = value.fields
    if isinstance(value, dict):
        value = list(value.items())
    if isinstance(value, list | tuple | set | frozenset):
        for part in value:
            yield from _values_in(part)
    elif isinstance(value, bool):
        yield str(value)
    elif isinstance(plain := getattr(value, "member", value), str | int):
        yield plain


def _of_disk(event: Booted | Saving) -> dict[str, Any]:
    return {"bytes": {event.raft_state_size}, "with": {"snapshot"} if event.snapshot_size > 0 else set()}


def _of_message(sent: Sent, fields: dict[str, Any]) -> dict[str, Any]:
    """Returns the details of `sent`. A reply is also described by the `fields` of its request."""
    details: dict[str, Any] = {name: {value} for name, value in fields.items() if isinstance(value, str | int)}
    details |= {"to": {sent.target}, "method": {sent.method.rpartition(".")[2]}, "term": details.get("term", ())}
    details["argument"] = {value for value in fields.values() if isinstance(value, str | int)}
    details["snapshot_index"] = details.get("last_included_index", ())
    return details


def _entries_of(request: dict[str, Any]) -> list[tuple[int, Any]]:
    """Returns the (index, term) of each entry that an append carries."""
    match request:
        case {"prev_log_index": int(previous), "entries": [*entries]}:
            terms = (getattr(entry, "fields", {}).get("term") for entry in entries)
            return list(enumerate(terms, previous + 1))
    return []


def _last_index(request: dict[str, Any]) -> object:
    if entries := _entries_of(request):
        return entries[-1][0]
    return request.get("last_included_index", request.get("prev_log_index"))


def _committed_by(request: dict[str, Any]) -> range:
    return _up_to(request.get("leader_commit", request.get("last_included_index")))


def _is_refused(reply: dict[str, Any], request: dict[str, Any]) -> bool:
    return not reply["success"] if "success" in reply else is_refusal(reply, request)
