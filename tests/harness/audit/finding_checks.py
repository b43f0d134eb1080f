"""Checks of the findings and the rows of timelines; see sentences.py.

A finding speaks of the end of the run, unless it gives a time. A row carries its earlier events, and then its own.
"""

from __future__ import annotations

import re
from typing import Any

from labrpc.base.host_names import host_title
from labrpc.wire.journal import Applied, Booted, Controlled, Delivered, Faulted, Returned, Saving, Sent, Stopped
from tester.judge.trace.payload_decoding import apply_msg, value_of
from tests.harness.audit.recorded_fields import RecordedFields
from tests.harness.audit.sentences import Sentence, check, claims_no_order
from tests.harness.audit.shown_by_messages import (
    OF_LEADERS,
    VOTE,
    Shown,
    ShownByMessages,
    fields_of,
    is_accepted,
    last_index_of,
)

_STUCK = "tester/report/causes/comparisons/stuck_work.py"
_RESTARTS = "tester/report/causes/comparisons/restarts.py"
_MACHINES = "tester/report/causes/comparisons/state_machines.py"
_ROWS = "tester/report/causes/event_rows.py"

_TIME = r"(\d+\.\d{3}) s"
_TITLE = r"(\w+(?: [\w.]+)?)"
_ROUNDING_NS = 500_000
_LONGEST_START_NS = 50_000_000


def _ns(printed: str) -> int:
    return round(float(printed) * 1e9)


def _is_at(printed: str, at: int) -> bool:
    return abs(_ns(printed) - at) <= _ROUNDING_NS


def _numbered(sentence: Sentence, kind: type, **values: Any) -> list[tuple[int, Any]]:
    """Returns (number, event) for the events of this `kind` whose attributes have these `values`."""
    return [
        (number, event)
        for number, event in enumerate(sentence.journal, 1)
        if type(event) is kind and all(getattr(event, name) == value for name, value in values.items())
    ]


def _shown(sentence: Sentence, host: str) -> Shown:
    shown = ShownByMessages()
    for event in sentence.journal:
        shown.take(event)
    return shown.now[host]


def _commit_indices(sentence: Sentence, host: str) -> list[list[int]]:
    """Returns the recorded values of the server's commit index, for each incarnation."""
    evidence = sentence.failure.evidence
    return [
        [state.commit for state in states if state.commit is not None and state.at <= evidence.trace.end]
        for states in RecordedFields(evidence.recording).incarnations(host)
    ]


def _answers_of(sentence: Sentence, follower: str, leader: str) -> list[tuple[int, dict[str, Any], bool]]:
    """Returns (the reply's event, the request, whether it was accepted) for the appends of the leader's last term."""
    sent = _numbered(sentence, Sent, source=leader, target=follower, reply_to=0)
    requests = {event.message: fields_of(event) for _, event in sent if event.method in OF_LEADERS}
    term = max(term for role, term in _shown(sentence, leader).roles if role == "L")
    return [
        (number, request, is_accepted(request, fields_of(reply)))
        for number, reply in _numbered(sentence, Sent, source=follower, target=leader)
        if (request := requests.get(reply.reply_to)) and request["term"] == term
    ]


# -------------------------------------------------------------- a server's own commit index, in a sentence of any kind


@check(f"{_STUCK}:not_applied", r"(?:server|leader) (\S+) knows that index (\d+) is committed")
def _(sentence, host, index):
    assert all(own >= int(index) for own in _commit_indices(sentence, host)[-1][-1:])


@check(f"{_STUCK}:not_applied", r"(?:server|leader) (\S+) (?:has |had )?commit(?:s|ted) (?:up to )?index (\d+)")
def _(sentence, host, index):
    recorded = [own for life in _commit_indices(sentence, host) for own in life]
    assert not recorded or max(recorded) >= int(index)


@check(f"{_STUCK}:not_applied", r"^server (\S+) (?:was told|announced) that index (\d+) .*, but its \w+ is (\d+)$")
def _(sentence, host, index, own):
    assert int(own) < int(index)
    assert _commit_indices(sentence, host)[-1][-1:] in ([], [int(own)])
    append, last = sentence.event(sentence.events[0]), sentence.event(sentence.events[-1])
    assert append.method in OF_LEADERS
    assert last.source == host
    assert last is append or last.reply_to == append.message


@check(f"{_STUCK}:not_replicated", r"^leader (\S+) has not committed index (\d+), which")
def _(sentence, host, index):
    assert all(own < int(index) for own in _commit_indices(sentence, host)[-1][-1:])


# -------------------------------------------------------------- stuck work


@check(
    f"{_STUCK}:not_applied",
    r"^server (\S+) (?=(?:has applied nothing .*, though it )?(was told|announced) that index (\d+) is committed)",
)
def _(sentence, host, verb, index):
    shown = _shown(sentence, host)
    assert (shown.announced if verb == "announced" else shown.told_commit) >= int(index) > shown.applied


