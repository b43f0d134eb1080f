"""Safe changes to the reference's clerk, lock, replicated state machine and key/value servers (parts 3 and 4)."""

from __future__ import annotations

from tester.instructor.samples.planted_changes import Replacement
from tests.safe_changes.family import FOREVER, Family, Place
from tests.safe_changes.slow_raft import add_slow_rafts

__all__ = ["CLERK", "LOCK", "REPLICAS", "RSM"]

_CLERK, _LOCK, _RSM = "kvraft/clerk.py", "kvraft/lock.py", "kvraft/rsm.py"
_SERVER, _REPLICA = "kvraft/server.py", "kvraft/replicated_server.py"

READS = "A get request changes nothing, and any reply to it that arrives during the call is a correct result."
SPENT = "The key's version is already higher than the version in the request, so the server refuses the request."
DOUBT = "MAYBE is true of every put that a server has answered, because it promises neither success nor failure."
SLOW = "The same happens if a thread or a message is slow."
NO_PROMISE = "WRONG_LEADER promises nothing, because the request may or may not take effect."

# ------------------------------------------------------------------ the clerk and the single server

CLERK = Family(
    "clerk",
    "",
    tests=[
        "test_reliable_put",
        "test_put_answers",
        "test_put_concurrent",
        "test_unreliable_put",
        "test_lock_held_long",
        "test_linearizable",
        "test_kv_storm",
        "test_basic",
        "test_one_partition",
        "test_service_storm",
    ],
    parts=["3A", "4A"],
    places={
        "constants": Place(_CLERK, "class Clerk:"),
        "stored": Place(_SERVER, "            return self.store.get(args)"),
        "init": Place(_CLERK, "        self.leader = 0"),
        "got": Place(_CLERK, "        return reply.value, reply.version, reply.err"),
        "put": Place(_CLERK, '        reply, attempts = self._ask("KV.put"'),
        "answered": Place(_CLERK, "        if reply.err in (Err.VERSION, Err.NO_KEY) and attempts > 1:"),
        "ask": Place(_CLERK, "        attempts = silences = refusals = 0"),
        "server": Place(_SERVER, "        with self.mu:\n            return self.store.put(args)"),
    },
    groundwork=[
        Replacement(_CLERK, "import time\n", "import random\nimport threading\nimport time\n"),
        Replacement(_SERVER, "import threading\n", "import random\nimport threading\nimport time\n"),
        Replacement(_SERVER, "import GetArgs", "import Err, GetArgs"),
    ],
)
add = CLERK.add

add("reads-again-and-keeps-the-first", READS, got='self._ask("KV.get", GetArgs(key))')
add(
    "asks-all-servers-in-the-background",
    READS,
    got="""
        for server in self.servers:
            threading.Thread(target=server.call, args=("KV.get", GetArgs(key)), kwargs={"timeout": 1}).start()""",
)
add(
    "repeats-a-put-that-succeeded",
    SPENT,
    answered="""
        if reply.err is Err.OK:
            self.servers[self.leader].call("KV.put", PutArgs(key, value, version), timeout=CALL_TIMEOUT)""",
)
add(
    "repeats-the-previous-put",
    SPENT,
    init="self.previous = None",
    put="""
        if self.previous:
            self.servers[self.leader].call("KV.put", self.previous, timeout=CALL_TIMEOUT)""",
    answered="self.previous = PutArgs(key, value, version) if reply.err is Err.OK else None",
)
add(
    "checks-the-version-before-a-put",
    "The put is refused at the instant of the get, and no put request has been sent that could take effect.",
    put="""
        found, _ = self._ask("KV.get", GetArgs(key))
        if found.version != version:
            return Err.VERSION if found.version else Err.NO_KEY""",
)
add(
    "remembers-that-a-version-is-spent",
    "Versions only rise, so no attempt can take effect if the key had a higher version before the put began.",
    init="self.seen = {}",
    got="self.seen[key] = reply.version",
    answered="if self.seen.get(key, 0) > version:\n    return Err.VERSION",
)
add(
    "reads-to-resolve-a-maybe",
    "Only one put creates each version. If the next version has another value, no attempt of this put can succeed.",
    answered="""
        if reply.err is Err.VERSION and attempts > 1:
            found, _ = self._ask("KV.get", GetArgs(key))
            if found.version == version + 1 and found.value != value:
                return Err.VERSION""",
)
add("says-maybe-for-every-refusal", DOUBT, answered="if reply.err is not Err.OK:\n    return Err.MAYBE")
add("says-maybe-after-every-retry", DOUBT, answered="if attempts > 1:\n    return Err.MAYBE")
add("forgets-the-leader", "Any server may be asked first.", ask="self.leader = random.randrange(len(self.servers))")
add("server-pauses-before-a-put", SLOW, server="time.sleep(random.uniform(0, 0.02))")
add("server-is-busy-at-times", NO_PROMISE, server="if random.random() < 0.2:\n    return PutReply(Err.WRONG_LEADER)")

