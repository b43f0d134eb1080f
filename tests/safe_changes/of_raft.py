"""Departures from Figure 2 that cannot break the safety of Raft.

In the handler of `append_entries`, `again` is a refusal that asks for the same request, and `go_on(index)` is a refusal
that asks for the entries from `index` on.
"""

from __future__ import annotations

from tester.instructor.samples.planted_changes import Replacement
from tests.safe_changes.family import FOREVER, Family, Place

__all__ = ["RAFT"]

_FILE = "raft/raft.py"

_GROUNDWORK = {
    # The saved state may hold one more value.
    "self.base, self.log = decode(state)": "self.base, self.log, self.more = decode(state)",
    "self.base, self.log)), self.snapshot_data)": "self.base, self.log, more)), self.snapshot_data)",
    "        self.persister.save(": "        more = 0\n        self.persister.save(",
    # The leader may send fewer entries than it has, so the follower commits only what the request covers.
    """\
            if args.leader_commit > self.commit_index:
                self.commit_index = min(args.leader_commit, self.last_index())
""": """\
            if min(args.leader_commit, end) > self.commit_index:
                self.commit_index = min(args.leader_commit, end)
""",
    """\
            args = AppendEntriesArgs(
                term, self.me, prev, self.term_at(prev), self.log[prev - self.base + 1 :], self.commit_index
            )
""": """\
            entries, commit = self.log[prev - self.base + 1 :], self.commit_index
            args = AppendEntriesArgs(term, self.me, prev, self.term_at(prev), entries, commit)
""",
    "            return reply.xlen\n": "            return min(reply.xlen, self.last_index() + 1)\n",
    # A refused request is repeated after a short pause, so that a follower that keeps refusing costs little CPU time.
    "                threading.Thread(target=self.send_append, args=(peer, term), daemon=True).start()\n": """\
                pause = 0.01 if self.next_index[peer] == prev + 1 else 0.0
                threading.Timer(pause, self.send_append, (peer, term)).start()
""",
    # The ticker does not poll, for the same reason.
    "time.sleep(0.01)": "time.sleep(min(max(self.deadline - time.monotonic(), 0.01), HEARTBEAT))  # race: ok",
    "                if self.role != LEADER and time.monotonic() > self.deadline:\n": """\
                if self.role == LEADER:
                    self.reset_timer()
                elif time.monotonic() > self.deadline:
""",
    # Comments tell equal lines apart.
    '"Raft.request_vote", args, timeout=RPC_TIMEOUT)\n        if reply is None:': (
        '"Raft.request_vote", args, timeout=RPC_TIMEOUT)\n        if reply is None:  # a vote'
    ),
    '"Raft.append_entries", args, timeout=RPC_TIMEOUT)\n        if reply is None:': (
        '"Raft.append_entries", args, timeout=RPC_TIMEOUT)\n        if reply is None:  # an append'
    ),
    # The reply to an append passes through one place.
    '''\
        """Fig. 2, AppendEntries RPC, receiver implementation."""
        with self.mu:
''': """\
        before = []
        reply = self.append(args, before)
        return reply

    def append(self, args, before):
        with self.mu:
            term_before, role_before = self.current_term, self.role
            before.append(term_before)
            prev, end = args.prev_log_index, args.prev_log_index + len(args.entries)
            go_on = lambda index: AppendEntriesReply(self.current_term, False, xlen=index)
""",
    "            prev = args.prev_log_index\n": "            again = go_on(prev + 1)\n",
}

