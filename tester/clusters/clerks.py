"""Clients of the key/value service for tests. Their operations and results form the history that is checked.

clerk.put("x", "1", 0) --call from the test--> Clerk on its host --KV.put--> servers
      |                                                        |
      +--> history: call, return, result                       +--> ClerkRules: is the result one that a server gave?
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

from labrpc import shard_of
from labrpc.base.host_names import group_of, host_title
from labrpc.base.verdict import Rule, Verdict, callers_place
from labrpc.errors import UsageError
from labrpc.wire.journal import Booted
from tester.base.text import contrasted, short_repr
from tester.judge.applied_commands import AppliedLogs
from tester.judge.clerk_pace import Pace, pace_of
from tester.judge.clerk_rules import CERTAIN_NO_KEY, JUSTIFIED_MAYBE, ClerkRules
from tester.judge.control_results import checked
from tester.judge.history_clock import HistoryClock, host_of
from tester.judge.linearizability import Blame, NotLinearizable, Refutation, events_of, refutation_of
from tester.judge.log_place import effect_time, log_index, log_place
from tester.judge.operation_story import Answerer, OperationStory
from tester.judge.wrong_results import blame_wrong_results
from tester.porcupine import (
    KvInput,
    KvOutput,
    Model,
    Operation,
    kv_model,
    with_late_puts,
)
from tester.trace.journal_reader import read

if TYPE_CHECKING:
    from tester.clusters.cluster import Cluster


RIGHT_RESULT = Rule(
    "right-result",
    "A `get` or `put` call returns the correct result, given the operations before it. While the service "
    "cannot answer, the call keeps waiting.",
    kind="safety",
    part="3A",
    observes="The results that a clerk returns.",
)
"""The verdict's hosts are the clerk and the servers that answered it. Its events are the call and the return,
and the reply that gave the result. For a put that ended in MAYBE they have the retry instead of that reply.

Its facts are:
    key: the operation's key.
    call: "get" or "put".
    is_refused: whether the operation is a put that ended in VERSION.
    shard: the shard of the key.
    sent_again_after: for a put that ended in MAYBE, the answer after which the clerk retried it.
    nothing_failed: set if the run has no faults. A MAYBE then breaks `JUSTIFIED_MAYBE` instead, with the same facts.
"""

PATIENCE = 30.0
"""Seconds of the run's clock that an operation may take after the test has last removed an obstacle."""

_REPAIRS = "connect", "heal", "mend", "partition", "resume"

_MOST_LATE_PUTS = 3


