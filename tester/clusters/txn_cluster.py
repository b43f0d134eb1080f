"""The cluster of part 6: the sharded store of part 5, with transactions in its servers and clerks.

Students design the messages of a transaction themselves, so clerks are judged by their history alone.
"""

from __future__ import annotations

import contextlib
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from msgspec.structs import replace

from labrpc.base.host_names import group_of, host_title, is_clerk
from labrpc.errors import CodeFault
from labrpc.wire.journal import Delivered, Sent
from labrpc.wire.journal_search import call_events, naming
from tester.clusters.clerks import Clerk, Clerks
from tester.clusters.commit_cuts import MessageCut
from tester.clusters.shard_cluster import PATIENCE, STORE, ShardCluster
from tester.judge.clerk_rules import CERTAIN_NO_KEY
from tester.judge.control_results import RESULT_TYPES
from tester.judge.graded_rules import COMMIT_ASKS
from tester.judge.history_clock import host_of
from tester.judge.linearizability import JUSTIFIED_CONFLICT, SERIALIZABLE, NotLinearizable, Refutation
from tester.judge.shard_rules import ShardRules
from tester.porcupine import KvInput, KvOutput, Model, Operation, TxnInput, transaction_model
from tester.porcupine.models.decide_transactions import analyse
from tester.porcupine.models.dependency_graph import Anomaly
from tester.porcupine.models.transaction_effects import ENDINGS

__all__ = ["ClerkDied", "TxnClerk", "TxnCluster"]

__tracebackhide__ = True


class ClerkDied(Exception):
    """The test has crashed a clerk in the middle of an operation. Its outcome is unknown."""


class TxnClerk(Clerk):
    """A handle on one client with transactions. An operation raises `ClerkDied` if the clerk crashes during it."""

    _clerks: _TxnClerks

    def commit(self, expected: Mapping[str, int], writes: Mapping[str, str]) -> str:
        """Commits `writes` if the keys have the `expected` versions. Returns COMMITTED, STALE or CONFLICT."""
        asked = TxnInput("commit", expected=tuple(expected.items()), writes=tuple(writes.items()))
        replies = self._clerks.replies_by_host[self.name]
        outcome: str = self._do("commit", asked, dict(expected), dict(writes))
        if expected and self._clerks.replies_by_host[self.name] == replies:
            self._report_commit_without_reply(outcome)
        return outcome

    def _report_commit_without_reply(self, outcome: str) -> None:
        coordinator = self._clerks.coordinator
        text = (
            f"{host_title(self.name)}'s commit() returned {outcome}, but no group sent the clerk a reply during that "
            "call; commit() must send the transaction to the groups, and wait for a reply"
        )
        verdict = COMMIT_ASKS.broken(text, self.name)
        coordinator.rule_broken(naming(verdict, coordinator.journal, call_events(coordinator.running_task.control)))

    def _do(self, control: str, asked: KvInput | TxnInput, *args: Any) -> Any:
        history, coordinator = self._clerks.history, self._clerks.coordinator
        if not coordinator.is_up(self.name):
            raise ClerkDied
        self._clerks.rules.begin(self.name)
        put = asked if control == "put" else None
        if isinstance(asked, KvInput):
            asked = TxnInput(asked.op, asked.key, asked.value, asked.version)
        position, called = len(history), self._clerks.clock.call_time(self.name)
        history.append(Operation(self.name, asked, called))
        result = self.call(control, *args)
        if result is None:
            raise ClerkDied
        output = KvOutput(result[2], *result[:2]) if control == "get" else KvOutput(result)
        if output.err not in ENDINGS[control]:
            allowed = " or ".join(ENDINGS[control])
            text = f"{host_title(self.name)}: {control}() returned {output.err:.40}, expected {allowed}"
            events = call_events(coordinator.running_task.control)(coordinator.journal)
            raise RESULT_TYPES.broken(text, self.name, events=events, call=control).error(CodeFault)
        returned = self._clerks.clock.return_time()
        if isinstance(put, KvInput):
            return self._clerks.conclude(position, put, output, returned, only=CERTAIN_NO_KEY).err
        history[position] = Operation(self.name, asked, called, output, returned)
        return result


