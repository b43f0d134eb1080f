"""A Raft server whose leader sends only at its heartbeats.

`start` appends a command to the log, and a reply moves `next_index`, but neither sends anything. The next heartbeat
carries whatever a follower lacks. Calls have no timeout, so several requests to one follower may be under way.
"""

from __future__ import annotations

import random
import threading
import time

from labrpc import decode, encode, rpc
from raft.messages import (
    AppendEntriesArgs,
    AppendEntriesReply,
    ApplyMsg,
    InstallSnapshotArgs,
    InstallSnapshotReply,
    LogEntry,
    RequestVoteArgs,
    RequestVoteReply,
    StartResult,
)

__all__ = ["Raft"]

HEARTBEAT = 0.1
ELECTION_TIMEOUT = (0.4, 0.8)


class Raft:
    service_name = "Raft"

    def __init__(self, peers, me, persister, apply_ch):
        self.peers, self.me, self.persister, self.apply_ch = peers, me, persister, apply_ch
        self.others = [peer for peer in range(len(peers)) if peer != me]
        self.killed = False
        self.mu = threading.Lock()
        self.committed = threading.Condition(self.mu)
        # log[0] stands for the last entry of the snapshot, whose index is `offset`.
        self.current_term, self.voted_for, self.offset, self.log = 0, None, 0, [LogEntry(0, None)]
        if state := persister.read_raft_state():
            self.current_term, self.voted_for, self.offset, self.log = decode(state)
        self.image = persister.read_snapshot()
        self.commit_index = self.last_applied = self.offset
        self.role, self.voters = "follower", set()
        self.next_index = dict.fromkeys(self.others, 1)
        self.match_index = dict.fromkeys(self.others, 0)
        self.restart_timer()
        self.spawn(self.watch_timer)
        self.spawn(self.apply_entries)

    def spawn(self, target, *args):
        threading.Thread(target=target, args=args, daemon=True).start()

    def save(self):
        self.persister.save(encode((self.current_term, self.voted_for, self.offset, self.log)), self.image)

    def end(self):
        return self.offset + len(self.log) - 1

    def entry(self, index):
        return self.log[index - self.offset]

    # What the service calls

    def get_state(self):
        with self.mu:
            return self.current_term, self.role == "leader"

    def start(self, command):
        encode(command)
        with self.mu:
            if self.killed or self.role != "leader":
                return StartResult(index=-1, term=self.current_term, is_leader=False)
            self.log.append(LogEntry(self.current_term, command))
            self.save()
            self.count_copies()
            return StartResult(index=self.end(), term=self.current_term, is_leader=True)

    def snapshot(self, index, snapshot):
        with self.mu:
            if index > self.offset:
                self.compact(index, self.entry(index).term, snapshot)

    def persist_bytes(self):
        return self.persister.raft_state_size()

    def kill(self):
        with self.mu:
            self.killed = True
            self.committed.notify()

    # Elections

    def restart_timer(self):
        self.timer_ends = time.monotonic() + random.uniform(*ELECTION_TIMEOUT)

    def notice_term(self, term):
        if term > self.current_term:
            if self.role == "leader":
                self.restart_timer()
            self.current_term, self.voted_for, self.role = term, None, "follower"
            self.save()

    def watch_timer(self):
        while not self.killed:
            with self.mu:
                if time.monotonic() >= self.timer_ends:
                    self.restart_timer()
                    if self.role != "leader":
                        self.campaign()
                left = self.timer_ends - time.monotonic()
            time.sleep(min(max(left, 0.001), ELECTION_TIMEOUT[0]))

    def campaign(self):
        self.current_term, self.voted_for, self.role = self.current_term + 1, self.me, "candidate"
        self.save()
        args = RequestVoteArgs(self.current_term, self.me, self.end(), self.log[-1].term)
        for peer in self.others:
            self.spawn(self.solicit, peer, args)
        self.voters = set()
        self.count_vote(self.me)

    def solicit(self, peer, args):
        if (reply := self.peers[peer].call("Raft.request_vote", args)) is None:
            return
        with self.mu:
            self.notice_term(reply.term)
            if reply.vote_granted and (self.role, self.current_term) == ("candidate", args.term):
                self.count_vote(peer)

    def count_vote(self, voter):
        self.voters.add(voter)
        if 2 * len(self.voters) > len(self.peers):
            self.role = "leader"
            for peer in self.others:
                self.next_index[peer] = self.end() + 1
                self.match_index[peer] = 0
            self.spawn(self.beat, self.current_term)

    @rpc
    def request_vote(self, args: RequestVoteArgs) -> RequestVoteReply:
        with self.mu:
            self.notice_term(args.term)
            is_free = args.term == self.current_term and self.voted_for in (None, args.candidate_id)
            if not is_free or (args.last_log_term, args.last_log_index) < (self.log[-1].term, self.end()):
                return RequestVoteReply(self.current_term, False)
            self.voted_for = args.candidate_id
            self.save()
            self.restart_timer()
            return RequestVoteReply(self.current_term, True)

    # The leader

    def beat(self, term):
        while not self.killed:
            with self.mu:
                if (self.role, self.current_term) != ("leader", term):
                    return
                for peer in self.others:
                    self.spawn(self.exchange, peer, self.request_for(peer))
            time.sleep(HEARTBEAT)

    def request_for(self, peer):
        prev = self.next_index[peer] - 1
        if prev < self.offset:
            return InstallSnapshotArgs(self.current_term, self.me, self.offset, self.log[0].term, self.image)
        entries = self.log[prev + 1 - self.offset :]
        return AppendEntriesArgs(self.current_term, self.me, prev, self.entry(prev).term, entries, self.commit_index)

    def exchange(self, peer, args):
        is_snapshot = isinstance(args, InstallSnapshotArgs)
        reply = self.peers[peer].call("Raft.install_snapshot" if is_snapshot else "Raft.append_entries", args)
        if reply is None:
            return
        with self.mu:
            self.notice_term(reply.term)
            if self.role != "leader" or self.current_term != args.term:
                return
            if is_snapshot:
                self.has_copy(peer, args.last_included_index)
            elif reply.success:
                self.has_copy(peer, args.prev_log_index + len(args.entries))
            elif self.next_index[peer] == args.prev_log_index + 1:
                self.next_index[peer] = max(reply.conflict_index, self.match_index[peer] + 1)

    def has_copy(self, peer, index):
        self.match_index[peer] = max(self.match_index[peer], index)
        self.next_index[peer] = self.match_index[peer] + 1
        self.count_copies()

    def count_copies(self):
        index = sorted([self.end(), *self.match_index.values()])[(len(self.peers) - 1) // 2]
        if index > self.commit_index and self.entry(index).term == self.current_term:
            self.commit(index)

    # The follower

    def follows(self, term):
        self.notice_term(term)
        if term == self.current_term:
            self.role = "follower"
            self.restart_timer()
        return term == self.current_term

    @rpc
    def append_entries(self, args: AppendEntriesArgs) -> AppendEntriesReply:
        with self.mu:
            if not self.follows(args.term):
                return AppendEntriesReply(self.current_term, False)
            prev = args.prev_log_index
            if prev > self.end():
                return AppendEntriesReply(self.current_term, False, 0, self.end() + 1)
            if prev >= self.offset and self.entry(prev).term != args.prev_log_term:
                first = prev
                while first > self.offset + 1 and self.entry(first - 1).term == self.entry(prev).term:
                    first -= 1
                return AppendEntriesReply(self.current_term, False, self.entry(prev).term, first)
            self.merge(prev, args.entries)
            self.commit(min(args.leader_commit, prev + len(args.entries)))
            return AppendEntriesReply(self.current_term, True)

    def merge(self, prev, entries):
        for count, entry in enumerate(entries):
            index = prev + 1 + count
            if index > self.offset and (index > self.end() or self.entry(index).term != entry.term):
                self.log[index - self.offset :] = entries[count:]
                self.save()
                return

    @rpc
    def install_snapshot(self, args: InstallSnapshotArgs) -> InstallSnapshotReply:
        with self.mu:
            if self.follows(args.term) and args.last_included_index > self.commit_index:
                self.compact(args.last_included_index, args.last_included_term, args.data)
                self.commit(args.last_included_index)
            return InstallSnapshotReply(self.current_term)

    def compact(self, index, term, image):
        is_kept = index <= self.end() and self.entry(index).term == term
        self.log = [LogEntry(term, None), *(self.log[index + 1 - self.offset :] if is_kept else ())]
        self.offset, self.image = index, image
        self.save()

    # Applying

    def commit(self, index):
        if index > self.commit_index:
            self.commit_index = index
            self.committed.notify()

    def apply_entries(self):
        while True:
            with self.mu:
                self.committed.wait_for(lambda: self.killed or self.last_applied < self.commit_index)
                if self.killed:
                    return
                if self.last_applied < self.offset:
                    self.last_applied = index = self.offset
                    message = ApplyMsg(False, None, 0, True, self.image, index, self.log[0].term)
                else:
                    self.last_applied += 1
                    message = ApplyMsg(True, self.entry(self.last_applied).command, self.last_applied)
            self.apply_ch.put(message)