class Clerk:
    """A handle on one client, which does one operation at a time."""

    def __init__(self, clerks: Clerks, name: str) -> None:
        self.name = name
        self._clerks = clerks
        self._busy = False

    def get(self, key: str) -> tuple[str, int, str]:
        """Returns the key's (value, version, err), where err is OK or NO_KEY.

        Raises:
            InvariantViolation: no server gave the clerk this result.
        """
        value, version, err = self._do("get", KvInput("get", key), key)
        return value, version, err

    def put(self, key: str, value: str, version: int) -> str:
        """Puts `value` if the key is at `version`, and returns OK, NO_KEY, VERSION or MAYBE.

        If a clerk returns MAYBE for a retried put that the server answered with NO_KEY or with OK, this method returns
        the server's answer, and the history records it. Only the rules `certain-no-key` and `justified-maybe` judge
        the clerk's own result.

        Raises:
            InvariantViolation: the servers' replies do not allow this result.
        """
        err: str = self._do("put", KvInput("put", key, value, version), key, value, version)
        return err

    # -------------------------------------------------------------- for error messages

    def demand(self, holds: object, why: str, **facts: Any) -> None:
        """Asserts a claim about the latest operation: `clerk.demand(clerk.put("k", "x", 0) == "OK", "but k is new")`.

        Raises:
            AssertionError: the claim is false. The message gives the operation's result, followed by `why`.
        """
        __tracebackhide__ = True
        if not holds:
            raise self._clerks.blame(self.latest, why, place=callers_place(), **facts).error()

    def told(self, why: str) -> str:
        """Returns an error message with the result of the latest operation, followed by `why`; see `Clerks.blame`."""
        return self._clerks.told(self.latest, why)

    def what_it_did(self, since: float, until: float) -> str:
        """Describes the requests that the client sent between two times (in seconds), or how long it was silent."""
        return self._clerks.story().what_it_did(self.name, round(since * 1e9), round(until * 1e9))

    @property
    def latest(self) -> Operation:
        """The client's latest operation, with times in ns."""
        return next(op for op in reversed(self._clerks.history) if op.client_id == self.name)

    # -------------------------------------------------------------- requests and locks

    @property
    def requests(self) -> int:
        """How many requests the client has sent to servers so far."""
        return self._clerks.rules.requests.get(self.name, 0)

    def pace(self) -> Pace:
        """Measures how the client has spaced its requests throughout its current or latest call."""
        return pace_of(self._clerks.coordinator.journal, self.name)

    def lock(self, name: str) -> Lock:
        """Returns a handle with which this client acquires and releases the lock `name`."""
        return Lock(self, name)

    @property
    def rules(self) -> ClerkRules:
        return self._clerks.rules

    def leave(self) -> None:
        """Stops the client for good."""
        self._clerks.coordinator.crash(self.name)

    def call(self, control: str, *args: Any) -> Any:
        """Calls a method of the client's program."""
        if self._busy:
            raise UsageError(f"clerk {self.name} is still in an operation; use one clerk for each task")
        self._busy = True
        try:
            value = self._clerks.call(self.name, control, *args)
            return checked(self.name, control, value, self._clerks.coordinator)
        finally:
            self._busy = False

    def _do(self, control: str, asked: KvInput, *args: Any) -> Any:
        clerks = self._clerks
        position = len(clerks.history)
        clerks.history.append(Operation(self.name, asked, clerks.clock.call_time(self.name)))
        clerks.rules.begin(self.name)
        result = self.call(control, *args)
        if result is None:
            raise UsageError(f"clerk {self.name} is not running")
        if control == "put":
            return clerks.conclude(position, asked, KvOutput(result, "", 0), clerks.clock.return_time()).err
        value, version, err = result
        clerks.conclude(position, asked, KvOutput(err, value, version), clerks.clock.return_time())
        return result


class Lock:
    """A handle on a lock that the client keeps in a key of the store."""

    def __init__(self, clerk: Clerk, name: str) -> None:
        self._clerk = clerk
        self._name = name

    def acquire(self) -> None:
        """Waits until this client holds the lock. The run fails if the lock then has two holders."""
        self._acquire("acquire")

    def acquire_with_another(self) -> None:
        """Acquires the same lock through a second `Lock` object of this client."""
        self._acquire("acquire_with_another")

    def _acquire(self, control: str) -> None:
        clerk = self._clerk
        clerk.call(control, self._name)
        if clerk._clerks.coordinator.is_up(clerk.name):  # the call also ends if the client crashes
            clerk.rules.lock_acquired(clerk.name, self._name)

    def release(self) -> None:
        rules = self._clerk.rules
        rules.begin_release(self._clerk.name, self._name)
        self._clerk.call("release", self._name)
        del rules.releasing[self._clerk.name]
        self._clerk._clerks.obstacle_ends()


