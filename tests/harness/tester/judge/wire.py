"""Hand-made messages between Raft servers, for tests of the judge's rules."""

from __future__ import annotations

from typing import Any

from labrpc.simulation.coordinator import Coordinator
from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Applied, Delivered, Journal, Sent
from tester.judge.elections import NO_LATE_REQUEST, NO_LATE_VOTE
from tester.judge.raft_check import RaftGroup
from tester.judge.saved_first import EVERY_TERM_SAVED
from tests.harness.conftest import FixedDisturbance

MS = 1_000_000
"""Nanoseconds in a millisecond."""

OTHER_FIELDS = "Raft.append_entries lacks the handout's fields, so the rules of logs and commitment were not checked"
"""The warning that `RaftWire.heartbeat` causes."""

_WAIVED_ADVICE = EVERY_TERM_SAVED, NO_LATE_REQUEST, NO_LATE_VOTE


class RaftWire:
    """Passes messages to the checks that `judge` is given. It stands in for the coordinator and for the probe.

    Each message is sent at the time `now`, in ns. Its number is the result of the method that sends it.
    """

    def __init__(self, servers: int = 5, group: str = "") -> None:
        self.now = 3_214_000_000
        self.count = 0
        self.warnings: list[str] = []
        self.waiver = lambda rule: "is advice" if rule in _WAIVED_ADVICE else ""
        self.waived, self.waived_texts, self.warning_listeners = {}, {}, []
        self.journal, self.disturbance = Journal(), FixedDisturbance()
        self.group = RaftGroup(self, self, servers, group)  # type: ignore[arg-type]

    def observe(self, event: Any) -> None:
        self.journal.append(event)

    def evidence(self) -> str:
        return ""

    def lose_saves(self) -> None:
        """From now on the disks answer that they lack what they are asked for."""

    def judge(self, *kinds: Any, **options: Any) -> Any:
        """Makes a check of each kind listen; returns the last."""
        checks = [kind(self.group, **options) for kind in kinds]
        self.group.trace.listen(checks)
        return checks[-1]

    def applies(self, server: int | str, **fields: Any) -> None:
        self.observe(Applied(self.now, str(server), encode(Record("ApplyMsg", fields))))

    rule_broken = Coordinator.rule_broken

    def fail(self, error: BaseException) -> None:
        raise error

    def send(
        self, source: int, target: int, method: str, reply_to: int = 0, incarnation: int = 1, **fields: Any
    ) -> int:
        self.count += 1
        source_name, target_name = (f"{self.group.prefix}{each}" for each in (source, target))
        payload = encode(Record("Message", fields))
        self.observe(
            Sent(self.now, self.count, reply_to, source_name, incarnation, target_name, f"Raft.{method}", payload)
        )
        return self.count

    def deliver(self, message: int) -> int:
        """`message` arrives."""
        self.observe(Delivered(self.now, message))
        return message

    def ask_vote(self, source: int, target: int, term: int, incarnation: int = 1, **more: Any) -> int:
        fields = {"term": term, "candidate_id": source, "last_log_index": 0, "last_log_term": 0, **more}
        return self.send(source, target, "request_vote", incarnation=incarnation, **fields)

    def answer_vote(
        self, request: int, voter: int, candidate: int, term: int, granted: bool = True, incarnation: int = 1
    ) -> int:
        return self.send(voter, candidate, "request_vote", request, incarnation, term=term, vote_granted=granted)

    def heartbeat(self, leader: int, target: int, term: int, incarnation: int = 1) -> int:
        return self.send(leader, target, "append_entries", incarnation=incarnation, term=term, leader_id=leader)

    def answer_append(
        self, request: int, follower: int, leader: int, term: int, success: bool = True, incarnation: int = 1
    ) -> int:
        return self.send(follower, leader, "append_entries", request, incarnation, term=term, success=success)
