"""Safe changes to the reference's two-phase commit (part 6)."""

from __future__ import annotations

from tester.instructor.samples.planted_changes import Replacement
from tests.safe_changes.family import FOREVER, Family, Place
from tests.safe_changes.slow_raft import add_slow_rafts

__all__ = ["TRANSACTIONS"]

_CLERK, _SERVER, _LEDGER = "txnkv/clerk.py", "txnkv/server.py", "txnkv/ledger.py"

TRANSACTIONS = Family(
    "transactions",
    "",
    tests=[
        "test_commit_across_groups",
        "test_stale_versions",
        "test_gets_and_puts_beside_transactions",
        "test_transfers_unreliable",
        "test_other_keys_do_not_wait",
        "test_clerk_pauses_at_each_request",
        "test_transfers_while_shards_move",
    ],
    parts=["6A", "6B"],
    places={
        "constants": Place(_CLERK, "class TxnClerk("),
        "server": Place(_SERVER, "        self.rsm = RSM("),
        "put": Place(_CLERK, '        reply, in_doubt = self._past_locks("KV.put"'),
        "begin": Place(_CLERK, "        txn = Txn("),
        "stale": Place(_CLERK, "                self._finish(txn, keys[:count]"),
        "prepared": Place(_CLERK, "        commits = self._decide(txn, commits=True)"),
        "decided": Place(_CLERK, "        self._finish(txn, keys, commits=commits)"),
        "finished": Place(_CLERK, "        return Outcome.COMMITTED if commits"),
        "locked": Place(_CLERK, "            if wait := next(waits, 0):"),
        "request": Place(_SERVER, "        err, reply = self.rsm.submit(args)"),
        "reply": Place(_SERVER, "        return reply if err is Err.OK"),
        "obstacle": Place(_LEDGER, "        return None if isinstance(req, GetArgs)"),
    },
    groundwork=[Replacement(_SERVER, "from collections.abc", "import random\nimport threading\nfrom collections.abc")],
)
add = TRANSACTIONS.add

ABORT = "Any clerk may propose to abort any transaction at any time, because only the first proposal counts."
LEFT = "A clerk that meets the lock looks up the decision and finishes the key, as it does after a crash."

# ------------------------------------------------------------------ the clerk

add(
    "locks-in-random-order",
    "The order only avoids waiting in a circle, and a clerk that has waited for too long aborts the lock's owner.",
    begin="random.shuffle(keys)",
)
add(
    "reads-the-versions-first",
    "STALE is true if a get during the call has returned another version.",
    begin="if any(self.get(key)[1] != expected[key] for key in keys):\n    return Outcome.STALE",
)
add(
    "puts-through-a-transaction",
    "A transaction that writes one key has the same effect as a put. After an abort, the usual put follows.",
    put="if self.commit({key: version}, {key: value}) is Outcome.COMMITTED:\n    return Err.OK",
)
add("records-the-abort-of-a-stale-commit", ABORT, stale="self._decide(txn, commits=False)")
add("proposes-abort-after-the-decision", ABORT, decided="commits = self._decide(txn, commits=False)")
add("aborts-others-without-waiting", ABORT, locked="waits = iter(())")
add("aborts-itself-at-times", ABORT, prepared="if random.random() < 0.1:\n    self._decide(txn, commits=False)")
add(
    "aborts-itself-when-slow",
    ABORT,
    begin="began = time.monotonic()",
    prepared="if time.monotonic() > began + 1:\n    self._decide(txn, commits=False)",
)
add("leaves-its-last-key-locked", LEFT, decided="keys = keys[:-1]")
add(
    "prepares-again-after-the-end",
    LEFT,
    finished="""
        last = max(expected)
        self._ask("KV.prepare", PrepareArgs(last, txn, expected[last], writes.get(last)))""",
)
add(
    "finishes-twice-in-both-orders",
    "A shard ignores a finish request if the transaction does not hold the key's lock.",
    decided="self._finish(txn, keys[::-1], commits=commits)",
)
add(
    "tries-again-after-a-conflict",
    "The aborted transaction has written nothing, and the new transaction has another id.",
    finished="if not commits and random.random() < 0.7:\n    return self.commit(expected, writes)",
)

# ------------------------------------------------------------------ the groups

add("gets-wait-for-readers", "The get changes nothing, and the clerk tries again.", obstacle="return Locked(lock.txn)")
add(
    "says-wrong-group-at-times",
    "The request has changed nothing, and the clerk tries again.",
    request="if random.random() < 0.05:\n    return TxnReply(Err.WRONG_GROUP)",
)
add(
    "disowns-a-result-at-times",
    "WRONG_LEADER promises nothing, because the request may or may not take effect.",
    reply="if random.random() < 0.1:\n    err = Err.WRONG_LEADER",
)

# ------------------------------------------------------------------ delays

delay = TRANSACTIONS.add_delay

add_slow_rafts(TRANSACTIONS)
delay("waits-long-for-a-lock", constants="LOCK_WAITS = (0.5, 1, 2, 4)")
delay("pauses-before-the-decision", prepared="time.sleep(1)")
delay(
    "submits-with-a-lock", server="self.mu = threading.Lock()", request="self.mu.acquire()", reply="self.mu.release()"
)
delay("never-answers-at-times", reply=f"if random.random() < 0.05:\n    {FOREVER}")
