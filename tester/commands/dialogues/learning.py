"""Learns a solution's `Habits` by running it. If a run fails, that is not reported; it just yields fewer examples.

    a trial run of three servers --> the formats of requests, and which ones a leader sends
    fixed requests to one server --> the formats of replies, and which handlers are implemented

The runs have a fixed seed, so the habits depend only on the code.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial

from labrpc.base.code_rules import IS_IMPLEMENTED, NO_SPIN
from labrpc.base.verdict import Verdict
from labrpc.wire.journal import Saving
from tester.base.text import listed
from tester.clusters.run import Options, Plan, Run
from tester.commands.dialogues.forms import Example, Form, fields_of
from tester.commands.dialogues.habits import ENTRY, HEARTBEAT, PRE_VOTE, Habits, facts_of
from tester.commands.dialogues.lone_server import LoneServer
from tester.commands.dialogues.messages import AGREES, FIELDS, Entry, Log, Request
from tester.commands.dialogues.peers import Peer
from tester.commands.dialogues.script import Script
from tester.commands.dialogues.trial_run import COMMAND, TrialRun
from tester.engine.attempt import Attempt, execute
from tester.engine.run_spec import RunSpec
from tester.trace.raft_exchanges import APPEND, INSTALL, METHODS, VOTE

_LONGEST_CPU_S = 15.0
_MOST_EVENTS = 10_000
_PROBED_TERMS = (10, 20, 30)
_OUTCOMES = {VOTE: ("yes", "stale", "no"), APPEND: ("yes", "stale", "short", "conflict"), INSTALL: ("yes", "stale")}
_TITLES = {VOTE: "vote requests", HEARTBEAT: "heartbeats", APPEND: "log entries", INSTALL: "snapshots"}

_Replies = dict[str, list[Example]]
"""Examples of the replies to one method, by outcome."""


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
        self._options = options
        self._part = part
        self._habits = Habits()
        self._trial = TrialRun(self._habits, part)
        self._has_saved = False
        """Whether a server has saved its state in any run so far."""
        self._spins = False
        """Whether a thread of the solution has looped without ever waiting."""

    def learn(self) -> Habits:
        habits = self._habits
        habits.has_state = self._is_implemented(lambda run: LoneServer(run, Script()).server(0).ask("get_state"))
        if not habits.has_state:
            self._leave_out("get_state()", "it is not implemented yet")
        self._make_trial_run()
        self._learn_requests()
        for method in METHODS:
            self._learn_replies(method)
        self._learn_roles()
        habits.saves = self._part >= "2C" and self._has_saved
        self._is_implemented(self._probe_stickiness)
        self._list_omitted_checks()
        self._list_omitted_appends()
        return habits

    def _is_implemented(self, body: Callable[[Run], object]) -> bool:
        """Runs `body`. Returns False if it called a function that the solution has not implemented."""
        if self._spins:  # every further run would take seconds
            return True
        with run_body(body, self._options, plan=Plan(most_events=_MOST_EVENTS)) as made:
            if any(type(event) is Saving for cluster in made.run.clusters for event in cluster.journal):
                self._has_saved = True
            if made.error is None:
                return True
            verdict = Verdict.of(made.error)
            self._spins = verdict.breaks(NO_SPIN)
            return not verdict.breaks(IS_IMPLEMENTED)

    def _make_trial_run(self) -> None:
        habits, trial = self._habits, self._trial
        habits.compacts = self._part >= "2D"
        if not self._is_implemented(trial.run) and habits.compacts:
            # Perhaps only snapshots are not implemented. A run without them then gets further.
            habits.compacts = False
            self._is_implemented(trial.run)
        habits.readable = {*trial.requests} - trial.unreadable
        habits.has_log = self._part >= "2B" and APPEND in habits.readable and not trial.has_own_entries

    def _learn_roles(self) -> None:
        """Decides whether dialogues can test the server as a candidate, and as a leader."""
        habits = self._habits
        granted_pre_vote = Form.learn(self._trial.replies[PRE_VOTE, "yes"], ())
        if granted_pre_vote is not None:
            habits.replies[PRE_VOTE, "yes"] = granted_pre_vote
        # A server that asks for pre-votes becomes a candidate only if the tester knows how to grant them.
        can_become_candidate = PRE_VOTE not in habits.readable or granted_pre_vote is not None
        habits.stands = VOTE in habits.readable and can_become_candidate
        habits.leads = habits.stands and HEARTBEAT in habits.readable and not self._trial.has_own_entries

    # -------------------------------------------------------------- what dialogues leave out

    def _leave_out(self, what: str, why: str) -> None:
        self._habits.left_out.append(f"{what}: {why}")

    def _list_omitted_checks(self) -> None:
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

    def _list_omitted_appends(self) -> None:
        """Lists the forms of AppendEntries requests that the tester avoids, because the solution never sends them."""
        habits = self._habits
        if APPEND not in habits.requests:
            return
        why = "your leader sent none in a trial run, so your followers may not expect them"
        if not habits.probes_with_heartbeats:
            self._leave_out("heartbeats that do not match the follower's log", why)
        if not habits.sends_batches:
            self._leave_out("AppendEntries requests with several entries", why)
        if APPEND not in habits.stops_short:
            self._leave_out("AppendEntries requests that omit the leader's newest entries", why)

    # -------------------------------------------------------------- requests

    def _learn_requests(self) -> None:
        kinds = [VOTE, HEARTBEAT]
        if self._part >= "2B":
            kinds.append(APPEND)
        if self._part >= "2D":
            kinds.append(INSTALL)
        for kind in kinds:
            if why := self._learn_request(kind):
                self._leave_out(f"sending {_TITLES[kind]} to your server", why)

    def _learn_request(self, kind: str) -> str:
        """Learns the template for requests of `kind`. Returns "" on success, or why the test cannot send them."""
        habits, trial = self._habits, self._trial
        if kind in trial.unreadable or (kind == APPEND and trial.has_own_entries):
            return habits.obstacle or "the requests that your code sends differ from the paper's"
        if kind not in trial.requests:
            return self._assume_papers_form(kind)
        if kind == INSTALL and not habits.has_log:
            return "snapshots need log entries, which are left out too"
        if kind == APPEND and (why := self._learn_form(ENTRY)):  # such a request contains entries
            return why
        return self._learn_form(kind)

    def _assume_papers_form(self, kind: str) -> str:
        """Uses the paper's fields for a `kind` of request that has no example. Returns "", or why that is not done.

        This lets dialogues test the handlers of a solution that does not start elections or send heartbeats yet.
        """
        sends_other_requests = self._habits.has_own_messages or APPEND in self._trial.requests
        if kind in (APPEND, INSTALL) or sends_other_requests:
            return "your code sent no such request in a trial run, so the tester has no example to copy"
        self._habits.requests[kind] = Form("RequestVoteArgs" if kind == VOTE else "AppendEntriesArgs")
        return ""

    def _learn_form(self, kind: str) -> str:
        """Learns the template for `kind` from the trial run's examples. Returns "" on success, or why that fails."""
        method = APPEND if kind == HEARTBEAT else kind
        given = Entry._fields if kind == ENTRY else FIELDS[method]
        form = Form.learn(self._trial.requests[kind], given)
        if form is not None and not form.unexplained:
            self._habits.requests[kind] = form
            return ""
        if kind in (VOTE, INSTALL):  # the request may be a pre-vote, or a chunk of a snapshot
            self._habits.readable.discard(kind)
        fields = "their fields" if form is None else listed(form.unexplained)
        return f"the tester cannot work out what to put in {fields}"

    # -------------------------------------------------------------- replies

    def _learn_replies(self, method: str) -> None:
        """Learns the template for each outcome of `method`, so that the tester's peers can answer the server."""
        habits, trial = self._habits, self._trial
        probed = self._probe_handler(method)
        if method == APPEND and APPEND in trial.requests and APPEND not in habits.requests:
            probed["yes"].clear()  # replies to heartbeats on an empty log make every index look constant
        for outcome in _OUTCOMES[method]:
            examples = probed[outcome] or trial.replies[method, outcome]
            if form := Form.learn(examples, _reply_fields(method)):
                habits.replies[method, outcome] = form
        if method in trial.requests:
            self._list_omitted_replies(method)

    def _probe_handler(self, method: str) -> _Replies:
        """Collects the server's replies to `method`. If the handler is unusable, dialogues will not call it."""
        kinds = {APPEND, HEARTBEAT} if method == APPEND else {method}
        sendable = kinds & self._habits.requests.keys()
        probed: _Replies = defaultdict(list)
        if not sendable:
            return probed
        if why := self._why_unusable(method, probed):
            self._leave_out(_handler_name(method), why)
            for kind in sendable:
                del self._habits.requests[kind]
        return probed

    def _why_unusable(self, method: str, probed: _Replies) -> str:
        """Probes the handler of `method`, and adds its replies to `probed`. Returns "" if dialogues can use it."""
        # Two different servers are probed, so that a field with the server's own number does not look constant.
        for me in (0, 1):
            if not self._is_implemented(partial(self._probe, method, me, probed)):
                return "it is not implemented yet"
        required = _reply_fields(method)
        bodies = [body for examples in probed.values() for body, _ in examples]
        if probed and not any(fields_of(body).keys() >= required for body in bodies):
            return (
                "it is not an @rpc method that takes the paper's request and returns a reply with "
                f"{listed(sorted(required))}"
            )
        return ""

    def _list_omitted_replies(self, method: str) -> None:
        """Adds a note if the tester cannot build every reply that the server's requests of `method` may need."""
        outcomes = _OUTCOMES[method] if self._habits.has_log else ("yes", "stale")
        forms = [self._habits.replies.get((method, outcome)) for outcome in outcomes]
        learned = [form for form in forms if form is not None]
        unexplained = {field for form in learned for field in form.unexplained}
        if unexplained or len(learned) < len(forms):
            self._leave_out(
                f"some replies to your server's {_handler_name(method)} requests",
                f"the tester cannot work out what to put in {listed(sorted(unexplained)) or 'their fields'}",
            )

    def _probe(self, method: str, me: int, examples: _Replies, run: Run) -> None:
        """Sends fixed requests to the server, and adds its replies to `examples`.

        The test cannot see the server's state. So a correct `Peer` gets the same requests, and its state is used.
        """
        server = LoneServer(run, Script(size=5, me=me))
        twin = Peer(me)
        for request in _probes(method, me):
            body = self._habits.request(request)
            if body is None:
                continue
            outcome = twin.receive(request)
            reply = server.call(request.sender, request.method, body)
            answer = reply and reply.body
            should_accept = outcome == "yes"
            # An answer that lacks the field, such as a reply to InstallSnapshot, is taken to agree with the twin.
            accepts = fields_of(answer).get(AGREES.get(request.method, ""), should_accept)
            if bool(accepts) == should_accept:
                examples[outcome].append((answer, facts_of(fields_of(body), twin)))
            elif request.has_entries:
                return  # the twin's log is no longer the server's

    def _probe_stickiness(self, run: Run) -> None:
        """Sets `ignores_candidates` by asking the server for a vote right after a heartbeat.

        If the test cannot build these requests, it assumes that the solution ignores candidates, provided that the
        solution can lead.
        """
        habits = self._habits
        server = LoneServer(run, Script())
        heartbeat = habits.request(Request(APPEND, term=1, sender=1))
        vote = habits.request(Request(VOTE, term=2, sender=2))
        if heartbeat is None or vote is None:
            habits.ignores_candidates = habits.leads
            return
        server.call(1, APPEND, heartbeat)
        reply = server.call(2, VOTE, vote)
        if reply and not fields_of(reply.body).get("vote_granted"):
            habits.ignores_candidates = habits.leads  # a solution that refuses all votes has never had a leader