CLERK.add_delay("long-call-timeout", constants="CALL_TIMEOUT = 4.0")
CLERK.add_delay("long-pauses", constants="RETRY_INTERVAL = 2.0")
CLERK.add_delay("server-sleeps-with-the-lock", stored="time.sleep(0.05)")
CLERK.add_delay("server-never-answers-at-times", server=f"if random.random() < 0.1:\n    {FOREVER}")

# ------------------------------------------------------------------ the lock

LOCK = Family(
    "lock",
    "",
    tests=[
        "test_lock_one_client",
        "test_lock_many_clients",
        "test_lock_one_client_unreliable",
        "test_lock_many_clients_unreliable",
        "test_lock_held_long",
        "test_kv_storm",
    ],
    parts=["3A"],
    places={
        "free": Place(_LOCK, "                if self.clerk.put(self.name, self.holder, version) is Err.OK:"),
        "taken": Place(_LOCK, "                    return\n            else:"),
        "waiting": Place(_LOCK, "                time.sleep(random.uniform(pause / 2, pause))"),
        "release": Place(_LOCK, "            if self.clerk.put(self.name, FREE, version) is Err.OK:"),
        "released": Place(_LOCK, "                return\n            value, version = self._look()\n\n    def _look"),
    },
)
add = LOCK.add

OWN_KEY = "Only the holder writes to the key of a lock that is held, and the key still names the holder afterwards."

add("waiter-tries-an-old-version", SPENT, waiting="self.clerk.put(self.name, self.holder, version - 1)")
add(
    "waiter-writes-to-another-key",
    "No lock is stored in that key.",
    waiting='self.clerk.put(f"{self.name} is wanted by {self.holder}", "yes", 0)',
)
add(
    "rewrites-a-free-lock",
    "The put succeeds only while the lock is free, and leaves it free.",
    free="""
        if random.random() < 0.3:
            self.clerk.put(self.name, FREE, version)
            value, version = self._look()
            continue""",
)
add("holder-writes-its-name-again", OWN_KEY, taken="self.clerk.put(self.name, self.holder, version + 1)")
add(
    "gives-the-lock-back-at-times",
    "The client releases the lock before acquire has returned, and then waits for it like any other client.",
    taken="""
        if random.random() < 0.2:
            self.release()
            return self.acquire()""",
)
add(
    "releases-in-two-puts",
    OWN_KEY,
    release="""
        self.clerk.put(self.name, self.holder, version)
        value, version = self._look()""",
)
add("releases-again-later", SPENT, released="time.sleep(0.05)\nself.clerk.put(self.name, FREE, version)")

LOCK.add_delay("waits-long-for-its-turn", waiting="time.sleep(2)")
LOCK.add_delay("releases-slowly", release="time.sleep(1)")

# ------------------------------------------------------------------ the replicated state machine

RSM = Family(
    "rsm",
    "",
    tests=[
        "test_rsm_basic",
        "test_rsm_concurrent",
        "test_rsm_leader_partition",
        "test_rsm_restart_replay",
        "test_rsm_shutdown",
        "test_rsm_led_again",
        "test_rsm_given_up",
        "test_rsm_busy_restart",
        "test_rsm_storm",
        "test_snapshot_rpc",
    ],
    parts=["3B", "4A", "4B"],
    places={
        "constants": Place(_RSM, "class StateMachine("),
        "submit": Place(_RSM, "        waiter, index = self._start(req)"),
        "refused": Place(_RSM, "            return Err.WRONG_LEADER, None\n        while not"),
        "waiting": Place(_RSM, "            if self.killed or term != waiter.term:"),
        "result": Place(_RSM, "        return waiter.err, waiter.result"),
        "start": Place(_RSM, "            index, term, is_leader = self.raft.start("),
        "idle": Place(_RSM, "                continue\n            if self.killed:"),
        "apply": Place(_RSM, "        result = None if"),
        "snapshot": Place(_RSM, "            self.raft.snapshot(index"),
    },
    groundwork=[
        Replacement(_RSM, "import threading\n", "import threading\nimport time\n"),
        # An entry with the id -1 holds no request.
        Replacement(
            _RSM, "result = self.state_machine.do_op", "result = None if op.id < 0 else self.state_machine.do_op"
        ),
    ],
)
add = RSM.add

