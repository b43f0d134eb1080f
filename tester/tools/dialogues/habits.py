"""What is known of one solution: which parts it has, what its leader never does, and how its messages look."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from tester.judge.trace.raft_exchanges import APPEND, pre_vote_term
from tester.judge.trace.run_elements import Message
from tester.tools.dialogues.forms import Facts, Form, fields_of
from tester.tools.dialogues.messages import AGREES, FIELDS, Entry, Log, Request, last_of, term_at
from tester.tools.dialogues.peers import Outcome, Peer

__all__ = ["ENTRY", "HEARTBEAT", "PRE_VOTE", "Habits", "entries_of", "facts_of", "kind_of"]

ENTRY, HEARTBEAT, PRE_VOTE = "entry", "heartbeat", "pre-vote"
"""Kinds of message, beside the names of the three methods."""


def kind_of(method: str, body: Any) -> str:
    """The kind of a request; "" if it is neither the paper's nor a pre-vote."""
    fields = fields_of(body)
    if hasattr(body, "fields") and pre_vote_term(Message(0, 0, "", "", method, 0, 0, body)):
        return PRE_VOTE
    if method not in FIELDS or not fields.keys() >= {*FIELDS[method]}:
        return ""
    if any(type(fields[name]) is not int for name in FIELDS[method] if name not in ("entries", "data")):
        return ""
    return HEARTBEAT if method == APPEND and not fields["entries"] else method


def entries_of(append: Facts) -> Log | None:
    """The entries in the fields of an append; None if they are no list of terms and commands."""
    entries = append["entries"] or ()
    if not isinstance(entries, list | tuple):
        return None
    rows = list(map(fields_of, entries))
    if not all(row.keys() >= {*Entry._fields} for row in rows):
        return None
    return tuple(Entry(row["term"], row["command"]) for row in rows)


def facts_of(request: Facts, receiver: Peer | None = None) -> dict[str, Any]:
    """What a field of the student's own may repeat, given a request's fields and its receiver after the request."""
    facts, previous = dict(request), request.get("prev_log_index", 0)
    if isinstance(request.get("entries"), list | tuple):
        facts |= {"entry count": len(request["entries"]), "last sent": previous + len(request["entries"])}
    if receiver is not None:
        terms = [0, *(entry.term for entry in receiver.log)]
        conflict = term_at(receiver.log, min(previous, len(receiver.log)))
        facts["last term"], facts["last index"] = last_of(receiver.log)
        facts |= {"conflict term": conflict, "conflict index": terms.index(conflict)}
        facts |= {"its number": receiver.number, "its term": receiver.term, "its commit": receiver.commit}
    return facts


@dataclass
class Habits:
    """One solution, up to one part.

    Attributes:
        requests: the form of each kind of request that the test can send, and of `ENTRY`.
        replies: (method or `PRE_VOTE`, outcome) -> the form of that reply.
        readable: the kinds of request that mean what they do in the paper.
        has_state: whether `get_state` is implemented.
        stands, leads, has_log, saves, compacts: whether its elections, its leader, its entries, its restarts and its
            service's snapshots are part of the dialogues.
        has_own_messages: whether it has further RPCs. A reply may then promise less than in the paper.
        probes_with_heartbeats: whether its heartbeats name entries that the follower has not acknowledged.
        stops_short: the kinds of append that it sends with a `leader_commit` beyond their last entry.
        ignores_candidates: whether it does while a leader may be alive (§6).
        left_out: what is not checked, and why, for people.
    """

    requests: dict[str, Form] = field(default_factory=dict)
    replies: dict[tuple[str, str], Form] = field(default_factory=dict)
    readable: set[str] = field(default_factory=set)
    has_state: bool = False
    stands: bool = False
    leads: bool = False
    has_log: bool = False
    saves: bool = False
    compacts: bool = False
    has_own_messages: bool = False
    probes_with_heartbeats: bool = False
    stops_short: set[str] = field(default_factory=set)
    ignores_candidates: bool = False
    left_out: list[str] = field(default_factory=list)

    def request(self, request: Request) -> Any:
        """`request` as this solution would send it; None if that is unknown."""
        fields = request.fields()
        form = self.requests.get(kind_of(request.method, fields))
        if form is None:
            return None
        if request.method == APPEND:
            numbered = enumerate(fields["entries"], request.previous + 1)
            fields["entries"] = [self.requests[ENTRY].make(each._asdict(), {"index": at}) for at, each in numbered]
        return form.make(fields, facts_of(fields))

    def reply(self, method: str, outcome: Outcome, request: Facts, peer: Peer) -> Any:
        """The reply of `peer` as this solution would send it; None if that is unknown."""
        form, given = self.replies.get((method, outcome)), {} if method == PRE_VOTE else {"term": peer.term}
        if method in AGREES:
            given[AGREES[method]] = outcome == "yes"
        return form and form.make(given, facts_of(request, peer))