_PLACES = {
    "constants": "class Raft:",
    "asking": '        reply = self.peers[peer].call("Raft.request_vote"',
    "asked": "        if reply is None:  # a vote",
    "sending": '        reply = self.peers[peer].call("Raft.append_entries"',
    "sent": "        if reply is None:  # an append",
    "vote_handler": '        """Fig. 2, RequestVote RPC',
    "init": "        self.reset_timer()\n        threading.Thread(target=self.ticker",
    "saving": "        self.persister.save(",
    "snapshot": "            if index > self.last_applied:",
    "tick": "                if self.role == LEADER:\n                    self.reset_timer()\n                elif",
    "election": "        self.voted_for = self.me\n",
    "vote_top": """\
            if args.term > self.current_term:
                self.become_follower(args.term)
            if args.term < self.current_term:""",
    "vote": "            if (self.voted_for is None or",
    "request": "            args = AppendEntriesArgs(",
    "replied": "            if reply.success:\n                self.match_index",
    "snapshot_replied": "            self.match_index[peer] = max(self.match_index[peer], args.last_included_index)",
    "top": "            if args.term < self.current_term:\n                return AppendEntriesReply(",
    "heard": "            if prev > self.last_index():",
    "fits": "            for i, entry in enumerate(args.entries):",
    "appending": "                    self.log = self.log[: at - self.base] + args.entries[i:]",
    "answer": "        return reply\n",
    "install_top": "            if args.term < self.current_term:\n                return InstallSnapshotReply(",
    "install": "            if index <= self.commit_index:  # an old one",
}

RAFT = Family(
    "raft",
    "a-thread-a-call",
    tests=[
        "test_election_storm",
        "test_fail_agree",
        "test_rejoin",
        "test_log_storm",
        "test_persist_basic",
        "test_late_acknowledgements",
        "test_persist_storm",
        "test_snapshot_install_crash",
        "test_snapshot_storm",
    ],
    parts=["2A", "2B", "2C", "2D"],
    places={name: Place(_FILE, text) for name, text in _PLACES.items()},
    groundwork=[Replacement(_FILE, before, after) for before, after in _GROUNDWORK.items()],
)
add = RAFT.add

REFUSAL = "A refusal only moves next_index, and any next_index within the leader's log is safe."
LOSS = "The receiver's state is the same as if the network had lost the request."
TERM = "The term in a reply only makes the receiver step down, and Raft is safe whether or not a leader steps down."
LESS = "Figure 2 lets the leader send this request, with another next_index or at an earlier time."
STEPS_DOWN = "A leader may stop leading at any time, provided that it keeps its term and its vote."
FEWER_VOTES = "The server grants a subset of the votes that Figure 2 allows."
LOST_ELECTION = "The same happens in an election whose requests are all lost."

# ------------------------------------------------------------------ a server that is not ready after a restart
# These changes come first, because a server that has not read its disk must return before any other change acts.

_UNTIL_READY = {
    "top": """
        if time.monotonic() < self.restored_at:
            return AppendEntriesReply(0, False, xlen=prev + 1)""",
    "vote_top": """
        if time.monotonic() < self.restored_at:
            return RequestVoteReply(0, False)""",
    "install_top": """
        if time.monotonic() < self.restored_at:
            return InstallSnapshotReply(0)""",
    "snapshot_replied": """
        if reply.term != args.term:
            return""",
}
add("answers-with-term-0-at-first", LOSS, init="self.restored_at = time.monotonic() + 0.005", **_UNTIL_READY)
add(
    "answers-with-term-0-after-a-restart",
    LOSS,
    init="self.restored_at = time.monotonic() + (0.2 if state else 0.0)",
    **_UNTIL_READY,
)
add(
    "deaf-after-a-restart",
    LOSS,
    init="self.ready_at = time.monotonic() + (0.05 if state else 0.0)",
    top="""
        if time.monotonic() < self.ready_at:
            return go_on(prev + 1)""",
)

# ------------------------------------------------------------------ a follower refuses an append that fits its log

