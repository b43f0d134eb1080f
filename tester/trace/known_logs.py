"""Reconstructs the servers' logs from Raft's messages.

    appends --> the entries in each leader's log
    replies --> up to which index each server, and a majority, is known to have those entries

An acknowledgement counts from the moment it is sent, so the trace never knows less than the leader. Students may add
fields of their own, and use them to carry or acknowledge entries. The trace does not guess what such fields mean.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import takewhile
from operator import is_
from typing import Any, NamedTuple

from labrpc.wire.codec import Record
from labrpc.wire.journal import Booted, Saved, Saving
from tester.trace.raft_exchanges import VOTE, Append, Vote
from tester.trace.run_elements import Message
from tester.trace.server_trace import ServerTrace

_LONGEST = 1_000_000
"""The limit on log indices. A higher index is a mistake of the code under test, and is not drawn."""


class SentEntry(NamedTuple):
    """The log entry at index `at`, as `sender` sent it. `previous_term` is the term of the entry before it."""

    at: int
    term: int
    command: Any
    previous_term: int
    sender: str


class LogEnd(NamedTuple):
    """The last entry that an incarnation of a server is known to have.

    `leaders_term` is the term of the leader that sent this entry. All fields are 0 if no entry is known.
    """

    incarnation: int = 0
    leaders_term: int = 0
    last_term: int = 0
    last_index: int = 0


class Leadership:
    """One term: the entries that its leader has sent, and up to which index each server has acknowledged them."""

    def __init__(self) -> None:
        self.first_own_index: float = math.inf
        """The lowest index at which the leader has sent an entry of its own term. All later entries have that term."""
        self.match_index: dict[str, int] = {}
        """server -> the highest index that it has acknowledged in this term."""
        self._sent: list[Record] = []
        """The leader's entries from index `_sent_from` on, as it last sent them."""
        self._sent_from = 0
        self.delivered: dict[str, int] = {}
        """server -> the highest index in a request that has arrived there, even if the server refused it."""
        self.received: dict[str, int] = {}
        """server -> the highest index that it may have accepted from this leader.

        An append that the server refused counts only if it arrived twice, since the server may have accepted the copy.
        """
        self.cargo_targets: set[str] = set()
        """The servers that the leader's cargo has reached. They may have any of its entries; see `has_cargo`."""
        self.last_sent = 0
        """The highest index at which the leader has sent an entry. Its latest append may end at a lower index."""

    def unchanged(self, first: int, entries: Sequence[Any]) -> int:
        """Counts how many of `entries`, from their start, repeat what the leader last sent from index `first` on.

        Repeated entries need no second check, and they are most of what a leader sends. Equal entries are the same
        object (see `decode_shared_record`), so it is enough, and fast, to compare identities.
        """
        position = first - self._sent_from
        if not 0 <= position <= len(self._sent):
            return 0
        return sum(takewhile(bool, map(is_, entries, self._sent[position : position + len(entries)], strict=False)))

    def term_at(self, index: int) -> int:
        """Returns the term of the entry that the leader last sent at `index`, or 0 if it is unknown."""
        position = index - self._sent_from
        return self._sent[position].term if 0 <= position < len(self._sent) else 0

    def reaches(self, server: str, index: int) -> None:
        """Records that `server` may have accepted the leader's log up to `index`."""
        if index > self.received.setdefault(server, 0):
            self.received[server] = index

    def sends(self, first: int, entries: Sequence[Record]) -> None:
        position = first - self._sent_from
        if not 0 <= position <= len(self._sent):
            self._sent, self._sent_from, position = [], first, 0
        self._sent[position:] = entries
        self.last_sent = max(self.last_sent, first + len(entries) - 1)


@dataclass(slots=True)
class _Follower:
    answered_term: int = 0
    """The highest term in its answers to leaders."""
    acknowledged: tuple[int, int] = (0, 0)
    """(the last term in which it acknowledged entries, the highest index that it acknowledged then)."""
    cargo_term: int = 0
    """The highest term of the requests with cargo that have reached it."""


