"""The judge's rules for the service's Raft, whose members change and whose state is in files.

    journal --FramedTrace--> the lab's checks that count no majority and ask no throwaway server
                        +--> Quorums: majorities, of the voters in force
                        +--> Recovery: what a node's files hold, against what it has promised

How the rules apply:

* `one-leader`, `one-vote`, `vote-stays`, `up-to-date`, `offers-its-log`, `terms-rise`, `one-entry`, `same-prefix`,
  `consistency-check`, `follows`, `tells-its-term`, `keeps-acknowledged`, `in-order`, `same-command`, `snapshot-ahead`,
  `figure-2`, `handlers-return`: by the lab's own checks
* `majority`, `on-a-majority`, which here includes `own-term`: counted among the voters of the leader's last entry. A
  leader's own copy counts once it is durable
* `term-saved`, `vote-saved`, `entries-saved`: against the node's log file: at each start, and after each save that cuts
  entries or names a snapshot
* `one-change`, `last-membership`: only here: one voter changes at a time, after the last change and an entry of the
  term are committed; a node uses the last membership in its log
* `healthy-commits`, `sick-retires`, `catches-up-first`: only in the trials: a leader that reports no problem commits; a
  node that cannot save says so and lets another lead; a transfer to a node that lags stops no write
* `recoverable`, `own-vote-saved`, `newer-term`, `keeps-its-log`: not judged: they ask a throwaway server, which starts
  from a `Persister` and not from files
* election timers, `true-role`, `new-index`, `commit-after-check`, `snapshot-state`: not judged: pre-votes and handovers
  change when elections begin, the test calls no `get_state` or `start`, and its snapshots are opaque. A wrong commit
  breaks `same-command` or `on-a-majority`
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection
from itertools import pairwise

from msgspec.structs import replace

from labrpc import encode
from labrpc.base.verdict import Rule
from labrpc.simulation.coordinator import Coordinator
from labrpc.storage.persister import Contents
from labrpc.wire.codec import Record
from labrpc.wire.journal import Applied, Sent
from tester.judge.answers import Answers
from tester.judge.applied_commands import AppliedLogs
from tester.judge.commitment import ON_A_MAJORITY
from tester.judge.elections import MAJORITY, Elections
from tester.judge.following import Following
from tester.judge.log_matching import SAME_PREFIX, LogMatching
from tester.judge.raft_check import Check, RaftGroup
from tester.judge.saved_first import ENTRIES_SAVED, TERM_SAVED, VOTE_SAVED, TermsSaved
from tester.judge.up_to_date import UpToDate
from tester.trace.payload_decoding import ApplyMsg, message_body
from tester.trace.raft_exchanges import APPEND, INSTALL, VOTE, Append, Vote
from tester.trace.raft_trace import RaftTrace
from tester.trace.run_elements import Message

ONE_CHANGE = Rule(
    "one-change",
    "A leader adds or removes one voter at a time, after it has committed the last change and an entry of its term.",
    "thesis §4.1",
)

LAST_MEMBERSHIP = Rule("last-membership", "A server uses the last membership in its snapshot and log.", "thesis §4.1")

_METHODS = {
    **dict.fromkeys(("RequestVoteArgs", "SuccessorVoteArgs", "RequestVoteReply"), VOTE),
    **dict.fromkeys(("AppendEntriesArgs", "AppendEntriesReply"), APPEND),
    **dict.fromkeys(("InstallSnapshotArgs", "MembersSnapshotArgs", "InstallSnapshotReply"), INSTALL),
}
"""The messages that are the paper's. Pre-votes and orders to take over promise nothing."""


class FramedTrace(RaftTrace):
    """Reads Raft's messages inside the frames of `rpc_transport`, and the notes of `node_program`."""

    def __init__(self, coordinator: Coordinator, size: int) -> None:
        super().__init__(size, "", coordinator.warnings.append)
        self.follow(coordinator.journal)
        self.on_note: dict[str, list[Callable[[str, Record], None]]] = {}

    def _sent(self, event: Sent) -> None:
        inner = message_body(event.payload).fields.get("message")
        if inner is None:  # the call was refused
            self.logs.unanswered.pop(event.reply_to, None)
        elif method := _METHODS.get(inner.type_name):
            super()._sent(replace(event, method=method, payload=encode(inner)))

    def _applied(self, event: Applied) -> None:
        note = message_body(event.payload)
        if note.type_name == "ApplyMsg":
            super()._applied(event)
        for check in self.on_note.get(note.type_name, ()):
            check(event.host, note)