EMPTY = "An entry without a request changes nothing on any replica."

add("starts-an-empty-entry-first", EMPTY, start="self.raft.start(Op(-1, None))")
add("starts-empty-entries-when-idle", EMPTY, idle="self.raft.start(Op(-1, None))")
add(
    "starts-a-copy-that-is-skipped",
    EMPTY,
    result="if waiter.err is Err.OK:\n    self.raft.start(Op(-1, req))",
)
add("refuses-at-times", NO_PROMISE, submit="if random.random() < 0.1:\n    return Err.WRONG_LEADER, None")
add("disowns-a-result-at-times", NO_PROMISE, result="if random.random() < 0.1:\n    return Err.WRONG_LEADER, None")
add(
    "gives-up-after-100-ms",
    NO_PROMISE,
    submit="began = time.monotonic()",
    waiting="if time.monotonic() > began + 0.1:\n    self._give_up(index, waiter)",
)
add("refuses-slowly", SLOW, refused="time.sleep(0.05)")
add("returns-results-late", SLOW, result="time.sleep(random.uniform(0, 0.02))")
add("applies-in-bursts", SLOW, apply="if index % 16 == 0:\n    time.sleep(0.1)")
add(
    "restores-what-it-has-just-saved",
    "Restoring a snapshot of the current state changes nothing.",
    snapshot="self.state_machine.restore(self.state_machine.snapshot())",
)
add(
    "takes-each-snapshot-twice",
    "Raft ignores a snapshot that is not newer than the one that it has.",
    snapshot="self.raft.snapshot(index, encode((index, self.state_machine.snapshot())))",
)

add_slow_rafts(RSM)
RSM.add_delay("checks-its-leadership-rarely", constants="LEADERSHIP_CHECK_INTERVAL = 3.0")
RSM.add_delay("never-gives-up", waiting="continue")
RSM.add_delay("sleeps-with-the-lock", start="time.sleep(0.03)")
RSM.add_delay("applies-slowly", apply="time.sleep(0.05)")

# ------------------------------------------------------------------ the servers of the replicated store

REPLICAS = Family(
    "replicas",
    "",
    tests=[
        "test_basic",
        "test_concurrent",
        "test_one_partition",
        "test_old_leader",
        "test_persist_partition_unreliable",
        "test_service_storm",
        "test_snapshot_rpc",
    ],
    parts=["4A", "4B"],
    places={
        "server": Place(_REPLICA, "        self.rsm = RSM("),
        "got": Place(_REPLICA, "        return reply if err is Err.OK else GetReply("),
        "put": Place(_REPLICA, "        err, reply = self.rsm.submit(args)  # put"),
        "answer": Place(_REPLICA, "        return reply if err is Err.OK else PutReply("),
    },
    groundwork=[
        Replacement(_REPLICA, "from collections.abc", "import random\nimport threading\nfrom collections.abc"),
        Replacement(
            _REPLICA,
            "(args)\n        return reply if err is Err.OK else PutReply",
            "(args)  # put\n        return reply if err is Err.OK else PutReply",
        ),
    ],
)
add = REPLICAS.add

add("logs-each-get-twice", READS, got="self.rsm.submit(args)")
add(
    "logs-a-successful-put-again",
    SPENT,
    answer="if err is Err.OK and reply.err is Err.OK:\n    self.rsm.submit(args)",
)
add(
    "any-replica-refuses-a-spent-version",
    "A replica holds only committed versions, and versions only rise, so the leader would refuse the put too.",
    put="""
        if self.rsm.state_machine.get(GetArgs(args.key)).version > args.version:
            return PutReply(Err.VERSION)""",
)
add("disowns-a-put-at-times", NO_PROMISE, answer="if random.random() < 0.1:\n    err = Err.WRONG_LEADER")

REPLICAS.add_delay(
    "submits-puts-with-a-lock", server="self.mu = threading.Lock()", put="self.mu.acquire()", answer="self.mu.release()"
)
REPLICAS.add_delay("never-refuses-a-put", answer=f"if err is not Err.OK:\n    {FOREVER}")
REPLICAS.add_delay("never-answers-a-get-at-times", got=f"if random.random() < 0.05:\n    {FOREVER}")