class _WholeLog:
    """A server's log, as it must be if the server follows Figure 2.

    If the real log differs, the difference shows when the server next sends those entries.
    """

    def __init__(self) -> None:
        self.terms = [0]
        """The term at each index; 0 where no message has shown it."""
        self.appends_seen: set[tuple[int, int, int]] = set()
        """(term, first index, last index) of the appends since the last change. Leaders repeat most of them."""
        self.durable = 0
        """The index up to which the entries would survive a crash."""
        self._saves: dict[int, int] = {}
        """The number of a pending save -> the last index that it holds."""
        self._unexplained: Saving | None = None
        """The latest save, if the saved state grew although the trace knew of no new entry. See `appends`."""
        self._before_crash = [0]
        self._snapshot_index = self._snapshot_size = self._state_size = 0

    def take(self, event: Any, applied_index: int) -> None:
        """Tracks saves and restarts.

        If a save has a snapshot of a new size, that snapshot is assumed to reach up to `applied_index`.
        """
        if type(event) is Saving:
            held, has_grown = max([self.durable, *self._saves.values()]), event.raft_state_size > self._state_size
            self._saves[event.number] = len(self.terms) - 1 if has_grown else held
            self._unexplained = event if has_grown and held == len(self.terms) - 1 else None
            self._state_size = event.raft_state_size
            if 0 < event.snapshot_size != self._snapshot_size:
                self.has_snapshot(applied_index, event.snapshot_size)
        elif type(event) is Saved:
            done = [self._saves.pop(number) for number in [*self._saves] if number <= event.number]
            self.durable = max([self.durable, *done])
        elif type(event) is Booted and len(self.terms) > 1:
            self._before_crash, self._saves = [*self.terms], {}
            if event.snapshot_size != self._snapshot_size:
                self._snapshot_index = self._snapshot_size = 0
            self._edit(max(self.durable, self._snapshot_index) + 1 if event.raft_state_size else 1, [])

    def appends(self, index: int, term: int, since: int) -> None:
        """Adds the entry for a `start` call that began at `since` ns. The server may have saved it during the call."""
        self.has_entries(index, [term])
        save, self._unexplained = self._unexplained, None
        if save is not None and save.at >= since:
            if save.number in self._saves:
                self._saves[save.number] = index
            else:
                self.durable = index

    def has_snapshot(self, index: int, size: int) -> None:
        if self._snapshot_index < index < _LONGEST:
            self._snapshot_index, self._snapshot_size = index, size
            self._edit(len(self.terms), [])

    def has_entries(
        self, first: int, terms: list[int], leaders_terms: Sequence[int] = (), *, is_end: bool = False
    ) -> None:
        """Records that the log has entries with these `terms` (at least one) from index `first` on.

        Later entries are kept, unless there is a conflict or `is_end` says that the log ends here. Earlier entries may
        be filled in from `leaders_terms`, the terms in the leader's log.
        """
        if not 0 <= first < _LONGEST:
            return
        old_terms = self.terms
        end = first + len(terms)
        if not first:  # index 0 has no entry
            terms = [0, *terms[1:]]
        elif old_terms[first : first + 1] != terms[:1]:  # the first entry is new, so those before it may be new too
            earlier_terms = self._new_terms_before(first, terms[0], leaders_terms)
            first -= len(earlier_terms)
            terms = [*earlier_terms, *terms]
        has_surplus = is_end and len(old_terms) > end
        if old_terms[first:end] == terms and not has_surplus:  # all this is known already
            return
        term_pairs = list(zip(old_terms[first:end], terms, strict=False))
        has_conflict = any(old != 0 and old != new for old, new in term_pairs)  # 0 is a term that was not known
        later_terms = [] if is_end or has_conflict else old_terms[end:]
        unchanged_count = next((offset for offset, (old, new) in enumerate(term_pairs) if old != new), len(term_pairs))
        self._edit(first + unchanged_count, terms[unchanged_count:] + later_terms)

    def _new_terms_before(self, index: int, term: int, leaders_terms: Sequence[int]) -> list[int]:
        """Returns the terms to record just before `index`, now that the entry there is known to have `term`."""
        for other_terms in (leaders_terms, self._before_crash):
            if other_terms[index : index + 1] == [term]:  # §5.3: logs that agree at an entry agree before it
                return list(other_terms[:index])
        return [0] * (index - len(self.terms))  # the known terms stay, and a gap after them is filled with unknown ones

    def _edit(self, first: int, terms: list[int]) -> None:
        first = min(first, len(self.terms))
        self.terms[first:] = terms
        self.appends_seen.clear()
        self.durable = min(self.durable, first - 1)
        self._saves = {number: min(last, first - 1) for number, last in self._saves.items()}