class NoProbe:
    """No throwaway server can be started from a node's files. The lab's checks then judge by the messages alone."""

    def are_disks_asked(self) -> bool:
        return False

    def saved_term(self, *question: object) -> None:
        return None

    saved_term_below = saved_term

    def drops_entry(self, *question: object) -> bool:
        return False

    def disk(self, server: int) -> Contents:
        return Contents(b"files", b"")

    def is_saving(self, server: str) -> bool:
        return False

    def evidence(self) -> str:
        return ""


class UncountedElections(Elections):
    def _too_few_votes(self, server: str, term: int) -> int:
        """`Quorums` counts them."""
        return 0


class UnseenSnapshots(Check):
    """A node's snapshots are files that the judge does not read, so anything that a node has applied may be in one."""

    def on_apply(self, server: str, message: ApplyMsg) -> None:
        self.logs.may_compact(server, message.index or 0)


class Quorums(Check):
    """Checks elections, commitment and changes of members against the voters of the leader's last entry."""

    def __init__(self, group: RaftGroup, founders: int) -> None:
        super().__init__(group)
        self._voters = {(0, 0): ({str(each) for each in range(founders)}, 0)}
        """(index, term) of an entry -> (the voters in force at it, the index of their entry)."""
        self._own: dict[int, range] = {}
        """term -> the indices of its entries."""
        self._match: dict[int, Counter[str]] = defaultdict(Counter)
        """term -> server -> how much of the leader's log it has on its disk, by its own word."""
        self._committed: Counter[int] = Counter()
        """term -> the highest index that its leader may have committed."""
        self.leaders: dict[int, str] = {}
        """term -> its leader, in the order of the elections."""
        self.changes = 0

    def possible_voters(self) -> list[set[str]]:
        """Returns the voters of the last committed entry, and of each entry that may yet be committed."""
        committed = max(self._committed.values(), default=0)
        return [voters for (index, _), (voters, _) in self._voters.items() if index >= committed]

    def on_appended(self, server: str, entry: Record) -> None:
        index, term = entry.index, entry.term
        voters, changed_at = self._voters[index - 1, entry.previous_term]
        if term not in self._own:
            self.leaders[term] = server
            votes = self.trace.won[server, term] | {server}
            if not _is_majority(votes, voters):
                text = f"server {server} leads term {term} with the votes of {sorted(votes)}, of {sorted(voters)}"
                self.fail(MAJORITY, text, server, term=term)
        if entry.voters is not None:
            new = set(map(str, entry.voters))
            if len(new ^ voters) > 1 or self._committed[term] < max(changed_at, 1):
                text = (
                    f"server {server} changed the voters of index {changed_at}, {sorted(voters)}, to {sorted(new)}, "
                    f"when it had committed index {self._committed[term]} in term {term}"
                )
                self.fail(ONE_CHANGE, text, server, term=term, index=index)
            if new != voters:
                self.changes += 1
            voters, changed_at = new, index
        self._voters[index, term] = voters, changed_at
        self._own[term] = range(self._own[term].start if term in self._own else index, index + 1)
        self._has(server, term, 0)  # fewer may be a majority now

    def on_durable(self, server: str, entry: Record) -> None:
        if server == self.leaders.get(entry.term):
            self._has(server, entry.term, entry.index)

    def on_in_force(self, server: str, end: Record) -> None:
        voters, _ = self._voters[end.index, end.term]
        if voters != set(map(str, end.voters)):
            text = f"server {server} counts on the voters {end.voters}, but those of its log are {sorted(voters)}"
            self.fail(LAST_MEMBERSHIP, text, server, index=end.index)

    def on_append_reply(self, append: Append, reply: Message) -> None:
        if append.accepted and append.reply_term == append.term:
            self._has(reply.source, append.term, append.last)

    def on_apply(self, server: str, message: ApplyMsg) -> None:
        if message.index > (committed := max(self._committed.values(), default=0)):
            text = (
                f"server {server} applied index {message.index}, but no leader has had an entry of its own term on the "
                f"disks of a majority of its voters beyond index {committed}"
            )
            self.fail(ON_A_MAJORITY, text, server, index=message.index)

    def _has(self, server: str, term: int, index: int) -> None:
        match, own = self._match[term], self._own[term]
        match[server] = max(match[server], index)
        voters, _ = self._voters[own[-1], term]
        on_majority = sorted((match[voter] for voter in voters), reverse=True)[len(voters) // 2]
        if on_majority in own:
            self._committed[term] = max(self._committed[term], on_majority)


class Recovery(Check):
    """Checks that a node acknowledges only what is durable, and that its files hold all that it has promised."""

    def __init__(self, group: RaftGroup) -> None:
        super().__init__(group)
        self._terms: Counter[str] = Counter()
        self._votes: dict[tuple[str, int], int] = {}
        """(server, term) -> its candidate."""
        self._acknowledged: dict[str, tuple[int, int]] = defaultdict(lambda: (0, 0))
        """server -> (the last term in which it acknowledged entries, up to which index)."""
        self._durable: dict[str, list[tuple[int, int]]] = defaultdict(list)
        """server -> (index, term) of the last entry of each log that its disk has had."""
        self._before: dict[tuple[int, int], int] = {}
        """(index, term) of an entry -> the term of the entry before it."""
        self.checked = 0
        """How often a node's files had acknowledged entries to show."""

    @property
    def has_seen_a_term(self) -> bool:
        return any(self._terms.values())

    def on_message(self, message: Message, term: int) -> None:
        self._terms[message.source] = max(self._terms[message.source], term)

    def on_vote(self, vote: Vote) -> None:
        self._votes[vote.message.source, vote.term] = vote.candidate

    def on_vote_reply(self, vote: Vote, reply: Message) -> None:
        if vote.granted:
            self._votes[reply.source, vote.term] = vote.candidate

    def on_append_reply(self, append: Append, reply: Message) -> None:
        if append.accepted and append.reply_term == append.term:
            server, last = reply.source, append.last
            self._acknowledged[server] = max(self._acknowledged[server], (append.term, last))
            if not any(index >= last and term >= append.last_term for index, term in reversed(self._durable[server])):
                text = f"server {server} acknowledged index {last} before its log store had made it durable"
                self.fail(ENTRIES_SAVED, text, server, term=append.term, index=last)

    def on_appended(self, server: str, entry: Record) -> None:
        self._before[entry.index, entry.term] = entry.previous_term

    def on_durable(self, server: str, entry: Record) -> None:
        self._durable[server].append((entry.index, entry.term))

    def on_recovered(self, server: str, found: Record) -> None:
        started = f"from its files server {server} would start in term {found.term}"
        if found.term < self._terms[server]:
            self.fail(TERM_SAVED, f"{started}, but had sent term {self._terms[server]}", server, term=found.term)
        if (vote := self._votes.get((server, found.term), found.voted_for)) != found.voted_for:
            self.fail(VOTE_SAVED, f"{started} without its vote for {vote}", server, term=found.term)
        for index, (before, term) in enumerate(pairwise(found.terms), found.first + 1):
            if self._before.get((index, term)) != before:
                text = f"{started} with an entry of term {term} at index {index}, behind one of term {before}"
                self.fail(SAME_PREFIX, f"{text}, which no leader had", server, term=term, index=index)
        last = found.first + len(found.terms) - 1
        term, index = self._acknowledged[server]
        if index and self.servers[server].leaders_term <= term:  # else a later leader may have cut its log
            self.checked += 1
            if last < index:
                text = f"{started} with entries up to index {last}, but had acknowledged index {index}"
                self.fail(ENTRIES_SAVED, text, server, term=term, index=index)


class ServiceJudge(RaftGroup):
    """Judges a cluster that begins with `founders` nodes, and has at most `size`."""

    def __init__(self, coordinator: Coordinator, founders: int, size: int) -> None:
        self.coordinator, self.probe, self.size, self.name, self.prefix = coordinator, NoProbe(), size, "", ""
        self.trace = FramedTrace(coordinator, size)
        self.quorums, self.recovery = Quorums(self, founders), Recovery(self)
        self.trace.on_note = {
            "Appended": [self.quorums.on_appended, self.recovery.on_appended],
            "Durable": [self.quorums.on_durable, self.recovery.on_durable],
            "InForce": [self.quorums.on_in_force],
            "Recovered": [self.recovery.on_recovered],
        }
        of_the_lab = [
            check(self) for check in (TermsSaved, UncountedElections, UpToDate, LogMatching, Following, Answers)
        ]
        applied = AppliedLogs(self, opaque_snapshots=True), UnseenSnapshots(self)
        self.trace.listen([*of_the_lab, self.quorums, self.recovery, *applied])


def _is_majority(servers: Collection[str], voters: set[str]) -> bool:
    return 2 * len(voters.intersection(servers)) > len(voters)
