"""The features that the handouts require, each with a way to take it out of the reference or of a mutant.

A removal is code at the end of a file that replaces whole functions. So it fits a mutant of those functions too.
"""

from __future__ import annotations

import textwrap
from pathlib import Path
from typing import NamedTuple

__all__ = ["FEATURES", "Feature"]


class Feature(NamedTuple):
    """`part` is the first that requires it."""

    part: str
    file: str
    removal: str

    def remove_from(self, solution: Path) -> None:
        with (solution / self.file).open("a", encoding="utf-8") as file:
            file.write(f"\n\n{textwrap.dedent(self.removal)}\n")


RAFT, CLERK, RSM = "raft/raft.py", "kvraft/clerk.py", "kvraft/rsm.py"


def empty(*functions: str) -> str:
    return " = ".join((*functions, "lambda *_, **__: None"))


def only_if(function: str, condition: str, otherwise: str = "None") -> str:
    return f"{function} = lambda self, *args, whole={function}: whole(self, *args) if {condition} else {otherwise}"


FEATURES = {
    "task-timeouts": Feature("1A", "mapreduce/coordinator.py", "TASK_TIMEOUT = 1e9"),
    "atomic-output": Feature(
        "1A", "mapreduce/worker.py", "Worker._publish = lambda self, _, name, text: self.storage.write(name, text)"
    ),
    "reducing": Feature("1A", "mapreduce/worker.py", empty("Worker._do_reduce")),
    "elections": Feature("2A", RAFT, "Raft._election_timeout_locked = Raft._reset_election_timer_locked"),
    "repeated-elections": Feature(
        "2A",
        RAFT,
        only_if("Raft._become_candidate_locked", "self.role is Role.FOLLOWER", "self._reset_election_timer_locked()"),
    ),
    "heartbeats": Feature("2A", RAFT, only_if("Raft._talks_to_locked", "self.role is not Role.LEADER")),
    "repeated-heartbeats": Feature("2A", RAFT, "HEARTBEAT_INTERVAL = 1e4"),
    "timer-resets": Feature("2A", RAFT, "Raft._follow_leader_locked = Raft._become_follower_locked"),
    "commands": Feature("2B", RAFT, "Raft.start = lambda self, _: StartResult(-1, self.current_term, False)"),
    "commitment": Feature("2B", RAFT, empty("Raft._commit_locked")),
    "log-repair": Feature("2B", RAFT, only_if("Raft._handle_append_locked", "args[2].success")),
    "election-restriction": Feature("2B", RAFT, "Raft._may_be_led_by_locked = lambda *_: True"),
    "saves": Feature(
        "2C",
        RAFT,
        """
        class Done:
            result = done = lambda *_: True
        Raft._save_locked = lambda self, *_: setattr(self, "latest_save", Done())
        """,
    ),
    "restores": Feature("2C", RAFT, empty("Raft._restore")),
    "compaction": Feature("2D", RAFT, empty("Raft.snapshot")),
    "sending-snapshots": Feature(
        "2D",
        RAFT,
        """
        def entries_only(self, peer, whole=Raft._prepare_call_locked):
            send, args = whole(self, peer)
            if isinstance(args, InstallSnapshotArgs):
                log = self.log
                heartbeat = AppendEntriesArgs(args.term, self.me, log.last_index, log.last_term, [], self.commit_index)
                return self._send_append_entries, heartbeat
            return send, args
        Raft._prepare_call_locked = entries_only
        """,
    ),
    "retries": Feature(
        "3A",
        CLERK,
        """
        class Stuck:
            def __init__(self, end):
                self.call = lambda method, args, **_: end.call(method, args) or time.sleep(1e4)
        Clerk.__init__ = lambda self, servers, whole=Clerk.__init__: whole(self, list(map(Stuck, servers)))
        """,
    ),
    "maybe": Feature("3A", CLERK, 'Clerk.put = lambda self, *args: self._ask("KV.put", PutArgs(*args))[0].err'),
    "locks": Feature("3A", "kvraft/lock.py", empty("Lock.acquire", "Lock.release")),
    "giving-up": Feature("3B", RSM, empty("RSM._give_up")),
    "kill": Feature("3B", RSM, empty("RSM.kill")),
    "taking-snapshots": Feature("3B", RSM, "RSM.max_raft_state = property(lambda _: -1, lambda *_: None)"),
    "restoring-snapshots": Feature("3B", RSM, empty("RSM._restore")),
    "finding-the-leader": Feature("4A", CLERK, "Clerk.leader = property(lambda _: 0, lambda *_: None)"),
    "store-snapshots": Feature("4B", "kvraft/store.py", f"Store.snapshot = lambda _: b''\n{empty('Store.restore')}"),
    "moves": Feature("5A", "shardkv/controller.py", "Controller._move = lambda *_: Err.OK"),
    "deletes": Feature("5A", "shardkv/shards.py", "_delete = lambda *_: ShardReply(Err.OK)"),
    "following-moves": Feature("5A", "shardkv/clerk.py", "ShardClerk._read_again = lambda _: time.sleep(1)"),
    "recovery": Feature("5B", "shardkv/controller.py", empty("Controller.recover")),
    "one-winner": Feature(
        "5C",
        "shardkv/controller.py",
        "Controller._propose = lambda self, new, version: bool(self.directory.write(NEXT, new, version))",
    ),
    "commits": Feature("6A", "txnkv/clerk.py", "TxnClerk.commit = lambda *_: Outcome.CONFLICT"),
    "waiting-for-locks": Feature("6A", "txnkv/ledger.py", empty("TxnShards._obstacle")),
    "breaking-locks": Feature("6B", "txnkv/clerk.py", "LOCK_WAITS = (0.01, 0.02, 0.04, 0.08, 0.16, *[0.5] * 2000)"),
}