class Clerks:
    """The clients of one cluster, and the history of their operations.

    Args:
        cluster: the cluster whose servers the clients call.
        program, config: the program module that runs on each client's host, and its `host.config`.
        patience: the timeout of an operation, in seconds.
        unjudged: see `ClerkRules`.
    """

    handle: type[Clerk] = Clerk
    model_name = "kv"
    """The name of the model in saved history files."""

    def __init__(
        self,
        cluster: Cluster,
        *,
        program: str = "tester.programs.clerk",
        config: dict[str, Any] | None = None,
        patience: float = PATIENCE,
        unjudged: str = "",
    ) -> None:
        self._program, self._config = program, config or {}
        self.patience_ns = round(patience * 1e9)
        self.coordinator = cluster.coordinator
        self.history: list[Operation] = []
        """Operations in the order of their calls; times in ns of the run's clock."""
        self.clock = HistoryClock(cluster.coordinator)
        self._retried: list[tuple[Operation, str]] = []
        """(put, the result that its clerk gave) for each retried put that may still take effect after its return."""
        self._first_in_doubt: Operation | None = None
        self.rules = ClerkRules(cluster.coordinator, unjudged)
        self._applied: AppliedLogs | None = getattr(cluster, "applied", None)
        self._servers = cluster.names
        self._count = 0
        self._possible_since = 0
        self._hosts_in_a_call: list[str] = []
        self._suspended: list[str] = []
        cluster.journal.listeners.append(self.rules.observe)
        cluster.network.listeners.append(self._network_changed)
        cluster.journal.subscribe(self._booted, [Booted])

    def call(self, host: str, control: str, *args: Any) -> Any:
        """Calls a method of a client's program.

        The time limit starts again at each `obstacle_ends`, and does not run while the client can reach no majority.
        """
        self._hosts_in_a_call.append(host)
        try:
            return self.coordinator.control(
                host, control, *args, limit_ns=self.patience_ns, possible_since=lambda: self._start_of_limit(host)
            )
        finally:
            self._hosts_in_a_call.remove(host)

    def _start_of_limit(self, host: str) -> int:
        own_groups = self._groups_in_reach(host)
        if not own_groups or host in self._suspended:
            return self.coordinator.now
        # A test may keep `host` away from one group until another client's call returns. Then that call is to blame.
        if any(own_groups < self._groups_in_reach(other) for other in self._hosts_in_a_call):
            return self.coordinator.now
        return self._possible_since

    def _groups_in_reach(self, host: str) -> set[str]:
        """Returns the groups in which `host` can reach a majority that could elect one of its members."""
        size_by_group = Counter(map(group_of, self._servers))
        reached_servers = [server for server in self._servers if self._can_talk(host, server)]
        groups = set()
        for leader in reached_servers:
            group = group_of(leader)
            members = (server for server in reached_servers if group_of(server) == group)
            voters = [server for server in members if server == leader or self._can_talk(leader, server)]
            if 2 * len(voters) > size_by_group[group]:
                groups.add(group)
        return groups

    def _can_talk(self, host: str, other: str) -> bool:
        network = self.coordinator.network
        return network.is_open(host, other) and network.is_open(other, host)

    def suspend(self, clerks: Iterable[Clerk]) -> None:
        """Pauses `clerks`, and stops the time limits of their calls, until `resume_suspended`."""
        for clerk in clerks:
            self._suspended.append(clerk.name)
            self.coordinator.network.pause(clerk.name)

    def resume_suspended(self) -> None:
        while self._suspended:
            self.coordinator.network.resume(self._suspended.pop(0))

    def obstacle_ends(self) -> None:
        """Records that the test has ended a fault, restarted a server or released a lock. A client may have waited."""
        self._possible_since = self.coordinator.now

    def _booted(self, event: Booted) -> None:
        if event.host in self._servers:
            self.obstacle_ends()

    def _network_changed(self, kind: str, detail: str) -> None:
        if kind in _REPAIRS:
            self.obstacle_ends()

    def boot(self, servers: list[str] | None = None) -> Clerk:
        """Starts a new client on its own host. The client can call `servers`, or by default all servers."""
        name = f"c{self._count}"
        self._count += 1
        self.coordinator.boot(name, self._program, servers or self._servers, self._config)
        return self.handle(self, name)

    def conclude(
        self, position: int, asked: KvInput, output: KvOutput, at: float, only: Rule | None = None
    ) -> KvOutput:
        """Checks the result of the get or put at `history[position]`, and records it. Returns the recorded output."""
        begun = self.history[position]
        clerk = host_of(begun)
        recorded = self._sharpened(clerk, asked, output, only)
        # `judge` forgets the operation's requests, so they are counted first.
        is_in_doubt = recorded.err == "MAYBE" and self.rules.attempts_at(clerk, asked) > 1
        is_retried = asked.op == "put" and self.rules.requests_in_operation(clerk) > 1
        self.rules.judge(clerk, asked, output, only=only)
        self.history[position] = Operation(clerk, begun.input, begun.call_time, recorded, at)
        if is_in_doubt:
            self._first_in_doubt = self._first_in_doubt or self.history[position]
        if recorded.err != "OK" and (output.err == "MAYBE" or (output.err == "NO_KEY" and is_retried)):
            self._retried.append((self.history[position], output.err))
        return recorded

    def _sharpened(self, clerk: str, asked: KvInput, output: KvOutput, only: Rule | None) -> KvOutput:
        """Replaces a MAYBE with the servers' only answer, if that is NO_KEY or OK; see `Clerk.put`."""
        if output.err != "MAYBE":
            return output
        answer = self.rules.only_answer(clerk, asked)
        if answer == "NO_KEY" or (answer == "OK" and only is None):  # with `only`, students design the replies
            return KvOutput(answer)
        return output

    @property
    def checked_history(self) -> list[Operation]:
        """The history that the checker gets: `history`, plus late attempts of retried puts.

        Such an attempt may still be in the network when its put returns, and take effect afterwards.
        """
        return with_late_puts(self.history, (put for put, _ in self._retried))

    def _refutation(self, model: Model, blame: Blame | None = None) -> Refutation | None:
        """Returns the reason why `checked_history` does not fit `model`, or None if it fits.

        The history may fit only if a put took effect after it had returned NO_KEY. In that case this method returns
        None, and reports that `CERTAIN_NO_KEY` is broken.
        """
        promised = with_late_puts(self.history, (put for put, err in self._retried if err == "MAYBE"))
        broken = refutation_of(model, promised, blame=blame)
        if broken is None or len(checked := self.checked_history) == len(promised):
            return broken
        found = refutation_of(model, checked, blame=blame)
        if found is None:
            self.coordinator.rule_broken(self._hasty_no_key(broken))
        return found

    def _hasty_no_key(self, broken: Refutation) -> Verdict:
        """Returns the verdict on a history that is `broken` unless a put took effect after it had returned NO_KEY."""
        text = (
            "the history is linearizable only if a retried put took effect after it had returned NO_KEY (the "
            f"result should be MAYBE); if that put had no effect: {broken.why}"
        )
        late = [put for put, err in self._retried if err == "NO_KEY"]
        keys = [operation.input.key for operation in broken.named]
        suspects = [put for put in late if put.input.key in keys] or late
        events = events_of(suspects[-_MOST_LATE_PUTS:], read(self.coordinator.journal))
        return CERTAIN_NO_KEY.broken(text, events=events, call="put", is_refused=False)

    def story(self) -> OperationStory:
        """Returns the trace of the run so far. This reads the whole journal, so use it only for error messages."""
        return OperationStory(read(self.coordinator.journal))

    def _answerer(self, operation: Operation, story: OperationStory) -> Answerer:
        if self._applied is None:
            return Answerer()
        asked, since = operation.input, 0
        for earlier in self.history:
            is_put = earlier.input.op == "put" and earlier.input.key == asked.key and earlier.output == KvOutput("OK")
            if is_put and earlier.return_time is not None and earlier.return_time <= operation.call_time:
                since = max(since, effect_time(earlier, self._applied))
        return story.answerer(operation, since=since)

    def told(self, operation: Operation, why: str) -> str:
        return self.blame(operation, why).text

    def blame(self, operation: Operation, why: str, **fields: Any) -> Verdict:
        """Returns a verdict on the wrong result of `operation`. Its text has the result, `why`, and likely causes.

        clerk 3's put('k', 'a', version 0) ended in OK, though the key had version 1; it was answered by server 0
        """
        story = self.story()
        clerk = host_of(operation)
        asked = operation.input
        clauses = [f"{host_title(clerk)}'s {_describe_result(operation, self._last_value_put(asked.key))}, {why}"]
        hosts = [clerk]
        rule = RIGHT_RESULT
        if _ended_in(operation, "NO_KEY") and (operation, "MAYBE") in self._retried:
            clauses.append("NO_KEY was the server's answer, which the clerk reported as MAYBE")

        if _ended_in(operation, "MAYBE"):  # the question is why the clerk retried, and not who answered
            cause, fields["sent_again_after"] = story.why_sent_again(operation)
            clauses.append(cause)
            messages = story.retry_of(operation)
            if fields.get("nothing_failed"):
                rule = JUSTIFIED_MAYBE
                # A server's answer may have forced the clerk to retry, and so may its silence.
                if fields["sent_again_after"] or (messages and story.is_unanswered(operation, messages[0])):
                    hosts.insert(0, messages[0].target)
        else:
            for what, who in self._answerers(operation, story):
                clauses.append(f"{what} was answered by {who.told}")
                hosts.append(who.server)
                fields["index"] = fields.get("index") or who.log_index
            messages = story.replies_behind(operation)[-1:]

        fields.update(call=asked.op, is_refused=_ended_in(operation, "VERSION"), shard=shard_of(asked.key))
        events = sorted((*events_of([operation], story.trace), *(message.order for message in messages)))
        return rule.broken("; ".join(filter(None, clauses)), *hosts, events=events, **{"key": asked.key, **fields})

    def _last_value_put(self, key: str) -> str | None:
        for operation in reversed(self.history):
            if operation.input.op == "put" and operation.input.key == key:
                value: str = operation.input.value
                return value
        return None

    def _answerers(self, operation: Operation, story: OperationStory) -> Iterator[tuple[str, Answerer]]:
        """Yields the servers whose answers may have caused a wrong result, each with the words for its request."""
        requests = {
            "the request": operation,
            "the put's version came from a get() that": self._read_before(operation),
        }
        for what, request in requests.items():
            if request is not None and (who := self._answerer(request, story)).server:
                yield what, who

    def _read_before(self, put: Operation) -> Operation | None:
        """Returns the get from which the refused `put` took its version, or None.

        Only the client's operation right before the put is considered.
        """
        if put.input.op != "put" or put.output is None or put.output.err == "OK":
            return None
        earlier = [op for op in self.history if op.client_id == put.client_id and op.call_time < put.call_time]
        if not earlier:
            return None
        get = earlier[-1]
        if (get.input.op, get.input.key) != ("get", put.input.key) or get.output is None:
            return None
        return get if get.output.version == put.input.version else None

    def first_in_doubt(self) -> Operation | None:
        """Returns the first put that was sent more than once and ended in MAYBE, if any."""
        return self._first_in_doubt

    def assert_linearizable(self) -> None:
        """Checks that the history so far is linearizable.

        Raises:
            NotLinearizable: it is not. The message names an operation that fits into no order, and explains why.
        """
        found = self._refutation(kv_model(), blame_wrong_results)
        if found is None:
            return
        story = self.story()
        more, servers, index = self._describe_effects(found.named, story)
        is_refused = any(_ended_in(operation, "VERSION") for operation in found.named)
        call = key = None
        if found.culprit is not None:
            call, key = found.culprit.input.op, found.culprit.input.key
        verdict = found.verdict(story.trace, more, *servers, index=index, call=call, key=key, is_refused=is_refused)
        raise verdict.error(NotLinearizable)

    def _describe_effects(self, named: list[Operation], story: OperationStory) -> tuple[str, list[str], int | None]:
        """Describes where in the log each of the `named` operations took effect, and who answered it.

        Returns the text, the servers that answered, and the first log index that the text mentions.
        """
        applied = self._applied
        if applied is None:
            return "", [], None
        text = ""
        servers: list[str] = []
        index = None
        for operation, title in zip(named, _titles(named), strict=True):
            since = min((effect_time(other, applied) for other in named if other is not operation), default=0)
            who = story.answerer(operation, since=since)
            if who.server:
                servers.append(who.server)
            index = index or log_index(operation, applied) or who.log_index
            answered = f"was answered by {who.told}" if who.told else ""
            if clauses := " and ".join(filter(None, (log_place(operation, applied), answered))):
                text += f"; {title} {clauses}"
        return text, servers, index


def _titles(operations: list[Operation]) -> Iterator[str]:
    """Names each operation, as in "clerk 0's get". Two that would have the same name are "earlier" and "later"."""
    kinds = [(host_title(host_of(operation)), operation.input.op) for operation in operations]
    for number, (clerk, call) in enumerate(kinds):
        if kinds.count((clerk, call)) == 1:
            yield f"{clerk}'s {call}"
        else:
            yield f"{clerk}'s {'later' if number else 'earlier'} {call}"


def _describe_result(operation: Operation, expected: object = None) -> str:
    """Describes an operation and its result. A long value is cut to the part that differs from `expected`."""
    asked, result = operation.input, operation.output
    if asked.op == "put":
        title = f"put({asked.key!r}, {short_repr(asked.value)}, version {asked.version})"
    else:
        title = f"get({asked.key!r})"
    if result is None:
        return f"{title} has not returned"
    if asked.op == "get" and result.err == "OK":
        return f"{title} returned {contrasted(result.value, expected)[0]} (version {result.version})"
    return f"{title} returned {result.err}"


def _ended_in(operation: Operation, err: str) -> bool:
    return operation.output is not None and operation.output.err == err