class _TxnClerks(Clerks):
    handle = TxnClerk
    model_name = "txn-kv"

    def __init__(self, cluster: ShardCluster) -> None:
        config = {"names": cluster.names}
        super().__init__(cluster, program=cluster.client_program, config=config, patience=PATIENCE, unjudged=STORE)
        self._sent_at: dict[int, int] = {}
        """When each request of a clerk was sent, by message number."""
        self._longest_ns = 0
        """The longest time that any request of a clerk has spent in the network and in its handler."""
        self.replies_by_host: Counter[str] = Counter()
        """How many replies the groups have sent to each host."""
        cluster.journal.subscribe(self._time_request, [Sent, Delivered])
        cluster.journal.subscribe(self._count_reply, [Sent])

    def _count_reply(self, event: Sent) -> None:
        if event.reply_to and group_of(event.source):
            self.replies_by_host[event.target] += 1

    def _time_request(self, event: Sent | Delivered) -> None:
        if isinstance(event, Sent) and is_clerk(event.source):
            self._sent_at[event.message] = event.at
        request = event.reply_to if isinstance(event, Sent) else event.message
        self._longest_ns = max(self._longest_ns, event.at - self._sent_at.get(request, event.at))

    def assert_linearizable(self) -> None:
        # A needless CONFLICT is reported only once, because after that it would double the cost of every check.
        is_known = JUSTIFIED_CONFLICT.name in self.coordinator.waived
        found = self._refutation(transaction_model(late=None if is_known else self._longest_ns / 1e9))
        if found is None:
            return
        trace = self.story().trace
        if anomaly := self._refutation(transaction_model(late=None)):
            raise self._with_suspects(anomaly).verdict(trace, rule=SERIALIZABLE).error(NotLinearizable)
        verdict = found.verdict(trace, rule=JUSTIFIED_CONFLICT)
        self.coordinator.rule_broken(replace(verdict, text=f"a commit was aborted without a reason: {found.why}"))

    def _with_suspects(self, refutation: Refutation) -> Refutation:
        """Blames the operation that has read a wrong version first. The checker may begin with a correct one."""
        history = self.checked_history
        anomaly = analyse(history, late=None)
        if not isinstance(anomaly, Anomaly):
            return refutation
        operations = [history[index] for index in anomaly.operations]
        # In a cycle, the operation after the outdated reader is the one that replaced the version.
        if "rw" in anomaly.edges:
            start = anomaly.edges.index("rw")
            operations = [*operations[start:], *operations[:start]]
        elif anomaly.name == "dirty read":
            operations.reverse()
        # A commit's result may be the wrong one instead, as when it says STALE although it has taken effect.
        rivals = [each for each in operations[1:] if each.input.op != "get" and each.return_time is not None]
        if anomaly.name == "read skew" and [each.input.op for each in operations] == ["get", "commit", "get"]:
            return refutation._replace(culprit=operations[0], why=_read_skew_text(*operations))
        return refutation._replace(culprit=operations[0], rivals=rivals)


def _read_skew_text(late_get: Operation, commit: Operation, early_get: Operation) -> str:
    late_reader, writer, early_reader = (host_title(host_of(each)) for each in (late_get, commit, early_get))
    return (
        f"read skew; {early_reader} read what {writer}'s commit had written to {early_get.input.key!r}, and afterwards "
        f"{late_reader} read version {late_get.output.version} of {late_get.input.key!r}, which that commit replaces"
    )


class TxnCluster(ShardCluster):
    """A `ShardCluster` with transactions. `assert_linearizable` checks that the history is strictly serializable."""

    server_program = "tester.programs.txn_server"
    client_program = "tester.programs.txn_client"
    clerks: _TxnClerks
    message_cut: MessageCut | None = None
    """The fault that waits for a message of the current commit."""
    has_interrupted_a_commit = False
    """Whether a fault has struck a commit that had already reached a server."""

    def clerk(self) -> TxnClerk:
        """Starts one more client."""
        clerk = self.clerks.boot()
        assert isinstance(clerk, TxnClerk)
        return clerk

    def operations(self) -> tuple[Model, Sequence[Operation]] | None:
        return (transaction_model(late=None), self.clerks.checked_history) if self.clerks.history else None

    def happens_as_a_round(self, kind: str, sentence: str) -> bool:
        """Whether the test's next round of `kind` takes place. `sentence` describes it in the story of a shrunk run."""
        return self.events.happens(f"round/{kind}", sentence)

    @contextlib.contextmanager
    def whole_round(self) -> Iterator[None]:
        """Within the block, a shrunk run omits no fault. So omitting one round does not renumber another's faults."""
        before = self.events.are_certain, self.network.events.are_certain
        self.events.are_certain = self.network.events.are_certain = True
        try:
            yield
        finally:
            self.events.are_certain, self.network.events.are_certain = before

    def _count_steps(self, event: Sent) -> None:
        super()._count_steps(event)
        if self.message_cut is not None:
            self.message_cut.observe(event)

    def _new_rules(self) -> ShardRules:
        return ShardRules(self.coordinator, judges_answers=False)

    def _new_clerks(self) -> Clerks:
        return _TxnClerks(self)

    def _boot_in_group(self, name: str, peers: list[str], config: dict[str, Any]) -> None:
        names = list(dict.fromkeys([*peers, *self.names]))
        self.coordinator.boot(name, self.program, names, {**config, "names": names, "servers": len(peers)})