@check(f"{_STUCK}:not_applied", rf"^server (\S+) has applied nothing since {_TIME}")
def _(sentence, host, since):
    assert all(event.at <= _ns(since) + _ROUNDING_NS for _, event in _numbered(sentence, Applied, host=host))


@check(
    f"{_STUCK}:not_applied",
    r"^server (\S+) .*, but has put nothing(?: after index (\d+))? into apply_ch( since its restart)?",
)
def _(sentence, host, index, restart):
    shown = _shown(sentence, host)
    assert shown.applied == int(index or 0)
    assert bool(restart) == (shown.number > 1)


@check(f"{_STUCK}:not_replicated", r"^leader (\S+) has not announced the commit of index (\d+)")
def _(sentence, host, index):
    assert _shown(sentence, host).announced < int(index)


@check(f"{_STUCK}:not_replicated", rf"^server (\S+) has acted as leader of term (\d+) only since {_TIME}")
def _(sentence, host, term, since):
    assert _is_at(since, sentence.event(*sentence.events).at)
    earlier = [event for number, event in _numbered(sentence, Sent, source=host) if number < sentence.events[0]]
    appends = (event for event in earlier if event.method in OF_LEADERS and not event.reply_to)
    assert all(fields_of(append)["term"] != int(term) for append in appends)


@check(f"{_STUCK}:not_replicated", r"^leader (\S+) has index (\d+), which server (\S+) has not acknowledged")
def _(sentence, leader, index, follower):
    answers = _answers_of(sentence, follower, leader)
    assert not any(accepted and last_index_of(request) >= int(index) for _, request, accepted in answers)


@check(
    f"{_STUCK}:not_replicated",
    rf"^leader (\S+) .* which server (\S+) .* has sent it no append (?:since {_TIME}|in term (\d+))",
)
def _(sentence, leader, follower, since, term):
    sent = _numbered(sentence, Sent, source=leader, target=follower, reply_to=0)
    appends = [event for _, event in sent if event.method in OF_LEADERS]
    assert _is_at(since, appends[-1].at) if since else all(fields_of(event)["term"] != int(term) for event in appends)


@check(f"{_STUCK}:not_replicated", r"^leader (\S+) .* which server (\S+) .* \(it last (accepted|refused) ([^)]+)\)")
def _(sentence, leader, follower, verb, what):
    number, request, accepted = _answers_of(sentence, follower, leader)[-1]
    refused = f"what follows index {request['prev_log_index']}" if "prev_log_index" in request else "a snapshot"
    assert number == sentence.events[-1]
    assert (verb, what) == (("accepted", f"index {last_index_of(request)}") if accepted else ("refused", refused))


@check(f"{_STUCK}:not_elected", rf"^server (\S+) last asked for votes in term (\d+) at {_TIME}")
def _(sentence, host, term, at):
    requests = _numbered(sentence, Sent, source=host, method=VOTE, reply_to=0)
    number, request = [pair for pair in requests if not fields_of(pair[1]).get("pre_vote")][-1]
    assert (number,) == sentence.events
    assert fields_of(request)["term"] == int(term)
    assert _is_at(at, request.at)


@check(f"{_STUCK}:not_returned", rf"^{_TITLE} has no answer to its last (\S+), to {_TITLE}")
def _(sentence, title, method, target):
    request = sentence.event(*sentence.events)
    assert (host_title(request.source), request.method, host_title(request.target)) == (title, method, target)
    sent = _numbered(sentence, Sent, source=request.source, method=method, reply_to=0)
    assert sent[-1][1] is request
    replies = _numbered(sentence, Sent, reply_to=request.message)
    assert not any(_numbered(sentence, Delivered, message=reply.message) for _, reply in replies)


@check(f"{_STUCK}:not_returned", r"^server (\S+) has not answered (\S+) of ")
def _(sentence, host, method):
    request = sentence.event(*sentence.events)
    assert (request.target, request.method) == (host, method)
    assert not _numbered(sentence, Sent, reply_to=request.message)


@check(f"{_STUCK}:_answers_in_call", rf"^{_TITLE} last got .* from {_TITLE}(?=; at |$)")
def _(sentence, title, source):
    reply = sentence.event(sentence.events[-1])
    assert (host_title(reply.target), host_title(reply.source)) == (title, source)
    sent = _numbered(sentence, Sent, target=reply.target)
    replies = {event.message for _, event in sent if event.reply_to and not event.method.startswith("Raft.")}
    arrived = dict.fromkeys(event.message for _, event in _numbered(sentence, Delivered) if event.message in replies)
    assert [*arrived][-1] == reply.message


@check(f"{_STUCK}:not_returned", rf"(?:^a thread of .* has been waiting since|; its thread in \w+ ended at) {_TIME}")
def _(sentence, at):
    assert _ns(at) <= sentence.failure.evidence.trace.end + _ROUNDING_NS


# -------------------------------------------------------------- wrong state