class KnownLogs:
    """The known logs of `size` servers. `RaftTrace` keeps this object and `servers` up to date."""

    def __init__(self, size: int, servers: Mapping[str, ServerTrace]) -> None:
        self._size, self._servers = size, servers
        self._followers: dict[str, _Follower] = defaultdict(_Follower)
        self.terms: dict[int, Leadership] = {}
        self.entries: dict[tuple[int, int], SentEntry] = {}
        """(index, term) -> the entry as it was first sent."""
        self.news: list[SentEntry] = []
        """The entries of the latest append that its leader had not already sent in the same form."""
        self.latest: Append | None = None
        """The latest append that is not a snapshot."""
        self.ends: dict[str, LogEnd] = defaultdict(LogEnd)
        """server -> the last entry that it has sent or acknowledged."""
        self.whole: dict[str, _WholeLog] = defaultdict(_WholeLog)
        """server -> its log, entry by entry. Empty while the trace follows a live journal."""
        self.compacted: dict[str, int] = defaultdict(int)
        """server -> the index up to which it may have discarded its log, having saved or been sent a snapshot."""
        self.unanswered: dict[int, Append] = {}
        """Message number -> an append that has arrived, and has no reply yet."""
        self.promised: dict[int, int] = {}
        """An append's message number -> the highest index that its target had acknowledged before, in the same term."""
        self.outdated: set[int] = set()
        """Message numbers of the unanswered appends that arrived after their target had answered in a newer term."""
        self.committed = 0
        """The highest index that any server can know to be committed."""
        self.on_majority = 0
        """The highest index that a majority has acknowledged, whatever the entry's term."""
        self.has_own_fields = False
        """Whether replies have fields beyond the paper's, so that the trace may have missed acknowledgements."""

    # -------------------------------------------------------------- queries

    def term_at(self, leaders_term: int, index: int) -> int:
        """Returns the term of the entry at `index` in the log of the leader of `leaders_term`, or 0 if unknown."""
        return self.terms[leaders_term].term_at(index) if leaders_term in self.terms else 0

    def unanswered_by(self, server: str) -> Iterator[Append]:
        return (append for append in self.unanswered.values() if append.message.target == server)

    def may_be_cut(self, server: str, until: float = math.inf) -> bool:
        """Whether an unanswered append may have truncated the known log of `server`.

        Only an append from a newer leader than the one that sent the known log counts. Its term must be below `until`.
        """
        return any(self.ends[server].leaders_term < append.term < until for append in self.unanswered_by(server))

    def fits(self, server: str, append: Append) -> bool:
        """Whether `server` has sent or acknowledged the entry before `append`, and no other leader may have cut it."""
        end, index = self.ends[server], append.previous
        if not index:
            return not append.is_snapshot
        if end.incarnation != self._servers[server].incarnation or index > end.last_index:
            return False
        term = end.last_term if index == end.last_index else self.term_at(end.leaders_term, index)
        return 0 != term == append.previous_term and not self.may_be_cut(server, append.term)

    def is_shown_by(self, accepted: Append) -> bool:
        """Whether the server that has accepted this append surely has the leader's log up to the end of the append.

        A server may safely accept a heartbeat that does not fit, if leaders do not count heartbeats. So the reply to a
        heartbeat only confirms what the server has shown before.
        """
        server = accepted.message.target
        is_applied = accepted.previous <= self._servers[server].applied_index
        return bool(accepted.entries) or is_applied or self.fits(server, accepted)

    def contradicts(self, server: str, index: int, term: int, append: Append) -> bool:
        """Whether `server` surely has a different entry at `index` than the leader that sent `append`.

        `term` is the term of the leader's entry at that index.
        """
        end = self.ends[server]
        if not self.compacted[server] < index <= end.last_index or end.leaders_term >= append.term:
            return False
        if self.term_at(end.leaders_term, index) in (0, term) or self.may_be_cut(server, append.term):
            return False
        # The server may have accepted this entry in an earlier message of the same leader, and not have answered yet.
        others = (other for other in self.unanswered_by(server) if other.message.body is not append.message.body)
        return not any(other.term == append.term and other.last >= index for other in others)

    def best_log(self, servers: Sequence[int]) -> int | None:
        """Returns the server among `servers` whose known log is more up to date than all others, or None."""
        ends = {server: self.ends[str(server)][2:] for server in servers}
        best = max(ends.values(), default=None)
        having = [server for server, end in ends.items() if end == best]
        return having[0] if len(having) == 1 else None

    # -------------------------------------------------------------- events

    def sent(self, append: Append) -> bool:
        """Records a leader's message. Returns False if its fields are not the paper's."""
        self.news = []
        if not append.is_whole:
            return False
        leader, entries = append.message.source, append.entries
        leadership = self.terms.get(append.term)
        if leadership is None:
            leadership = self.terms[append.term] = Leadership()
        self._extend_whole_log(leader, append, append.last)
        if append.is_snapshot:
            self.may_compact(append.message.target, append.last)
            return True
        self.latest = append
        if not entries:
            return True
        unchanged = leadership.unchanged(append.first, entries)
        # Of the unchanged entries, only the first may follow a different entry this time.
        for n in (*range(min(unchanged, 1)), *range(unchanged, len(entries))):
            fields = entries[n].fields if type(entries[n]) is Record else {}
            if type(fields.get("term")) is not int:
                return False
            before = entries[n - 1].fields["term"] if n else append.previous_term
            entry = SentEntry(append.first + n, fields["term"], fields.get("command"), before, leader)
            self.entries.setdefault(entry[:2], entry)
            self.news.append(entry)
        self._has_log(leader, append)
        if unchanged < len(entries):
            leadership.sends(append.first, entries)
        if leadership.first_own_index > append.first and append.last_term == append.term:
            leadership.first_own_index = min(leadership.first_own_index, append.own_from)
        return True

    def arrived(self, append: Append) -> None:
        """Records that `append`, or a duplicate of it, has reached its target."""
        message = append.message
        if len(message.arrivals) > 1:
            if append.entries:
                self.terms[append.term].reaches(message.target, append.last)
            return
        follower, delivered = self._followers[message.target], self.terms[append.term].delivered
        if append.last > delivered.get(message.target, 0):
            delivered[message.target] = append.last
        self.unanswered[message.number] = append
        if follower.answered_term > append.term:
            self.outdated.add(message.number)
        if follower.acknowledged[0] == append.term:
            self.promised[message.number] = follower.acknowledged[1]

    def cargo_arrived(self, request: Message, term: int) -> None:
        """Records that a request of `term` may have brought entries or a snapshot that the trace cannot place."""
        follower = self._followers[request.target]
        follower.cargo_term = max(follower.cargo_term, term)
        if term > self.ends[request.target].leaders_term:  # the cargo may replace entries of older leaders
            del self.ends[request.target]
        if term in self.terms and request.method != VOTE:  # a candidate has no entry of its term yet
            self.terms[term].cargo_targets.add(request.target)

    def answered(self, append: Append, server: str) -> None:
        follower = self._followers[server]
        if append.reply_term > follower.answered_term:
            follower.answered_term = append.reply_term
        self.outdated.discard(append.message.number)
        if append.accepted and append.reply_term == append.term:
            self.terms[append.term].reaches(server, append.last)
            extras = append.reservations
            self._extend_whole_log(server, append, append.previous if extras else append.last)
            if not extras and (append.is_snapshot or self.is_shown_by(append)):
                follower.acknowledged = max(follower.acknowledged, (append.term, append.last))
                if not append.is_snapshot:
                    self._has_log(server, append)
            if not extras or any(self._names_an_entry(value, append.last) for value in extras):
                self._acknowledges(server, append)
            else:
                self.has_own_fields = True
                self.ends.pop(server, None)  # it may have accepted fewer entries than it was sent
        self._may_have_cut(server, append)

    def offered(self, vote: Vote) -> None:
        """Records where a candidate's log ends. Ignores a late request from an election that is over."""
        name = vote.message.source
        if self.whole and vote.offers_log and (self._servers[name].role, self._servers[name].term) == ("C", vote.term):
            self.whole[name].has_entries(vote.last_index, [vote.last_term], is_end=True)

    def may_compact(self, server: str, index: int) -> None:
        if index > self.compacted[server]:
            self.compacted[server] = index

    def _extend_whole_log(self, name: str, append: Append, last: int) -> None:
        """Copies `append`, up to index `last`, into the `whole` log of server `name`.

        Does nothing if that server is already in a newer term.
        """
        if not self.whole or self._servers[name].sent_term > append.term:
            return
        server, log, leader = self._servers[name], self.whole[name], append.message.source
        key = append.term, append.first, last
        if key not in log.appends_seen and (terms := [term for index, term in append.terms if index <= last]):
            log.has_entries(last + 1 - len(terms), terms, self.whole[leader].terms)
            log.appends_seen.add(key)
        if append.is_snapshot:
            log.has_snapshot(last, append.size)
        elif name != leader:
            if last > log.durable:
                log.durable = last
            server.commit_index = max(server.commit_index, min(append.commit, last))

    def _names_an_entry(self, value: Any, index: int) -> bool:
        """Whether `value` is the (term, index) of an entry at `index` or later."""
        if not isinstance(value, tuple | list) or [type(part) for part in value] != [int, int]:
            return False
        return (value[1], value[0]) in self.entries and value[1] >= index

    def _acknowledges(self, server: str, append: Append) -> None:
        leadership = self.terms[append.term]
        match = leadership.match_index
        if append.last <= match.get(server, -1):
            return
        match[server] = append.last
        needed = self._size // 2  # besides the leader, which has all entries that it sends
        if len(match) < needed:
            return
        on_majority = sorted(match.values(), reverse=True)[needed - 1]
        if on_majority > self.on_majority:
            self.on_majority = on_majority
        if on_majority >= leadership.first_own_index and on_majority > self.committed:
            self.committed = on_majority

    def _has_log(self, name: str, append: Append) -> None:
        """Records that server `name` has the leader's log up to the end of `append`.

        Records nothing if a newer leader's message or newer cargo has reached the server, and may have cut the log.
        """
        server = self._servers[name]
        if server.leaders_term <= append.term and self._followers[name].cargo_term <= append.term:
            end = server.incarnation, append.term, append.last_term, append.last
            if end > self.ends[name]:
                self.ends[name] = LogEnd(*end)

    def _may_have_cut(self, server: str, append: Append) -> None:
        """If `append` comes from a newer leader, forgets the entries that it may have removed from `server`'s log.

        Even a refused append may truncate the log at its previous index, if the entry there conflicts. A snapshot may
        replace the whole log.
        """
        end = self.ends[server]
        if append.term > end.leaders_term and end.last_index >= append.previous:
            if self.fits(server, append):
                index, kept = append.previous, append.previous_term
            else:
                index, kept = append.previous - 1, self.term_at(end.leaders_term, append.previous - 1)
            self.ends[server] = end._replace(last_term=kept, last_index=index) if kept else LogEnd()
