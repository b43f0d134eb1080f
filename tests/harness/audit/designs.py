"""Reads the state of each Raft design on which mutants are planted. It reads only fields, so their code never runs."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from operator import attrgetter
from typing import Any, NamedTuple


class Log(NamedTuple):
    """`terms` begins at index `first`. It may begin with placeholders for the entries up to `compacted`."""

    compacted: int
    first: int
    terms: tuple[int, ...]

    @property
    def last(self) -> int:
        return self.first + len(self.terms) - 1

    def term_at(self, index: int) -> int | None:
        return self.terms[index - self.first] if self.first <= index <= self.last else None


class State(NamedTuple):
    role: str
    term: int
    vote: int | None
    commit: int
    log: Log


def _log(compacted: int, entries: Iterable[Any], *, first: int | None = None) -> Log:
    return Log(compacted, compacted + 1 if first is None else first, tuple(map(attrgetter("term"), entries)))


def _with_usual_names(raft: Any, role: str, log: Log) -> State:
    return State(role.lower(), raft.current_term, raft.voted_for, raft.commit_index, log)


def _reference(raft: Any) -> State:
    log = _log(raft.log.last_included_index, raft.log._entries)
    return _with_usual_names(raft, raft.role.name, log)


def _a_thread_a_call(raft: Any) -> State:
    return _with_usual_names(raft, raft.role, _log(raft.base, raft.log, first=raft.base))


def _actor(raft: Any) -> State:
    actor = raft.actor
    log = _log(actor.log.base_index, actor.log.entries)
    return State(actor.role.value, actor.term, actor.vote, actor.commit, log)


def _batching(raft: Any) -> State:
    return _with_usual_names(raft, raft.role, _log(raft.base, raft.tail))


def _coroutines(raft: Any) -> State:
    return _with_usual_names(raft, raft.role.name, _log(raft.log.base_index, raft.log.entries))


def _go_shaped(raft: Any) -> State:
    role = ("follower", "candidate", "leader")[raft.state]
    return _with_usual_names(raft, role, _log(raft.snap_index, raft.log, first=raft.snap_index))


def _many_locks(raft: Any) -> State:
    ballot = raft.ballot
    log = _log(raft.ledger.log.base_index, raft.ledger.log.entries)
    return State(ballot.role.value, ballot.term, ballot.voted_for, raft.delivery.commit_index, log)


def _one_thread(raft: Any) -> State:
    role = "candidate" if raft.supporters else "follower"
    return _with_usual_names(raft, "leader" if raft.leader else role, _log(raft.snapshot_index, raft.entries))


def _only_at_heartbeats(raft: Any) -> State:
    return _with_usual_names(raft, raft.role, _log(raft.offset, raft.log, first=raft.offset))


def _pre_vote(raft: Any) -> State:
    role = "candidate" if raft.campaign and not raft.campaign.is_pre_vote else "follower"
    return _with_usual_names(raft, "leader" if raft.leadership else role, _log(raft.log.base_index, raft.log.entries))


def _thread_a_peer(raft: Any) -> State:
    entry_by_index = raft.log.entries
    entries = (entry_by_index[index] for index in sorted(entry_by_index))
    log = _log(raft.log.base, entries, first=min(entry_by_index, default=None))
    return _with_usual_names(raft, raft.role.name, log)


_READERS: dict[str, Callable[[Any], State]] = {
    "actor": _actor,
    "ballot": _many_locks,
    "leadership": _pre_vote,
    "supporters": _one_thread,
    "snap_index": _go_shaped,
    "offset": _only_at_heartbeats,
    "tail": _batching,
    "base": _a_thread_a_call,
    "log._encoded": _reference,
    "log.base_index": _coroutines,
    "log.base": _thread_a_peer,
}
"""The first of these fields that a Raft has tells its design. Some designs have the same fields as another one."""


def read(raft: Any) -> State:
    """Raises an exception if `raft` is of an unknown design, or if a mutant has changed its fields."""
    log_fields = getattr(vars(raft).get("log"), "__dict__", ())
    fields = {*vars(raft), *(f"log.{name}" for name in log_fields)}
    for field, reader in _READERS.items():
        if field in fields:
            return reader(raft)
    raise LookupError("this design is unknown; add a reader for it to tests/harness/audit/designs.py")