add(
    "refuses-a-short-heartbeat",
    REFUSAL,
    fits="""
        if not args.entries and prev < self.last_index() and self.log[-1].term == args.prev_log_term:
            return go_on(self.last_index() + 1)""",
)
add(
    "refuses-known-entries",
    REFUSAL,
    fits="""
        if args.entries and self.base < end <= self.last_index() and self.term_at(end) == args.entries[-1].term:
            return go_on(end + 1)""",
)
add("refuses-the-first-of-a-term", REFUSAL, heard="if args.term > term_before:\n    return again")
add("refuses-as-it-steps-down", REFUSAL, heard="if role_before != FOLLOWER:\n    return again")
add("refuses-after-a-jump-in-terms", REFUSAL, heard="if args.term > term_before + 1 and prev:\n    return again")
add(
    "refuses-a-falling-commit-index",
    REFUSAL,
    init="self.told = 0, 0",
    fits="""
        if (args.term, args.leader_commit) < self.told:
            return again
        self.told = args.term, args.leader_commit""",
)
add("refuses-a-commit-below-its-own", REFUSAL, fits="if args.leader_commit < self.commit_index:\n    return again")
add("refuses-below-its-commit", REFUSAL, fits="if prev < self.commit_index:\n    return go_on(self.commit_index + 1)")
add("refuses-below-its-snapshot", REFUSAL, fits="if prev < self.base:\n    return go_on(self.base + 1)")
add(
    "refuses-while-applying",
    REFUSAL,
    fits="if args.entries and self.last_applied < self.commit_index:\n    return again",
)
add("refuses-until-a-snapshot-is-applied", REFUSAL, fits="if self.new_snapshot:\n    return again")
add(
    "refuses-a-commit-beyond-its-log",
    REFUSAL,
    fits="if prev and not args.entries and args.leader_commit > self.last_index():\n    return again",
)
add("refuses-at-random", REFUSAL, fits="if random.random() < 0.15:\n    return again")
add(
    "refuses-many-entries",
    REFUSAL,
    init="self.most = {}",
    fits="if prev and len(args.entries) > 4:\n    return again",
    request="entries = entries[: self.most.pop(peer, None)]",
    replied="if not reply.success:\n    self.most[peer] = 4",
)
add(
    "cuts-and-then-refuses",
    f"{REFUSAL} The follower cuts its log only from an entry that conflicts.",
    fits="""
        for at, entry in enumerate(args.entries, prev + 1):
            if self.base < at <= self.last_index() and self.term_at(at) != entry.term:
                self.log = self.log[: at - self.base]
                self.persist()
                return again""",
)
add("refuses-when-killed", LOSS, top="if self.killed:\n    return go_on(prev + 1)")

# ------------------------------------------------------------------ snapshots

add(
    "skips-a-snapshot-that-its-log-covers",
    "By Log Matching, the follower commits the same entries from its own log.",
    install="""
        if self.commit_index < index <= self.last_index() and self.term_at(index) == args.last_included_term:
            self.commit_index = index
            self.apply_cond.notify_all()""",
)
add(
    "ignores-a-snapshot-while-applying",
    f"{LOSS} The leader does not count a snapshot as acknowledged.",
    init="self.offers = 0",
    install="""
        self.offers += 1
        if self.last_applied < self.commit_index or self.offers == 1:
            return InstallSnapshotReply(self.current_term)""",
    snapshot_replied="self.next_index[peer] = max(args.last_included_index, self.match_index[peer]) + 1\nreturn",
)
add("skips-some-snapshots", "The log only stays longer.", snapshot="if random.random() < 0.3:\n    return")

# ------------------------------------------------------------------ votes

add(
    "no-vote-near-a-leader",
    f"{LOSS} Section 6 of the paper recommends this.",
    init="self.heard_at = time.monotonic() if state else -1",
    heard="self.heard_at = time.monotonic()",
    vote_top="""
        if time.monotonic() < self.heard_at + 0.25:
            return RequestVoteReply(self.current_term, False)""",
)
add(
    "no-vote-in-the-restored-term",
    FEWER_VOTES,
    init="self.restored_term = self.current_term",
    vote="up_to_date &= args.term > self.restored_term",
)
add(
    "no-repeated-vote",
    FEWER_VOTES,
    vote="up_to_date &= self.voted_for is None and args.last_log_index >= self.commit_index",
)

# ------------------------------------------------------------------ the terms and hints in replies

