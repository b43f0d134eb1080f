"""Checks Raft's rules about logs and commitment on the messages of a run and on what servers apply.

    AppendEntries --> the entries in each leader's log
    replies       --> up to which index a majority has them, and each server at least
    votes         --> was the candidate's log at least as up to date as the voter's?
    applies       --> was the entry committed?

Commitment is judged by what servers apply, because the commit index in a message may rightly be old. An acknowledgement
counts from the moment it is sent, so the judge never knows less than the leader. If the AppendEntries of the code under
test lack the paper's fields, these rules do not apply to it.

Students may add fields and messages of their own, and acknowledge entries by them. The judge does not guess what those
mean. Where the paper's fields leave a doubt, it asks the servers' disks who has the entry; see `_is_committed`.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import islice, takewhile
from operator import is_
from typing import Any

from labrpc.codec import Record
from labrpc.coordinator import Coordinator
from labrpc.errors import InvariantViolation
from labrpc.journal import Applied, Delivered, Dropped, Sent
from tester.judge.durability import DurabilityProbe
from tester.trace.payload_decoding import message_body

__all__ = ["LogInvariants"]

_MANY_REFUSALS = 10
"""A leader that repeats a refused request this many times in a row is not learning from the refusals."""


class _Leadership:
    """One term: the entries that its leader has sent, and up to which index each server has acknowledged them."""

    def __init__(self, leader: str) -> None:
        self.leader = leader
        self.first_own_index: float = math.inf
        """The lowest index at which the leader has sent an entry of its own term. All later entries have that term."""
        self.match_index: dict[str, int] = {}
        """server -> the highest index that it has acknowledged in this term."""
        self._sent: list[Record] = []
        """The leader's entries from index `_sent_from` on, as it last sent them. All of them have been checked."""
        self._sent_from = 0
        self.received: dict[str, int] = {}
        """server -> the highest index that it may have taken from this leader. A refused append counts only if it
        arrived twice: the server may have taken the second copy."""
        self.last_sent = 0
        """The highest index at which the leader has sent an entry. Later it may have sent older ones to others."""

    def unchanged(self, first: int, entries: Sequence[Any]) -> int:
        """How many of `entries` at the start are the same that the leader last sent from index `first` on.

        These need no second check, and they are most of what a leader sends. Equal entries are the same object (see
        `decode_shared_record`), so it is enough, and fast, to compare identities.
        """
        position = first - self._sent_from
        if not 0 <= position <= len(self._sent):
            return 0
        return sum(takewhile(bool, map(is_, entries, self._sent[position : position + len(entries)])))

    def term_at(self, index: int) -> int:
        """The term of the entry that the leader last sent at `index`; 0 if that is not known."""
        position = index - self._sent_from
        return self._sent[position].term if 0 <= position < len(self._sent) else 0

    def reaches(self, server: str, index: int) -> None:
        """Records that `server` may have taken the leader's log up to `index`."""
        self.received[server] = max(index, self.received.get(server, 0))

    def sends(self, first: int, entries: Sequence[Record]) -> None:
        """Records that the leader has sent `entries` from index `first` on, and that they have been checked."""
        position = first - self._sent_from
        if not 0 <= position <= len(self._sent):
            self._sent, self._sent_from, position = [], first, 0
        self._sent[position:] = entries
        self.last_sent = max(self.last_sent, first + len(entries) - 1)


