"""Compares the work that the replicas of the counter have done, to explain a wrong count in part 3B.

    the state machine of each replica --call `record`--> ReplicaRecord --difference--> who went wrong, and since when

A correct RSM executes the same commands in the same order on each replica, each once.
"""

from __future__ import annotations

from collections.abc import Container
from dataclasses import dataclass
from typing import Any

from labrpc.base.verdict import Verdict
from tester.base.text import listed
from tester.judge.graded_rules import RIGHT_COUNT

_LARGEST, _LONGEST_RECORD = 1 << 63, 1000
"""The upper limits for a replica's record: on each number in it, and on the length of its `runs`."""


@dataclass(frozen=True)
class ReplicaRecord:
    """The number of changes that a replica has made to its counter: in total, and before each command.

    Each "inc" and each "dec" is a change.

    Attributes:
        last: the index of the last command that the replica took out of `apply_ch`.
        done: the total number of changes.
        runs: the counts, run-length encoded as (first index of the run, changes before it, changes per command).
        restores: index -> the replica that called `restore` just before this command. It is another replica if this
            one got its state from that replica's snapshot.
    """

    last: int
    done: int
    runs: list[tuple[int, int, int]]
    restores: dict[int, int]

    @classmethod
    def read(cls, answer: Any) -> ReplicaRecord | None:
        """Reads the result of the test's call `record`. None if it is malformed, or if the replica took no command."""
        try:
            last, done, runs, restores = answer
            record = cls(
                _count(last),
                _count(done),
                [(_count(index), _count(before), _count(before + step) - before) for index, before, step in runs],
                {_count(index): _count(replica) for index, replica in restores},
            )
        except TypeError, ValueError, OverflowError:
            return None
        return record if 0 < len(record.runs) < _LONGEST_RECORD and record.first <= last else None

    @property
    def first(self) -> int:
        return self.runs[0][0]

    def done_before(self, index: int) -> int:
        """Returns the number of changes made before command `index`, which must be `first` or later.

        Returns the total if the replica has not taken that command yet.
        """
        if index > self.last:
            return self.done
        start, before, step = next(run for run in reversed(self.runs) if run[0] <= index)
        return before + step * (index - start)


def _count(value: Any) -> int:
    if type(value) is not int or not 0 <= value < _LARGEST:
        raise ValueError
    return value


def unrestored(records: dict[int, ReplicaRecord]) -> Verdict | None:
    """Returns a verdict on a replica that skipped the first commands without restoring a snapshot, or None."""
    for server, record in records.items():
        if record.first > 1 and not record.restores and not record.done_before(record.first):
            text = (
                f"server {server} has restored no snapshot, but its first command was index {record.first}, expected "
                "index 1"
            )
            return RIGHT_COUNT.broken(text, server, index=record.first)
    return None


def difference(records: dict[int, ReplicaRecord], *, possible: Container[int] = ()) -> Verdict | None:
    """Compares the replicas' numbers of changes. Returns a verdict on a replica that differs, or None.

    The verdict says since which index the replica differs. A replica that has taken fewer commands also gets a verdict,
    so all replicas must have had time to execute every committed command.

    Args:
        possible: the numbers of changes that the test's requests can have made. The verdict prefers to name a replica
            with another number, even if most replicas agree with that one.
    """
    last = max((record.last for record in records.values()), default=0)
    for server, record in records.items():
        if record.last < last:
            text = f"server {server} has read apply_ch only up to index {record.last}"
            return RIGHT_COUNT.broken(f"{text}, but another server has reached index {last}", server, index=record.last)
    groups: dict[int, list[int]] = {}
    for server, record in records.items():
        groups.setdefault(record.done, []).append(server)
    if len(groups) < 2:
        return None
    *_, (odd, *_), most = sorted(groups.values(), key=lambda group: (records[group[0]].done in possible, len(group)))
    one, other = records[odd], records[most[0]]
    since = _divergence_index(one, other)
    for record, peer in ((one, most[0]), (other, odd)):
        if since in record.restores:
            replica = record.restores[since]
            more = record.done_before(since) > records[peer].done_before(since)
            had = "fewer" if more else "more"
            text = (
                f"server {replica} restored a snapshot and continued with index {since}, but server {peer} had "
                f"executed {had} counter operations before that index than server {replica}; a snapshot must hold "
                "exactly the state at its index"
            )
            if not more:  # a late restore() undoes the commands that the reader has executed in the meantime
                text += ", and must be restored before any later command is executed"
            return RIGHT_COUNT.broken(text, replica, peer, index=since)

    began = since > max(one.first, other.first)
    counts = [record.done - (record.done_before(since - 1) if began else 0) for record in (one, other)]
    summary = (
        f"{f'from index {since - 1} on, ' if began else ''}server {odd} has executed "
        f"{'more' if one.done > other.done else 'fewer'} counter operations ({counts[0]}) than {_servers(most)} "
        f"({counts[1]})"
    )
    if began:
        rule = _broken_promise(one, other, since - 1)
        return RIGHT_COUNT.broken(f"{summary}: {rule}", odd, *most, index=since - 1)
    early = [server for server, record in records.items() if record.first == 1 and record.done_before(1)]
    summary += f"; server {early[0]} executed operations before any command came out of apply_ch" if early else ""
    return RIGHT_COUNT.broken(summary, odd, *most)


def _broken_promise(odd: ReplicaRecord, other: ReplicaRecord, index: int) -> str:
    """Says what the replica `odd` should have done with the command at `index`, at which it begins to differ."""
    have_both_executed = all(record.done_before(index + 1) != record.done_before(index) for record in (odd, other))
    if have_both_executed and odd.done > other.done:
        return "each command must be executed only once"
    return "every server must execute each committed command, whether submit() waits for it or not"


def _divergence_index(one: ReplicaRecord, other: ReplicaRecord) -> int:
    """Returns the index at which the two replicas diverge for good: from there on, their numbers of changes differ."""
    first = max(one.first, other.first)
    turns = {one.last, *(index for record in (one, other) for index, *_ in record.runs if index > first), first}
    for index in sorted(turns, reverse=True):  # between these indices, the difference changes linearly
        if one.done_before(index) == other.done_before(index):
            return index + 1
    return first


def _servers(servers: list[int]) -> str:
    return f"{'servers' if len(servers) > 1 else 'server'} {listed(servers)}"
