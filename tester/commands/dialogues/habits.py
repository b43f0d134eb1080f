"""A solution's habits: which features it implements, which requests its leader sends, and what its messages contain.

The tester adapts the dialogues to these habits:

- If a Raft raises `NotImplementedError` somewhere, or saves nothing, the checks that need the missing feature are
  skipped. The tester sends log entries and snapshots only if the Raft's own leader sends them.
- If it adds a field to a message, the tester works out the field's value from the server's messages, provided that the
  value is a constant or a familiar quantity such as the length of the log. Otherwise, the tester does not send that
  kind of message.
- Its leader may always send all entries up to the end of its log, or send heartbeats that refer only to entries that
  the follower has acknowledged. The tester then does the same, because the followers may rely on this behaviour.
- If each of its leaders begins with a no-op, the tester expects that entry whenever the server wins an election.
- If it uses pre-votes, the tester grants them, and does not check whether an election starts too early.
- If it ignores vote requests while it is receiving messages from a leader, it is never required to grant a vote.
- If it sends any other kind of RPC, the tester does not answer those RPCs. It then skips the checks of timers and
  progress, and does not check that acknowledged entries are saved.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from tester.commands.dialogues.forms import Facts, Form, fields_of
from tester.commands.dialogues.messages import AGREES, FIELDS, Entry, Log, Request, last_of, term_at
from tester.commands.dialogues.peers import Outcome, Peer
from tester.trace.raft_exchanges import APPEND, pre_vote_term
from tester.trace.run_elements import Message

ENTRY, HEARTBEAT, PRE_VOTE = "entry", "heartbeat", "pre-vote"
"""The kinds of message that have no RPC method of their own. Every other kind is named after its method."""


def kind_of(method: str, body: Any) -> str:
    """Classifies a request as `PRE_VOTE`, `HEARTBEAT` or its method. Returns "" if it does not match the paper."""
    fields = fields_of(body)
    if hasattr(body, "fields") and pre_vote_term(Message(0, 0, "", "", method, 0, 0, body)):
        return PRE_VOTE
    if method not in FIELDS or not fields.keys() >= {*FIELDS[method]}:
        return ""
    if any(type(fields[name]) is not int for name in FIELDS[method] if name not in ("entries", "data")):
        return ""
    return HEARTBEAT if method == APPEND and not fields["entries"] else method


def entries_of(append: Facts) -> Log | None:
    """Returns the entries of an AppendEntries request. Returns None unless each has a term and a command."""
    entries = append["entries"] or ()
    if not isinstance(entries, list | tuple):
        return None
    rows = list(map(fields_of, entries))
    if not all(row.keys() >= {*Entry._fields} for row in rows):
        return None
    return tuple(Entry(row["term"], row["command"]) for row in rows)


def facts_of(request: Facts, receiver: Peer | None = None) -> dict[str, Any]:
    """Returns the named values that a student might copy into an extra field of a message.

    They are derived from the request's fields, and from the state of `receiver` after it has handled the request.
    """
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
    """The features and message formats of one solution. It covers only what matters for the part under test.

    Attributes:
        requests: the template for each kind of request that the test can send, and for a log entry (`ENTRY`).
        replies: the template for each kind of reply, by (method or `PRE_VOTE`, outcome).
        readable: the kinds of request that the test can interpret, because the solution uses them as the paper does.
        has_state: whether `get_state` is implemented.
        stands, leads: whether dialogues test the server as a candidate, and as a leader.
        has_log, saves, compacts: whether dialogues test log entries, restarts, and the service's snapshots.
        has_own_messages: whether the solution has extra RPCs. If so, the model infers less from the server's replies.
        probes_with_heartbeats: whether the leader sends heartbeats whose `prev_log_index` the follower has not yet
            acknowledged.
        appends_no_op: whether a new leader appends an entry with the command None (§8).
        sends_batches: whether the leader ever sends more than one entry in a request.
        stops_short: contains `APPEND` or `HEARTBEAT` if the leader sends such a request with a `leader_commit` beyond
            the request's last entry.
        ignores_candidates: whether the server ignores vote requests while a leader may be alive (§6).
        obstacle: names a value that keeps the test from understanding the requests, or is "".
        left_out: notes for the user on what is not checked, and why.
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
    appends_no_op: bool = False
    sends_batches: bool = False
    stops_short: set[str] = field(default_factory=set)
    ignores_candidates: bool = False
    obstacle: str = ""
    left_out: list[str] = field(default_factory=list)

    def request(self, request: Request) -> Any:
        """Builds `request` in this solution's message format. Returns None if that format is unknown."""
        fields = request.fields()
        form = self.requests.get(kind_of(request.method, fields))
        if form is None:
            return None
        if request.method == APPEND:
            numbered = enumerate(fields["entries"], request.previous + 1)
            fields["entries"] = [self.requests[ENTRY].make(entry._asdict(), {"index": at}) for at, entry in numbered]
        return form.make(fields, facts_of(fields))

    def reply(self, method: str, outcome: Outcome, request: Facts, peer: Peer) -> Any:
        """Builds the reply of `peer` in this solution's message format. Returns None if that format is unknown."""
        form, given = self.replies.get((method, outcome)), {} if method == PRE_VOTE else {"term": peer.term}
        if method in AGREES:
            given[AGREES[method]] = outcome == "yes"
        return form and form.make(given, facts_of(request, peer))