def _handler_name(method: str) -> str:
    return method.partition(".")[2]


def _reply_fields(method: str) -> set[str]:
    """Returns the fields that a reply to `method` has in the paper."""
    return {"term", AGREES[method]} if method in AGREES else {"term"}


def _probes(method: str, me: int) -> Iterator[Request]:
    """Yields requests that provoke every outcome. Terms and indexes vary, so that no two facts are always equal."""
    return _append_probes(me) if method == APPEND else _vote_or_snapshot_probes(method, me)


def _append_probes(me: int) -> Iterator[Request]:
    log = _entries(term=1, count=2 + me)
    for number, term in enumerate(_PROBED_TERMS, 1):
        base = log
        log = base + _entries(term, count=2 + number)
        stored = 0 if number == 1 else len(base)  # before the first round, the server's log is empty
        yield Request(APPEND, term, 2)
        yield Request(APPEND, term, 2, log, previous=stored, commit=me)  # the server now has `log`
        yield Request(APPEND, term, 2, log[: number + 1], previous=number, commit=me)  # it has this entry already

        # Server 3 leads a newer term, with a log that differs after `base`.
        other = base + _entries(term + 2, count=9)
        yield Request(APPEND, term + 2, 3)  # a server may refuse a term's first request for another reason
        yield Request(APPEND, term + 2, 3, other, previous=len(log) + number, commit=me)  # "short"
        yield Request(APPEND, term + 2, 3, other, previous=len(base) + 2 + me, commit=me)  # "conflict"
        log = other[: len(base) + 2]
        yield Request(APPEND, term + 2, 3, log, previous=len(base), commit=me)  # this replaces the entries of `term`

        yield Request(APPEND, term - number, 4)  # "stale", without entries
        yield Request(APPEND, term - number, 4, base, previous=1)  # "stale", with entries


def _vote_or_snapshot_probes(method: str, me: int) -> Iterator[Request]:
    log = _entries(term=1, count=2 + me)
    for number, term in enumerate(_PROBED_TERMS, 1):
        log += _entries(term - 5, count=number)
        yield Request(method, term, 2 + me, log)  # "yes"
        # A second candidate gets "no". A term has only one leader, so a second snapshot has the same sender.
        second_sender = 4 if method == VOTE else 2 + me
        yield Request(method, term, second_sender, log)
        yield Request(method, term - number, 4, log)  # "stale"


def _entries(term: int, count: int) -> Log:
    return (Entry(term, COMMAND),) * count