def _has_saved(sentence: Sentence, host: str, at: str, before: int) -> bool:
    return any(number < before and _is_at(at, save.at) for number, save in _numbered(sentence, Saving, host=host))


@check(f"{_RESTARTS}:_finding", rf"^.* when server (\S+) saved at {_TIME}, and is .* after a restart from that save")
def _(sentence, host, saved):
    assert _has_saved(sentence, host, saved, len(sentence.journal) + 1)


@check(f"{_RESTARTS}:_finding", rf"^.* when server (\S+) saved at {_TIME}, and is .* after its restart at {_TIME}")
def _(sentence, host, saved, restarted):
    boot = sentence.event(*sentence.events)
    assert (type(boot), boot.host) == (Booted, host)
    assert -_ROUNDING_NS <= _ns(restarted) - boot.at <= _LONGEST_START_NS
    assert _has_saved(sentence, host, saved, *sentence.events)


@check(
    f"{_MACHINES}:diverged_replicas",
    r"^replicas differ at index (\d+): .* on server (\S+), and .* (?:after its restart|on server (\S+))$",
)
def _(sentence, index, one, other):
    applies = [sentence.event(number) for number in sentence.events]
    assert [(event.host, apply_msg(event.payload).index) for event in applies] == [
        (one, int(index)),
        (other or one, int(index)),
    ]
    first, second = sentence.events
    assert other or any(first < number < second for number, _ in _numbered(sentence, Booted, host=one))


@check(
    f"{_MACHINES}:diverged_replicas",
    rf"^server (\S+) restored (?:the snapshot of index \d+|a snapshot) at {_TIME}(, and then refused)?",
)
def _(sentence, host, at, refused):
    source = sentence.event(sentence.events[0])
    assert source.host == host
    assert source.at - _ROUNDING_NS <= _ns(at) <= sentence.failure.evidence.trace.end + _ROUNDING_NS
    if refused:
        reply = sentence.event(sentence.events[1])
        assert reply.source == host
        assert _ns(at) - _ROUNDING_NS <= reply.at


# -------------------------------------------------------------- rows


@check(f"{_ROWS}:_mark_second_votes", r"^votes for (\S+), term \d+, after it voted for (\S+)$")
def _(sentence, *candidates):
    earlier, later = sentence.events
    votes = sentence.event(later), sentence.event(earlier)
    assert earlier < later
    assert tuple(vote.target for vote in votes) == candidates
    assert all(fields_of(vote)["vote_granted"] for vote in votes)
    assert len({(vote.source, fields_of(vote)["term"]) for vote in votes}) == 1


@check(
    f"{_ROWS}:_roles", rf"^(?:starts an election for|asks for votes in) term \d+, {_TIME} after hearing leader (\S+)$"
)
def _(sentence, silence, leader):
    heard, asked = sentence.events
    request = sentence.event(asked)
    assert _is_at(silence, request.at - sentence.event(heard).at)
    sent = _numbered(sentence, Sent, target=request.source, reply_to=0)
    leaders = {event.message: event.source for _, event in sent if event.method in OF_LEADERS}
    assert heard < asked
    assert leaders[sentence.event(heard).message] == leader
    assert not any(type(event) is Delivered and event.message in leaders for event in sentence.journal[heard:asked])


@check(f"{_ROWS}:_operation", rf"^\w+\(.* -> .*, after {_TIME}$")
def _(sentence, took):
    call, result = map(sentence.event, sentence.events)
    assert (type(call), type(result), call.control) == (Controlled, Returned, result.control)
    assert _is_at(took, result.at - call.at)


@check(f"{_ROWS}:_held", r"^holds lock .*, while (.+) holds? it$")
def _(sentence, others):
    *earlier, own = sentence.events
    calls = {call.control: call for _, call in _numbered(sentence, Controlled, name="acquire")}
    lock = value_of(calls[sentence.event(own).control].payload)
    for clerk, acquired in zip(others.split(" and "), earlier, strict=True):
        call = calls[sentence.event(acquired).control]
        assert acquired < own
        assert (call.host, value_of(call.payload)) == (clerk, lock)
        releases = _numbered(sentence, Controlled, host=clerk, name="release")
        ends = [number for number, release in releases if value_of(release.payload) == lock]
        ends += [number for number, _ in _numbered(sentence, Stopped, host=clerk)]
        assert not any(acquired < number < own for number in ends)


@check(f"{_ROWS}:_message", r"^loses its .*\(cut while in flight\)$")
def _(sentence):
    ((sent, _),) = _numbered(sentence, Sent, message=sentence.event(*sentence.events).message)
    assert any(type(event) is Faulted for event in sentence.journal[sent : sentence.events[0]])


claims_no_order("tester/judge/trace/faults.py:", r"arrives? again after \S+")  # the test's own plan
claims_no_order("tester/report/causes/row_selection.py:", re.escape("(after|for)"))  # a pattern that reads rows
