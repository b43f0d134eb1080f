"""A black-box model of one Raft server, which checks the server's messages against Figures 2 and 13.

The model keeps every state that a correct server could be in, given its messages so far. A message breaks a rule only
if none of these states allows it. A check that fails raises `AssertionError` with a verdict, but a broken advisory
rule is passed to a callback instead, so that the dialogue can continue. Times are in seconds.

Raft stays safe whatever a server refuses or ignores. So a refusal rules out no log and no term. A "yes" to a heartbeat
and a reply to a snapshot rule out no log either, because the server's own leader may not rely on these replies.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import NamedTuple

from labrpc.base.verdict import Rule, Verdict
from tester.base.text import short_repr, span
from tester.commands.dialogues.forms import Facts
from tester.commands.dialogues.habits import PRE_VOTE, Habits, entries_of
from tester.commands.dialogues.messages import (
    AGREES,
    Entry,
    Log,
    Request,
    last_of,
    shared,
    snapshot_of,
    starts_with,
    term_at,
)
from tester.judge.answers import NEWER_TERM, VOTE_STAYS
from tester.judge.applied_commands import APPLY_MSG, IN_ORDER, SAME_COMMAND, SNAPSHOT_AHEAD, SNAPSHOT_STATE
from tester.judge.commitment import ON_A_MAJORITY
from tester.judge.election_timers import NEW_TIMEOUT, STARTS_AS_FOLLOWER, TIMER_RESET
from tester.judge.elections import MAJORITY, NEW_INDEX, ONE_VOTE, TRUE_ROLE
from tester.judge.following import CONSISTENCY_CHECK, TELLS_ITS_TERM
from tester.judge.up_to_date import OFFERS_ITS_LOG, UP_TO_DATE
from tester.trace.payload_decoding import ApplyMsg, value_of
from tester.trace.raft_exchanges import APPEND, INSTALL, VOTE

TERM_STAYS = Rule(
    "term-stays",
    "A server never acts in an old term after it has moved to a newer one.",
    "Fig. 2, receivers 1",
    kind="safety",
    observes="The messages of the server under test.",
)
GRANTS_VOTE = Rule(
    "grants-vote",
    "A server that has not yet voted in a term grants its vote to a candidate whose log is up to date.",
    "Fig. 2, RequestVote receiver 2",
    kind="progress",
)
LEARNS_TERM = Rule(
    "learns-term",
    "A server moves to a candidate's newer term even if it refuses to vote for that candidate.",
    "Fig. 2, All Servers",
    kind="advice",
)
CHECKS_HEARTBEATS = Rule(
    "checks-heartbeats",
    "A follower rejects a heartbeat if its log does not contain the entry at `prev_log_index`. Accepting such a "
    "heartbeat is safe only if the follower commits nothing because of it and the leader ignores the reply.",
    "Fig. 2, AppendEntries receiver 2",
    kind="advice",
)
SENDS_ITS_LOG = Rule(
    "sends-its-log",
    "A leader's requests agree with its log, and a leader never removes or replaces its own entries.",
    "§5.3, Fig. 13",
    kind="safety",
    observes="The requests of the server under test.",
    infers="What the server's log contains, based on the `AppendEntries` requests and the commands that the server "
    "has accepted.",
)
REPLY_FIELDS = Rule(
    "reply-fields",
    "An RPC handler returns a reply that has the fields given in the paper.",
    "Fig. 2, Fig. 13",
    kind="safety",
    observes="The handler's reply.",
)

_TOO_SOON = 0.1
"""A lower bound on election timeouts, in seconds. The paper's shortest timeout is 0.15 s."""

_UNDER_WAY = 0.03
"""If a vote request comes within this many seconds after a message, the election may have begun before that message."""


class _TimerReset(NamedTuple):
    at: float
    term: int


