"""A correct Raft in the shape that students bring from Go.

One ticker polls. Each RPC has a thread and no timeout. One function builds a request, sends it and handles the reply.
Entries travel only with heartbeats.
"""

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

FOLLOWER, CANDIDATE, LEADER = range(3)
NOBODY = -1


class Raft:
    service_name = "Raft"

    def __init__(self, peers, me, persister, apply_ch):
        self.mu = threading.Lock()
        self.news = threading.Condition(self.mu)
        self.peers = peers
        self.me = me
        self.persister = persister
        self.apply_ch = apply_ch
        self.dead = False
        self.state = FOLLOWER
        self.current_term = 0
        self.voted_for = NOBODY
        self.log = [LogEntry(0, None)]  # log[0] has the index snap_index
        self.snap_index = 0
        self.snap = persister.read_snapshot()
        saved = persister.read_raft_state()
        if saved:
            self.current_term, self.voted_for, self.snap_index, self.log = decode(saved)
        self.commit_index = self.snap_index
        self.last_applied = self.snap_index
        self.next_index = [1] * len(peers)
        self.match_index = [0] * len(peers)
        self.tally = 0
        self.postpone_election()
        threading.Thread(target=self.ticker, daemon=True).start()
        threading.Thread(target=self.applier, daemon=True).start()

    def persist(self):
        self.persister.save(encode((self.current_term, self.voted_for, self.snap_index, self.log)), self.snap)

    def persist_bytes(self):
        return self.persister.raft_state_size()

    def last(self):
        return self.snap_index + len(self.log) - 1

    def term_of(self, index):
        return self.log[index - self.snap_index].term

    def postpone_election(self):
        self.election_at = time.monotonic() + random.uniform(0.45, 0.9)

    def step_down(self, term):
        if self.state == LEADER:
            self.postpone_election()
        self.state = FOLLOWER
        self.current_term = term
        self.voted_for = NOBODY
        self.persist()

    def for_each_peer(self, function):
        for peer in range(len(self.peers)):
            if peer != self.me:
                threading.Thread(target=function, args=(peer, self.current_term), daemon=True).start()

    def get_state(self):
        with self.mu:
            return self.current_term, self.state == LEADER

    def start(self, command):
        with self.mu:
            if self.dead or self.state != LEADER:
                return StartResult(-1, self.current_term, False)
            self.log.append(LogEntry(self.current_term, command))
            self.persist()
            return StartResult(self.last(), self.current_term, True)

    def snapshot(self, index, snapshot):
        with self.mu:
            if index <= self.snap_index:
                return
            self.log = self.log[index - self.snap_index :]
            self.snap_index = index
            self.snap = snapshot
            self.persist()

    def kill(self):
        with self.mu:
            self.dead = True
            self.news.notify()

    def ticker(self):
        while True:
            with self.mu:
                if self.dead:
                    return
                if self.state == LEADER:
                    self.for_each_peer(self.send_append_entries)
                elif time.monotonic() >= self.election_at:
                    self.state = CANDIDATE
                    self.current_term += 1
                    self.voted_for = self.me
                    self.tally = 1
                    self.persist()
                    self.postpone_election()
                    self.for_each_peer(self.send_request_vote)
                pause = 0.1 if self.state == LEADER else random.uniform(0.04, 0.1)
            time.sleep(pause)

    def send_request_vote(self, peer, term):
        with self.mu:
            if self.current_term != term:
                return
            args = RequestVoteArgs(term, self.me, self.last(), self.log[-1].term)
        reply = self.peers[peer].call("Raft.request_vote", args)
        if reply is None:
            return
        with self.mu:
            if reply.term > self.current_term:
                self.step_down(reply.term)
            if self.state != CANDIDATE or self.current_term != args.term:
                return
            if reply.vote_granted:
                self.tally += 1
                if self.tally > len(self.peers) // 2:
                    self.state = LEADER
                    self.next_index = [self.last() + 1] * len(self.peers)
                    self.match_index = [0] * len(self.peers)
                    self.for_each_peer(self.send_append_entries)

    @rpc
    def request_vote(self, args: RequestVoteArgs) -> RequestVoteReply:
        with self.mu:
            if args.term > self.current_term:
                self.step_down(args.term)
            if args.term < self.current_term or self.voted_for not in (NOBODY, args.candidate_id):
                return RequestVoteReply(self.current_term, False)
            if (args.last_log_term, args.last_log_index) < (self.log[-1].term, self.last()):
                return RequestVoteReply(self.current_term, False)
            self.voted_for = args.candidate_id
            self.persist()
            self.postpone_election()
            return RequestVoteReply(self.current_term, True)

    def send_append_entries(self, peer, term):
        with self.mu:
            if self.current_term != term:
                return
            prev = self.next_index[peer] - 1
            if prev < self.snap_index:
                threading.Thread(target=self.send_install_snapshot, args=(peer, term), daemon=True).start()
                return
            entries = self.log[prev + 1 - self.snap_index :]
            args = AppendEntriesArgs(term, self.me, prev, self.term_of(prev), entries, self.commit_index)
        reply = self.peers[peer].call("Raft.append_entries", args)
        if reply is None:
            return
        with self.mu:
            if reply.term > self.current_term:
                self.step_down(reply.term)
            if self.state != LEADER or self.current_term != args.term:
                return
            if not reply.success:
                self.next_index[peer] = max(reply.retry_from, self.match_index[peer] + 1)
                return
            self.match_index[peer] = max(self.match_index[peer], prev + len(entries))
            self.next_index[peer] = self.match_index[peer] + 1
            for n in range(self.last(), self.commit_index, -1):
                copies = 1 + sum(match >= n for match in self.match_index)
                if copies > len(self.peers) // 2 and self.term_of(n) == self.current_term:
                    self.commit_index = n
                    self.news.notify()
                    break

    @rpc
    def append_entries(self, args: AppendEntriesArgs) -> AppendEntriesReply:
        with self.mu:
            if args.term < self.current_term:
                return AppendEntriesReply(self.current_term, False)
            if args.term > self.current_term:
                self.step_down(args.term)
            self.state = FOLLOWER
            self.postpone_election()
            prev, entries = args.prev_log_index, args.entries
            if prev > self.last():
                return AppendEntriesReply(self.current_term, False, self.last() + 1)
            if prev < self.snap_index:
                prev, entries = self.snap_index, entries[self.snap_index - prev :]
            elif self.term_of(prev) != args.prev_log_term:
                first = prev
                while first > self.snap_index + 1 and self.term_of(first - 1) == self.term_of(prev):
                    first -= 1
                return AppendEntriesReply(self.current_term, False, first)
            place = prev + 1 - self.snap_index
            mine = self.log[place : place + len(entries)]
            if [entry.term for entry in mine] != [entry.term for entry in entries]:
                self.log = self.log[:place] + entries
                self.persist()
            known = min(args.leader_commit, prev + len(entries))
            if known > self.commit_index:
                self.commit_index = known
                self.news.notify()
            return AppendEntriesReply(self.current_term, True)

    def send_install_snapshot(self, peer, term):
        with self.mu:
            if self.current_term != term:
                return
            args = InstallSnapshotArgs(term, self.me, self.snap_index, self.log[0].term, self.snap)
        reply = self.peers[peer].call("Raft.install_snapshot", args)
        if reply is None:
            return
        with self.mu:
            if reply.term > self.current_term:
                self.step_down(reply.term)
            if self.state != LEADER or self.current_term != args.term:
                return
            self.match_index[peer] = max(self.match_index[peer], args.last_included_index)
            self.next_index[peer] = self.match_index[peer] + 1

    @rpc
    def install_snapshot(self, args: InstallSnapshotArgs) -> InstallSnapshotReply:
        with self.mu:
            if args.term < self.current_term:
                return InstallSnapshotReply(self.current_term)
            if args.term > self.current_term:
                self.step_down(args.term)
            self.state = FOLLOWER
            self.postpone_election()
            index = args.last_included_index
            if index <= self.commit_index:
                return InstallSnapshotReply(self.current_term)
            rest = []
            if index < self.last() and self.term_of(index) == args.last_included_term:
                rest = self.log[index + 1 - self.snap_index :]
            self.log = [LogEntry(args.last_included_term, None), *rest]
            self.snap_index = self.commit_index = index
            self.snap = args.data
            self.persist()
            self.news.notify()
            return InstallSnapshotReply(self.current_term)

    def applier(self):
        while True:
            with self.mu:
                while not self.dead and self.last_applied >= self.commit_index:
                    self.news.wait()
                if self.dead:
                    return
                if self.last_applied < self.snap_index:
                    self.last_applied = self.snap_index
                    msg = ApplyMsg(False, None, 0, True, self.snap, self.snap_index, self.log[0].term)
                else:
                    self.last_applied += 1
                    msg = ApplyMsg(True, self.log[self.last_applied - self.snap_index].command, self.last_applied)
            self.apply_ch.put(msg)
