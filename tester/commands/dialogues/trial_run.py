"""Runs three servers of a solution for a short time, and collects examples of the messages that they send."""

from __future__ import annotations

from collections import defaultdict
from typing import Any, NamedTuple

from labrpc.wire.journal import Sent
from tester.clusters.cluster import Cluster
from tester.clusters.run import Run
from tester.commands.dialogues.forms import Example, Facts, fields_of
from tester.commands.dialogues.habits import ENTRY, HEARTBEAT, PRE_VOTE, Habits, entries_of, facts_of, kind_of
from tester.commands.dialogues.lone_server import PROGRAM
from tester.commands.dialogues.messages import AGREES, FIELDS
from tester.trace.payload_decoding import value_of
from tester.trace.raft_exchanges import APPEND, INSTALL, METHODS, VOTE

COMMAND = "command"
"""The command of every log entry that the tester makes while it learns a solution's habits."""

_SERVERS = 3
_SNAPSHOT_INTERVAL = 20
_COMMANDS_OF_ROUNDS = (14, 9, 20)
_FIELDS_OF_PAPER = frozenset(name for names in FIELDS.values() for name in names)


class _SentRequest(NamedTuple):
    kind: str
    facts: Facts


class TrialRun:
    """The examples from a solution's trial run. What the run shows about the leader's habits is set in `habits`.

    If the run is repeated, the new examples are added to the earlier ones.

    Attributes:
        requests: the examples of each kind of request, and of log entries (`ENTRY`).
        replies: the examples of replies, by (method or `PRE_VOTE`, outcome). Only those that say "yes" are collected.
        unreadable: the kinds of request that the solution does not use as the paper does.
        has_own_entries: whether the leader has sent an entry that the tester did not submit and cannot foresee. It
            foresees a no-op if every leader's first entry is one.
    """

    def __init__(self, habits: Habits, part: str) -> None:
        self._habits = habits
        self._part = part
        self.requests: dict[str, list[Example]] = defaultdict(list)
        self.replies: dict[tuple[str, str], list[Example]] = defaultdict(list)
        self.unreadable: set[str] = set()
        self.has_own_entries = False
        self._sent_requests: dict[int, _SentRequest] = {}
        """The readable requests of the current run, by the number of their message."""
        self._commands_by_term: dict[int, dict[int, Any]] = defaultdict(dict)
        """The commands that were sent in the current run, by the term and then by the index of their entry."""
        self._acknowledged: dict[tuple[str, int], int] = defaultdict(int)
        """The highest index that a follower has acknowledged in the current run, by (follower, term)."""

    def run(self, run: Run) -> None:
        """Runs the servers. Three times, it cuts off a follower and then the leader."""
        interval = _SNAPSHOT_INTERVAL if self._habits.compacts else 0
        config = {"snapshot_intervals": dict.fromkeys(range(_SERVERS), interval)}
        cluster = Cluster(run, _SERVERS, program=PROGRAM, config=config, latency=0.001, stalls="never")
        sent: list[Sent] = []
        cluster.journal.subscribe(sent.append, [Sent])
        try:
            self._play_rounds(cluster, sent)
        finally:  # a run that fails has examples too
            self._read(sent)

    def _play_rounds(self, cluster: Cluster, sent: list[Sent]) -> None:
        def leaders() -> list[int]:
            return _recent_leaders(cluster, sent)

        def recover() -> None:
            cluster.wait_until(leaders, within=5)
            cluster.sleep(0.3)
            cluster.network.heal()
            cluster.sleep(0.3)

        cluster.start_all()
        recover()
        for commands in _COMMANDS_OF_ROUNDS:
            if not cluster.wait_until(leaders, within=2):
                return
            leader = leaders()[-1]
            cluster.network.disconnect((leader + 1) % _SERVERS)
            if self._part >= "2B":
                for _ in range(commands):
                    cluster.server(leader).ask("start", COMMAND)
            cluster.sleep(0.25)  # the follower falls behind, so that the next leader has to repair its log
            cluster.network.heal()
            cluster.network.disconnect(leader)
            recover()

    # -------------------------------------------------------------- reading the messages

    def _read(self, sent: list[Sent]) -> None:
        self._sent_requests.clear()
        self._commands_by_term.clear()
        self._acknowledged.clear()
        for event in sent:
            body = value_of(event.payload)
            if not event.reply_to:
                self._read_request(event, body)
            elif event.reply_to in self._sent_requests:
                self._read_reply(event, body, self._sent_requests[event.reply_to])
        self._read_own_entries()

    def _read_own_entries(self) -> None:
        """Finds out whether the leaders add entries to those of the tester, and whether these are their no-ops."""
        has_no_op_by_term = {}
        for term, command_by_index in self._commands_by_term.items():
            commands = [command_by_index[index] for index in sorted(command_by_index)]
            has_no_op_by_term[term] = term > 0 and commands[0] is None
            submitted = commands[1:] if has_no_op_by_term[term] else commands
            if any(command != COMMAND for command in submitted):
                self.has_own_entries = True
        if any(has_no_op_by_term.values()) and not all(has_no_op_by_term.values()):
            self.has_own_entries = True
        self._habits.appends_no_op = any(has_no_op_by_term.values()) and not self.has_own_entries

    def _read_request(self, event: Sent, body: Any) -> None:
        kind = kind_of(event.method, body)
        if not kind:
            self._note_unknown_request(event.method)
            return
        fields = fields_of(body)
        self._sent_requests[event.message] = _SentRequest(kind, facts_of(fields))
        paper_fields = {name: value for name, value in fields.items() if name in _FIELDS_OF_PAPER}
        self.requests[kind].append((body, facts_of(paper_fields)))

        if kind != PRE_VOTE:
            self._check_first_index(kind, paper_fields)
        if kind == INSTALL and not _is_services_snapshot(fields["data"]):
            self.unreadable.add(kind)
        if kind in (APPEND, HEARTBEAT):
            self._read_entries(kind, fields)
        if kind == HEARTBEAT and fields["prev_log_index"] > self._acknowledged[event.target, fields["term"]]:
            self._habits.probes_with_heartbeats = True

    def _note_unknown_request(self, method: str) -> None:
        """Records a request that does not have the fields of any request in the paper."""
        if method not in METHODS:
            self._habits.has_own_messages = True
        elif method == APPEND:
            self.unreadable |= {APPEND, HEARTBEAT}
        else:
            self.unreadable.add(method)

    def _check_first_index(self, kind: str, paper_fields: Facts) -> None:
        """Marks requests as unreadable if a negative number shows that the solution uses another first index."""
        negative = [f"{name}={value}" for name, value in paper_fields.items() if type(value) is int and value < 0]
        if not negative:
            return
        self._habits.obstacle = (
            f"your server sends {negative[0]}, but the tester expects an empty log to have index 0 and term 0"
        )
        if kind == VOTE:
            self.unreadable.add(VOTE)
        else:
            self.unreadable |= {HEARTBEAT, APPEND, INSTALL}

    def _read_entries(self, kind: str, fields: Facts) -> None:
        """Reads the entries of an AppendEntries request, which may be a heartbeat."""
        entries = entries_of(fields)
        if entries is None:
            self.unreadable.add(kind)
            return
        if len(entries) > 1:
            self._habits.sends_batches = True
        previous = fields["prev_log_index"]
        for index, sent_entry in enumerate(entries, previous + 1):
            self._commands_by_term[sent_entry.term][index] = sent_entry.command
        for index, entry in enumerate(fields["entries"] or (), previous + 1):
            self.requests[ENTRY].append((entry, {"index": index}))
        if fields["leader_commit"] > previous + len(entries):
            self._habits.stops_short.add(kind)

    def _read_reply(self, event: Sent, body: Any, request: _SentRequest) -> None:
        """Keeps a reply as an example if it accepts its request."""
        fields = fields_of(body)
        example = body, {**request.facts, "its number": int(event.source)}
        if request.kind == PRE_VOTE:
            # The paper has no name for this answer, so any true field that is not copied from the request means yes.
            if any(value is True and name not in request.facts for name, value in fields.items()):
                self.replies[PRE_VOTE, "yes"].append(example)
            return
        # A reply to InstallSnapshot has only a term, so it always counts as accepting.
        if not fields.get(AGREES.get(event.method, "term")):
            return
        self.replies[event.method, "yes"].append(example)
        follower_and_term = event.source, request.facts["term"]
        last_index = request.facts.get("last sent", request.facts.get("last_included_index")) or 0
        self._acknowledged[follower_and_term] = max(self._acknowledged[follower_and_term], last_index)


def _recent_leaders(cluster: Cluster, sent: list[Sent]) -> list[int]:
    """Returns the connected servers that have sent a leader's request in the last 0.1 s, the latest sender last."""
    since_ns = (cluster.now - 0.1) * 1e9
    leaders = []
    for event in sent[-20:]:
        is_leaders_request = not event.reply_to and event.method in METHODS and event.method != VOTE
        if event.at > since_ns and is_leaders_request and cluster.is_reachable(event.source):
            leaders.append(int(event.source))
    return leaders


def _is_services_snapshot(data: object) -> bool:
    """Whether `data` is a whole snapshot as the tester's service has made it: a pair of an index and the commands."""
    if not isinstance(data, bytes):
        return False
    state = value_of(data)
    return isinstance(state, tuple) and len(state) == 2 and isinstance(state[1], list)