class Model:
    """Tracks the states that server `me` may be in, in a cluster of `size` servers, and checks its messages."""

    def __init__(self, size: int, me: int, habits: Habits, advise: Callable[[Verdict], None]) -> None:
        self._me, self._majority, self._habits = me, size // 2 + 1, habits
        self._size, self._advise = size, advise
        self.term = 0
        """A lower bound on the server's current term: a term in which it has acted, or which `get_state` returned."""
        self._saved_term = 0
        self.highest_term = 0
        """The highest term in any message sent to the server."""
        self._votes: dict[int, int] = {}
        self._leaders: dict[int, int] = {}
        """For each term, the leader whose requests the server has answered."""
        self._taken_terms: set[int] = set()
        """The terms in which the server may refuse every vote: it may have been a candidate, or it knows the leader."""
        self.logs: set[Log] = {()}
        """The logs that the server may have. Invariant: this is a subset of `_saved_logs`, and not empty."""
        self._saved_logs: set[Log] = {()}
        """The logs that the server may have after a crash."""
        self._refused: list[Request] = []
        self._acknowledged: dict[int, int] = defaultdict(int)
        """For each term, the last index of any request from that term's leader that the server has not refused."""
        self._committed: Log = ()
        """The longest prefix of the log that the server could know to be committed."""
        self.has_offered_less = False
        """Whether the server has asked for votes with a log that is less up to date than the one it should have."""
        self._boot(-math.inf)

    def _boot(self, now: float) -> None:
        self.applied = 0
        self.due = 0
        """The index up to which the server must apply entries."""
        self.needed_snapshot: Request | None = None
        """The latest snapshot that was sent to the server while its log surely lacked the snapshot's last entry."""
        self._snapshot_terms: dict[int, int] = {}
        """For each index, the lowest term in which the server was sent a snapshot of that index."""
        self.candidacies: dict[int, Log] = {}
        """The server's log in each term in which it was a candidate. The log grows while the server leads that term."""
        self._unknown_candidacies: set[int] = set()
        """The terms in which the server's vote requests were wrong, so that the model cannot tell which log it has."""
        self.led = 0
        """The last term in which the server was the leader."""
        self._voters: dict[int, set[int]] = defaultdict(lambda: {self._me})
        self._matches: dict[int, dict[int, int]] = defaultdict(dict)
        self._former_logs: dict[Log, int] = {}
        """Maps each log that the server may have had earlier to the last term in which it may have had that log."""
        self._booted, self._first_term = now, self.term
        self._timer_reset = _TimerReset(at=-math.inf, term=0)
        """When the server last had to reset its election timer."""
        self._elections = [-math.inf] * 2
        self._heard: set[int] = set()
        """The terms that the server has entered because it has agreed to a request."""
        self._asked_in = 0
        """The highest term that the server should have entered because of a vote request."""

    def fail(self, rule: Rule, text: str) -> None:
        """Reports that `rule` is broken, with the message "server N " + `text`. Returns only if `rule` is advisory."""
        verdict = rule.broken(f"server {self._me} {text}", self._me)
        if rule.kind != "advice":
            raise verdict.error()
        self._advise(verdict)

    def restart(self, now: float) -> None:
        """Records a crash and restart. Afterwards the model expects only the state that Fig. 2 requires to be saved."""
        self._taken_terms |= {self.term, self.term + 1, self.highest_term + 1}
        self.term, self.logs = self._saved_term, set(self._saved_logs)
        self._boot(now)

    def _may_have(self, logs: Iterable[Log]) -> None:
        self.logs = set(logs)
        self._saved_logs |= self.logs

    def _has_saved(self, prefix: Log) -> None:
        if not self._habits.has_own_messages:
            self._saved_logs = {log for log in self._saved_logs if starts_with(log, prefix)} | self.logs

    def _log_text(self) -> str:
        """Says where the server's log should end. A faulty server's real log, which no test sees, may differ."""
        ends = " or ".join(f"index {index} of term {term}" for term, index in sorted(map(last_of, self.logs)))
        return f"given the earlier messages, its own log should end at {ends}"

    # -------------------------------------------------------------- follower

    def may_know(self, committed: Log) -> None:
        """Records that the server may now know that the entries in `committed` are committed."""
        self._committed = max(self._committed, committed, key=len)

    def acknowledged(self, leader: Request) -> int:
        """Returns the last index that the server has acknowledged to `leader`, and that it surely has."""
        return min(self._acknowledged[leader.term], *(shared(log, leader.log) for log in self.logs))

    def may_have_left(self, term: int) -> bool:
        return max(self.term, self.highest_term) > term

    def replied(self, request: Request, reply: Facts, now: float) -> None:
        """Checks the server's reply to `request`, and updates the model.

        Whether the server was allowed to refuse the request is left to `owes_vote` and `owed_append`.
        """
        agreement_field = AGREES.get(request.method)  # the reply to a snapshot has none
        if type(reply.get("term")) is not int or (agreement_field and agreement_field not in reply):
            self.fail(REPLY_FIELDS, "does not return a reply with the fields that the paper gives for this RPC")
        agrees = bool(agreement_field and reply[agreement_field])
        self.highest_term = max(self.highest_term, request.term)
        servers_term = max(self.term, reply["term"])
        if request.term < servers_term:
            self._answered_outdated(request, reply, servers_term, agrees=agrees)
            return
        if agrees:
            self._enter(request.term)
        if request.method == VOTE:
            self._answered_candidate(request, now, agrees=agrees)
        else:
            self._answered_leader(request, reply, now, agrees=agrees)

    def _answered_outdated(self, request: Request, reply: Facts, servers_term: int, *, agrees: bool) -> None:
        """Checks that the server refuses a request from before `servers_term`, and tells the sender a newer term."""
        if agrees:
            self.fail(
                TERM_STAYS,
                f"accepts a request of term {request.term}, though it has already reached term {servers_term} and must "
                "reject older terms",
            )
        if reply["term"] <= request.term:
            self.fail(
                TELLS_ITS_TERM,
                f"answers with term {reply['term']}, though it has already reached term {servers_term}; a reply must "
                "carry the current term",
            )

    def _answered_candidate(self, request: Request, now: float, *, agrees: bool) -> None:
        term = request.term
        if not self._habits.ignores_candidates:
            self._asked_in = max(self._asked_in, term)
        if agrees and self._leaders.get(term) != request.sender:  # a vote for the known leader changes nothing
            self._saved_term = term
            if self._votes.get(term) != request.sender:  # otherwise the server only repeats its vote
                self._granted(request)
                self._timer_reset = _TimerReset(now, term)

    def _answered_leader(self, request: Request, reply: Facts, now: float, *, agrees: bool) -> None:
        term = request.term
        self._leaders[term] = request.sender
        if agrees or reply["term"] == term:  # even a refusal in the leader's term shows that the server has heard it
            self._timer_reset = _TimerReset(now, term)
        self._taken_terms.add(term)
        self._former_logs |= dict.fromkeys(self.logs, term)
        if request.method == INSTALL:
            self._answered_snapshot(request)
        elif not agrees:
            self._refused_append(request)
        elif request.has_entries:
            self._accepted_entries(request, reply)
        else:
            self._accepted_heartbeat(request)

    def _enter(self, term: int) -> None:
        self.term = max(self.term, term)
        self._heard.add(term)

    def _vote(self, term: int, candidate: int) -> None:
        first = self._me if term in self.candidacies and candidate != self._me else self._votes.get(term, candidate)
        if first != candidate:
            self.fail(ONE_VOTE, f"votes for server {candidate} in term {term}, after its vote for server {first}")

    def _granted(self, request: Request) -> None:
        self._vote(request.term, request.sender)
        self._votes[request.term] = request.sender
        term, index = last_of(request.log)
        if all((term, index) < last_of(log) for log in self.logs):
            text = f"votes for a candidate whose log ends at index {index} of term {term}, but {self._log_text()}"
            self.fail(UP_TO_DATE, f"{text}; either the voter has lost entries, or it compares the logs incorrectly")

    def owes_vote(self, request: Request, reply: Facts) -> Rule | None:
        """Returns the rule that `reply` breaks by refusing a vote, or None if the vote was granted or may be refused.

        The server may still turn out to be a candidate in that term, so the caller should wait and ask again.
        """
        if reply["vote_granted"] or reply["term"] > request.term or self._habits.ignores_candidates:
            return None
        if request.term in self._taken_terms or any(last_of(request.log) < last_of(log) for log in self.logs):
            return None
        return {None: GRANTS_VOTE, request.sender: VOTE_STAYS}.get(self._votes.get(request.term))

    def owed_append(self, refused: Request, leader: Request) -> Request | None:
        """Returns a request that the server must accept sooner or later, or None if it has a reason to refuse.

        A follower may keep refusing a request that is outdated or that repeats entries, because its leader soon sends
        another one. So the result has the leader's latest entries, and begins where the server's log stops matching.

        Args:
            refused: a request that the server has just refused. Call this method before `replied`.
            leader: the latest state of the sender.
        """
        if self.may_have_left(leader.term) or not starts_with(leader.log, self._committed):
            return None
        previous, *others = {shared(log, leader.log) for log in self.logs}
        return None if others or previous < refused.previous else leader._replace(previous=previous)

    def _accepted_entries(self, request: Request, reply: Facts) -> None:
        previous, end = request.previous, len(request.log)
        fitting = [log for log in self.logs if request.fits(log)]
        if not fitting:
            self.fail(CONSISTENCY_CHECK, f"accepts entries {self._misfit_text(request)}")
        ends = {end, *(index for index in self._ends_named(request, reply) if previous <= index < end)}
        self._took(
            request,
            min(ends),
            {request._replace(log=request.log[:index]).merged(log) for index in ends for log in fitting},
        )
        self.due = max(self.due, min(request.commit, *ends))
        self._has_saved(request.log[: min(ends)])
        if last_of(request.log)[0] == request.term and not self._habits.has_own_messages:
            self._saved_term = request.term  # a term without a vote or an entry of its own may be lost

    def _accepted_heartbeat(self, request: Request) -> None:
        fits = [request.fits(log) for log in self.logs]
        if not any(fits):
            self.fail(CHECKS_HEARTBEATS, f"accepts a heartbeat {self._misfit_text(request)}")
        if all(fits):
            self.due = max(self.due, min(request.commit, request.previous))
        self._took(request, request.previous, self.logs)

    def _misfit_text(self, request: Request) -> str:
        entry = f"index {request.previous} of term {term_at(request.log, request.previous)}"
        return (
            f"whose previous entry is {entry}, although the server should not have that entry and must refuse; "
            f"{self._log_text()}"
        )

    def _answered_snapshot(self, request: Request) -> None:
        """Records that the server may have installed the snapshot. That is certain only when the server applies it."""
        end = len(request.log)
        if not any(starts_with(log, request.log) for log in self.logs):
            self.needed_snapshot = request
        self._snapshot_terms[end] = min(request.term, self._snapshot_terms.get(end, request.term))
        self._took(request, end, self.logs | {request.merged(log) for log in self.logs})

    def _took(self, request: Request, end: int, logs: set[Log]) -> None:
        """Records that the server has acknowledged `request` up to index `end`, and now has one of `logs`."""
        for early in sorted(self._refused, key=lambda refused: refused.previous):  # the server may have buffered them
            logs = logs | {early.merged(log) for log in logs if early.term == request.term and early.fits(log)}
        self._may_have(logs)
        self._acknowledged[request.term] = max(self._acknowledged[request.term], end)

    def _ends_named(self, request: Request, reply: Facts) -> Iterable[int]:
        """Yields the indexes at which the server may have stopped accepting the entries of `request`.

        A student's follower may accept only some of the entries, and say how many in an extra field of `reply`.
        """
        form = self._habits.replies.get((APPEND, "yes"))
        for name, value in reply.items():
            if name == "term" or type(value) is not int or (form and form.constants.get(name) == value):
                continue
            formulas = dict(form.formulas.get(name, ())) if form else {}
            if "last sent" in formulas:
                yield value - formulas["last sent"]
            elif "entry count" in formulas or not formulas:
                yield from (value, value - 1, request.previous + value)

    def _refused_append(self, request: Request) -> None:
        """Records that the server may have removed conflicting entries, or even taken the new ones, before refusing."""
        self._refused.append(request)
        logs = set(self.logs)
        for log in self.logs:
            if not request.fits(log):
                logs.add(log[: request.previous - 1])
            elif not starts_with(log, request.log):
                logs |= {log[: shared(log, request.log)], request.log}
        self._may_have(logs)

    # -------------------------------------------------------------- candidate and leader

    def requested(self, method: str, fields: Facts, at: float) -> Request | None:
        """Checks a request that the server has sent. Returns it as a `Request`, or None if no peer may answer it.

        The request may reflect an older state, because the server may have built it before its latest replies.
        """
        term = fields["term"]
        if method == VOTE:
            if term not in self.candidacies:
                self._stands(term, (fields["last_log_term"], fields["last_log_index"]), at)
            if term in self._unknown_candidacies:
                return None
            return Request(VOTE, term, self._me, self.candidacies[term][: fields["last_log_index"]])
        log = self._leads(term)
        if method == INSTALL:
            request = Request(INSTALL, term, self._me, log[: max(fields["last_included_index"], 0)])
        else:
            fields = {**fields, "entries": entries_of(fields) or ()}
            if last_of(log)[0] < term and Entry(term, None) in fields["entries"]:
                # A leader that appends a no-op only if it has uncommitted entries has shown none in the trial run.
                self._may_append_no_op(term)
                log = self.candidacies[term]
            previous = fields["prev_log_index"]
            if not 0 <= previous <= len(log):
                self.fail(SENDS_ITS_LOG, f"sends prev_log_index={previous}, but its log should end at index {len(log)}")
            end = previous + len(fields["entries"])
            request = Request(APPEND, term, self._me, log[:end], previous, fields["leader_commit"])
        for name, right in request.fields().items():
            if fields[name] != right:
                sent, right = (
                    short_repr(value_of(value) if name == "data" else value, 80) for value in (fields[name], right)
                )
                self.fail(SENDS_ITS_LOG, f"sends {name}={sent}, expected {right} given the earlier messages")
        self._commits(request.commit, "announces")
        return request

    def _stands(self, term: int, offer: tuple[int, int], at: float) -> None:
        self._vote(term, self._me)
        if term <= self._first_term:
            self.fail(
                TERM_STAYS,
                f"starts an election for term {term}, expected a newer term because it was already in term "
                f"{self._first_term} when it started up",
            )
        logs = self.logs | {log for log, until in self._former_logs.items() if until >= term}
        offered = [log for log in logs if last_of(log) == offer]
        if not offered:
            text = (
                f"says in a vote request that its log ends at index {offer[1]} of term {offer[0]}, but "
                f"{self._log_text()}"
            )
            self.fail(OFFERS_ITS_LOG, f"{text}; either its log is wrong, or the request does not describe that log")
            offered = sorted(logs, key=last_of)
            self.has_offered_less |= offer < last_of(offered[0])
            if len(offered) > 1 or last_of(offered[0][: offer[1]]) != offer:
                self._unknown_candidacies.add(term)
        self.candidacies[term], self.term = offered[0], max(self.term, term)
        self._taken_terms.add(term)
        if self._habits.has_own_messages or PRE_VOTE in self._habits.readable:
            return  # a vote request does not show when the timer expired
        time_since_reset = at - self._timer_reset.at
        if term > self._timer_reset.term and _UNDER_WAY < time_since_reset < _TOO_SOON:
            self.fail(
                TIMER_RESET,
                f"starts an election only {span(time_since_reset)} after hearing from its leader or granting a vote; "
                "both must reset the election timer",
            )
        if at - self._booted < _UNDER_WAY:
            self.fail(
                STARTS_AS_FOLLOWER,
                f"starts an election {span(at - self._booted)} after its restart, without waiting for an election "
                "timeout",
            )
        if at - self._elections[-2] < _TOO_SOON:
            self.fail(
                NEW_TIMEOUT,
                f"starts three elections within {span(at - self._elections[-2])}; a candidate must wait for a new "
                "election timeout each time",
            )
        self._elections.append(at)

    def is_elected(self, term: int) -> bool:
        """Whether the server has a majority in `term`, counting its own vote and the votes that peers have sent."""
        return len(self._voters[term]) >= self._majority

    def _leads(self, term: int) -> Log:
        if not self.is_elected(term):
            votes = len(self._voters[term]) if term in self.candidacies else 0
            self.fail(
                MAJORITY, f"acts as the leader of term {term} with {votes} of the {self._majority} votes it needs"
            )
        self.led = max(self.led, term)
        if len(self._voters[term]) == self._majority:  # the server has counted its own vote
            self._saved_term, self._votes[term] = max(self._saved_term, term), self._me
        return self.candidacies[term]

    def answered(self, request: Request, peer: int, term: int, *, agrees: bool) -> None:
        """Records the reply of `peer` to the server's `request`. `term` is the peer's term.

        The reply may reach the server too late.
        """
        self.highest_term = max(self.highest_term, term)
        if agrees and request.method == VOTE:
            was_elected = self.is_elected(request.term)
            self._voters[request.term].add(peer)
            if self._habits.appends_no_op and self.is_elected(request.term) and not was_elected:
                self._may_append_no_op(request.term)
        elif agrees:
            log, matches = self.candidacies[request.term], self._matches[request.term]
            matches[peer] = max(matches.get(peer, 0), len(request.log))
            index = self._acked(request.term, self._majority - 1)
            if term_at(log, index) == request.term:  # §5.4.2
                self.may_know(log[:index])
            self.may_know(log[: self._acked(request.term, self._size - 1)])  # an entry on every server is safe too

    def _may_append_no_op(self, term: int) -> None:
        """Records the no-op with which the server begins `term`, unless the deciding vote reaches it too late."""
        self.candidacies[term] = (*self.candidacies[term], Entry(term, None))
        self._may_have(self.logs | {self.candidacies[term]})

    def _acked(self, term: int, copies: int) -> int:
        """Returns the highest index that at least `copies` peers have acknowledged to the server in `term`."""
        return sorted([*self._matches[term].values(), *[0] * copies])[-copies]

    def _commits(self, index: int, verb: str) -> None:
        if index > len(self._committed):
            known = f"only that index {len(self._committed)} is committed" if self._committed else "no committed entry"
            self.fail(
                ON_A_MAJORITY,
                f"{verb} index {index} as committed, but the messages that it has received show {known} (§5.4.2)",
            )
        is_own = index > 0 and self._committed[index - 1].term == self.led == self.term
        if is_own and index > self._acked(self.led, self._majority):  # the server has counted its own copy
            self._has_saved(self._committed[:index])

    # -------------------------------------------------------------- the service

    def stated(self, term: int, is_leader: bool, least: int) -> None:
        """Checks the term and role that `get_state` or `start` returned. The term must be `least` or higher."""
        if term < least:
            rule = NEWER_TERM if least in self._heard else TERM_STAYS
            reason = " given the earlier messages" if least else ", because terms start at 0"
            self.fail(rule, f"says that it is in term {term}, expected at least term {least}{reason}")
        if term < self._asked_in:
            self.fail(
                LEARNS_TERM,
                f"says that it is in term {term}, after refusing a vote request of term {self._asked_in}; it should "
                "adopt the newer term even when it refuses",
            )
        if is_leader:
            if not self.is_elected(term):
                self.fail(
                    TRUE_ROLE, f"says that it is the leader of term {term}, in which no majority has voted for it"
                )
            self._leads(term)
        if term > self.highest_term:
            self._taken_terms.add(term)
        self.term = max(self.term, term)

    def started(self, entry: Entry, index: int) -> None:
        """Checks the index that `start` has given to `entry`."""
        log = self.candidacies[entry.term] = (*self.candidacies[entry.term], entry)
        if index != len(log):
            self.fail(NEW_INDEX, f"returns index {index} from start(), but its next free index should be {len(log)}")
        self._may_have([log])

    def applies(self, message: ApplyMsg, snapshot_term: object) -> None:
        """Checks a message that the server has put into `apply_ch`.

        `snapshot_term` is None for the snapshot that the service itself reads from disk after a restart.
        """
        index = message.index
        if index is None:
            if not message.is_void:
                self.fail(APPLY_MSG, f"puts {short_repr(message.content)} into apply_ch")
            return
        if not message.is_snapshot and index != self.applied + 1:
            self.fail(IN_ORDER, f"applies index {index}, but index {self.applied + 1} is next")
        if index < self.applied:
            self.fail(
                SNAPSHOT_AHEAD, f"applies a snapshot of index {index} after it has already applied index {self.applied}"
            )
        self._commits(index, "applies")
        log = self._committed[:index]
        is_installed = message.is_snapshot and snapshot_term is not None and index > self.applied
        if is_installed and index in self._snapshot_terms:
            self._enter(self._snapshot_terms[index])
            self._may_have(own if starts_with(own, log) else log for own in self.logs)
        self.applied = index
        if not message.is_snapshot:
            if message.content != log[-1].command:
                text = f"applies {short_repr(message.content)} at index {index}, where {log[-1].command!r} is committed"
                self.fail(SAME_COMMAND, text)
        elif message.content != snapshot_of(log):
            self.fail(
                SNAPSHOT_STATE,
                f"applies a snapshot for index {index} whose data differs from the service's state at that index",
            )
        elif snapshot_term not in (None, term := term_at(log, index)):
            self.fail(
                SNAPSHOT_STATE,
                f"applies a snapshot of term {snapshot_term}, but the snapshot's last entry, index {index}, has term "
                f"{term}",
            )