add("refusal-has-term-0", TERM, answer="if not reply.success and reply.term == args.term:\n    reply.term = 0")
add("reply-has-the-previous-term", TERM, answer="reply.term = min(reply.term, before[0])")
add(
    "stale-refusal-echoes-the-term",
    TERM,
    answer="if reply.term > args.term:\n    reply.term, reply.xlen = args.term, args.prev_log_index + 1",
)
add(
    "hint-is-its-commit-index",
    REFUSAL,
    answer="""
        if not reply.success and (reply.xindex or reply.xlen) <= args.prev_log_index:
            reply.xterm, reply.xlen = -1, min(self.commit_index + 1, reply.xindex or reply.xlen)""",
)
add(
    "success-tells-where-its-log-ends",
    "The leader does not read the hints in a successful reply.",
    answer="""
        with self.mu:
            if reply.success:
                reply.xterm, reply.xindex = self.log[-1].term, self.last_index()""",
)
add(
    "accepts-every-heartbeat",
    "A heartbeat that does not fit changes nothing, and the leader counts no heartbeat as an acknowledgement.",
    heard="""
        if not args.entries and self.base <= prev:
            if prev > self.last_index() or self.term_at(prev) != args.prev_log_term:
                return AppendEntriesReply(self.current_term, True)""",
    replied="if not args.entries:\n    return",
)
add(
    "replies-after-applying",
    "The reply is only delayed.",
    answer="""
        until = time.monotonic() + 0.03
        while self.last_applied < self.commit_index and time.monotonic() < until:
            time.sleep(0.002)""",
)

# ------------------------------------------------------------------ the leader sends less, or repeats itself

add(
    "resends-acknowledged-entries",
    LESS,
    request="""
        if entries and self.match_index[peer] == prev and random.random() < 0.5:
            prev = max(self.base, prev - 2)
            entries = self.log[prev - self.base + 1 :]""",
)
add("two-entries-at-a-time", LESS, request="entries = entries[:2]")
add(
    "heartbeats-from-the-start",
    LESS,
    request="""
        if not entries and self.match_index[peer] == prev and not self.base and random.random() < 0.5:
            prev = 0""",
)
add(
    "commit-index-lags",
    LESS,
    init="self.lagging = {}",
    request="commit, self.lagging[peer] = self.lagging.get(peer, 0), commit",
)

# ------------------------------------------------------------------ roles and terms

add(
    "steps-down-at-random",
    STEPS_DOWN,
    tick="if self.role == LEADER and random.random() < 0.015:\n    self.role = FOLLOWER",
)
add(
    "steps-down-after-a-refusal",
    STEPS_DOWN,
    replied="if not reply.success and random.random() < 0.1:\n    self.role = FOLLOWER\n    return",
)
add("skips-terms", LOST_ELECTION, election="self.current_term += random.randrange(3)")
add(
    "new-term-after-a-restart",
    LOST_ELECTION,
    init="""
        if self.current_term:
            self.current_term, self.voted_for = self.current_term + 1, self.me
            self.persist()""",
)

# ------------------------------------------------------------------ saving

add(
    "saves-each-entry",
    "Each save holds the state that a shorter request would have left.",
    appending="""
        for count in range(i, min(i + 3, len(args.entries))):
            self.log = self.log[: at - self.base] + args.entries[i:count]
            self.persist()""",
)
add(
    "saves-its-commit-index",
    "An entry that was committed stays committed.",
    saving="more = self.commit_index",
    init="if state:\n    self.commit_index = max(self.commit_index, self.more)",
)

# ------------------------------------------------------------------ delays

delay = RAFT.add_delay

delay("slow-heartbeats", constants="HEARTBEAT, ELECTION_MIN, ELECTION_MAX = 0.5, 1.0, 2.0")
delay("heartbeats-as-slow-as-timeouts", constants="HEARTBEAT = 0.35")
delay("long-election-timeouts", constants="HEARTBEAT, ELECTION_MIN, ELECTION_MAX = 1.2, 2.0, 3.0")
delay("long-rpc-timeouts", constants="RPC_TIMEOUT = 5.0")
delay("asks-for-votes-with-the-lock", asking="self.mu.acquire()", asked="self.mu.release()")
delay("sends-appends-with-the-lock", sending="self.mu.acquire()", sent="self.mu.release()")
delay("handles-replies-late", asked="time.sleep(random.uniform(0, 0.3))", sent="time.sleep(random.uniform(0, 0.3))")
delay("never-answers-an-old-leader", answer=f"if reply.term > args.term:\n    {FOREVER}")
delay(
    "never-answers-at-times",
    vote_handler=f"if random.random() < 0.1:\n    {FOREVER}",
    answer=f"if random.random() < 0.1:\n    {FOREVER}",
)
delay("hangs-with-the-lock-when-deposed", heard=f"if role_before == LEADER:\n    {FOREVER}")
