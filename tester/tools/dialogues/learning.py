"""Learns a solution's `Habits` by running it. If a run fails, that is not reported; it just yields fewer examples.

    a short run of three servers --> the formats of requests, and which ones a leader sends
    fixed requests to one server --> the formats of replies, and which handlers are implemented

The runs have a fixed seed, so the habits depend only on the code.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import Any

from labrpc.base.code_rules import IS_IMPLEMENTED, NO_SPIN
from labrpc.base.verdict import Verdict
from labrpc.wire.journal import Saving, Sent
from tester.base.text import listed
from tester.clusters.cluster import Cluster
from tester.clusters.run import Options, Plan, Run
from tester.engine.attempt import Attempt, execute
from tester.engine.run_spec import RunSpec
from tester.judge.trace.payload_decoding import value_of
from tester.judge.trace.raft_exchanges import APPEND, INSTALL, METHODS, VOTE
from tester.tools.dialogues.forms import Example, Form, fields_of
from tester.tools.dialogues.habits import ENTRY, HEARTBEAT, PRE_VOTE, Habits, entries_of, facts_of, kind_of
from tester.tools.dialogues.lone_server import PROGRAM, LoneServer
from tester.tools.dialogues.messages import AGREES, FIELDS, Entry, Request
from tester.tools.dialogues.peers import Peer
from tester.tools.dialogues.script import Script

__all__ = ["learn", "run_body"]

_LONGEST_CPU_S = 15.0
_MOST_EVENTS = 10_000
_COMMAND = "command"
_OUTCOMES = {VOTE: ("yes", "stale", "no"), APPEND: ("yes", "stale", "short", "conflict"), INSTALL: ("yes", "stale")}
_TITLES = {VOTE: "vote requests", HEARTBEAT: "heartbeats", APPEND: "log entries", INSTALL: "snapshots"}


@dataclass
class _Test:
    body: Callable[[Run], object]
    name: str = "dialogue"

    def attempt(self, run: Run) -> AssertionError | None:
        try:
            self.body(run)
        except AssertionError as error:
            return error
        return None


def run_body(body: Callable[[Run], object], options: Options, seed: int = 0, plan: Plan | None = None) -> Attempt:
    """Runs the function `body` as a lab test, with a limit on its CPU time."""
    return execute(RunSpec(_Test.name, seed, options, plan or Plan(), cpu_s=_LONGEST_CPU_S), _Test(body))


def learn(options: Options, part: str) -> Habits:
    return _Learner(options, part).learn()


class _Learner:
    def __init__(self, options: Options, part: str) -> None:
        self._options, self._part, self._habits = options, part, Habits()
        self._requests: dict[str, list[Example]] = defaultdict(list)
        self._replies: dict[tuple[str, str], list[Example]] = defaultdict(list)
        self._unreadable: set[str] = set()
        self._has_own_entries = self._has_saved = self._spins = False

    def learn(self) -> Habits:
        habits, part = self._habits, self._part
        habits.has_state = self._is_implemented(lambda run: LoneServer(run, Script()).server(0).ask("get_state"))
        if not habits.has_state:
            self._leave_out("get_state()", "it is not implemented yet")
        habits.compacts = part >= "2D"
        if not self._is_implemented(self._short_run) and habits.compacts:
            habits.compacts = False
            self._is_implemented(self._short_run)
        habits.readable = {*self._requests} - self._unreadable
        habits.has_log = part >= "2B" and APPEND in habits.readable and not self._has_own_entries
        for kind in (VOTE, HEARTBEAT, *[APPEND] * (part >= "2B"), *[INSTALL] * (part >= "2D")):
            if why := self._learn_request(kind):
                self._leave_out(f"sending {_TITLES[kind]} to your server", why)
        for method in METHODS:
            self._learn_replies(method)
        if form := Form.learn(self._replies[PRE_VOTE, "yes"], ()):
            habits.replies[PRE_VOTE, "yes"] = form
        habits.stands = VOTE in habits.readable and (PRE_VOTE not in habits.readable or bool(form))
        habits.leads = habits.stands and HEARTBEAT in habits.readable and not self._has_own_entries
        habits.saves = part >= "2C" and self._has_saved
        self._is_implemented(self._probe_stickiness)
        self._list_other_omissions()
        return habits

    def _leave_out(self, what: str, why: str) -> None:
        self._habits.left_out.append(f"{what}: {why}")

    def _list_other_omissions(self) -> None:
        habits = self._habits
        if not habits.stands:
            self._leave_out(
                "the checks of candidates and leaders",
                "in a trial run, your servers sent no vote requests like those of Figure 2",
            )
        elif not habits.leads:
            self._leave_out(
                "the checks of leaders",
                "in a trial run, your leader's heartbeats or entries were missing or differed from Figure 2",
            )
        if self._part >= "2C" and not habits.saves:
            self._leave_out("restarts", "your servers saved no state in a trial run")
        if habits.has_own_messages:
            self._leave_out(
                "the checks of timers, progress and the saving of acknowledged entries",
                "your server uses RPCs that are not in the paper",
            )
        elif PRE_VOTE in habits.readable:
            self._leave_out("the check that no election starts too early", "your server asks for pre-votes")
        if habits.ignores_candidates:
            self._leave_out(
                "the check for wrongly refused votes",
                "your server seems to ignore candidates while it hears from a leader",
            )
        if APPEND in habits.requests and not habits.probes_with_heartbeats:
            self._leave_out(
                "heartbeats that do not match the follower's log",
                "your leader sent none in a trial run, so your followers may not expect them",
            )
        if APPEND in habits.requests and not habits.sends_batches:
            self._leave_out(
                "AppendEntries requests with several entries",
                "your leader sent none in a trial run, so your followers may not expect them",
            )
        if APPEND in habits.requests and APPEND not in habits.stops_short:
            self._leave_out(
                "AppendEntries requests that omit the leader's newest entries",
                "your leader sent none in a trial run, so your followers may not expect them",
            )

    def _is_implemented(self, body: Callable[[Run], object]) -> bool:
        """Runs `body`. Returns False if it called a function that the solution has not implemented."""
        if self._spins:  # every further run would take seconds
            return True
        with run_body(body, self._options, plan=Plan(most_events=_MOST_EVENTS)) as made:
            self._has_saved |= any(type(event) is Saving for cluster in made.run.clusters for event in cluster.journal)
            self._spins = made.error is not None and Verdict.of(made.error).breaks(NO_SPIN)
            return made.error is None or not Verdict.of(made.error).breaks(IS_IMPLEMENTED)

    # -------------------------------------------------------------- requests

    def _short_run(self, run: Run) -> None:
        """Runs three servers to collect example messages. Three times, it cuts off a follower and then the leader."""
        config = {"snapshot_intervals": dict.fromkeys(range(3), 20 * self._habits.compacts)}
        cluster = Cluster(run, 3, program=PROGRAM, config=config, latency=0.001, stalls="never")
        sent: list[Sent] = []
        cluster.journal.subscribe(sent.append, [Sent])

        def leaders() -> list[int]:
            recent = (event for event in sent[-20:] if event.at > (cluster.now - 0.1) * 1e9 and not event.reply_to)
            return [int(event.source) for event in recent if event.method != VOTE and event.method in METHODS
                    and cluster.is_reachable(event.source)]  # fmt: skip

        try:
            cluster.start_all()
            for commands in (14, 9, 20, 0):
                cluster.wait_until(leaders, within=5)
                cluster.sleep(0.3)
                cluster.network.heal()
                cluster.sleep(0.3)
                if not commands or not cluster.wait_until(leaders, within=2):
                    return
                leader = leaders()[-1]
                cluster.network.disconnect((leader + 1) % 3)
                for _ in range(commands * (self._part >= "2B")):
                    cluster.server(leader).ask("start", _COMMAND)
                cluster.sleep(0.25)
                cluster.network.heal()
                cluster.network.disconnect(leader)
        finally:
            self._read(sent)

    def _read(self, sent: list[Sent]) -> None:
        requests: dict[int, tuple[str, dict[str, Any]]] = {}
        acknowledged: dict[tuple[str, int], int] = defaultdict(int)
        for event in sent:
            body = value_of(event.payload)
            fields = fields_of(body)
            if not event.reply_to:
                kind = kind_of(event.method, body)
                if kind:
                    requests[event.message] = kind, facts_of(fields)
                    self._read_request(kind, body)
                elif event.method in METHODS:
                    self._unreadable |= {APPEND, HEARTBEAT} if event.method == APPEND else {event.method}
                else:
                    self._habits.has_own_messages = True
                if kind == HEARTBEAT and fields["prev_log_index"] > acknowledged[event.target, fields["term"]]:
                    self._habits.probes_with_heartbeats = True
            elif event.reply_to in requests:
                kind, facts = requests[event.reply_to]
                example = body, {**facts, "its number": int(event.source)}
                if kind == PRE_VOTE:
                    if any(value is True and name not in facts for name, value in fields.items()):
                        self._replies[kind, "yes"].append(example)
                elif fields.get(AGREES.get(event.method, "term")):
                    self._replies[event.method, "yes"].append(example)
                    key, end = (event.source, facts["term"]), facts.get("last sent", facts.get("last_included_index"))
                    acknowledged[key] = max(acknowledged[key], end or 0)

    def _read_request(self, kind: str, body: Any) -> None:
        fields = fields_of(body)
        paper = {name: value for name, value in fields.items() if any(name in names for names in FIELDS.values())}
        self._requests[kind].append((body, facts_of(paper)))
        negative = [f"{name}={value}" for name, value in paper.items() if type(value) is int and value < 0]
        if kind != PRE_VOTE and negative:
            self._habits.obstacle = (
                f"your server sends {negative[0]}, but the tester expects an empty log to have index 0 and term 0"
            )
            self._unreadable |= {kind} if kind == VOTE else {HEARTBEAT, APPEND, INSTALL}  # it uses another first index
        if kind == INSTALL:
            state = value_of(fields["data"]) if isinstance(fields["data"], bytes) else None
            if not (isinstance(state, tuple) and len(state) == 2 and isinstance(state[1], list)):
                self._unreadable.add(kind)
        elif kind in (APPEND, HEARTBEAT):
            entries = entries_of(fields)
            if entries is None:
                self._unreadable.add(kind)
                return
            self._habits.sends_batches |= len(entries) > 1
            self._has_own_entries |= any(entry.command != _COMMAND for entry in entries)
            for index, entry in enumerate(fields["entries"] or (), fields["prev_log_index"] + 1):
                self._requests[ENTRY].append((entry, {"index": index}))
            if fields["leader_commit"] > fields["prev_log_index"] + len(entries):
                self._habits.stops_short.add(kind)

    def _learn_request(self, kind: str) -> str:
        """Learns the template for requests of `kind`. Returns "" on success, or why the test cannot send them."""
        habits = self._habits
        if kind in self._unreadable or (kind == APPEND and self._has_own_entries):
            return habits.obstacle or "the requests that your code sends differ from the paper's"
        if kind not in self._requests:
            if kind in (APPEND, INSTALL) or habits.has_own_messages or APPEND in self._requests:
                return "your code sent no such request in a trial run, so the tester has no example to copy"
            habits.requests[kind] = Form("RequestVoteArgs" if kind == VOTE else "AppendEntriesArgs")
            return ""
        if kind == INSTALL and not habits.has_log:
            return "snapshots need log entries, which are left out too"
        for needed in (ENTRY, APPEND) if kind == APPEND else (kind,):
            given = Entry._fields if needed == ENTRY else FIELDS.get(needed, FIELDS[APPEND])
            form = Form.learn(self._requests[needed], given)
            if form is None or form.unexplained:
                habits.readable -= {kind} & {VOTE, INSTALL}  # the request may be a pre-vote, or a chunk of a snapshot
                return (
                    f"the tester cannot work out what to put in {listed(form.unexplained) if form else 'their fields'}"
                )
            habits.requests[needed] = form
        return ""

    # -------------------------------------------------------------- replies

    def _learn_replies(self, method: str) -> None:
        habits, name = self._habits, method.partition(".")[2]
        kinds = habits.requests.keys() & ({APPEND, HEARTBEAT} if method == APPEND else {method})
        probed: dict[str, list[Example]] = defaultdict(list)
        given = ("term", AGREES.get(method, "term"))
        why = ""
        if kinds and not all(self._is_implemented(partial(self._probe, method, me, probed)) for me in (0, 1)):
            why = "it is not implemented yet"
        elif probed and not any(fields_of(body).keys() >= {*given} for group in probed.values() for body, _ in group):
            why = (
                "it is not an @rpc method that takes the paper's request and returns a reply with "
                f"{listed(sorted({*given}))}"
            )
        if why:
            self._leave_out(name, why)
            for kind in kinds:
                del habits.requests[kind]
        if method == APPEND and APPEND in self._requests and APPEND not in habits.requests:
            probed["yes"].clear()  # replies to heartbeats on an empty log make every index look constant
        for outcome in _OUTCOMES[method]:
            if form := Form.learn(probed[outcome] or self._replies[method, outcome], given):
                habits.replies[method, outcome] = form
        forms = [habits.replies.get((method, outcome)) for outcome in _OUTCOMES[method][: 4 if habits.has_log else 2]]
        if method in self._requests and not all(form and not form.unexplained for form in forms):
            fields = sorted({field for form in forms if form for field in form.unexplained})
            self._leave_out(
                f"some replies to your server's {name} requests",
                f"the tester cannot work out what to put in {listed(fields) or 'their fields'}",
            )

    def _probe(self, method: str, me: int, examples: dict[str, list[Example]], run: Run) -> None:
        """Sends fixed requests to the server, and adds its replies to `examples`, by outcome.

        The test cannot see the server's state. So a correct `Peer` gets the same requests, and its state is used.
        """
        server, twin = LoneServer(run, Script(size=5, me=me)), Peer(me)
        for request in _probes(method, me):
            body = self._habits.request(request)
            if body is None:
                continue
            outcome, reply = twin.receive(request), server.call(request.sender, request.method, body)
            answer = reply and reply.body
            agrees = fields_of(answer).get(AGREES.get(request.method, ""), outcome == "yes")
            if bool(agrees) == (outcome == "yes"):
                examples[outcome].append((answer, facts_of(fields_of(body), twin)))
            elif request.has_entries:
                return  # the twin's log is no longer the server's

    def _probe_stickiness(self, run: Run) -> None:
        """Sets `ignores_candidates` by asking the server for a vote right after a heartbeat.

        If the test cannot build these requests, it assumes that the solution ignores candidates, provided that the
        solution can lead.
        """
        habits, server = self._habits, LoneServer(run, Script())
        heartbeat, vote = habits.request(Request(APPEND, 1, 1)), habits.request(Request(VOTE, 2, 2))
        if heartbeat is None or vote is None:
            habits.ignores_candidates = habits.leads
            return
        server.call(1, APPEND, heartbeat)
        reply = server.call(2, VOTE, vote)
        if reply and not fields_of(reply.body).get("vote_granted"):
            habits.ignores_candidates = habits.leads  # a solution that refuses all votes has never had a leader


def _probes(method: str, me: int) -> Iterator[Request]:
    """Yields requests that provoke every outcome. Terms and indexes vary, so that no two facts are always equal."""
    log = (Entry(1, _COMMAND),) * (2 + me)
    for number, term in enumerate((10, 20, 30), 1):
        if method == APPEND:
            base, log = log, log + (Entry(term, _COMMAND),) * (2 + number)
            other = base + (Entry(term + 2, _COMMAND),) * 9
            yield Request(APPEND, term, 2)
            yield Request(APPEND, term, 2, log, len(base) * (number > 1), me)
            yield Request(APPEND, term, 2, log[: number + 1], number, me)
            yield Request(APPEND, term + 2, 3)  # a server may refuse a term's first request for another reason
            yield Request(APPEND, term + 2, 3, other, len(log) + number, me)
            yield Request(APPEND, term + 2, 3, other, len(base) + 2 + me, me)
            log = other[: len(base) + 2]
            yield Request(APPEND, term + 2, 3, log, len(base), me)
            yield Request(APPEND, term - number, 4)
            yield Request(APPEND, term - number, 4, base, 1)
        else:
            log += (Entry(term - 5, _COMMAND),) * number
            yield Request(method, term, 2 + me, log)
            yield Request(method, term, 4 if method == VOTE else 2 + me, log)
            yield Request(method, term - number, 4, log)
