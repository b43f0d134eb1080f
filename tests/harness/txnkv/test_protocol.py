"""The reference's two-phase commit on a small model: every order of the requests of a few transactions on two keys.

A request that has been sent may arrive at any later time, any number of times. Its reply may be lost. Anybody may
propose an abort at any time. A transaction takes effect when its decision to commit is recorded.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from kvraft import Err, GetArgs
from labrpc import shard_of
from txnkv import ledger
from txnkv.rpc import DecideArgs, FinishArgs, Locked, PrepareArgs, Txn

pytestmark = pytest.mark.slow

KEYS = ("a", "b")
STALE = -1

# A transaction is (expected version, value or None) for each key.
RIVALS = {
    "write skew": [((0, "1"), (0, None)), ((0, None), (0, "2"))],
    "same keys": [((0, "1"), (0, "1")), ((0, "2"), (0, "2"))],
    "one after the other": [((0, "1"), (0, "1")), ((1, None), (1, "2"))],
    "half of the other's writes": [((0, "1"), (0, "1")), ((1, "2"), (0, None))],
}


def decision_in(shards: ledger.TxnShards, number: int) -> bool | None:
    return shards.ledgers[shard_of(KEYS[0])].decisions.get(number)


def requests(number: int, plan, progress: int, decision: bool | None) -> Iterator[object]:
    """All that may have been sent for a transaction whose clerk knows `progress` keys to be locked."""
    txn = Txn(number, KEYS[0])
    for key, wanted in list(zip(KEYS, plan, strict=True))[: None if progress == STALE else progress + 1]:
        yield PrepareArgs(key, txn, *wanted)
    yield DecideArgs(txn.first_key, txn, False)
    if progress == len(KEYS):
        yield DecideArgs(txn.first_key, txn, True)
    if decision is not None or progress == STALE:
        yield from (FinishArgs(key, txn, bool(decision)) for key in KEYS)


def read(shards: ledger.TxnShards, key: str) -> tuple[str, int]:
    """What a clerk's get returns now."""
    reply = shards.do_op(GetArgs(key))
    if not isinstance(reply, Locked):
        return reply.value, reply.version
    lock = shards.ledgers[shard_of(key)].locks[key]
    if decision_in(shards, lock.txn.id):
        return lock.value, lock.version + 1
    return shards.store.shards[shard_of(key)].entries.get(key, ("", 0))


def explore(plans) -> set[tuple[bool | None, ...]]:
    """Checks each state that can be reached. Returns the combinations of decisions that occur."""
    shards, decided = ledger.TxnShards(1), set()
    states = [(shards.snapshot(), (0,) * len(plans), (("", 0),) * len(KEYS))]
    seen = set(states)
    for stored, progress, true in states:
        shards.restore(stored)
        assert tuple(read(shards, key) for key in KEYS) == true, "a get does not see just what is committed"
        decisions = tuple(decision_in(shards, number) for number in range(len(plans)))
        decided.add(decisions)
        for number, (plan, own) in enumerate(zip(plans, progress, strict=True)):
            for request in requests(number, plan, own, decisions[number]):
                shards.restore(stored)
                reply, after, steps = shards.do_op(request), true, [own]
                if decision_in(shards, number) and decisions[number] is None:
                    assert [it for it, _ in plan] == [it for _, it in true], "it commits, though a version differs"
                    after = tuple(
                        (value, at + 1) if value else old for (at, value), old in zip(plan, true, strict=True)
                    )
                if (
                    isinstance(request, PrepareArgs)
                    and KEYS.index(request.key) == own
                    and not isinstance(reply, Locked)
                ):
                    steps.append(own + 1 if reply.err is Err.OK else STALE)
                for step in steps:
                    state = shards.snapshot(), (*progress[:number], step, *progress[number + 1 :]), after
                    if state not in seen:
                        seen.add(state)
                        states.append(state)
    return decided


@pytest.mark.parametrize("name", RIVALS)
def test_a_transaction_takes_effect_at_its_decision_and_only_at_its_versions(name):
    decided = explore(RIVALS[name])
    assert {(True, False), (False, False)} <= decided
    assert ((True, True) in decided) == (name == "one after the other")


def test_the_model_shows_write_skew_if_keys_that_are_read_stay_free(monkeypatch):
    prepare = ledger._prepare
    monkeypatch.setattr(
        ledger, "_prepare", lambda shard, its, args: prepare(shard, its if args.value else its.copy(), args)
    )
    with pytest.raises(AssertionError, match="it commits, though a version differs"):
        explore(RIVALS["write skew"])