class LogInvariants:
    """Listens to a journal.

    Args:
        coordinator: of the run, which a violation ends.
        probe: tells whether acknowledged entries are durable.
        servers: the cluster's size.
    """

    def __init__(self, coordinator: Coordinator, probe: DurabilityProbe, servers: int) -> None:
        self._coordinator = coordinator
        self._probe = probe
        self._servers = servers
        self._judging = servers > 1
        self._entries: dict[tuple[int, int], tuple[Any, int, str]] = {}
        """(index, term) -> (command, term of the entry before it, the server that sent it first)."""
        self._terms: dict[int, _Leadership] = {}
        self._requests: dict[int, tuple[Record, int]] = {}
        """Message number of an append or a snapshot -> (the request, the index that a success acknowledges), until the
        leader has a reply. If the network duplicates a request, there are two replies, and they may differ."""
        self._replies: dict[int, int] = {}
        """Message number of a reply in flight -> that of the request that it answers."""
        self._has_own_fields = False
        """Whether replies say more than the paper's, so that acknowledgements may have been missed."""
        self._append: Record | None = None
        """The latest append."""
        self._committed = 0
        """The highest index that any server can know to be committed."""
        self._on_majority = 0
        """The highest index that a majority has acknowledged, whatever the entry's term."""
        self._acknowledgements: dict[str, int] = {}
        """server -> how often it has acknowledged entries."""
        self._refusals: dict[str, int] = {}
        """server -> how often it has refused entries that follow others of its log."""
        self._refused: dict[str, tuple[str, int, int]] = {}
        """server -> (a leader, the index after which it sent something, how often in a row the server refused that)."""
        self._in_flight: dict[int, tuple[str, int]] = {}
        """Message number of a message in flight -> (target, term)."""
        self._heard: dict[str, int] = {}
        """server -> the highest term of the messages that have reached it, and of its own requests."""
        self._answered: dict[str, int] = {}
        """server -> the highest term in its answers to leaders."""
        self._outdated: set[int] = set()
        """Message numbers of the unanswered appends that arrived after their target had answered in a newer term."""
        self._acknowledged: dict[str, tuple[int, int]] = {}
        """server -> (the last term in which it acknowledged entries, the highest index that it acknowledged then)."""
        self._promised: dict[int, int] = {}
        """Message number of a delivered append -> the index up to which its target had acknowledged the log before."""
        self._log_ends: dict[str, tuple[int, int, tuple[int, int]]] = {}
        """server -> the last entry that it is known to have, since it has sent or acknowledged it: (the server's
        incarnation, the term of the leader whose log this was, (term, index) of the entry)."""
        self._appended: dict[str, int] = {}
        """server -> the highest term of the appends and snapshots that have reached it. They may have cut its log."""
        self._vote_requests: dict[int, Record] = {}
        """Message number -> vote request, until it is answered."""
        self._arrived: dict[int, tuple[str, Record, int]] = {}
        """Message number of a delivered append or snapshot without a reply -> (target, request, its last index)."""
        self._unaccepted: dict[int, tuple[str, int, int]] = {}
        """Message number of a delivered append -> (target, term, its last index), until it is accepted or arrives
        again. A refused append stays here, because its second copy may still come."""
        self._compacted: dict[str, int] = {}
        """server -> the index up to which it may have discarded its log: it has applied it, or was sent a snapshot."""

    observes = Sent, Delivered, Applied, Dropped

    def observe(self, event: Any) -> None:
        """Checks one event of the journal. A violation is raised in the test, by the coordinator."""
        if not self._judging:
            return
        kind = type(event)
        if kind is Sent:
            body = message_body(event.payload) if event.method.startswith("Raft.") else None
            if body is not None and type(term := body.fields.get("term")) is int:
                self._in_flight[event.message] = (event.target, term)
                if not event.reply_to and term > self._heard.get(event.source, 0):
                    self._heard[event.source] = term
                if event.method == "Raft.append_entries":
                    (self._on_reply if event.reply_to else self._on_append)(event, body)
                elif event.method == "Raft.install_snapshot":
                    (self._on_reply if event.reply_to else self._on_snapshot)(event, body)
                elif event.method == "Raft.request_vote":
                    self._on_vote_message(event, body)
        elif kind is Delivered:
            target, term = self._in_flight.pop(event.message, ("", 0))
            if term > self._heard.get(target, 0):
                self._heard[target] = term
            answered = self._replies.pop(event.message, 0)
            if answered:
                self._requests.pop(answered, None)
                self._promised.pop(answered, None)
            if event.message in self._unaccepted:
                server, leaders_term, last = self._unaccepted.pop(event.message)
                self._terms[leaders_term].reaches(server, last)
            known_term, index = self._acknowledged.get(target, (0, 0))
            if event.message in self._requests:
                self._appended[target] = max(term, self._appended.get(target, 0))
                if target:  # else it is the second copy of a message
                    request, last = self._requests[event.message]
                    self._arrived[event.message] = target, request, last
                    if request.fields.get("entries"):
                        self._unaccepted[event.message] = target, term, last
                    if self._answered.get(target, 0) > term:
                        self._outdated.add(event.message)
                if known_term == term:
                    self._promised.setdefault(event.message, index)
        elif kind is Applied:
            if self._terms:
                self._on_apply(event)
        elif kind is Dropped:
            self._requests.pop(event.message, None)
            self._replies.pop(event.message, None)
            self._vote_requests.pop(event.message, None)
            self._promised.pop(event.message, None)
            self._in_flight.pop(event.message, None)
            self._arrived.pop(event.message, None)
            self._outdated.discard(event.message)

    # -------------------------------------------------------------- what leaders send

    def _on_append(self, event: Sent, body: Record) -> None:
        fields = body.fields
        prev_index, prev_term, entries = map(fields.get, ("prev_log_index", "prev_log_term", "entries"))
        if type(prev_index) is not int or type(prev_term) is not int or not isinstance(entries, (list, tuple)):
            self._cannot_judge(event)
            return
        leadership = self._terms.get(body.term)
        if leadership is None:
            leadership = self._terms[body.term] = _Leadership(event.source)
        self._requests[event.message] = (body, prev_index + len(entries))
        self._append = body
        if not entries:
            return
        first = prev_index + 1
        unchanged = leadership.unchanged(first, entries)
        # Unchanged entries have been checked before. Only the first one may follow a different entry this time.
        for n in (*range(min(unchanged, 1)), *range(unchanged, len(entries))):
            entry = entries[n]
            if type(entry) is not Record or type(entry.fields.get("term")) is not int:
                self._cannot_judge(event)
                return
            before = entries[n - 1].fields["term"] if n else prev_term
            self._check_entry(event.source, first + n, entry, before)
        self._has_log(event, body)
        if unchanged < len(entries):
            leadership.sends(first, entries)
        if entries[-1].fields["term"] == body.term and leadership.first_own_index > first:
            own = next(n for n, entry in enumerate(entries, start=first) if entry.fields["term"] == body.term)
            leadership.first_own_index = min(leadership.first_own_index, own)

    def _check_entry(self, server: str, index: int, entry: Record, before: int) -> None:
        term, command = entry.fields["term"], entry.fields.get("command")
        if term < before:
            self._violation(
                f"server {server} sent an entry of term {term} at index {index}, behind one of term {before}, but "
                "terms never fall along a log (Fig. 2, AppendEntries receiver 3: an entry that conflicts is deleted "
                "with all that follow it)"
            )
        known = self._entries.get((index, term))
        if known is None:
            self._entries[index, term] = (command, before, server)
            return
        known_command, known_before, other = known
        if known_command != command:
            who = f"servers {other} and {server}" if other != server else f"server {server}"
            self._violation(
                f"{who} sent different entries for index {index} of term {term} "
                "(§5.3, Log Matching: a leader makes at most one entry at an index in its term)"
            )
        if known_before != before:
            who = f"servers {other} and {server} sent" if other != server else f"server {server} twice sent"
            self._violation(
                f"{who} the entry at index {index} of term {term}, but with terms {known_before} and {before} for the "
                "entry before it "
                "(§5.3, Log Matching: logs that agree at an entry agree on all before it)"
            )

    def _on_snapshot(self, event: Sent, body: Record) -> None:
        index = body.fields.get("last_included_index")
        if type(index) is not int:
            self._cannot_judge(event)
            return
        self._terms.setdefault(body.term, _Leadership(event.source))
        self._requests[event.message] = (body, index)
        self._compacted[event.target] = max(index, self._compacted.get(event.target, 0))

    # -------------------------------------------------------------- what followers acknowledge

    def _on_reply(self, event: Sent, body: Record) -> None:
        request, index = self._requests.get(event.reply_to, (None, 0))
        if request is None:
            return
        self._replies[event.message] = event.reply_to
        self._arrived.pop(event.reply_to, None)
        self._answered[event.source] = max(body.term, self._answered.get(event.source, 0))
        if body.term == request.term:
            if body.fields.get("success", True) is True:
                self._on_success(event, body, request, index)
            else:
                self._on_refusal(event, request)
        self._outdated.discard(event.reply_to)
        self._may_have_cut(event.source, request)

    def _on_refusal(self, event: Sent, request: Record) -> None:
        """Checks a refusal that has the term of its request.

        A server with several locks may enter a newer term after it has read its term and before it looks at its log.
        Then it rightly refuses any entries, and the old term in its answer does no harm. So such a refusal is
        allowed from a server that has heard of a newer term.

        There is one exception: the append is at the start of the log, and the server had answered a leader in the newer
        term before the append arrived. Then the reply must carry the newer term.
        """
        server = event.source
        may_have_left_term = self._heard.get(server, 0) > request.term
        self._count_refusal(event, request)
        if not may_have_left_term or event.reply_to in self._outdated:
            self._check_follows(server, request)
        self._check_not_cut(event, request)
        if not may_have_left_term:
            self._check_kept(server, request, self._promised.get(event.reply_to, 0))

    def _on_success(self, event: Sent, body: Record, request: Record, index: int) -> None:
        self._check_consistent(event, request)
        self._refused.pop(event.source, None)
        self._unaccepted.pop(event.reply_to, None)
        self._terms[request.term].reaches(event.source, index)
        if not _is_plain(body, index):
            if self._names_an_entry(body, index):
                self._acknowledges(event.source, request, index)
                return
            self._has_own_fields = True
            self._log_ends.pop(event.source, None)  # it may have taken less than it was sent
            return
        last_term, last_index = self._acknowledged.get(event.source, (0, 0))
        if request.term > last_term or (request.term == last_term and index > last_index):
            self._acknowledged[event.source] = (request.term, index)
        if request.fields.get("entries"):
            self._check_saved(event.source, request)
        if event.method == "Raft.append_entries":
            self._has_log(event, request)
        self._acknowledges(event.source, request, index)

    def _names_an_entry(self, reply: Record, index: int) -> bool:
        """Whether a field of the student's own is the (term, index) of an entry at `index` or later."""
        own = (value for name, value in reply.fields.items() if name not in ("term", "success"))
        pairs = [value for value in own if isinstance(value, tuple | list) and len(value) == 2]
        return any((last, term) in self._entries and last >= index for term, last in pairs if type(last) is int)

    def _acknowledges(self, server: str, request: Record, index: int) -> None:
        """Records that `server` has the log of the leader that sent `request`, up to `index`."""
        match = self._terms[request.term].match_index
        if index <= match.get(server, -1):
            return
        match[server] = index
        needed = self._servers // 2  # besides the leader, which has all entries that it sends
        if len(match) < needed:
            return
        on_majority = sorted(match.values(), reverse=True)[needed - 1]
        self._on_majority = max(self._on_majority, on_majority)
        if on_majority >= self._terms[request.term].first_own_index:
            self._committed = max(self._committed, on_majority)

    def _has_log(self, event: Sent, request: Record) -> None:
        """Records that the sender of `event` has the leader's log up to the end of `request`.

        If a newer leader's message has reached it since, it may have cut that log before it sent the event.
        """
        if self._appended.get(event.source, 0) > request.term:
            return
        entries = request.entries
        term = entries[-1].fields["term"] if entries else request.prev_log_term
        end = event.incarnation, request.term, (term, request.prev_log_index + len(entries))
        if end > self._log_ends.get(event.source, (0, 0, (0, 0))):
            self._log_ends[event.source] = end

    def _may_have_cut(self, server: str, request: Record) -> None:
        """Forgets the entries that `server` may have cut off for `request`, if a newer leader than theirs sent it.

        Even a refused append may cut the log where it begins, if the entry there conflicts. A snapshot may replace all.
        """
        incarnation, leaders_term, (_, last) = self._log_ends.get(server, (0, 0, (0, 0)))
        first = request.fields.get("prev_log_index", 0)
        if request.term <= leaders_term or last < first:
            return
        self._log_ends.pop(server, None)
        kept = self._terms[leaders_term].term_at(first - 1) if leaders_term in self._terms else 0
        if kept:
            self._log_ends[server] = incarnation, leaders_term, (kept, first - 1)

    # -------------------------------------------------------------- for whom servers vote

    def _on_vote_message(self, event: Sent, body: Record) -> None:
        if not event.reply_to:
            if not body.fields.get("pre_vote"):
                self._vote_requests[event.message] = body
                self._check_candidate(event, body)
            return
        request = self._vote_requests.pop(event.reply_to, None)
        if request is None or body.fields.get("vote_granted") is not True:
            return
        offered = request.fields.get("last_log_term"), request.fields.get("last_log_index")
        if type(offered[0]) is not int or type(offered[1]) is not int:
            return
        incarnation, leaders_term, end = self._log_ends.get(event.source, (0, 0, (0, 0)))
        # A newer leader's appends may have cut the log since, and a crash may have lost entries that were not saved.
        is_known = incarnation == event.incarnation and self._appended.get(event.source, 0) <= leaders_term
        if is_known and leaders_term < request.term and offered < end:
            self._violation(
                f"server {event.source} voted in term {request.term} for {event.target}, whose log ends with index "
                f"{offered[1]} of term {offered[0]}, though its own has index {end[1]} of term {end[0]} (§5.4.1: a "
                "vote is for a log at least as up to date as the voter's)"
            )

    def _check_candidate(self, event: Sent, body: Record) -> None:
        """A candidate must offer the last entry of its log. Otherwise voters may refuse a valid leader (§5.4.1)."""
        offered = body.fields.get("last_log_term"), body.fields.get("last_log_index")
        if type(offered[0]) is not int or type(offered[1]) is not int:
            return
        incarnation, leaders_term, end = self._log_ends.get(event.source, (0, 0, (0, 0)))
        is_known = incarnation == event.incarnation and self._appended.get(event.source, 0) <= leaders_term < body.term
        if is_known and offered < end and offered[1] > end[1]:
            self._violation(
                f"server {event.source} has an entry of term {offered[0]} at index {offered[1]}, behind one of term "
                f"{end[0]} at index {end[1]}, but terms never fall along a log (Fig. 2, AppendEntries receiver 3: an "
                "entry that conflicts is deleted with all that follow it)"
            )
        if is_known and offered < end:
            self._violation(
                f"server {event.source} asked for votes in term {body.term} with index {offered[1]} of term "
                f"{offered[0]} as its last entry, though its log has index {end[1]} of term {end[0]} (§5.4.1; Fig. 2, "
                "RequestVote arguments)"
            )

    def _count_refusal(self, event: Sent, request: Record) -> None:
        refused = event.target, request.fields.get("prev_log_index", 0)
        leader, previous, times = self._refused.get(event.source, ("", 0, 0))
        self._refused[event.source] = *refused, times + 1 if refused == (leader, previous) else 1

    def why_not_applied(self, index: int, lacking: Sequence[int]) -> str:
        """For an error message: what keeps `index` from being applied, as far as the messages say it; else "".

        Args:
            lacking: the servers that have not applied it.
        """
        for server in map(str, lacking):
            leader, previous, times = self._refused.get(server, ("", 0, 0))
            if times >= _MANY_REFUSALS:
                return (
                    f"server {leader} has sent server {server} what follows index {previous} {times} times in a row, "
                    "and it was refused each time: does next_index go back? (§5.3)"
                )
        if self._servers == 1 or self._committed >= index:
            who = "the only server is a majority" if self._servers == 1 else "a majority has acknowledged it"
            if len(lacking) == self._servers:
                return f"{who}: does the leader raise its commit_index? (§5.3, §5.4.2)"
        return ""

    def best_log(self, servers: Sequence[int]) -> int | None:
        """The one of `servers` whose log is known to be more up to date than all others'; None if there is none."""
        ends = {server: self._log_ends.get(str(server), (0, 0, (0, 0)))[2] for server in servers}
        best = max(ends.values(), default=(0, 0))
        having = [server for server, end in ends.items() if end == best]
        return having[0] if len(having) == 1 else None

    def _check_saved(self, server: str, request: Record) -> None:
        """Probes each server's acknowledgements number 1, 2, 4, 8, …: code that does not save never saves.

        A server that has heard of a newer term is not probed. While it waited for its disk, the newer leader may
        rightly have replaced the entries, which were not committed.
        """
        if self._heard.get(server, 0) > request.term:
            return
        count = self._acknowledgements[server] = self._acknowledgements.get(server, 0) + 1
        compacted = self._compacted.get(server, 0)
        if count & (count - 1) == 0 and self._probe.forgets_entries(int(server), request, compacted):
            last = request.prev_log_index + len(request.entries)
            self._violation(
                f"server {server} answered before it had saved all: it acknowledged entries up to index {last} in term "
                f"{request.term}, and its disk lacks them (Fig. 2: persistent state is updated on stable storage "
                "before responding to RPCs)"
            )

    def _check_follows(self, server: str, request: Record) -> None:
        """A follower must accept entries that follow index 0, where all logs agree.

        Only an append with an old term may be rejected there, and here the reply has the same term as the append.
        """
        if request.fields.get("prev_log_index") == 0 and not self._compacted.get(server, 0):
            newer = self._heard.get(server, 0)
            self._violation(
                f"server {server} refused an append of term {request.term} and said that it is in that term, but it is "
                f"in term {newer}: an old leader learns from the answer that it must step down (Fig. 2, AppendEntries "
                "results: currentTerm, for leader to update itself)"
                if newer > request.term
                else f"server {server} rejected what follows index 0, where all logs agree, from the leader of term "
                f"{request.term}, which is its own term (§5.2: a server must follow the leader of its term)"
            )

    def _check_consistent(self, event: Sent, request: Record) -> None:
        """A follower takes only what follows an entry that it has: same index, same term."""
        incarnation = self._log_ends.get(event.source, (0, 0, (0, 0)))[0]
        previous, wanted = request.fields.get("prev_log_index", 0), request.fields.get("prev_log_term", 0)
        if incarnation != event.incarnation or not self._contradicts(event.source, previous, wanted, request):
            return
        if not self._probe.has_saved_any() or not self._holds(event.source, previous, wanted):
            self._accepts_wrongly(event.source, request)

    def _contradicts(self, server: str, index: int, term: Any, request: Record) -> bool:
        """Whether `server` has another entry at `index` than one of `term`, which the sender of `request` has."""
        _, known_in, (_, last) = self._log_ends.get(server, (0, 0, (0, 0)))
        if not self._compacted.get(server, 0) < index <= last or known_in >= request.term:
            return False
        if known_in not in self._terms or type(term) is not int:
            return False
        own = self._terms[known_in].term_at(index)
        if own in (0, term) or self._may_be_cut(server, known_in, request.term):
            return False
        # It may have taken an earlier message of the same leader, with this entry, and answer that one later.
        return not any(
            (target, other.term) == (server, request.term) and other is not request and until >= index
            for target, other, until in self._arrived.values()
        )

    def _accepts_wrongly(self, server: str, request: Record) -> None:
        known_in = self._log_ends[server][1]
        previous = request.prev_log_index
        self._violation(
            f"server {server} accepted an append from the leader of term {request.term} that follows index {previous} "
            f"of term {request.prev_log_term}, though its own index {previous} is of term "
            f"{self._terms[known_in].term_at(previous)} (Fig. 2, AppendEntries receiver 2)"
        )

    def _check_why_applied(self, server: str, index: int) -> None:
        """An append that a server must refuse tells it nothing about what is committed in its own log."""
        for target, request, _ in self._arrived.values():
            previous = request.fields.get("prev_log_index", 0)
            if target != server or previous < index or request.fields.get("leader_commit", 0) < index:
                continue
            leaders = self._terms[request.term].term_at(index) if previous > index else request.prev_log_term
            if (
                leaders
                and self._contradicts(server, index, leaders, request)
                and self._contradicts(server, previous, request.prev_log_term, request)
            ):
                self._violation(
                    f"server {server} applied index {index} because of leader_commit in an append of term "
                    f"{request.term} that it must refuse: the append follows index {previous} of term "
                    f"{request.prev_log_term}, but its own index {previous} is of another term (Fig. 2, AppendEntries "
                    "receiver 2 comes before 5)"
                )

    def _may_be_cut(self, server: str, known_in: int, until: float = math.inf) -> bool:
        """Whether `server` may have cut the log that it had from the leader of term `known_in`.

        That is so while it has an append to answer from a later leader, up to the one of term `until`.
        """
        return any(target == server and known_in < other.term < until for target, other, _ in self._arrived.values())

    def _check_not_cut(self, event: Sent, request: Record) -> None:
        """A server that refuses an append keeps its log up to where the append begins: nothing contradicts that part.

        It is asked for the last entry there that it is known to have, after its refusals number 1, 2, 4, 8, …
        """
        server, previous = event.source, request.fields.get("prev_log_index", 0)
        incarnation, leaders_term, (term, index) = self._log_ends.get(server, (0, 0, (0, 0)))
        if incarnation != event.incarnation or leaders_term not in self._terms:
            return
        if self._may_be_cut(server, leaders_term):
            return
        if index >= previous:
            index, term = previous - 1, self._terms[leaders_term].term_at(previous - 1)
        if index <= self._compacted.get(server, 0) or not term:
            return
        count = self._refusals[server] = self._refusals.get(server, 0) + 1
        if count & (count - 1) == 0 and not self._holds(server, index, term):
            self._violation(
                f"server {server} refused what follows index {previous}, since it lacks index {index}, which it had "
                "sent or acknowledged before: does it take all entries of a message, and cut its log only where an "
                "entry conflicts? (Fig. 2, AppendEntries receiver 3 and 4)"
            )

    def _check_kept(self, server: str, request: Record, promised: int) -> None:
        """Entries that a follower has acknowledged stay in its log, or in its snapshot, for the rest of the term.

        A follower that breaks this: append 5, 6; append 7, 8; append 5, 6 again cuts off 7, 8; append 9 is rejected.
        """
        previous = request.fields.get("prev_log_index", 0)
        if self._compacted.get(server, 0) < previous <= promised:
            self._violation(
                f"server {server} rejected entries that follow index {previous} in term {request.term}, though it had "
                f"acknowledged all up to index {promised} in that term (Fig. 2, AppendEntries receiver 3: a log is cut "
                "only where an entry conflicts)"
            )

    # -------------------------------------------------------------- what servers apply

    def _on_apply(self, event: Applied) -> None:
        """Checks that an applied entry is committed: a majority has it from the leader that created it.

        The rule does not wait for the replies, because a correct Raft need not: in a cluster of three, a follower and
        its leader are a majority. So a leader that commits without any reply is caught only in runs where it applies
        the entry before a majority has it.
        """
        message = message_body(event.payload)
        if message is None:
            return
        snapshot = message.fields.get("snapshot_valid")
        index = message.fields.get("snapshot_index" if snapshot else "command_index")
        if type(index) is not int:
            return
        if not snapshot:
            self._check_why_applied(event.host, index)
        is_committed = index <= self._committed or self._is_committed(index)
        self._compacted[event.host] = max(index, self._compacted.get(event.host, 0))
        if is_committed:
            return
        if self._has_own_fields and not self._probe.has_saved_any():
            self._violation(
                f"server {event.host} applied index {index}, but no leader has brought it to a majority together with "
                "an entry of its own term (§5.3, §5.4.2: only then is an entry committed)"
            )
            return
        holders = self._holders_of(index) if self._has_own_fields else []
        if index <= self._on_majority or len(holders) > self._servers // 2:
            self._violation(
                f"server {event.host} applied index {index}, which is on a majority, but under no leader that has an "
                "entry of its own term there (§5.4.2, Figure 8: entries of older terms are not committed by counting)"
            )
        elif self._has_own_fields:
            having = f"only the disks of servers {', '.join(holders)} have it" if holders else "no disk has it"
            self._violation(
                f"server {event.host} applied index {index}, but of {self._servers} servers {having} "
                "(§5.3: an entry is committed once a majority has it)"
            )
        else:
            self._violation(
                f"server {event.host} applied index {index}, but no majority has acknowledged more than index "
                f"{self._on_majority} (§5.3: an entry is committed once a majority has it)"
            )

    def _is_committed(self, index: int) -> bool:
        """Whether the disks show that `index` is committed. Called when the acknowledgements do not show it.

        It is if a majority has an entry at that index or later from the leader that made the entry (§5.4.2). Whether an
        entry is on a disk is asked of a throwaway server. That it came from that leader is seen on the wire. A Raft
        that saves nothing yet has no disks to ask, so a server is assumed to have the entries that reached it, unless
        it refused them.
        """
        for term, leadership in sorted(self._terms.items(), reverse=True):
            first = max(index, leadership.first_own_index)
            if first > leadership.last_sent:
                continue
            received = dict(leadership.received)
            for target, request, last in self._arrived.values():
                if request.term == term:
                    received[target] = max(last, received.get(target, 0))
            received[leadership.leader] = leadership.last_sent
            ends = sorted(received.values(), reverse=True)
            if len(ends) > self._servers // 2 and ends[self._servers // 2] >= first:
                for entry in dict.fromkeys((ends[self._servers // 2], int(first))):
                    if self._commits([server for server, last in received.items() if last >= entry], entry, term):
                        return True
            # A server may keep entries that it refused. They came from this leader if no later one has reached it.
            reached = {server for server, last in received.items() if last >= first}
            following = {server for server, newest in self._appended.items() if newest == term} - reached
            servers = sorted(reached | following)
            if following and self._probe.has_saved_any() and self._commits(servers, int(first), term):
                return True
        return False

    def _commits(self, servers: Sequence[str], index: int, term: int) -> bool:
        """Records the entry of `term` at `index` as committed if its holders among `servers` are a majority.

        Returns whether they are.
        """
        majority = self._servers // 2 + 1
        holders = (server for server in servers if self._holds(server, index, term))
        if len(list(islice(holders, majority))) < majority:
            return False
        self._committed = max(self._committed, index)
        return True

    def _holders_of(self, index: int) -> list[str]:
        """The servers that have an entry at `index` on their disks, whoever has led them."""
        terms = [term for known, term in self._entries if known == index]
        return [str(n) for n in range(self._servers) if any(self._holds(str(n), index, term) for term in terms)]

    def _holds(self, server: str, index: int, term: int) -> bool:
        """Whether `server` has the entry of `term` at `index`. If it cannot be asked, it is believed to."""
        if self._compacted.get(server, 0) >= index or self._append is None or not self._probe.has_saved_any():
            return True
        newest = max(self._terms.keys() | self._heard.values())
        return self._probe.has_entry(int(server), index, term, self._append, newest) is not False

    def _cannot_judge(self, event: Sent) -> None:
        """Switches these rules off, with a warning: students may design their own messages, but should know this."""
        self._judging = False
        self._coordinator.warnings.append(
            f"{event.method} has other fields than the handout's, so nobody judged the rules of logs and commitment"
        )

    def _violation(self, text: str) -> None:
        self._coordinator.fail(InvariantViolation(f"{text} at {self._coordinator.now / 1e9:.3f} s"))


def _is_plain(reply: Record, index: int) -> bool:
    """Whether a success acknowledges the entries of its request, up to `index`, and nothing else is said in it.

    0, -1 and what is empty say nothing: they stand in fields that are for refusals.
    """
    for name, value in reply.fields.items():
        if value and name not in ("term", "success") and not (type(value) is int and value in (-1, index)):
            return False
    return True
